/* ledger_state.h -- the state of the ledger. Only the files of this directory include it. */
#ifndef TESTS_SIM_LEDGER_LEDGER_STATE_H
#define TESTS_SIM_LEDGER_LEDGER_STATE_H

#include "tests/sim/cluster/history.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/world/sim_watch.h"

#define LEDGER_CLUSTERS_MAX 4
#define LEDGER_RAISES_MAX 8
#define LEDGER_UNTIERED_MAX 16
#define LEDGER_FOR_EVER_MS (7 * 86400000) /* No run is longer, by any clock that is trusted. */

_Static_assert(HISTORY_BATCH_RECORDS_MAX <= 16, "a mask has a bit per record of a batch");

/* The records of a batch, as masks by offset delta. */
struct ledger_batch {
    uint64_t first_id;
    int64_t base_offset;
    uint16_t records;
    uint16_t tombstones;
    bool is_keyed; /* With ledger_key(). */
    uint32_t key;  /* Of an internal record. */
};

enum ledger_outcome { LEDGER_OPEN, LEDGER_COMMITTED, LEDGER_ABORTED };

struct ledger_entry {
    struct ledger_log *log;
    struct ledger_entry *same_id; /* The next one with this first ID, in any log. */
    struct ledger_batch batch;
    uint32_t index; /* In its log. */
    int64_t base_offset;
    int64_t timestamp_ms;
    uint64_t bytes_before; /* Committed in its log. */
    uint64_t size_bytes;   /* Without the markers that follow it. */
    uint64_t committed_us;
    /* The metadata of the leader that had it first. Zeroed: not seen yet. */
    struct meta_position committed_at;
    int32_t leader_epoch;        /* Of the leader that had it first. */
    int32_t batch_epoch;         /* In its header; -1: not seen yet. */
    enum ledger_outcome outcome; /* By the first marker. Without a transaction: committed. */
    int64_t marker_offset;       /* Of that marker; -1: none. */
    bool reuses_offset;          /* Its log has had, and lost, another batch there. */
    enum ledger_outcome latest;  /* By the marker that a leader has committed last, */
    uint64_t changed_us;         /* and when that last replaced another outcome; 0: never. */
    int64_t commit_offset;       /* Of its last commit marker, also a lost one; 0: none. */
    bool is_outcome_reported; /* reports_cover_outcome(), in the log that it is inherited from. */
    bool was_committed;       /* Before a restore from files made it open again. */
    bool has_other_commit;    /* Aborted here, but the bucket may have its commit. */
    uint64_t fault_us;        /* When a fault last destroyed a copy; 0: never. */
    uint64_t found_us;        /* The found_us of its object, when a fault destroyed that. */
    uint64_t lacked_until_us; /* By its log's leaders. 0: never; UINT64_MAX: it still is. */
    uint32_t removed_by;      /* Bit per broker: its removal below the local start is judged. */
    uint16_t excused;         /* Left out by a restore that said so, or by an adoption. */
    uint16_t compacted;       /* asked_note_removal() */
    uint16_t excepted;        /* Records that may be lost, */
    enum exception exception; /* and why. */
    uint16_t not_downloaded;  /* restores_on_skip() */
    uint16_t followed;        /* A mirror's start has passed them, as its source's has. */
    uint16_t asked_earlier;   /* If its log is deleted: these could go before that. */
    uint16_t only_here;       /* At the last reversal, the source had deleted them. */
    /* Of the reader. */
    uint64_t pass;    /* The last one that has found it, */
    uint16_t found;   /* with these records. */
    uint16_t skipped; /* A pass has gone past these, and they were not asked for. */
    uint16_t lost;    /* Counted in records_lost. */
};

/* A committed marker. It has no records, so it is no entry. */
struct ledger_marker {
    int64_t offset;
    int32_t batch_epoch;
    int64_t timestamp; /* A lost history may have had the same offset and epoch. */
};

/* A tombstone that a pass has found to be gone. */
struct ledger_deletion {
    const struct ledger_entry *entry; /* NULL: none. */
    int64_t offset;
    uint64_t gone_us;
    uint64_t pass;                    /* This later one has read */
    const struct ledger_entry *value; /* an earlier value of its key, */
    uint16_t records;                 /* in these records. */
};

/* An object that a committed manifest has listed. */
struct listed_object {
    const struct sim_object *object;
    bool is_listed;
    bool was_listed;      /* By the manifest before. */
    uint64_t given_up_us; /* When a manifest first lacked it; 0: none has. */
};

/* -1: no limit. */
struct ledger_retention {
    int64_t ms;
    int64_t bytes;
};

struct ledger_log {
    struct ledger *ledger;
    struct cluster *cluster;
    struct uuid topic_id;
    char topic[64];
    int32_t number;
    bool is_internal;                /* Brokers write its records, or dead letters. */
    const struct ledger_log *parent; /* Of a restored topic, or in a copy of the cluster. */
    uint32_t count;
    uint32_t capacity;
    struct ledger_entry **entries; /* In the order in which they were committed. */
    uint64_t bytes;                /* Of those, and of markers. */
    uint32_t marker_count;
    uint32_t marker_capacity;
    struct ledger_marker *markers;
    int64_t seen_end;
    int64_t misled_end; /* Committed by a broker of the other cluster; 0: all of that is read. */
    uint64_t acked_us;
    int32_t leader_epoch_max;
    int32_t unclean_epoch;             /* Of the last unclean election; */
    struct meta_position unclean_at;   /* the metadata with which its leader was first seen, */
    uint32_t unclean_count;            /* and the number of entries then. */
    int32_t deposed_epoch;             /* Of the last leader that ran beside a successor, */
    uint64_t deposed_us;               /* and when; 0: never. */
    uint64_t complete_us;              /* When a leader last had all replicas in sync. */
    struct ledger_retention retention; /* As it was asked for last. */
    struct ledger_retention older;     /* Of older metadata, while a leader has those. */
    uint32_t expired_count;            /* Of the first entries, by an earlier limit or backlog. */
    uint32_t raise_count;              /* 0: the last change was no raise. */
    struct meta_position raises[LEDGER_RAISES_MAX]; /* Of each term, the first that has it. */
    int64_t delete_retention_ms; /* The lowest that it has had. -1: it was never compacted. */
    bool is_mirrored;
    bool was_mirrored;
    bool is_writable;      /* By its last leader. */
    uint64_t fenced_us;    /* When a leader was last seen with the fence of a switch. */
    bool has_had_limit;    /* While it was mirrored, its own settings would have deleted records. */
    uint64_t limits_index; /* The metadata in which such a limit was last looked for. */
    int64_t start;         /* Of the last leader. */
    int64_t local_start_max;
    uint64_t assigned_us[CLUSTER_BROKERS_MAX]; /* When a current leader last had it as a replica. */
    int64_t tier_end_max;      /* Of all manifests that were committed, also in lost metadata. */
    struct object_id manifest; /* The last committed one in its own directory. */
    uint32_t listed_count;
    uint32_t listed_capacity;
    struct listed_object *listed;
    uint64_t named_us; /* When the last dry run of a takeover that names it began. */
    /* Restores. */
    bool is_restored;                 /* From the bucket of `parent`, */
    uint32_t restored_count;          /* whose entries are its first ones. */
    struct meta_position restored_at; /* Of metadata that have the topic. Zeroed: unknown. */
    bool is_given_up;                 /* A recovery of the quorum has lost the topic since. */
    bool has_vanished;                /* ledger_vanished() */
    bool is_source;
    int64_t saved_end;    /* When the files were copied. */
    uint64_t forked_us;   /* The time of the first copies that were put back; 0: none. */
    uint64_t rolled_us;   /* When the last ones were put back. */
    int64_t elected_from; /* The last elected leader has named a possible loss from here on, */
    int64_t elected_end;  /* and its log has ended here. */
    struct ledger_advice advice;
    /* Commands. */
    bool is_trimming; /* To its end. */
    int64_t trim_before;
    uint64_t trim_us;
    int64_t trimmed;                 /* The last committed trim; 0: none counts. */
    struct meta_position trimmed_at; /* Of metadata that have it. */
    int32_t trimmed_unclean_epoch;   /* In those; -1: all logs had one history until then. */
    uint64_t untiered_us;   /* When a replica last had the setting that deletes the objects. */
    int64_t untiered_end;   /* Of those objects. */
    int64_t untiered_start; /* The records below it were only there. */
    bool is_deleted;
    uint64_t undeleted_us; /* When its deletion was last undone; 0: never. */
    bool is_replaced;
    /* ledger_advises_commit() was unsure; or a repair may have removed a marker, so that the
     * producer's next one counts. */
    bool has_ambiguous_outcome;
    bool is_copy; /* ledger_inherit_files() */
    bool has_owned_bucket;
    int64_t delete_delay_ms; /* Of the metadata in which its manifest was last looked for. */
    bool had_misled_replica; /* On a broker of the other cluster. */
    bool borrows_objects;    /* From its parent. */
    /* Of the reader. */
    uint32_t final_passes;
    uint32_t deletion_count;
    uint32_t deletion_capacity;
    struct ledger_deletion *deletions; /* By key. */
};

struct ledger_record {
    struct ledger_log *produced_to;
    struct ledger_entry *entries; /* If it is the first of its batch. */
    uint32_t key;                 /* If it is internal. */
    bool will_abort;
    bool is_commit_requested; /* If it is the first of its batch. */
};

struct ledger_statement {
    const struct cluster *cluster;
    char topic[64];
    int32_t number;
    int64_t from;
    int64_t to;
    uint64_t made_us;
};

/* A leader epoch in which a partition had no leader. */
struct leaderless_epoch {
    struct uuid topic_id;
    int32_t number;
    int32_t epoch;
    bool has_complete_replica; /* At its end, the ELR had a member. */
    bool has_ended_uncleanly;
    /* At that election: */
    int64_t watermark;      /* The highest one that the controller could ask for and compare. */
    int64_t unforked_below; /* The same, with each one cut where its history may have forked. */
};

/* A loss that the metadata have recorded. */
struct recorded_loss {
    struct uuid topic_id;
    int32_t number;
    struct known_loss loss;
    int32_t unclean_epoch; /* The partition's, when the loss appeared. */
    bool is_stated;        /* It has become a statement. */
};

struct ledger_cluster {
    struct cluster *cluster;
    const struct meta_image *committed; /* It stays while no controller leads, or one replays. */
    /* The first committed one. Controllers without their disks may form a new cluster. */
    char id[META_CLUSTER_ID_SIZE + 1];
    /* A copy of the cluster has the same topic IDs, and uses the same epochs for its elections. */
    uint32_t leaderless_count;
    uint32_t leaderless_capacity;
    struct leaderless_epoch *leaderless;
    uint32_t loss_count;
    uint32_t loss_capacity;
    struct recorded_loss *losses;
    uint64_t leaderless_index; /* The metadata in which such epochs were last looked for. */
    uint64_t image_index;      /* The metadata in which deletions were last looked for, */
    uint32_t log_count;        /* and for how many logs. */
    struct leader_scans *scans;
    uint64_t damaged_us;
    uint64_t manifests_index; /* The metadata in which manifests were last looked for. */
    uint64_t copied_us;       /* When it has started as a copy of a cluster; 0: it is none. */
    uint64_t saved_us;        /* The last restore from files has lost the time from here */
    uint64_t restored_us;     /* to here. */
    uint64_t planned_us;      /* When the dry run of its takeover began; 0: none applies. */
    /* The original's generation of the bucket at `copied_us`. Only an owner advances it. */
    uint64_t copied_generation;
    uint64_t asked_copy_us; /* When its mirror was last connected to a copy of the source. */
    bool needs_takeover;
    bool may_adopt;        /* It may continue after the objects of another copy of the cluster. */
    bool is_mixed;         /* A broker has joined another copy of it. */
    bool has_histories;    /* Its metadata have META_LEVEL_HISTORY. */
    uint64_t recovered_us; /* ledger_quorum_recovered(), also before it was copied; 0: never. */
    uint32_t untiered_count;
    char untiered[LEDGER_UNTIERED_MAX][32];
};

struct ledger {
    struct sim *sim; /* NULL: the checks have ended. */
    uint32_t cluster_count;
    uint32_t left_count;
    struct ledger_cluster clusters[LEDGER_CLUSTERS_MAX];
    uint32_t log_count;
    uint32_t log_capacity;
    struct ledger_log **logs;
    uint64_t record_count;
    uint64_t record_capacity;
    struct ledger_record *records; /* By ID. */
    uint32_t internal_capacity;
    struct ledger_record *internal; /* By the number in internal_ids. */
    struct ledger_number *internal_ids;
    struct ledger_number *keys; /* Of internal records. */
    uint32_t flip_count;
    uint32_t flip_capacity;
    struct ledger_entry **flips; /* ledger_before_flip() */
    uint32_t statement_count;
    uint32_t statement_capacity;
    struct ledger_statement *statements;
    uint64_t pass_count;
    struct ledger_counts counts;
    struct exceptions exceptions;
};

/* records.c. Yields a producer's batch once, and each known record of any other intact batch. */
struct ledger_parser {
    const struct ledger *ledger;
    struct ledger_log *log;
    struct slice batch;
    struct record_cursor cursor;
    bool is_corrupt;
    bool is_internal;
    bool is_done;
};

/* `log` has committed the batch, so its internal records become known; or it is NULL. */
struct ledger_parser ledger_parser(const struct ledger *l, struct slice batch,
                                   struct ledger_log *log);
bool ledger_parse_next(struct ledger_parser *p, struct ledger_batch *out);
struct ledger_record *ledger_record(const struct ledger *l, uint64_t id);
uint32_t ledger_key(const struct ledger_batch *batch, uint32_t place);
void records_close(struct ledger *l);

/* alarms.c */
/* The metadata of a new copy have the elections and losses of the original so far. */
void alarms_inherit(struct ledger_cluster *copy, const struct ledger_cluster *original);
void alarms_close(struct ledger_cluster *c);
void alarms_follow_metadata(struct ledger_cluster *c, const struct meta_image *image);
void alarms_after_turn(const struct cluster_node *n, uint32_t shard);
struct partition;
/* Returns whether the replica's end or its epochs show that it has never had that batch. */
bool alarms_lacks_batch(const struct partition *p, int64_t offset, int32_t batch_epoch);

/* buckets.c. The first three are for the hooks of the watcher. */
void buckets_on_change(void *ledger, const struct sim_node *node, const char *method,
                       const char *key);
void buckets_on_stored(void *ledger, const struct sim_s3 *server, const struct sim_object *object,
                       bool was_different);
void buckets_before_deletion(struct ledger *l, const struct sim_s3 *server,
                             const struct sim_object *object);
/* Returns the cluster whose request is being carried out; NULL: it is from no broker. */
struct cluster *buckets_sender(const struct ledger *l, const struct sim_s3 *server);
/* Returns whether a committed manifest of the log has ever listed the object. */
bool buckets_has_listed(const struct ledger_log *log, const struct sim_object *object);
/* Marks the objects in the new bucket of `copy` that only its original has listed, and given up. */
void buckets_note_given_up(const struct ledger_log *copy);
/* A restore takes the objects with the highest names. Returns the offset from which those may be
 * of `other`, a second copy of the log's cluster; LEDGER_NO_END: none. */
int64_t buckets_outranked_from(const struct ledger_log *log, const struct cluster *other,
                               uint64_t began_us);
/* With cluster_committed(). */
void buckets_follow_metadata(struct ledger_cluster *c, const struct meta_image *image);

/* entries.c */
struct ledger_cluster *ledger_cluster(const struct cluster *c);
/* Returns the log's partition in the last committed metadata, or NULL. */
const struct meta_partition *ledger_partition(const struct ledger_log *log);
void ledger_append(struct ledger_log *log, struct ledger_entry entry, uint64_t size);
struct ledger_entry *ledger_find(const struct ledger_log *log, uint64_t first_id,
                                 int64_t base_offset);
/* Returns the entry of a committed batch, and adds it if it is new. */
struct ledger_entry *ledger_add(struct ledger_log *log, const struct ledger_batch *batch,
                                const struct record_batch_header *header, int32_t leader_epoch);
/* Adds the marker if it is new, and returns whether it is. */
bool ledger_add_marker(struct ledger_log *log, struct ledger_marker marker);
void ledger_inherit_markers(struct ledger_log *to, const struct ledger_log *from);
/* Returns the first of the entries with its first ID, in any log. */
struct ledger_entry *ledger_same_id(const struct ledger_entry *e);
/* The entry's `records` may be lost from now on, until a leader has them again. */
void ledger_except(struct ledger_entry *e, uint16_t records, enum exception x);
/* Uses those exceptions for missing `records`. Returns the records that have none. */
uint16_t ledger_excuse(const struct ledger_entry *e, uint16_t records);
/* exception_use() for the entry's `records`. */
bool ledger_use(enum exception x, const struct ledger_entry *e, uint16_t records);

/* commits.c */
void commits_after_turn(struct ledger_cluster *c, const struct cluster_node *n, uint32_t shard);
/* The same for a broker that has the other cluster's controllers. */
void commits_after_misled_turn(const struct cluster_node *n, uint32_t shard);
void commits_close(struct ledger_cluster *c);

/* asked.c. Returns those of the entry's `records` that must still exist. */
uint16_t asked_to_keep(const struct ledger_entry *e, uint16_t records);
/* The same by its own log alone, as if nobody had deleted that. */
uint16_t asked_to_keep_while_used(const struct ledger_entry *e, uint16_t records);
/* As asked_to_keep(), for a mirror's files and objects outside the quarantine. What the source has
 * deleted must stay, unless the topic's own retention would delete it. */
uint16_t asked_to_store(const struct ledger_entry *e, uint16_t records);
/* Returns whether a later committed record has the key of the one at this offset delta. */
bool asked_is_replaced(const struct ledger_entry *e, uint32_t place);
/* Returns whether replicas may still differ in the outcome of its transaction. */
bool asked_is_unsettled(const struct ledger_entry *e);
/* A broker removes a copy. What compaction may remove now stays so if an outcome changes. */
void asked_note_removal(struct ledger_entry *e, uint16_t records);
/* The log has adopted the offsets [start, end) from another copy of its cluster. What that one has
 * deleted on request stays deleted, although no leader of this log may ever have the cause. */
void asked_follow_adoption(struct ledger_log *log, const struct cluster *writer, int64_t start,
                           int64_t end);
/* Returns whether a command has ever asked to delete the topic's objects. */
bool asked_untier(const struct ledger_log *log);
/* After a broker's turn. It trusts a small jump of its clock. */
void asked_follow_clock(const struct cluster_node *n);
void asked_follow_tiering(struct ledger_log *log, const struct partition *p);
void asked_follow_retention(struct ledger_log *log, const struct partition *leader);
/* [trimmed], in trims.c. */
void trims_check_leader(struct ledger_log *log, const struct partition *leader);
/* As in Kafka, records above the high watermark count for the size, written or not. */
void asked_follow_backlog(struct ledger_log *log, const struct partition *leader);

/* After each turn of a replica. */
void asked_follow_older_retention(struct ledger_log *log, const struct partition *p);

/* copies.c. Returns the hooks for everything but log lines. */
struct sim_watcher copies_watcher(struct ledger *l);
/* Returns the records that are in objects from before this time. */
uint16_t copies_in_bucket(struct ledger_entry *e, uint64_t before_us);
/* A wrong directory that has left log.dirs again does not count: no node can find it. */
bool copies_any_on_disk(struct ledger_entry *e);
/* A removal begins with the write of a higher start. Notes the batches below it that the bucket has
 * during that write. Recovery may complete their removal. */
struct checkpoint_state;
void copies_on_checkpoint(struct ledger_log *log, const struct cluster_node *n,
                          const struct checkpoint_state *c);

/* failovers.c */
/* Before the log of a new leader is read. Notes the entries that it lacks. */
void failovers_on_leader(struct ledger_log *log, const struct partition *leader);
void failovers_after_turn(struct ledger_cluster *c, const struct cluster_node *n, uint32_t shard);

/* links.c. After each turn of a leader. */
void links_follow_leader(struct ledger_log *log, const struct partition *leader);
/* The leader of a mirrored log has raised its start from `before`. */
void links_on_start(struct ledger_log *log, int64_t before);
/* A leader with that image has committed the entry, above all earlier ones. */
void links_check_own_batch(const struct ledger_entry *e, const struct meta_image *image);

/* restores.c. For a new log, which then has the entries of its source, all given up. */
void restores_find_source(struct ledger_log *log);
/* A leader has set aside its log from `start` on, and continues after the bucket, at `end`. */
void restores_on_reset(struct ledger_log *log, int64_t start, int64_t end);
/* A leader has left the offsets [start, end) out of its download. If a command has asked for that,
 * those records no longer need the objects of the source. */
void restores_on_skip(struct ledger_log *log, int64_t start, int64_t end);
/* With the image of the active controller. */
void restores_follow_recoveries(const struct cluster *c, const struct meta_image *image);

/* reports.c */
void reports_on_line(void *ledger, struct sim_node *node, const char *text);
/* Returns whether a statement names this offset of the entry's log, and is not older than it. */
bool reports_cover(const struct ledger_entry *e, int64_t offset);
/* Returns whether its marker may be lost, so that its transaction may be aborted instead. */
bool reports_cover_outcome(const struct ledger_entry *e);
/* Returns those of the entry's `records` that no statement covers. */
uint16_t reports_omit(const struct ledger_entry *e, uint16_t records);
bool reports_have_any_since(const struct ledger_log *log, uint64_t since_us);

static inline uint32_t mask_first(uint16_t mask)
{
    return (uint32_t)__builtin_ctz(mask);
}

/* Returns the entry's records below that offset. */
static inline uint16_t mask_below(const struct ledger_entry *e, int64_t offset)
{
    if (offset <= e->base_offset) return 0;
    if (offset - e->base_offset >= HISTORY_BATCH_RECORDS_MAX) return e->batch.records;
    return e->batch.records & (uint16_t)((1u << (offset - e->base_offset)) - 1);
}

/* Removes the lowest bit. */
static inline uint16_t mask_rest(uint16_t mask)
{
    return (uint16_t)(mask & (mask - 1));
}

#endif
