/* shown_record.h -- a record as `consume` prints it, from librdkafka or from a batch. */
#ifndef CLI_RECORDS_SHOWN_RECORD_H
#define CLI_RECORDS_SHOWN_RECORD_H

#include <librdkafka/rdkafka.h>
#include <stdio.h>

#include "proto/kafka/kafka_batch.h"

struct shown_record {
    const char *topic;
    int32_t partition;
    struct record record;
    bool is_append_time;
    int16_t delivery_count;            /* 0: it is not from a share group. */
    const rd_kafka_message_t *message; /* If it is not NULL, it has the headers. */
    size_t header_index;               /* The next one of `message`. */
};

struct shown_record shown_record_of(const rd_kafka_message_t *m);

/* Takes the next header off the record. False: there is none. */
bool shown_record_next_header(struct shown_record *r, struct record_header *out);

/* Returns the size of a header's name. The arguments are results of rd_kafka_header_get_all(). */
size_t record_header_name_size(const char *name, const void *value, size_t value_size);

#endif
