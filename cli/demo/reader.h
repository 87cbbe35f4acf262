/* reader.h -- reads a topic back, without a group. It is used beside numbered.h, on the main
 * thread. The caller decides when it has read enough.
 *
 * The client may go back and deliver offsets again: after a truncation, and also without one
 * (docs/clients/problems.md). Such a record is no second copy in the log. */
#ifndef CLI_DEMO_READER_H
#define CLI_DEMO_READER_H

#include "cli/client/client.h"

struct read_position {
    int64_t next_offset;
    int64_t end_offset; /* The highest `next_offset` so far. */
};

struct topic_reader {
    rd_kafka_t *client;
    rd_kafka_queue_t *queue;
    rd_kafka_topic_partition_list_t *partitions;
    struct read_position *positions; /* By partition. */
    rd_kafka_message_t *message;
    bool is_repeat;        /* The message is a record at an offset that has been passed before. */
    uint64_t rewind_count; /* How often the client went back. */
};

/* Begins at this offset in each partition; it may be RD_KAFKA_OFFSET_BEGINNING. An offset that does
 * not exist gives RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET. False: an error has been printed. */
bool topic_reader_open(struct topic_reader *r, const char *bootstrap, const char *topic,
                       int32_t partition_count, int64_t offset);

/* Returns a record or an error, such as the end of a partition. It is valid until the next call.
 * NULL: nothing has arrived. */
const rd_kafka_message_t *topic_reader_next(struct topic_reader *r, int timeout_ms);

void topic_reader_close(struct topic_reader *r);

#endif
