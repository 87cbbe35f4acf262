/* open.h -- finds the open transactions of partitions, and which of them are hanging.
 *
 * A transaction is hanging if it is open in a partition to which no coordinator will send a marker,
 * or whose leader refuses that marker because it may be of a later transaction.
 * The leaders are asked before and after the coordinators. Only a transaction that was open both
 * times is called hanging, so one that ends meanwhile is not, and no minimum age is needed. */
#ifndef CLI_TXN_OPEN_H
#define CLI_TXN_OPEN_H

#include "cli/txn/coordinators.h"
#include "proto/msg/data/describe_producers.h"

enum open_status {
    OPEN_UNKNOWN,     /* A coordinator could not be asked. */
    OPEN_COORDINATED, /* Its coordinator will end it. */
    OPEN_HANGING,
    OPEN_MIRRORED, /* Its marker comes from the source of a mirror. */
};

struct open_txn {
    const char *topic;
    int32_t partition;
    int32_t leader;
    int64_t start_offset;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch; /* Of the producer's last marker; -1: none. */
    int64_t last_timestamp_ms; /* Of its last record; -1: none. */
    enum open_status status;
    bool is_refused;    /* Its leader takes no marker from a coordinator. */
    bool may_be_hidden; /* It seems to hang, but the user may not describe all IDs. */
    const struct described_txn *owner; /* The producer's transactional ID; NULL: unknown. */
};

/* Zeroed is empty. */
struct open_txns {
    struct open_txn *items; /* By topic, partition and start offset. */
    size_t count;
    struct metadata metadata; /* Its pool has the items. */
    bool *is_searched;        /* By metadata_index(): it is in the scope, and has a leader. */
    struct described_txns owners;
};

struct open_scope {
    struct strings topics; /* None: all. The scope does not own them. */
    int32_t partition;     /* Of the only topic; -1: all. */
};

/* Replaces *out. Errors are recorded in the admin. */
void open_txns_find(struct admin *admin, const struct open_scope *scope, struct open_txns *out);
void open_txns_close(struct open_txns *list);

/* Returns whether the last transaction of the owner has this outcome, and an epoch that fits. In
 * transaction version 1, it may still be a later one. */
bool open_txn_may_have_ended(const struct open_txn *t, bool is_commit);

/* Reads all producers of the scope's partition. They are in the pool of *m, which it replaces. */
bool producers_read(struct admin *admin, const struct open_scope *scope, struct metadata *m,
                    struct describe_producers_response_producer_array *out);

#endif
