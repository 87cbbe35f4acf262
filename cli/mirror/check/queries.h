/* queries.h -- reads logs, topic settings, groups and their offsets from one side of a mirror. A
 * function that returns false has recorded the failure in the side. None of them creates anything.
 */
#ifndef CLI_MIRROR_CHECK_QUERIES_H
#define CLI_MIRROR_CHECK_QUERIES_H

#include "cli/client/queries/configs.h"
#include "cli/client/queries/leaders.h"
#include "proto/meta/history.h"
#include "proto/mirror/settings.h"
#include "proto/msg/data/describe_producers.h"

/* admin_call() with the highest common version. It repeats the request after a temporary failure,
 * for the side's timeout. */
bool query_call(struct admin *s, int32_t broker, int16_t api_key, int16_t version_min,
                const void *request, void *response);

/* metadata_read_brief(), repeated in the same way. */
bool query_metadata(struct metadata *l, struct admin *s, const struct strings *names);

/* Returns the metadata_index() of a partition. -1: there is none. */
int64_t partition_index_of(const struct metadata *m, struct slice topic, int32_t number);

struct i32_array broker_ids_of(const struct metadata *m, struct pool *pool);

/* ---- Logs. These ask as leaders_ask() does. ---- */

struct epoch_end {
    int32_t epoch;
    int64_t offset;
};

/* It is told of a truncation even on a mirrored partition. A leader that needs its manifest waits
 * for it or fails, whereas it gives a consumer an end that may be too late. */
#define DEBUGGING_REPLICA (-2)

/* Replaces each epoch with the log's last one up to it, and sets where that ends. */
bool query_epochs(struct metadata *m, struct admin *s, bool *is_open, struct epoch_end *ends,
                  uint64_t end_ms);

/* It is zeroed for Apache Kafka, and for an earlier release. */
struct ancestry {
    struct history_side side;
    const char *follows_cluster; /* NULL: the partition is not mirrored. */
    bool is_unproved;            /* It is a copy that may have missed a tombstone. */
};

/* Returns one for each partition, in the pool of `m`; or NULL. It needs no right on the cluster. */
const struct ancestry *query_ancestry(struct metadata *m, struct admin *s, int32_t replica_id,
                                      uint64_t end_ms);

/* Calls the function for each producer with an open transaction. */
bool query_transactions(
    struct metadata *m, struct admin *s, bool *is_open,
    void (*on_transaction)(void *context, const struct partition_info *p,
                           const struct describe_producers_response_producer *producer),
    void *context, uint64_t end_ms);

/* ---- Settings. ---- */

#define CONFIGS_PER_BATCH 200 /* The settings of so many topics are in memory at a time. */

/* Returns the settings of a batch of topics from `first` on, repeated like query_call(); or NULL.
 */
const struct config_set *query_configs(struct admin *s, struct pool *pool, const struct metadata *m,
                                       size_t first);

/* Returns the value, which is absent if there is none. `e` may be NULL. */
struct slice config_slice(const struct config_entry *e);

bool config_to_i64(const struct config_set *set, const char *key, int64_t *out);

/* Numbers are equal in any notation, lists in any order. */
bool config_values_equal(struct slice a, struct slice b);

/* ---- Groups. ---- */

struct listed_offset {
    size_t partition; /* An index in the metadata. */
    int64_t offset;
};

struct listed_group {
    struct slice id; /* With a terminating zero. */
    int32_t coordinator;
    bool is_share;
    bool has_members;
    int16_t error; /* Of its offsets. */
    struct {
        struct listed_offset *items; /* By partition. */
        size_t count;
    } offsets;
};

/* Zeroed memory has no groups. */
struct listed_groups {
    struct listed_group *items; /* By ID. */
    size_t count;
    struct pool pool;
};

/* Replaces `out` with the groups that the filter selects, and their offsets in the partitions of
 * `topics`. The brokers are those of `brokers`. */
bool query_groups(struct listed_groups *out, struct admin *s, const struct metadata *brokers,
                  const struct metadata *topics, const struct mirror_filter *filter);

/* The same, but only the groups of `names`, if it has any. */
bool query_named_groups(struct listed_groups *out, struct admin *s, const struct metadata *brokers,
                        const struct metadata *topics, const struct mirror_filter *filter,
                        const struct strings *names);

/* As query_groups(), without offsets. */
bool query_group_names(struct listed_groups *out, struct admin *s, const struct metadata *brokers,
                       const struct mirror_filter *filter);

/* Adds the selected groups, and the prefixes as "PREFIX*", that the user may not describe. */
bool query_hidden_groups(struct strings *out, struct admin *s, const struct pairs *settings,
                         const struct mirror_filter *filter);

/* The same for topics, as a round finds them. Sets *may_hide as in struct mirror_round. */
bool query_hidden_topics(struct strings *out, bool *may_hide, struct admin *s,
                         const struct pairs *pairs);

const struct listed_group *listed_group_find(const struct listed_groups *l, struct slice id);

/* -1: there is none. `g` may be NULL. */
int64_t listed_offset_find(const struct listed_group *g, size_t partition);

void listed_groups_close(struct listed_groups *l);

#endif
