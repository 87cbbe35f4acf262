/* consume_unreadable.h -- finds a batch with a right checksum whose records cannot be read.
 *
 * librdkafka takes most such batches for the cut end of a response, and fetches them again forever.
 * So this module fetches the next batches of each partition that does not advance. Only the main
 * thread uses it. Its functions return an exit status, and have printed the error. */
#ifndef CLI_RECORDS_CONSUME_UNREADABLE_H
#define CLI_RECORDS_CONSUME_UNREADABLE_H

#include "cli/client/admin.h"
#include "cli/records/consume_partitions.h"

struct unreadable_search {
    struct admin admin;
    uint64_t searched_ms; /* The end of the last search. */
    uint64_t took_ms;
    bool has_more; /* The last search has found readable batches that the consumer lacks. */
};

/* Does not connect yet. */
void unreadable_init(struct unreadable_search *s, const char *bootstrap);

/* Searches every few seconds. `is_idle`: no partition has had an event for a while. */
int unreadable_maybe_search(struct unreadable_search *s, struct read_partitions *all, bool is_idle);

/* Searches now, after librdkafka has skipped the offset `p->next`: it drops the later members of a
 * gzip stream without an error. Compaction and transactions leave many gaps, and a search costs a
 * fetch, so only the first gap of a topic is searched. */
int unreadable_search_gap(struct unreadable_search *s, struct read_partitions *all,
                          struct read_partition *p);

/* Searches now, after librdkafka has reported a bad batch of the partition. */
int unreadable_search_in(struct unreadable_search *s, struct read_partitions *all,
                         struct read_partition *p);

/* Names the batch at `offset`, which librdkafka could not decompress, even if it is valid.
 * EXIT_OK: the leader has not returned that batch with a right checksum. */
int unreadable_name_refused(struct unreadable_search *s, struct read_partitions *all,
                            struct read_partition *p, int64_t offset);

#endif
