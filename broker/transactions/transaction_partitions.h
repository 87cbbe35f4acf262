/* transaction_partitions.h -- the set of partitions in a transaction. Pure except for memory. The
 * transaction owns it. As in Kafka's records, topics are identified by name. */
#ifndef BROKER_TRANSACTIONS_TRANSACTION_PARTITIONS_H
#define BROKER_TRANSACTIONS_TRANSACTION_PARTITIONS_H

#include "common/base/arena.h"
#include "common/base/err.h"
#include "common/base/hash_table.h"
#include "proto/msg/transactions/txn_shared.h"

struct txn_partition {
    UT_hash_handle hh;
    bool is_new; /* Not in a committed record yet. */
    uint32_t topic_size;
    int32_t number; /* The key is `number` and `topic`. */
    uint8_t topic[];
};

/* A zeroed one is empty. */
struct txn_partitions {
    struct txn_partition *all; /* uthash */
};

static inline struct slice txn_partition_topic(const struct txn_partition *p)
{
    return slice_of(p->topic, p->topic_size);
}

/* Adds the missing ones as new. */
void txn_partitions_add(struct txn_partitions *set, struct txn_topic_array topics);

/* These do not count new partitions. */
bool txn_partitions_has(const struct txn_partitions *set, struct slice topic, int32_t number);
bool txn_partitions_has_topic(const struct txn_partitions *set, struct slice topic);
bool txn_partitions_has_all(const struct txn_partitions *set, struct txn_topic_array topics);

/* Keeps or removes the new partitions. */
void txn_partitions_resolve(struct txn_partitions *set, bool is_committed);

void txn_partitions_remove(struct txn_partitions *set, struct txn_partition *p);

/* Returns sorted topics, whose names point into the set. False: the arena is full. */
MUST_USE bool txn_partitions_list(struct txn_partitions *set, bool with_new, struct arena *arena,
                                  struct txn_topic_array *topics);

void txn_partitions_close(struct txn_partitions *set);

#endif
