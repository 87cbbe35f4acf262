/* last_run.h -- what a log directory knows of the broker's last run that used it.
 *
 * Each start adds its incarnation to this file before it registers, and the controller looks for
 * the one that it knows (DESIGN 6.10). So a directory that the last run did not use is noticed. The
 * file has several incarnations, because a registration can fail.
 *
 * A controlled shutdown syncs the directory, and then adds the statement that it is *closed*. Such
 * a directory is complete in any boot and on any disk. The checkpoints have the end of each log
 * (maintenance/checkpoint.h).
 *
 *   (1) The statement holds only for the incarnations and the checkpoints that it was written with.
 *       So a new incarnation revokes it, also in a release that does not know the statement.
 *   (2) The new incarnation is durable before the registration, and no log is opened until then. A
 *       start that reaches no controller leaves the statement as it is.
 *
 * The file has a fixed size and is overwritten, which needs no free space. It has two copies, of
 * which an interrupted write damages only one. The statement follows them.
 *
 * The checkpoints prove that the logs are complete (storage/loss.h), and this file proves that the
 * checkpoints are current. It is named like them, so that a command that deletes or restores them
 * does the same to it, also one that skips the boot mark for its leading dot. It also identifies
 * itself, which reveals a copy that was made during the last run.
 *
 * Functions that take a struct fs block, and run in jobs of the controller link.
 */
#ifndef BROKER_LOG_DIRS_LAST_RUN_H
#define BROKER_LOG_DIRS_LAST_RUN_H

#include "common/base/bytes.h"
#include "common/fs.h"
#include "common/wall_clock.h"
#include "proto/rpc.h"

#define LAST_RUN_FILE "last-run-checkpoint"
#define LAST_RUN_COPY_SIZE (1 + RPC_INCARNATIONS_MAX * sizeof(struct uuid) + 8 + 8 + 4 + 4)
#define LAST_RUN_SIZE (2 * LAST_RUN_COPY_SIZE + 8 + 8 + sizeof(struct uuid) + 4 + 1 + 4)

struct last_run {
    uint32_t count;
    /* The last one that is known to have registered, and the starts after it. */
    struct uuid incarnations[RPC_INCARNATIONS_MAX];
    /* The replicas that the metadata up to this index assign had directories (storage/loss.h). */
    uint64_t applied_index;
    int64_t wall_ms; /* The last confirmed time (common/wall_clock.h); 0: unknown. */
    uint32_t
        identity; /* The checksum of the file's fs_ops.boot_mark(); last_run_write() sets it. */
    /* The rest follows the two copies. */
    struct wall_jump jump;
    struct uuid closed_by;   /* The incarnation that has closed the logs; zeros: not closed. */
    uint32_t checkpoint_sum; /* checkpoint_sum() of the closed directory. */
    bool has_rebooted;       /* As in RPC_REGISTER; the controllers may not know it yet. */
};

/* Returns false if the file is missing or corrupt. */
bool last_run_read(struct fs *fs, const char *dir, struct last_run *out);
MUST_USE int last_run_write(struct fs *fs, const char *dir, const struct last_run *run);
MUST_USE int last_run_sync(struct fs *fs, const char *dir);
MUST_USE int last_run_remove(struct fs *fs, const char *dir); /* Durably. */

/* Returns whether `run` was written to another file than that in `dir`, or in another boot. */
bool last_run_is_copy(struct fs *fs, const char *dir, const struct last_run *run);

bool last_run_has(const struct last_run *run, struct uuid incarnation);

/* If there are too many, the oldest start that has not registered is dropped. */
void last_run_add(struct last_run *run, struct uuid incarnation);

/* Keeps the incarnations that `other` has, too, and takes its index and time if they are higher.
 * The result is not closed. */
void last_run_merge(struct last_run *run, const struct last_run *other);

/* These two take the whole file. */
void last_run_encode(const struct last_run *run, struct writer *out);
bool last_run_decode(struct slice bytes, struct last_run *out);

#endif
