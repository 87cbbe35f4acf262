/* verdict_record.h -- serializes a verdict and its facts for a shard's event ring, and describes
 * it. Pure. */
#ifndef BROKER_PARTITION_REPLICA_VERDICT_RECORD_H
#define BROKER_PARTITION_REPLICA_VERDICT_RECORD_H

#include "broker/partition/replica/verdict.h"
#include "common/ring/serialize.h"

/* A REPLICA_RECORD_VERDICT entry: a result of verdict_of(), or a removal by the executor. */
struct verdict_record {
    uint64_t now_ms;
    struct slice topic;
    int32_t partition;
    struct verdict verdict; /* Only its action, reason, offset and proof. */
    bool has_facts;
    struct log_facts facts;
    struct meta_partition state; /* What facts.state points to, */
    struct histories ancestors;  /* state.ancestors, */
    struct histories recorded;   /* and facts.log.recorded. */
};

void verdict_serialize(struct serializer *p, struct verdict_record *record);

/* Compares what a record has of them. */
bool verdict_equal(const struct verdict *a, const struct verdict *b);

void verdict_format(const struct verdict *v, char *to, size_t size);

#endif
