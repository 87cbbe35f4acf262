/* group_records.h -- encodes and decodes the records that a group coordinator stores in
 * __consumer_offsets. The coordinator and tools use it. It knows Kafka's record formats
 * (proto/msg/groups/group_records.h), not the behaviour of groups. */
#ifndef PROTO_RECORDS_GROUP_RECORDS_H
#define PROTO_RECORDS_GROUP_RECORDS_H

#include "common/base/arena.h"
#include "common/base/bytes.h"
#include "common/base/err.h"
#include "proto/msg/groups/consumer_records.h"
#include "proto/msg/groups/group_records.h"

#define OFFSETS_TOPIC "__consumer_offsets"

enum group_record_kind {
    GROUP_RECORD_OFFSET,   /* An offset that a group has committed. */
    GROUP_RECORD_METADATA, /* A group of the classic protocol. */
    /* Of the consumer protocol: */
    GROUP_RECORD_CONSUMER_EPOCH,        /* A group. */
    GROUP_RECORD_CONSUMER_TOPICS,       /* Written by Kafka 4.0 only; its value is not decoded. */
    GROUP_RECORD_CONSUMER_MEMBER,       /* The subscription and metadata of a member. */
    GROUP_RECORD_CONSUMER_TARGET_EPOCH, /* The group epoch of the target assignment. */
    GROUP_RECORD_CONSUMER_TARGET,       /* The target assignment of a member. */
    GROUP_RECORD_CONSUMER_CURRENT,      /* The current assignment of a member. */
    GROUP_RECORD_CONSUMER_PATTERN,      /* The topics that match a regular expression. */
    GROUP_RECORD_OTHER,                 /* Unknown: skip it. */
};

struct group_record {
    enum group_record_kind kind;
    bool is_tombstone; /* No value: the object of the key is deleted. */
    union {
        struct {
            struct offset_commit_key key;
            struct offset_commit_value value;
        } offset;
        struct {
            struct group_metadata_key key;
            struct group_metadata_value value;
        } metadata;
        struct {
            struct consumer_group_key key; /* Also for TOPICS, which has only a key. */
            struct consumer_epoch_value value;
        } epoch;
        struct {
            struct consumer_member_key key;
            struct consumer_member_value value;
        } member;
        struct {
            struct consumer_group_key key;
            struct consumer_target_epoch_value value;
        } target_epoch;
        struct {
            struct consumer_member_key key;
            struct consumer_target_value value;
        } target;
        struct {
            struct consumer_member_key key;
            struct consumer_current_value value;
        } current;
        struct {
            struct consumer_pattern_key key;
            struct consumer_pattern_value value;
        } pattern;
    };
};

/* Decodes a record. Strings point into `key` and `value`, arrays are allocated in `arena`. A null
 * value is a tombstone. Returns 0, -ERR_MALFORMED, -ERR_UNSUPPORTED (an unknown version), or
 * -ERR_LIMIT (the arena is full). */
MUST_USE int group_record_decode(struct slice key, struct slice value, struct arena *arena,
                                 struct group_record *out);

/* Append the encoded key or value. Errors as for kafka_encode(). Values have the version that Kafka
 * 4.3 writes. GROUP_RECORD_OTHER cannot be encoded, and of TOPICS only the tombstone. */
MUST_USE int group_record_encode_key(const struct group_record *record, struct writer *out);
MUST_USE int group_record_encode_value(const struct group_record *record, struct writer *out);

/* The records of share and streams groups are GROUP_RECORD_OTHER. Their owners name the format. */
struct group_record_format {
    int16_t type; /* The first two bytes of the key. */
    const struct schema *key;
    const struct schema *value; /* Version 0, flexible. */
};

/* Like the functions above. *value_out is not set for a tombstone. */
MUST_USE int group_record_decode_as(const struct group_record_format *format, struct slice key,
                                    struct slice value, struct arena *arena, void *key_out,
                                    void *value_out);
MUST_USE int group_record_encode_key_as(const struct group_record_format *format, const void *key,
                                        struct writer *out);
MUST_USE int group_record_encode_value_as(const struct group_record_format *format,
                                          const void *value, struct writer *out);

#endif
