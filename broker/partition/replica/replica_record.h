/* replica_record.h -- serializes and deserializes the replica core's state, events and effects for
 * a shard's event ring (common/ring/ring.h). Pure. */
#ifndef BROKER_PARTITION_REPLICA_REPLICA_RECORD_H
#define BROKER_PARTITION_REPLICA_REPLICA_RECORD_H

#include "broker/partition/replica/replica.h"
#include "common/ring/ring.h"

/* For a state, an event and its outcome together. */
#define REPLICA_RECORD_MAX_BYTES 4096

enum replica_record_entry {
    REPLICA_RECORD_STATE = RING_CLOCK + 1, /* slot, topic, partition, replica_serialize_state() */
    REPLICA_RECORD_STEP,    /* slot, replica_serialize_event(), replica_serialize_outcome() */
    REPLICA_RECORD_VERDICT, /* verdict_serialize() */
};

void replica_serialize_ids(struct serializer *p, struct id_set *s);

/* Includes every field: a deserialized core continues exactly like the original. */
void replica_serialize_state(struct serializer *p, struct replica *r);

/* `assigned` holds the metadata to which a REPLICA_ASSIGN event points. */
void replica_serialize_event(struct serializer *p, struct replica_event *e,
                             struct meta_partition *assigned);

/* The result of a step. */
struct replica_outcome {
    struct replica_effects effects;
    enum replica_role role;
    enum replica_handover handover;
    bool is_proposing;
    struct id_set proposal; /* Empty: no proposal. */
    int64_t high_watermark;
};

struct replica_outcome replica_outcome_of(const struct replica *r,
                                          const struct replica_effects *effects);
void replica_serialize_outcome(struct serializer *p, struct replica_outcome *o);
bool replica_outcome_equal(const struct replica_outcome *a, const struct replica_outcome *b);

/* Writes a REPLICA_RECORD_STEP entry, and returns its size. `r` is the core after the step. */
size_t replica_store_step(uint8_t to[REPLICA_RECORD_MAX_BYTES], uint32_t slot,
                          const struct replica *r, const struct replica_event *event,
                          const struct replica_effects *effects);

/* Describe an event and an outcome as text. */
void replica_format_event(const struct replica_event *e, char *to, size_t size);
void replica_format_outcome(const struct replica_outcome *o, char *to, size_t size);

#endif
