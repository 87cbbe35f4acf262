/* files.h -- reads and writes the small files of the controller's directory.
 *
 *   meta.properties              node.id, directory.id, cluster.id (Kafka's format), may.vote,
 *                                and initial.directory.NODE for the voters of a new cluster
 *   quorum-state                 term, vote
 *   log-reached                  the index up to which the log was known to be committed and
 *                                durable, and the boot of the host; if an entry up to that index
 *                                is missing, the log is corrupt or a file was removed
 *   INDEX-TERM.checkpoint        the newest two snapshots
 *   history                      the events up to the newest snapshot (history/file.h); optional
 *   reserve                      no data: reserves space for decisions on a full disk (reserve.h)
 *   __cluster_metadata-0/        the journal of the metadata log
 *
 * Reads and writes are jobs of the environment, so the controller's thread does not wait for the
 * disk.
 */
#ifndef CONTROLLER_STATE_FILES_H
#define CONTROLLER_STATE_FILES_H

#include "controller/state/internal.h"

#define FILES_LANE 1 /* The journal has its own lane. */
#define JOURNAL_LANE 2
#define SNAPSHOT_LANE ENV_LANE_BACKGROUND /* Serializing delays no other write. */
#define RING_LANE 4
#define JOURNAL_DIRECTORY "__cluster_metadata-0"
#define REACHED_MS 1000 /* Minimum interval of writing log-reached, when it has changed. */

/* The result of the first job, which reads the directory. */
struct boot {
    struct job job; /* First. */
    char dir[FS_PATH_MAX / 2];
    uint32_t node_id;
    struct uuid disk; /* In: the id for a new directory. Out: the directory's id. */
    char cluster_id[META_CLUSTER_ID_SIZE + 1];
    bool may_vote; /* This disk holds all votes and entries that the node has acknowledged
                    * (voters.h). */
    /* In: the configured voters. Out: their disks, as in struct controller. */
    uint32_t voter_count, voter_ids[CONTROLLER_VOTERS_MAX];
    struct uuid initial_disks[CONTROLLER_VOTERS_MAX];
    struct raft_vote vote;
    struct reached reached;
    struct meta_image image; /* The newest snapshot; zeroed: there is none. */
    struct buf *snapshot;    /* Its bytes. */
    uint8_t *history;        /* The bytes of that file; NULL: there is none. */
    size_t history_size;
    char why[512];           /* The reason if job.rc is not 0. */
    /* Filled by the journal's recovery: */
    struct metalog log;
    bool is_other_log; /* It has a different entry at the snapshot's index, from an old leader. */
    bool is_resetting; /* The log cannot be used and is being emptied. */
    uint64_t gap_at;   /* The index of a missing entry; 0: none is missing. */
};

struct boot *boot_new(struct controller *c);
void boot_free(struct boot *boot);

/* For a controller that does not run; these two block. The first one locks the directory and reads
 * it without the log, and creates nothing. job.rc is -ERR_ABSENT if there is no such directory. */
struct boot *boot_inspect(struct fs *fs, const struct controller_options *options);
/* Writes the files of a controller that has only this snapshot, and may not vote. */
MUST_USE int files_create(struct fs *fs, const struct controller_options *options, struct uuid disk,
                          uint64_t term, const struct meta_image *image);

/* The journal's observer (`observer` is a struct boot). */
void boot_observe(void *observer, const struct record_batch_header *header, struct slice batch);

/* Each function submits a job of its kind (enum job_kind). */
void files_write_vote(struct controller *c, const struct raft_vote *vote);
void files_write_properties(struct controller *c);
void files_write_reached(struct controller *c);
/* The job serializes the image. Takes the image, and the reference of `history` (may be NULL). */
void files_write_snapshot(struct controller *c, struct meta_image *image, struct buf *history);
/* Takes the reference of `bytes`. */
void files_write_pulled(struct controller *c, struct buf *bytes, uint64_t index, uint64_t term);

/* Whether a JOB_PROPERTIES has written may.vote. An earlier one may write only the cluster id. */
bool files_wrote_may_vote(const struct file_job *job);

/* Serializes an image. Any thread may call it. */
struct buf *files_snapshot_bytes(const struct meta_image *image);

/* Frees a completed job. */
void file_job_free(struct file_job *job);

#endif
