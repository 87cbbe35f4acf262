/* plan.h -- the plan of an import, made before anything is written: which replicas and
 * configurations are imported, what is left out and why, and what prevents the import. planner.h
 * makes it. The plan owns its sources and results, and borrows the options.
 *
 * Kafka guarantees that committed records are in the in-sync replicas (and the eligible ones,
 * KIP-966). Such a replica may become leader if it is valid and reaches its own high watermark.
 * Jackdaw's controller elects the replica with the most up-to-date log after all of them have
 * reported their log end offsets, as after a power failure of the whole cluster
 * (controller/decide/leader_recovery.h). The others are truncated by leader epochs. The import
 * therefore truncates nothing at a high watermark, which may be seconds old. */
#ifndef CLI_IMPORT_PLAN_H
#define CLI_IMPORT_PLAN_H

#include "cli/base/text.h"
#include "cli/import/kafka_state.h"
#include "cli/import/metadata.h"
#include "cli/import/replica.h"
#include "cli/import/source.h"
#include "cli/import/txn_log.h"
#include "proto/records/txn_marker.h"

struct import_options {
    struct strings dirs;
    struct strings without;     /* Topics. */
    struct strings lost;        /* Ids of brokers. */
    struct strings properties;  /* Paths of brokers' server.properties. */
    const struct strings *sets; /* KEY=VALUE, for every new node. */
    const char *to;
    int64_t controllers;
    bool may_drop_restrictions;
};

struct replica_plan {
    int32_t broker;
    struct source *source; /* NULL: its directory was not given. */
    const struct source_directory *directory;
    const struct source_offsets *offsets;
    struct source_replica log;
    bool is_in_sync; /* It is in Kafka's ISR or ELR. */
    bool is_imported;
    bool gets_batches;          /* The partition's markers or snapshots are appended to its copy. */
    char why[REPLICA_WHY_SIZE]; /* Why it is not imported, or which part of it is not. */
};

struct partition_plan {
    const struct kafka_partition *kafka;
    struct replica_plan replicas[META_REPLICAS_MAX];
    uint32_t replica_count;
    struct id_set candidates;   /* Eligible leaders. All must report their log end offsets. */
    int64_t watermark;          /* The highest in the checkpoints; SOURCE_NONE: there is none. */
    int32_t leader_epoch;       /* The last one that is used, also by the markers. */
    struct txn_marker *markers; /* For the open transactions that no coordinator will end. */
    uint32_t marker_count;
    struct writer snapshots; /* Batches with the states of share-partitions. */
};

struct topic_plan {
    struct kafka_topic *kafka;
    const char *left_out; /* NULL: it is imported. */
    bool is_compacted;
    bool is_refused;
    struct partition_plan *partitions;
    uint32_t partition_count;
};

/* A configuration value that is imported. */
struct setting_plan {
    const struct kafka_config *kafka;
    char *value; /* The value in the new cluster. */
};

/* Keys and values of a broker. Of several values of a key, the last one applies. */
struct properties {
    const char *path; /* Of the server.properties that they are from, or NULL. */
    struct strings keys;
    struct strings values;
};

/* The security settings that a broker had in Kafka. They are saved, and no node reads them. */
struct saved_settings {
    int32_t broker;
    bool has_own_file; /* Otherwise the values of the file are those of another broker. */
    struct properties properties;
};

#define SAVED_FILE "security.properties"

struct security_plan {
    uint32_t acl_count; /* Of what is imported. */
    uint32_t credential_count;
    uint32_t token_count;
    uint32_t quota_count;            /* Values, not entities. */
    struct strings secure_listeners; /* Kafka's, as NAME:PROTOCOL. */
    bool has_authorizer;             /* In a broker's file. */
    bool allows_everyone;            /* A broker's file has allow.everyone.if.no.acl.found. */
    struct saved_settings *saved;    /* One for each broker. */
    uint32_t saved_count;
};

/* Zeroed is empty. */
struct plan {
    struct fs *fs;
    const struct import_options *options;
    struct source *sources;
    uint32_t source_count;
    struct kafka_metadata metadata;
    struct metadata_extent extent;
    const struct source *metadata_source;
    struct topic_plan *topics;
    uint32_t topic_count;
    struct topic_plan *state_topic; /* __transaction_state; NULL: Kafka has none. */
    struct txn_log txn_log;
    struct setting_plan *settings;
    uint32_t setting_count;
    struct security_plan security;
    struct strings node_sets; /* KEY=VALUE, for every new node, in addition to options->sets. */
    struct strings errors;    /* What prevents the import. If not empty, nothing is changed. */
    struct strings left_out;  /* What is not imported. */
    struct strings warnings;  /* What the operator must know before clients connect. */
    struct strings notes;     /* Notes for the operator. */
    uint64_t bytes;           /* To be copied. */
    int64_t time_ms;          /* The timestamp of the markers, equal in all replicas. */
    void (*progress)(void *arg, const char *what, uint64_t bytes);
    void *progress_arg;
};

void plan_close(struct plan *p);

/* Returns the ids of the brokers in the metadata, in ascending order. The caller frees them. */
int32_t *plan_brokers(const struct plan *p, uint32_t *count);

/* Returns whether --lost names the broker. */
bool plan_is_lost(const struct plan *p, int32_t id);

/* For the planner's own files: adds a formatted entry to a list. */
void plan_add(struct strings *to, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The steps of the planner (plan_defaults.c, plan_topics.c, plan_settings.c). They run in this
 * order: the first adds to the configurations from Kafka's metadata. */
void plan_defaults(struct plan *p);
void plan_topics(struct plan *p);
void plan_settings(struct plan *p);

/* A step after plan_defaults(), in image.c: marks and counts the ACLs, credentials, tokens and
 * quotas that an image can hold, and names the others. Those that restrict a client prevent the
 * import. */
void plan_security_objects(struct plan *p);

/* Steps of plan_defaults(), in plan_properties.c and plan_overrides.c. Until the defaults are
 * final, only the keys for which every broker has its own value can be decided. */
void plan_properties(struct plan *p);
void plan_overrides(struct plan *p, bool are_defaults_final);

/* A later step of plan_defaults(), in plan_overrides.c: moves the dynamic security settings from
 * the metadata to the saved settings. */
void plan_dynamic_security(struct plan *p);

void properties_add(struct properties *f, const char *key, const char *value);
const char *properties_get(const struct properties *f, const char *key); /* NULL: not set. */
void properties_close(struct properties *f);

/* Returns the protocol of a listener by a listener.security.protocol.map, which may be NULL, if it
 * has TLS or SASL; otherwise NULL. */
const char *plan_secure_protocol(const char *map, const char *listener);

/* Adds NAME:PROTOCOL to p->security.secure_listeners, once. */
void plan_note_listener(struct plan *p, const char *listener);

/* Returns the value that --set gives to exactly this key, which the caller frees, or NULL. */
char *plan_option_value(const struct plan *p, const char *key);

/* Return whether --set or a default in the metadata gives a value to the key or to a synonym. */
bool plan_is_set_by_option(const struct plan *p, const char *key);
bool plan_has_default(const struct plan *p, const char *key);

/* Sets a default in the new cluster's metadata, or in the configuration of every node. */
void plan_set_default(struct plan *p, const char *key, const char *value);

/* Returns a value of Kafka's metadata in the form that Jackdaw stores. The caller frees it. */
struct config_key;
char *plan_normalize(const struct config_key *key, const char *value);

/* Steps of plan_topics(), in plan_transactions.c. The state is read before the other topics. */
void plan_transaction_state(struct plan *p, struct topic_plan *t);
void plan_transactions(struct plan *p, struct partition_plan *x);

/* A step of plan_topics(), in plan_shares.c, after a topic is planned. It ignores all others. */
void plan_share_state(struct plan *p, struct topic_plan *t);

/* Returns the replica that the controller would elect. NULL: the partition starts empty. */
struct replica_plan *plan_leader(struct partition_plan *x);

/* Begins a leader epoch in which the import appends to the most up-to-date replicas. */
void plan_append(struct partition_plan *x);

/* Passes each batch of a replica to `apply`, until that fails. *last is the last file read. */
struct path;
typedef int plan_batch_fn(void *arg, const struct record_batch_header *h, struct slice batch);
MUST_USE int plan_read_batches(struct plan *p, const struct replica_plan *r, plan_batch_fn *apply,
                               void *arg, struct path *last);

#endif
