/* schema_history.h -- what the committed records of _schemas mean, and the oracles of those
 * records. It reads them from the disks. Each cluster has one history.
 *
 * *State* n is the result of the first n batches. Records that a mirror or a restore has copied
 * are only compared with their origin, because compaction has left gaps there.
 *
 *   [id]           No ID of a context ever has two schemas, also not in a copy and its origin. A
 *                  stored schema keeps its ID.
 *   [version]      A version keeps its schema. A new one is above all others, also those that are
 *                  deleted softly.
 *   [compatible]   A new version is compatible with the latest one.
 *   [referenced]   A referenced version exists, and is live if its referrer is.
 *   [unchanged]    A request that was refused has no effect.
 *   [copied]       A copy has the IDs of its origin. A complete one also has the same versions.
 *   [unvalidated]  The ID of a record in the validated topic has been registered under its subject.
 */
#ifndef TESTS_SIM_SCHEMAS_SCHEMA_HISTORY_H
#define TESTS_SIM_SCHEMAS_SCHEMA_HISTORY_H

#include "tests/sim/cluster/history.h"
#include "tests/sim/oracles/exceptions.h"
#include "tests/sim/schemas/schema_texts.h"

#define SCHEMA_CONTEXTS 2
#define VALIDATED_PARTITIONS 2
#define STATE_NEVER UINT32_MAX

/* clang-format off */
#define SCHEMA_COUNTS(X)                                                                          \
    X(registered) X(shared_ids) X(references) X(soft_deletes) X(hard_deletes) X(highest_deleted)  \
    X(reads) X(incompatible) X(races_lost) X(unknown_outcomes) X(foreign_won) X(foreign_lost)     \
    X(failovers) X(compacted_failovers) X(highest_compacted) X(user_registered) X(user_denied)    \
    X(valid_records) X(invalid_records) X(mirrored_reads) X(promoted) X(restored)
/* clang-format on */

struct schema_counts {
#define X(name) uint64_t name;
    SCHEMA_COUNTS(X)
#undef X
};

/* From `added` to `erased`, these are the first states in which it is so; or STATE_NEVER. */
struct stored_version {
    enum sim_subject subject;
    int32_t number;
    int32_t id;
    uint32_t schema;
    uint32_t added;
    uint32_t deleted; /* Softly. */
    uint32_t removed;
    uint32_t erased; /* Each of its keys has a later record, so compaction leaves nothing. */
    /* The keys whose last record is of this version. */
    bool has_plain_key;
    int32_t key_node; /* Of the key with "seq", which it identifies; 0: none. */
};

struct given_id {
    int32_t id;
    uint32_t schema; /* NO_SCHEMA: it is only reserved. */
};

struct id_space {
    int32_t highest; /* Of any record. */
    uint32_t count;
    uint32_t capacity;
    struct given_id *given; /* In the order of their first records. */
};

/* Of a cluster whose _schemas begins as a copy. */
struct schema_copy {
    const struct schema_history *origin; /* NULL: it is none. */
    bool is_mirrored;                    /* The log may still go back, and is not read. */
    int32_t own_epoch;                   /* Earlier epochs are copies; 0: those below `end` are. */
    int64_t end;                         /* It must reach this offset; 0: it may be behind. */
    bool is_unproved;                    /* It may have missed tombstones. */
    uint32_t last_state;                 /* The last one that copied records have made. */
    uint32_t complete_state;             /* The first one that may be served. */
    uint64_t unlocked_us;                /* When it first accepted a change; 0: not yet. */
};

/* Tells a cluster from a new one that empty nodes have formed on its hosts. Zeroed at first. */
struct first_cluster {
    char id[META_CLUSTER_ID_SIZE + 1];
    uint64_t left_us[CLUSTER_BROKERS_MAX]; /* When each broker last had another ID; 0: never. */
};

/* Call it before each request. */
void first_cluster_watch(struct first_cluster *f, const struct cluster *c);
/* Returns whether a new cluster may have responded with that schema ID, and counts the exception.
 */
bool first_cluster_excuses(struct first_cluster *f, const struct cluster *c, uint32_t broker,
                           uint64_t sent_us, int32_t id);

struct schema_history {
    struct cluster *cluster;
    struct history *history;
    const struct meta_image *committed;
    struct schema_counts *counts; /* Of all clusters. */
    struct schema_copy copy;
    struct first_cluster first;

    int64_t end; /* The log is read up to here. */
    uint32_t state;
    int32_t leader_epoch;
    uint32_t version_count;
    uint32_t version_capacity;
    struct stored_version *versions;
    struct id_space ids[SCHEMA_CONTEXTS];
    uint32_t unique_count;
    uint32_t refused_count;
    uint32_t refused_capacity;
    uint32_t *refused;
    int64_t validated_ends[VALIDATED_PARTITIONS];

    /* When the last successful request of each kind was sent. */
    uint64_t registered_us;
    uint64_t read_us;
    uint64_t validated_us;
};

/* Call it after each turn of a shard. */
void schema_history_follow(struct schema_history *h, struct cluster_node *n, uint32_t shard);
void schema_history_close(struct schema_history *h);

/* Returns a serial number that no other request has. */
uint32_t schema_history_unique_serial(struct schema_history *h);
/* The only request with this schema was refused. */
void schema_history_refused(struct schema_history *h, uint32_t schema);

/* ---- States. ---- */

static inline bool version_exists(const struct stored_version *v, uint32_t state)
{
    return v->added <= state && state < v->removed;
}

static inline bool version_is_live(const struct stored_version *v, uint32_t state)
{
    return version_exists(v, state) && state < v->deleted;
}

/* `number` 0 stands for the highest one. NULL: there is none. */
struct stored_version *schema_history_version(const struct schema_history *h, uint32_t state,
                                              enum sim_subject subject, int32_t number,
                                              bool with_deleted);
/* Whether only the copied tombstone of another key removes it. If so, it is back in a registry that
 * is loaded after compaction has removed that tombstone. */
bool schema_history_is_hidden(const struct schema_history *h, uint32_t state,
                              const struct stored_version *v);
/* Whether a version refers to this one of SUBJECT_BASE. */
bool schema_history_is_referenced(const struct schema_history *h, uint32_t state, int32_t number,
                                  bool by_deleted);
/* The schema that the ID has ever had, or NO_SCHEMA. */
uint32_t schema_history_schema(const struct schema_history *h, uint32_t context, int32_t id);

/* Draws an ID that a record has had, often one of the latest. Returns 0 if there is none. */
int32_t schema_history_draw_id(const struct schema_history *h, uint32_t context, struct prng *p);

/* A leader of _schemas at one moment. Zeroed: the broker does not lead. */
struct schema_leader {
    uint32_t broker;
    int32_t epoch;
    int64_t committed_end;
};

struct schema_leader schema_history_leader(const struct schema_history *h, uint32_t broker);
/* Whether it still leads, and its disk has a version with that ID that was committed then. The
 * states end with the guarantees, and this holds after any loss. */
bool schema_history_leader_has(const struct schema_history *h, struct schema_leader leader,
                               uint32_t context, int32_t id);

/* exception_use() for a schema's ID. */
bool schema_history_excuse(const struct schema_history *h, enum exception x, int32_t id);

/* The first byte of the key of a validated record tells where it was produced. */
static inline uint8_t schema_history_key(const struct schema_history *h)
{
    return (uint8_t)h->cluster->options.prefix[0];
}

#endif
