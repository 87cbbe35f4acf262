#include "broker/partition/storage/rescue.h"

#include <inttypes.h>
#include <stdlib.h>

#include "broker/partition/storage/directory.h"
#include "broker/partition/storage/holes.h"
#include "broker/partition/storage/recorded_history.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "journal/format/files.h"
#include "journal/state/segment_files.h"

enum finding {
    FOUND_NOTHING_YET,
    FOUND_NO_LOG_DIR,
    FOUND_UNSAVED, /* job.rc says why. */
    FOUND_PART,
    FOUND_NO_SEGMENT,
    FOUND_ALL,
};

struct rescue {
    struct job job; /* Must be first. */
    struct partition *owner;
    struct uuid topic_id;
    const char *log_dir;
    char dir[FS_PATH_MAX];
    struct histories histories;
    struct log_statement statement;
    struct segment_file *segments;
    uint32_t segment_count;
    bool is_running;
    bool saves;
    enum finding logged;
    /* The results of the job. */
    enum finding found;
    uint32_t deleted_count; /* Segments that only this process can read. */
    uint32_t saved_count;
    int64_t missing_from, missing_end;
};

/* ---- The job ---- */

static bool is_in_place(struct fs *fs, const struct rescue *x, const struct segment_file *s)
{
    return fs_check_name(fs, files_segment(x->dir, s->base, ".log").text, NULL, s->size_bytes) == 0;
}

/* A file that was only renamed is not written back: its directory may return. */
static bool is_deleted(struct fs *fs, const struct rescue *x, const struct segment_file *s)
{
    struct fs_status status;
    return s->file != NULL && fs->ops->file_status(fs, s->file, &status) == 0 &&
           status.is_unlinked && !is_in_place(fs, x, s);
}

static int copy_segment(struct fs *fs, const struct segment_file *s, const char *path)
{
    struct file *to = NULL;
    uint64_t size = 0;
    int rc = fs->ops->open(fs, path, FS_WRITE | FS_CREATE | FS_TRUNC, &to);
    if (rc != 0) return rc;

    rc = files_append(fs, s->file, 0, s->size_bytes, to, &size);
    if (rc == 0) rc = fs->ops->sync(fs, to);
    fs->ops->close(fs, to);
    if (rc != 0) (void)fs->ops->unlink(fs, path);
    return rc;
}

/* Adds to the statement of a copy that is in the directory's place. */
static int ensure_statement(struct fs *fs, const struct rescue *x)
{
    struct log_statement found, s = x->statement;
    if (statement_is_empty(&s)) return 0;
    int rc = statement_load(fs, x->dir, &found);
    if (rc != 0) return rc;
    if (holes_within(&s.holes, &found.holes) && (found.lacks_end || !s.lacks_end)) return 0;

    holes_add_all(&found.holes, &s.holes);
    if (s.lacks_end) found = (struct log_statement){found.holes, true, s.end};
    return statement_store(fs, x->dir, &found);
}

/* Such a copy keeps its own history. partition.metadata shows that the history is written. */
static int ensure_directory(struct fs *fs, const struct rescue *x)
{
    struct uuid found;
    bool is_new = dir_read_topic_id(fs, x->dir, &found) == -ERR_ABSENT;
    int rc = 0;
    if (is_new && x->histories.count > 0) {
        rc = fs->ops->mkdir(fs, x->dir);
        if (rc == 0) rc = recorded_history_write(fs, x->dir, &x->histories);
    }
    if (rc == 0) rc = directory_ensure(fs, x->dir, x->topic_id);
    return rc != 0 ? rc : ensure_statement(fs, x);
}

/* Another file in the segment's place is not overwritten. */
static int write_back(struct fs *fs, const struct rescue *x, const struct segment_file *s)
{
    struct path path = files_segment(x->dir, s->base, ".log");
    struct path temporary = files_segment(x->dir, s->base, ".log.tmp");
    struct fs_space space;
    if (fs_check_name(fs, path.text, NULL, 0) == 0) return -ERR_EXISTS;
    int rc = fs->ops->space(fs, x->log_dir, &space);
    if (rc == 0 && space.free_bytes < s->size_bytes) rc = -ERR_FULL;

    if (rc == 0) rc = ensure_directory(fs, x);
    if (rc == 0) rc = files_remove_digest(fs, x->dir);
    if (rc == 0) rc = copy_segment(fs, s, temporary.text);
    if (rc == 0) rc = fs->ops->rename(fs, temporary.text, path.text);
    return rc == 0 ? files_sync_names(fs, x->dir, true) : rc;
}

static enum finding find_segments(struct fs *fs, struct rescue *x)
{
    uint32_t missing_count = 0;
    for (uint32_t i = 0; i < x->segment_count; i++) {
        if (is_in_place(fs, x, &x->segments[i])) continue;
        if (missing_count++ == 0) x->missing_from = x->segments[i].base;
        x->missing_end = x->segments[i].end_offset;
    }
    if (missing_count == 0) return FOUND_ALL;
    return missing_count < x->segment_count ? FOUND_PART : FOUND_NO_SEGMENT;
}

static void run(struct fs *fs, struct job *job)
{
    struct rescue *x = (struct rescue *)(void *)job;
    bool has_log_dir =
        fs_check_name(fs, files_named(x->log_dir, "meta.properties").text, NULL, 0) == 0;
    job->rc = 0;
    x->deleted_count = x->saved_count = 0;
    for (uint32_t i = 0; i < x->segment_count && x->saves; i++) {
        if (!is_deleted(fs, x, &x->segments[i])) continue;
        int rc = has_log_dir ? write_back(fs, x, &x->segments[i]) : -ERR_ABSENT;
        x->saved_count += rc == 0;
        x->deleted_count += rc != 0;
        if (rc != 0) job->rc = rc;
    }
    if (!has_log_dir) {
        x->found = FOUND_NO_LOG_DIR;
    } else {
        x->found = x->deleted_count > 0 ? FOUND_UNSAVED : find_segments(fs, x);
    }
}

/* ---- On the shard's thread ---- */

static const struct meta_partition *state_of(const struct partition *p)
{
    return meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
}

static bool is_alone(const struct partition *p)
{
    return state_of(p) != NULL && state_of(p)->replicas.count == 1;
}

bool rescue_delays_report(const struct partition *p)
{
    return p->rescue != NULL && p->rescue->logged == FOUND_NOTHING_YET && is_alone(p);
}

void rescue_begin(struct partition *p)
{
    CHECK(p->failure == FAILURE_REMOVED);
    CHECK(p->rescue == NULL);

    struct rescue *x = p->rescue = zeroed(sizeof *x);
    x->owner = p;
    x->topic_id = p->key.topic_id;
    x->log_dir = p->host->options->log_dirs[p->dir];
    directory_path(x->log_dir, p->topic, p->key.partition, x->dir);
    if (recorded_history_of(p) != NULL) x->histories = *recorded_history_of(p);
    x->statement = holes_statement(p);
    x->segments = journal_segment_files(p->journal, &x->segment_count);
    /* The next opening must expect all committed records, also after a restart. */
    checkpoint_state_expect(&p->checkpoint, p->replica.high_watermark);
    p->host->dirs[p->dir].checkpoint_is_due = true;
}

void rescue_start(struct partition *p)
{
    struct rescue *x = p->rescue;
    const struct meta_partition *state = state_of(p);
    if (x->is_running || state == NULL) return;

    x->is_running = true;
    x->saves = state->leader == META_NOBODY || id_set_has(&state->isr, p->host->options->id);
    x->job = (struct job){
        .link.kind = PARTITION_JOB_RESCUE, .run = run, .lane = dir_background_lane(p->dir)};
    env_submit(p->host->env, &x->job);
}

bool rescue_start_last(struct partition *p)
{
    if (p->rescue == NULL || p->rescue->logged != FOUND_NOTHING_YET) return false;
    rescue_start(p);
    return p->rescue->is_running;
}

bool rescue_is_running(const struct partition *p)
{
    return p->rescue != NULL && p->rescue->is_running;
}

struct partition *rescue_owner(const struct job *job)
{
    return ((const struct rescue *)(const void *)job)->owner;
}

#define LOG_ADVICE(p, format, ...)                                                         \
    log_burst((p)->host->env, LOG_ERROR, "%s-%d: " format, (p)->topic, (p)->key.partition, \
              __VA_ARGS__)

static void log_advice(const struct partition *p)
{
    const struct rescue *x = p->rescue;
    if (x->found == FOUND_NO_LOG_DIR) {
        LOG_ADVICE(p,
                   "log directory %s is missing, or has no meta.properties. Put it back, or "
                   "restart the broker with an empty disk",
                   x->log_dir);
    } else if (x->found == FOUND_UNSAVED) {
        LOG_ADVICE(p, "deleted segments cannot be written back to %s: %s. The broker tries again",
                   x->dir,
                   x->job.rc == -ERR_EXISTS ? "move the files away that are in their place"
                                            : err_text(x->job.rc));
    } else if (x->found != FOUND_ALL && is_alone(p)) {
        LOG_ADVICE(p,
                   "the only replica lacks records from offset %" PRId64 " to below %" PRId64
                   ". It continues if you put its files back into %s. To give the records up, %s",
                   x->missing_from, x->missing_end, x->dir,
                   x->found == FOUND_PART ? "stop the broker and run `jackdaw log repair`"
                                          : "restart the broker");
    }
    if (x->deleted_count == 0) return;
    LOG_ADVICE(p,
               "only this process can still read %u deleted segments, which may be the last copy. "
               "A restart loses them: first copy them from /proc/PID/fd",
               x->deleted_count);
}

bool rescue_on_job(struct partition *p)
{
    struct rescue *x = p->rescue;
    CHECK(x->is_running);
    x->is_running = false;

    const struct meta_partition *state = state_of(p);
    if (x->saved_count > 0) {
        log_burst(p->host->env, LOG_WARN, "%s-%d: wrote %u deleted segments back to %s", p->topic,
                  p->key.partition, x->saved_count, x->dir);
    }
    if (x->found != x->logged) log_advice(p);
    p->host->health_changed |= x->found != x->logged;
    x->logged = x->found;
    if (state == NULL || x->found == FOUND_NO_LOG_DIR || x->found == FOUND_UNSAVED) return false;
    if (is_alone(p)) return x->found == FOUND_ALL;

    int32_t id = p->host->options->id;
    return id_set_has(&state->offline, id) && !id_set_has(&state->isr, id) &&
           !id_set_has(&state->elr, id);
}

void rescue_close(struct partition *p)
{
    struct rescue *x = p->rescue;
    if (x == NULL) return;

    for (uint32_t i = 0; i < x->segment_count; i++)
        env_file_unref(p->host->env, x->segments[i].file);
    free(x->segments);
    free(x);
    p->rescue = NULL;
}
