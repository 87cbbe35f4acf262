/* meta_mirror.h -- what the metadata hold about mirrors and mirrored topics (DESIGN 17).
 *
 * A *mirror* copies topics from another cluster, its *source*. The states of a topic:
 *
 *   (new) -------------------> COPYING <---> STOPPED
 *                                 ^  \          |
 *   (existing) -> REWINDING ------+   +---------+--> PROMOTED
 *
 * REWINDING can follow any state, and any state but PROMOTED can lead to STOPPED or PROMOTED. An
 * administrator begins a rewind, or a leader whose copy has missed a tombstone or a marker.
 */
#ifndef PROTO_META_META_MIRROR_H
#define PROTO_META_META_MIRROR_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "common/base/hash_table.h"

#define META_MIRRORS_MAX 16
#define META_MIRROR_NAME_MAX 63 /* Its characters are those of a topic's name. */
#define META_MIRROR_SETTINGS_MAX 64
#define META_MIRROR_VALUE_MAX (512 * 1024) /* Of a setting: it may list many certificates. */
#define META_MIRROR_MESSAGE_MAX 255
#define META_SOURCE_ID_MAX 63 /* Of a source's cluster ID. */

/* Leader epochs here start this far above the source's. They are raised again when the source's are
 * within half of it. So no epoch is used by both clusters. */
#define MIRROR_EPOCH_GAP 1000000

static inline bool meta_mirror_epoch_is_low(int32_t epoch, int32_t source_epoch)
{
    return (int64_t)epoch - source_epoch < MIRROR_EPOCH_GAP / 2;
}

/* The values of these enums are stored. */
enum mirror_state {
    MIRROR_COPYING = 1,
    MIRROR_STOPPED = 2,   /* It needs an operator's decision. */
    MIRROR_REWINDING = 3, /* Each partition removes the records that the source does not have. */
    MIRROR_PROMOTED = 4,  /* An ordinary topic, which remembers its source. */
};

/* clang-format off */
#define MIRROR_STOPS(X)                                                                            \
    X(1, DELETED,     "deleted",     "the source has deleted the topic")                           \
    X(2, RECREATED,   "recreated",   "the source has deleted the topic and created it again")      \
    X(3, TRUNCATED,   "truncated",   "the source no longer has records that were copied")          \
    X(4, OLD_FORMAT,  "old_format",  "the source has records in a format before Kafka 0.11")       \
    X(5, CORRUPT,     "corrupt",     "the source returns an invalid batch")                        \
    X(6, LOST_MARKER, "lost_marker", "the source compacted the end of a transaction before it "   \
                                     "was copied")                                                 \
    X(7, RECOVERED,   "recovered",   "a recovery of the quorum may have lost a promotion")

enum mirror_stop {
    MIRROR_STOP_NONE = 0,
#define X(number, name, label, text) MIRROR_STOP_##name = number,
    MIRROR_STOPS(X)
#undef X
};
/* clang-format on */

/* A setting of proto/mirror/settings.h. Both texts are owned. */
struct meta_mirror_setting {
    char *key;
    char *value;
};

struct meta_mirror {
    char name[META_MIRROR_NAME_MAX + 1];
    struct uuid id;
    char source_cluster_id[META_SOURCE_ID_MAX + 1];
    bool is_promoted;       /* As a whole. It no longer contacts the source. */
    uint64_t changed_index; /* The decision that last changed it. */
    uint32_t setting_count;
    struct meta_mirror_setting *settings; /* Ordered by key. Some values are secrets. */
    UT_hash_handle hh;
};

/* Returns the mark of the ACLs that the mirror adds. It is not 0. */
static inline uint64_t meta_mirror_mark(const struct meta_mirror *mirror)
{
    struct reader in = reader_of(slice_of(mirror->id.bytes, sizeof mirror->id.bytes));
    return read_u64(&in) | 1;
}

/* In a REWINDING topic. The leader commits the offset, and a new leader epoch begins. */
#define MIRROR_REWIND_UNKNOWN (-1)
#define MIRROR_REWIND_DONE (-2) /* No in-sync replica has diverged records. */

/* A topic that is mirrored, or was. */
struct meta_mirror_topic {
    struct uuid mirror_id; /* The mirror of a PROMOTED topic may be deleted. */
    char source_cluster_id[META_SOURCE_ID_MAX + 1];
    struct uuid source_topic_id; /* Zero: the source has no topic IDs. */
    enum mirror_state state;
    enum mirror_stop stop;
    char message[META_MIRROR_MESSAGE_MAX + 1]; /* STOPPED: the partition and the offsets. */
    int64_t since_ms;       /* When it entered the state, by the controller's wall clock. */
    int64_t began_ms;       /* When this mirror first made it read-only. */
    uint64_t changed_index; /* The decision that last changed its state. */
    uint32_t rewind_count;  /* REWINDING: of rewind_offsets. Later partitions are done. */
    int64_t *rewind_offsets;
    /* The last rewind, also after its end: group offsets may still point past it. */
    uint32_t cut_count;
    int64_t *cut_offsets; /* The lowest offset that each partition has committed; -1: none. */
    int64_t cut_ms;       /* The time of its last step; 0: none. */
    struct meta_mirror_log *logs; /* Also cut_count. */
    bool keeps_retention; /* Since a reversal, the source's retention has kept less than ours. */
    /* REWINDING: it stops if a cut would remove a record. STOPPED: a rewind is unfinished. */
    bool must_not_cut;
};

/* Return "copying", "deleted" and "the source has deleted the topic". A value that this release
 * does not know is "unknown". */
const char *meta_mirror_state_name(int32_t state);
const char *meta_mirror_stop_name(int32_t stop);
const char *meta_mirror_stop_text(int32_t stop);

#endif
