/* kafka_state.h -- builds the state of a Kafka cluster (brokers, topics, partitions,
 * configurations, security objects) from its KRaft metadata records. metadata.c reads the records
 * and calls this module on the main thread.
 *
 * It owns all of its memory, which is bounded by the size of the records, and does no I/O. Records
 * are not trusted: an invalid one is refused with a description.
 *
 * Invariants: (1) every partition belongs to an existing topic; (2) a replica set has no duplicate
 * ids, and META_REPLICAS_MAX ids at most; (3) the records of a metadata transaction take effect
 * together, at its end. */
#ifndef CLI_IMPORT_KAFKA_STATE_H
#define CLI_IMPORT_KAFKA_STATE_H

#include "common/base/hash_table.h"
#include "proto/meta/meta.h"
#include "proto/records/kraft_records.h"

#define KAFKA_DIRS_MAX 64
#define KAFKA_METADATA_VERSION_MIN 7  /* 3.3-IV3: the first for KRaft in production. */
#define KAFKA_METADATA_VERSION_MAX 33 /* 4.4-IV2. */
#define KAFKA_METADATA_VERSION_4_0 22 /* 4.0-IV0. */

struct kafka_partition {
    int32_t number;
    int32_t leader;
    int32_t leader_epoch;
    int32_t partition_epoch;
    struct id_set replicas;
    struct id_set isr;
    struct id_set elr;
    struct id_set last_known_elr;
    struct id_set adding;
    struct id_set removing;
    UT_hash_handle hh;
};

struct kafka_topic {
    struct uuid id;
    char name[META_NAME_MAX + 1];
    struct kafka_partition *partitions; /* uthash, by number. */
    UT_hash_handle by_id;
    UT_hash_handle by_name;
};

struct kafka_config {
    int8_t type;
    char *name;
    char *key;
    char *value;
    UT_hash_handle hh;
    size_t id_size;
    char id[]; /* type, name and key, each zero-terminated. */
};

struct kafka_broker {
    int32_t id;
    char *rack;             /* NULL: none. */
    char *secure_listeners; /* Those with TLS or SASL, as NAME:PROTOCOL,...; NULL: none. */
    uint32_t dir_count;
    struct uuid dirs[KAFKA_DIRS_MAX]; /* The ids of its log.dirs, from its registration. */
    UT_hash_handle hh;
};

/* An ACL, a SCRAM credential, a delegation token, or one value of a quota. It is not validated, and
 * the same ACL may exist with several ids. */
struct kafka_object {
    enum meta_kind kind; /* META_ACL, META_SCRAM, META_TOKEN or META_QUOTA. */
    union {
        struct meta_acl_binding acl;
        struct meta_scram scram;
        struct meta_token token;
        struct meta_quota_value quota; /* The ip is as Kafka has it. An unknown key is _COUNT. */
    };
    struct slice quota_key;
    const char *fault; /* What the fields above cannot express, or NULL. */
    bool is_imported;  /* The plan sets it. */
    UT_hash_handle hh;
    size_t used_bytes;
    uint8_t bytes[]; /* The hash key, then the contents of the slices. */
};

/* Zeroed is empty. */
struct kafka_metadata {
    struct kafka_broker *brokers; /* uthash, by id. */
    struct kafka_topic *by_id;
    struct kafka_topic *by_name;
    struct kafka_config *configs;
    struct kafka_object *objects; /* uthash, by their identity in Kafka. */
    int64_t next_producer_id;
    int32_t metadata_version; /* 0: unknown. */
    bool is_in_transaction;
    struct writer pending; /* Its records so far, each as a size of four bytes and the value. */
    char why[512];         /* The description of an error. */
};

/* Applies the value of one record. Returns 0, -ERR_MALFORMED, -ERR_UNSUPPORTED or -ERR_INVALID.
 * After an error only m->why may be used, and *m must be closed. */
MUST_USE int kafka_metadata_apply(struct kafka_metadata *m, struct slice value);

struct kafka_topic *kafka_topic_by_id(const struct kafka_metadata *m, struct uuid id);
struct kafka_topic *kafka_topic_by_name(const struct kafka_metadata *m, const char *name);
struct kafka_partition *kafka_partition_find(const struct kafka_topic *t, int32_t number);
struct kafka_broker *kafka_broker_find(const struct kafka_metadata *m, int32_t id);
/* NULL: not set. */
const char *kafka_config_find(const struct kafka_metadata *m, int8_t type, const char *name,
                              const char *key);

/* Sets a default value for all brokers without a value of their own. */
void kafka_default_set(struct kafka_metadata *m, const char *key, const char *value);

void kafka_topic_config_set(struct kafka_metadata *m, const char *topic, const char *key,
                            const char *value);

/* Removes and frees one of m->configs. */
void kafka_config_drop(struct kafka_metadata *m, struct kafka_config *c);

void kafka_metadata_close(struct kafka_metadata *m);

#endif
