/* numbered.h -- a producer that numbers its records, and keeps what became of each one. `jackdaw
 * demo` and the witness of the tests use it, on the main thread. It does not pace itself.
 *
 * A value is text: the producer's ID as 8 hexadecimal digits, the record's number, and a filler.
 *
 *   (1) Record n goes to partition n % partition_count.
 *   (2) With acks=0, "delivered" means written to the socket. Otherwise it means acknowledged. */
#ifndef CLI_DEMO_NUMBERED_H
#define CLI_DEMO_NUMBERED_H

#include "cli/client/client.h"

enum fate { FATE_DELIVERED = 1, FATE_READ = 2, FATE_READ_AGAIN = 4 };

/* The result of one record. */
struct delivery {
    uint64_t number;
    int32_t partition;
    int64_t offset; /* Negative: unknown. */
    uint64_t sent_ns, now_ns;
    rd_kafka_resp_err_t error;
};

struct numbered_options {
    const char *bootstrap;
    const char *topic;
    int32_t partition_count; /* It may be set later, before the first record. */
    const char *acks;
    bool is_idempotent;
    const char *filler;
    size_t size_bytes; /* The filler is repeated or cut to give this size. 0: it appears once. */
    bool is_quiet;     /* Failed connections are not printed. */
    const struct strings *properties; /* KEY=VALUE, for librdkafka. */
    void (*on_delivery)(void *context, const struct delivery *d);
    void *context;
};

struct numbered_producer {
    struct numbered_options options;
    rd_kafka_t *client;
    rd_kafka_topic_t *topic;
    uint32_t id;
    char *value;
    uint8_t *fates; /* By number. */
    uint64_t fate_capacity;
    uint64_t sent, delivered, failed;
    uint64_t read, duplicated; /* `read` counts each copy, `duplicated` each record once. */
    rd_kafka_resp_err_t last_error;
};

/* The producer must not move afterwards. False: an error has been printed. */
bool numbered_open(struct numbered_producer *p, const struct numbered_options *options);

/* Sends the next record. False: the client's queue is full, and nothing has changed. */
bool numbered_send(struct numbered_producer *p);

/* Takes the results that have arrived. */
void numbered_poll(struct numbered_producer *p);

/* Fails all records that have no result yet, without waiting. */
void numbered_give_up(struct numbered_producer *p);

/* Closes the client. Records without a result never get one. The counts and the fates stay. */
void numbered_stop(struct numbered_producer *p);

static inline uint64_t numbered_pending(const struct numbered_producer *p)
{
    return p->sent - p->delivered - p->failed;
}

/* Counts a value that was read back, and returns its number. -1: it is another producer's. */
int64_t numbered_on_read(struct numbered_producer *p, struct slice value);

/* Before the topic is read again from the start. */
void numbered_forget_reads(struct numbered_producer *p);

/* Returns whether the record was delivered, and has not been read. */
static inline bool numbered_misses(const struct numbered_producer *p, uint64_t number)
{
    return (p->fates[number] & (FATE_DELIVERED | FATE_READ)) == FATE_DELIVERED;
}

uint64_t numbered_missing(const struct numbered_producer *p);

void numbered_close(struct numbered_producer *p);

#endif
