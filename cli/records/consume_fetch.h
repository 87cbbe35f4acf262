/* consume_fetch.h -- the librdkafka client that fetches for `consume`, with a small queue of
 * records. It is never destroyed: after a failed fetch (a corrupt batch) librdkafka 2.0.2 can lock
 * a queue twice in rd_kafka_destroy() and hang. */
#ifndef CLI_RECORDS_CONSUME_FETCH_H
#define CLI_RECORDS_CONSUME_FETCH_H

#include "cli/client/client.h"
#include "cli/records/consume_options.h"

struct fetcher {
    rd_kafka_t *rk;
    rd_kafka_queue_t *queue;
    size_t taken_count, taken_bytes; /* Since the client's threads were last woken. */
};

/* With a group, fetcher_next() calls `on_rebalance`. Installs a handler of SIGABRT.
 * False: the error is printed. */
bool fetcher_open(struct fetcher *f, const struct consume_options *o, const char *bootstrap,
                  void (*on_rebalance)(rd_kafka_t *, rd_kafka_resp_err_t,
                                       rd_kafka_topic_partition_list_t *, void *context),
                  void *context);

/* Returns a record or an error, which the caller destroys. NULL: none came within `wait_ms`. */
rd_kafka_message_t *fetcher_next(struct fetcher *f, int wait_ms);

/* Tells the client of new partitions, so that it need not wait for its periodic refresh. A member
 * joins its group again. */
void fetcher_refresh(struct fetcher *f);

/* Stops fetching the partitions, and drops their queued records. */
void fetcher_pause(struct fetcher *f, rd_kafka_topic_partition_list_t *list);

#endif
