/* metadata.h -- the brokers, topics and partitions of a cluster at one moment.
 *
 * A function that returns false has recorded a failure in the admin.
 *
 *   (1) Brokers are ordered by ID, topics by name, and partitions by topic and number.
 *   (2) The partitions of a topic have the numbers from 0 on, without a gap.
 *   (3) No list of IDs is null. */
#ifndef CLI_CLIENT_QUERIES_METADATA_H
#define CLI_CLIENT_QUERIES_METADATA_H

#include "cli/base/json.h"
#include "cli/base/partition_name.h"
#include "cli/client/admin.h"
#include "proto/msg/cluster/describe_topic_partitions.h"

struct broker_info {
    int32_t id;
    int64_t epoch;    /* -1: unknown. */
    const char *host; /* "": it lacks the listener that this command uses. */
    int32_t port;
    const char *address; /* "host:port" */
    const char *rack;    /* NULL: none. */
    bool is_fenced;
    bool is_stopping;
    bool is_drained;
    bool is_cordoned; /* By `jackdaw brokers cordon`; see log_dirs_add_cordons(). */
    /* Its last report of the quarantine, and the partition of one entry. A count of -1: unknown. */
    int32_t last_copy_count;
    struct uuid last_copy_topic_id;
    int32_t last_copy_partition;
    struct uuid last_copy_dir_id;
    bool is_last_copy_missing; /* The broker has since run without that log directory. */
    bool is_unreported;        /* The metadata.version records reports, but it has sent none. */

    /* Of the partitions that were read. */
    int32_t leader_count;
    int32_t replica_count;
    int32_t under_replicated_count; /* Of those that it leads. */
};

struct partition_info {
    const struct topic_info *topic;
    int32_t number;
    int32_t leader; /* -1: none. */
    int32_t leader_epoch;
    int16_t error;
    struct i32_array replicas, isr, elr, last_known_elr, offline, adding, removing, successor;
    struct described_loss_array losses; /* Oldest first. */
};

struct topic_info {
    const char *name;
    struct uuid id; /* Zero: the cluster has no topic IDs. */
    int16_t error;  /* With an error, it has no partitions. */
    bool is_internal;
    struct partition_info *partitions; /* A part of those of the metadata. */
    int32_t partition_count;
};

/* Zeroed memory is empty. */
struct metadata {
    const char *cluster_id; /* Read with the brokers. */
    struct broker_info *brokers;
    size_t broker_count;
    struct topic_info *topics;
    size_t topic_count;
    struct partition_info *partitions;
    size_t partition_count;
    struct pool pool; /* The caller may use it for data that it needs as long as the metadata. */
};

#define EACH_BROKER(m, b)                                                                         \
    for (struct broker_info *b = (m)->brokers; b != NULL && b < (m)->brokers + (m)->broker_count; \
         b++)
#define EACH_TOPIC(m, t) \
    for (struct topic_info *t = (m)->topics; t != NULL && t < (m)->topics + (m)->topic_count; t++)
/* `of` is the metadata or a topic. */
#define EACH_PARTITION(of, p)                         \
    for (struct partition_info *p = (of)->partitions; \
         p != NULL && p < (of)->partitions + (of)->partition_count; p++)

/* ---- Reading. `names` NULL means all topics that the user may describe. ---- */

/* Replaces *m with these topics and all registered brokers. After a failure it is empty. */
bool metadata_read(struct metadata *m, struct admin *a, const struct strings *names);

/* The same without a request for the brokers: it has those of the admin's last attempt, if any. */
bool metadata_read_topics(struct metadata *m, struct admin *a, const struct strings *names);

/* The same for one topic, or for all if it is NULL. */
bool metadata_read_topic(struct metadata *m, struct admin *a, const char *name);

/* Replaces only the brokers. */
bool metadata_read_brokers(struct metadata *m, struct admin *a);

/* Like metadata_read(), with one Metadata request, which any source of a mirror has. It lacks the
 * fenced brokers, the eligible leader replicas and the reassignments. */
bool metadata_read_brief(struct metadata *m, struct admin *a, const struct strings *names);

/* Replaces *m with a copy of these, without a request. */
void metadata_set(struct metadata *m, const struct describe_cluster_response *cluster,
                  struct describe_topic_partitions_response_topic_array topics);

/* Adds the reassignments of Apache Kafka, whose partitions do not show them. */
bool metadata_add_moves(struct metadata *m, struct admin *a);

/* Updates the leaders and their epochs. The topics and partitions stay. */
bool metadata_refresh_leaders(struct metadata *m, struct admin *a);

/* Removes the other topics. Pointers to topics and partitions become invalid. */
void metadata_keep(struct metadata *m, bool (*keeps)(const void *context, const char *topic),
                   const void *context);

void metadata_close(struct metadata *m);

/* The time until such metadata is requested again: min_us, and more if it is large. */
uint32_t metadata_poll_us(const struct metadata *m, uint32_t min_us);

/* ---- Lookups. NULL: there is none. ---- */

struct broker_info *metadata_broker(const struct metadata *m, int32_t id);
struct topic_info *metadata_topic(const struct metadata *m, struct slice name);
struct partition_info *metadata_partition(const struct metadata *m, struct slice topic,
                                          int32_t number);

/* The position of a partition in m->partitions, for arrays with an item for each. */
static inline size_t metadata_index(const struct metadata *m, const struct partition_info *p)
{
    return (size_t)(p - m->partitions);
}

/* Returns whether the broker is fenced or not registered. */
bool metadata_is_down(const struct metadata *m, int32_t broker);

/* Look up topics in the metadata of all topics, or with one request each. */
struct topic_lookup metadata_lookup(struct metadata *m);
struct topic_lookup metadata_lookup_by_request(struct admin *a);

bool partition_is_moving(const struct partition_info *p);
bool partition_is_under_replicated(const struct partition_info *p); /* As the controller decides. */

bool ids_contain(struct i32_array ids, int32_t id);
bool ids_equal(struct i32_array a, struct i32_array b); /* Also in their order. */

/* ---- Output. The caller owns the JSON values. ---- */

#define IDS_SIZE 128
const char *ids_format(struct i32_array ids, char out[IDS_SIZE]); /* "1,2", or "-" */

/* "serving", "drained", "stopping" or "fenced". */
const char *broker_state(const struct broker_info *b);

json_t *ids_json(struct i32_array ids);

/* {id, epoch, host, port, rack, fenced, stopping, drained, cordoned, leaders, replicas, isr_short,
 * under_replicated} */
json_t *broker_info_json(const struct broker_info *b);

/* {topic, topic_id, error?} */
json_t *topic_info_json(const struct topic_info *t);

/* {topic, partition, leader, leader_epoch, replicas, isr, elr, last_known_elr, offline, adding,
 * removing, successor, error?} */
json_t *partition_info_json(const struct partition_info *p);

#endif
