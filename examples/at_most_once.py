#!/usr/bin/env python3
"""at_most_once.py BOOTSTRAP -- commit, then process: a record whose worker dies is lost, and none is processed twice.

Use it when a duplicate is worse than a loss: sending an email, recording a measurement, warming a cache."""

import story


def work(consumer, process):
    """Reads to the end of the topic. Committed records are not delivered again, even after a crash."""
    for records in story.batches(consumer):
        consumer.commit(asynchronous=False)  # Commit before processing. On return, the offsets are in three brokers' logs.
        for record in records:
            process(record)


if __name__ == "__main__":
    story.run("at most once", work, loses=True, duplicates=False)
