#!/usr/bin/env python3
"""at_least_once.py BOOTSTRAP -- process, then commit: no record is lost, and some are processed twice if a worker dies.

Use it when no record may be lost and processing is idempotent: a row written under its key, a sum kept per order."""

import story


def work(consumer, process):
    """Reads to the end of the topic. After a crash, uncommitted records are delivered again."""
    for records in story.batches(consumer):
        for record in records:
            process(record)
        consumer.commit(asynchronous=False)  # Commit after processing.


if __name__ == "__main__":
    story.run("at least once", work, loses=False, duplicates=True)
