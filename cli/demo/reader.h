/* reader.h -- reads a topic back, without a group. It is used beside numbered.h, on the main
 * thread. The caller decides when it has read enough.
 *
 * The client never moves its position by itself. So an offset that comes twice is the broker's
 * fault. */
#ifndef CLI_DEMO_READER_H
#define CLI_DEMO_READER_H

#include "cli/client/client.h"

struct topic_reader {
    rd_kafka_t *client;
    rd_kafka_queue_t *queue;
    rd_kafka_topic_partition_list_t *partitions;
    rd_kafka_message_t *message;
};

/* Begins at this offset in each partition; it may be RD_KAFKA_OFFSET_BEGINNING. An offset that does
 * not exist gives RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET. False: an error has been printed. */
bool topic_reader_open(struct topic_reader *r, const char *bootstrap, const char *topic,
                       int32_t partition_count, int64_t offset);

/* Returns a record or an error, such as the end of a partition. It is valid until the next call.
 * NULL: nothing has arrived. */
const rd_kafka_message_t *topic_reader_next(struct topic_reader *r, int timeout_ms);

/* Returns whether the client has stopped because it believes that records which it has read are no
 * longer in the log. It may be wrong (docs/clients/problems.md); only a new reading tells. */
bool topic_reader_sees_truncation(const rd_kafka_message_t *m);

void topic_reader_close(struct topic_reader *r);

#endif
