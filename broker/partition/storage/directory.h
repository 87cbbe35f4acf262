/* directory.h -- the directory of a partition: its name and its owner.
 *
 * As in Kafka, the file partition.metadata holds the ID of the topic that owns the directory. The
 * partition creates the jobs on the thread of its shard. Functions that take a struct fs block and
 * run in jobs.
 */
#ifndef BROKER_PARTITION_STORAGE_DIRECTORY_H
#define BROKER_PARTITION_STORAGE_DIRECTORY_H

#include "broker/partition/state/types.h"

struct prepare_job {
    struct job job; /* rc != 0: the directory cannot be used. */
    struct partition *owner;
    struct uuid topic_id;
    bool created;       /* The directory is new and empty. */
    bool is_restored;   /* It was kept while its topic was deleted; the topic is restored. */
    bool is_taken_back; /* It is the copy that had the name `aside`. */
    bool stray;         /* A directory of another topic was in its place; it is in quarantine. */
    bool is_known; /* The checkpoints show that the partition has been open in this directory. */
    bool corrupt;  /* partition.metadata was corrupt, but the directory is this topic's. */
    bool must_exist;  /* If it has no log, the job creates nothing, and fails with -ERR_ABSENT. */
    bool had_segment; /* Its log was open before, so partition.metadata alone is no log. */
    bool has_no_log;  /* No segment was found. */
    bool shares_sync; /* A new directory need not be synced (shared_sync.h). */
    bool is_unsynced; /* It was created without a sync. */
    int repair_rc;    /* If so: the result of rewriting it. The directory is usable anyway. */
    bool states_loss; /* If it has no log, the job states that it lacks its end (statement.h). */
    int64_t log_start;          /* Of that log, by the checkpoint. */
    struct histories histories; /* recorded_history.h */
    char dir[FS_PATH_MAX];
    char deleted[FS_PATH_MAX]; /* Its name while its topic is deleted and can be restored. */
    char aside[FS_PATH_MAX];   /* Its name as a leaving log, or as a copy to take back; or "". */
    const char *doubt;         /* If not NULL, it goes to the quarantine instead. */
    /* The last partition.metadata that was read. If rc is -ERR_CORRUPT, this file is the cause. */
    char metadata[FS_PATH_MAX + 32];
};

/* Describes why a failed job could not use the directory. */
#define DIRECTORY_WHY_SIZE (FS_PATH_MAX + 320)
void directory_error_text(const struct prepare_job *prepare, char out[DIRECTORY_WHY_SIZE]);

/* Returns a job, not yet submitted, that creates the directory or checks that it is the right
 * one. */
struct prepare_job *directory_prepare(struct partition *p);

/* In a job: creates a directory for the topic, or checks an existing one. Returns -ERR_EXISTS if it
 * belongs to another topic. */
MUST_USE int directory_ensure(struct fs *fs, const char *dir, struct uuid topic_id);

/* In a job whose rename of a log has found `dir` taken: removes that directory if it has neither a
 * topic ID nor a log, as a full disk or a crash leaves it. Its statement and its history go with
 * it, because they do not describe the renamed log. Returns whether it is gone. */
MUST_USE bool directory_gives_way(struct fs *fs, const char *dir);

/* Returns a job that renames the directory of a stopped partition to the name of a deleted replica.
 * Its topic can still be restored. If p->deletion says so, the job sets it aside instead. */
struct prepare_job *directory_rename_deleted(struct partition *p);
/* The same for a partition that has failed. Renames the directory only if it belongs to the
 * topic. */
struct prepare_job *directory_mark_deleted(struct partition *p);

void directory_path(const char *log_dir, const char *topic, int32_t number, char out[FS_PATH_MAX]);
void directory_deleted_path(const char *log_dir, const char *topic, int32_t number,
                            struct uuid topic_id, char out[FS_PATH_MAX]);

/* Distributes the partitions of a broker over its shards and I/O threads (dirs.h). It depends on
 * the topic's name and not on its ID, because a topic that is created again uses the same
 * directory. */
uint32_t directory_hash(const char *topic, int32_t number);

/* Sets the lanes of a journal in that directory and the limit of dirty bytes on that disk. */
void directory_disk_options(const struct partition *p, uint32_t dir, struct journal_options *out);

/* Logs what a successful job has repaired, renamed or restored. */
void directory_log_findings(const struct partition *p, const struct prepare_job *prepare);

#endif
