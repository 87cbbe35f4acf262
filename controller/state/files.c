#include "controller/state/files.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/read_error.h"
#include "common/text/strbuf.h"
#include "common/text/text.h"
#include "controller/history/file.h"
#include "proto/meta/voter_ids.h"

#define SMALL_FILE_MAX_BYTES 4096
#define SNAPSHOT_MAX_BYTES ((size_t)1 << 30)
#define SNAPSHOT_NAME "%020" PRIu64 "-%010" PRIu64 ".checkpoint" /* Its index and term. */
#define SNAPSHOT_NAME_SIZE 64
#define SNAPSHOTS_KEPT 2
#define INITIAL_DISK_KEY "initial.directory.%u" /* Its node ID. */

/* A job of this file. Other files embed struct file_job in their own structs. */
struct write_job {
    struct file_job file; /* First. */
    struct buf *history;  /* Is written after a snapshot; may be NULL. */
    bool has_may_vote;
};

/* ---- Texts. ---- */

static void properties_text(char *out, size_t size, uint32_t node_id, struct uuid disk,
                            const char *cluster_id, bool may_vote)
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(disk, id);
    int n = snprintf(out, size, "#\nversion=1\nnode.id=%u\ndirectory.id=%s\n%s",
                     node_of_voter(node_id), id, may_vote ? "may.vote=true\n" : "");
    CHECK(n > 0 && (size_t)n < size);
    if (cluster_id[0] != 0)
        (void)snprintf(out + n, size - (size_t)n, "cluster.id=%s\n", cluster_id);
}

/* The value of "key=" in a text of lines; NULL if it is not there. Ends at the line feed. */
static const char *find_line(const char *text, const char *key)
{
    size_t size = strlen(key);
    while (text != NULL && *text != 0) {
        if (strncmp(text, key, size) == 0 && text[size] == '=') return text + size + 1;
        text = strchr(text, '\n');
        if (text != NULL) text++;
    }
    return NULL;
}

static bool line_number(const char *text, const char *key, uint64_t *out)
{
    const char *at = find_line(text, key);
    int64_t number;
    if (at == NULL || !text_to_i64(slice_of(at, strcspn(at, "\r\n")), &number)) return false;
    *out = (uint64_t)number;
    return number >= 0;
}

/* ---- The first job. ---- */

static int fail(struct boot *b, int rc, const char *what)
{
    if (b->why[0] == 0)
        (void)snprintf(b->why, sizeof b->why, "log.dirs %.300s: %s: %s", b->dir, what,
                       err_text(rc));
    return rc;
}

static int fail_reading(struct boot *b, int rc, const char *name, size_t size_max)
{
    if (b->why[0] == 0)
        (void)snprintf(b->why, sizeof b->why, "log.dirs %.300s: cannot read %.80s: %s", b->dir,
                       name, READ_ERROR(rc, size_max));
    return rc;
}

/* Earlier releases do not write these lines, and drop them; then the disks are unknown. */
static int read_initial_disks(struct boot *b, const char *file)
{
    for (uint32_t i = 0; i < b->voter_count; i++) {
        char key[32];
        (void)snprintf(key, sizeof key, INITIAL_DISK_KEY, node_of_voter(b->voter_ids[i]));
        const char *disk = find_line(file, key);
        if (disk != NULL && !uuid_from_text(disk, &b->initial_disks[i]))
            return fail(b, -ERR_CORRUPT, "cannot parse initial.directory in meta.properties");
    }
    return 0;
}

static int read_properties(struct fs *fs, struct boot *b)
{
    char path[FS_PATH_MAX];
    char text[512];
    uint8_t *bytes = NULL;
    size_t size;
    (void)snprintf(path, sizeof path, "%s/meta.properties", b->dir);

    int rc = fs_read_file(fs, path, SMALL_FILE_MAX_BYTES, &bytes, &size);
    if (rc == -ERR_ABSENT) {
        properties_text(text, sizeof text, b->node_id, b->disk, "", false);
        rc = fs_replace_file(fs, path, text, strlen(text));
        return rc == 0 ? 0 : fail(b, rc, "cannot write meta.properties");
    }
    if (rc != 0) return fail_reading(b, rc, "meta.properties", SMALL_FILE_MAX_BYTES);

    uint64_t node_id, version = 0;
    const char *file = (const char *)bytes;
    const char *disk = find_line(file, "directory.id");
    const char *cluster = find_line(file, "cluster.id");
    const char *may_vote = find_line(file, "may.vote");
    b->may_vote = may_vote != NULL && strncmp(may_vote, "true", 4) == 0;
    if (line_number(file, "version", &version) && version > 1) {
        (void)snprintf(
            b->why, sizeof b->why,
            "log.dirs %.300s: meta.properties has version %" PRIu64
            ", but only versions 0 and 1 are supported; a newer release may have written it",
            b->dir, version);
        rc = -ERR_UNSUPPORTED;
    } else if (!line_number(file, "node.id", &node_id) || disk == NULL ||
               !uuid_from_text(disk, &b->disk)) {
        rc = fail(b, -ERR_CORRUPT, "node.id or directory.id is missing from meta.properties");
    } else if (node_id != node_of_voter(b->node_id)) {
        (void)snprintf(b->why, sizeof b->why,
                       "log.dirs %.300s belongs to node %" PRIu64
                       ", but this is node %u; give each node its own directory",
                       b->dir, node_id, node_of_voter(b->node_id));
        rc = -ERR_INVALID;
    } else if (cluster != NULL) {
        (void)snprintf(b->cluster_id, sizeof b->cluster_id, "%.*s", (int)strcspn(cluster, "\r\n"),
                       cluster);
    }
    if (rc == 0) rc = read_initial_disks(b, file);
    free(bytes);
    return rc;
}

static int read_vote(struct fs *fs, struct boot *b)
{
    char path[FS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size;
    (void)snprintf(path, sizeof path, "%s/quorum-state", b->dir);

    int rc = fs_read_file(fs, path, SMALL_FILE_MAX_BYTES, &bytes, &size);
    if (rc == -ERR_ABSENT) return 0;
    if (rc != 0) return fail_reading(b, rc, "quorum-state", SMALL_FILE_MAX_BYTES);

    uint64_t voted = 0;
    if (!line_number((const char *)bytes, "term", &b->vote.term) ||
        !line_number((const char *)bytes, "voted.id", &voted) || voted > UINT32_MAX)
        rc = fail(b, -ERR_CORRUPT, "cannot parse quorum-state");
    b->vote.voted_for = (uint32_t)voted;
    free(bytes);
    return rc;
}

/* Older versions do not write this file; then nothing is known. */
static int read_reached(struct fs *fs, struct boot *b)
{
    char path[FS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size;
    (void)snprintf(path, sizeof path, "%s/log-reached", b->dir);
    int rc = fs->ops->boot_mark(fs, b->dir, b->reached.boot, sizeof b->reached.boot);
    if (rc != 0) return fail(b, rc, "cannot determine the boot id of the host");
    rc = fs_read_file(fs, path, SMALL_FILE_MAX_BYTES, &bytes, &size);
    if (rc == -ERR_ABSENT) return 0;
    if (rc != 0) return fail_reading(b, rc, "log-reached", SMALL_FILE_MAX_BYTES);

    const char *boot = find_line((const char *)bytes, "boot");
    size_t known = strlen(b->reached.boot);
    if (boot == NULL || !line_number((const char *)bytes, "index", &b->reached.index))
        rc = fail(b, -ERR_CORRUPT, "cannot parse log-reached");
    else
        b->reached.is_of_this_boot =
            strcspn(boot, "\r\n") == known && memcmp(boot, b->reached.boot, known) == 0;
    free(bytes);
    return rc;
}

struct snapshots {
    uint32_t count;
    char names[64][SNAPSHOT_NAME_SIZE]; /* In byte order, which is the order of their indexes. */
};

static void visit_entry(void *arg, const struct fs_entry *entry)
{
    struct snapshots *found = arg;
    const char *dot = strchr(entry->name, '.');
    if (entry->is_dir || dot == NULL || strcmp(dot, ".checkpoint") != 0) return;
    if (strlen(entry->name) >= SNAPSHOT_NAME_SIZE) return;

    if (found->count == 64) {
        memmove(found->names[0], found->names[1], sizeof found->names - SNAPSHOT_NAME_SIZE);
        found->count--;
    }
    (void)snprintf(found->names[found->count++], SNAPSHOT_NAME_SIZE, "%.63s", entry->name);
}

static int read_snapshot(struct fs *fs, struct boot *b)
{
    struct snapshots found = {0};
    int rc = fs->ops->list(fs, b->dir, visit_entry, &found);
    if (rc != 0) return fail(b, rc, "cannot list the directory");
    if (found.count == 0) return 0;

    char path[FS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size;
    const char *name = found.names[found.count - 1];
    (void)snprintf(path, sizeof path, "%s/%s", b->dir, name);
    rc = fs_read_file(fs, path, SNAPSHOT_MAX_BYTES, &bytes, &size);
    if (rc == -ERR_LIMIT) return fail_reading(b, rc, name, SNAPSHOT_MAX_BYTES);
    if (rc == 0) rc = meta_snapshot_read(slice_of(bytes, size), &b->image);
    if (rc == 0) b->snapshot = buf_of(slice_of(bytes, size));
    free(bytes);
    return rc == 0 ? 0 : fail(b, rc, name);
}

/* A node starts without its history, too. */
static void read_history(struct fs *fs, struct boot *b)
{
    char path[FS_PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/" HISTORY_FILE_NAME, b->dir);
    if (fs_read_file(fs, path, HISTORY_FILE_MAX_BYTES, &b->history, &b->history_size) != 0)
        b->history = NULL;
}

static void run_boot(struct fs *fs, struct job *job)
{
    struct boot *b = (struct boot *)job;
    int rc = fs_make_directories(fs, b->dir);
    if (rc != 0) rc = fail(b, rc, "cannot create the directory");
    if (rc == 0) {
        rc = fs->ops->lock(fs, b->dir);
        if (rc != 0) rc = fail(b, rc, "cannot lock the directory (is this node already running?)");
    }
    if (rc == 0) {
        /* A killed process may not have synced the name of its last snapshot, and the journal
         * removes the segments below that. */
        rc = fs->ops->sync_dir(fs, b->dir);
        if (rc != 0) rc = fail(b, rc, "cannot sync the directory");
    }
    if (rc == 0) rc = read_properties(fs, b);
    if (rc == 0) rc = read_vote(fs, b);
    if (rc == 0) rc = read_reached(fs, b);
    if (rc == 0) rc = read_snapshot(fs, b);
    if (rc == 0 && b->image.index > 0) read_history(fs, b);
    job->rc = rc;
}

struct boot *boot_new(struct controller *c)
{
    struct boot *b = calloc(1, sizeof *b);
    CHECK(b != NULL);
    b->job = (struct job){.link.kind = JOB_BOOT, .run = run_boot, .lane = FILES_LANE};
    (void)snprintf(b->dir, sizeof b->dir, "%s", c->options.log_dir);
    b->node_id = c->options.node_id;
    b->voter_count = c->options.voter_count;
    for (uint32_t i = 0; i < b->voter_count; i++) b->voter_ids[i] = c->options.voters[i].id;
    env_random(c->env, b->disk.bytes, sizeof b->disk.bytes);
    return b;
}

static void ignore_entry(void *arg, const struct fs_entry *entry)
{
    (void)arg;
    (void)entry;
}

struct boot *boot_inspect(struct fs *fs, const struct controller_options *options)
{
    char path[FS_PATH_MAX];
    struct file *file = NULL;
    struct boot *b = calloc(1, sizeof *b);
    CHECK(b != NULL);
    (void)snprintf(b->dir, sizeof b->dir, "%s", options->log_dir);
    b->node_id = options->node_id;
    (void)snprintf(path, sizeof path, "%s/meta.properties", b->dir);

    int rc = fs->ops->list(fs, b->dir, ignore_entry, NULL);
    if (rc == 0) rc = fs->ops->lock(fs, b->dir);
    if (rc != 0) rc = fail(b, rc, "cannot lock the directory (is this node already running?)");
    if (rc == 0 && fs->ops->open(fs, path, FS_READ, &file) == 0) {
        fs->ops->close(fs, file);
        rc = read_properties(fs, b);
    }
    if (rc == 0) rc = read_vote(fs, b);
    if (rc == 0) rc = read_snapshot(fs, b);
    b->job.rc = rc;
    return b;
}

void boot_free(struct boot *boot)
{
    if (boot == NULL) return;
    meta_image_close(&boot->image);
    metalog_close(&boot->log);
    buf_unref(boot->snapshot);
    free(boot->history);
    free(boot);
}

void boot_observe(void *observer, const struct record_batch_header *header, struct slice batch)
{
    struct boot *b = observer;
    uint64_t index = (uint64_t)header->base_offset;
    uint64_t term = (uint64_t)header->partition_leader_epoch;
    uint64_t snapshot = b->image.index;

    if (b->log.first_index == 0) b->log.first_index = snapshot + 1;
    if (index == snapshot && term != b->image.term) b->is_other_log = true;
    if (index <= snapshot || b->is_other_log) return;
    if (index != metalog_next(&b->log) && b->gap_at == 0) b->gap_at = metalog_next(&b->log);
    if (b->gap_at == 0) metalog_push(&b->log, buf_of(batch), term);
}

/* ---- Files that are replaced as a whole. ---- */

static void remove_old_snapshots(struct fs *fs, const char *dir)
{
    struct snapshots found = {0};
    if (fs->ops->list(fs, dir, visit_entry, &found) != 0) return;
    for (uint32_t i = 0; i + SNAPSHOTS_KEPT < found.count; i++) {
        char path[FS_PATH_MAX];
        (void)snprintf(path, sizeof path, "%s/%s", dir, found.names[i]);
        /* A file that remains is harmless; the next snapshot tries again. */
        (void)fs->ops->unlink(fs, path);
    }
}

/* A failure only shortens the history after the next start. */
static void write_history(struct fs *fs, const char *dir, const struct buf *bytes)
{
    char path[FS_PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/" HISTORY_FILE_NAME, dir);
    if (fs_replace_private_file(fs, path, bytes->data, bytes->size) == 0) return;
    (void)snprintf(path, sizeof path, "%s/" HISTORY_FILE_NAME ".tmp", dir);
    (void)fs->ops->unlink(fs, path);
}

struct buf *files_snapshot_bytes(const struct meta_image *image)
{
    struct writer out = writer_with(SNAPSHOT_MAX_BYTES);
    meta_snapshot_write(image, &out);
    CHECK(writer_ok(&out));
    struct buf *bytes = buf_of(writer_slice(&out));
    writer_close(&out);
    return bytes;
}

int files_create(struct fs *fs, const struct controller_options *options, struct uuid disk,
                 uint64_t term, const struct meta_image *image)
{
    char path[FS_PATH_MAX], text[512];
    const char *dir = options->log_dir;
    (void)snprintf(path, sizeof path, "%s/quorum-state", dir);
    (void)snprintf(text, sizeof text, "version=0\nterm=%" PRIu64 "\nvoted.id=0\n", term);
    int rc = fs_replace_private_file(fs, path, text, strlen(text));

    (void)snprintf(path, sizeof path, "%s/meta.properties", dir);
    properties_text(text, sizeof text, options->node_id, disk, image->cluster_id, false);
    if (rc == 0) rc = fs_replace_private_file(fs, path, text, strlen(text));

    (void)snprintf(path, sizeof path, "%s/" SNAPSHOT_NAME, dir, image->index, image->term);
    struct buf *bytes = files_snapshot_bytes(image);
    if (rc == 0) rc = fs_replace_private_file(fs, path, bytes->data, bytes->size);
    buf_unref(bytes);
    return rc;
}

static void run_file(struct fs *fs, struct job *job)
{
    struct file_job *f = (struct file_job *)job;
    const struct buf *history = ((struct write_job *)job)->history;
    if (f->bytes == NULL) f->bytes = files_snapshot_bytes(&f->image);
    meta_image_close(&f->image);
    job->rc = fs_replace_private_file(fs, f->path, f->bytes->data, f->bytes->size);
    bool has_space = job->rc == 0;
    if (job->rc == -ERR_FULL && f->reserve != NULL && fs->ops->unlink(fs, f->reserve) == 0)
        job->rc = fs_replace_private_file(fs, f->path, f->bytes->data, f->bytes->size);
    if (job->rc == 0 && f->dir[0] != 0) remove_old_snapshots(fs, f->dir);
    if (has_space && history != NULL) write_history(fs, f->dir, history);
}

static struct file_job *new_job(struct controller *c, enum job_kind kind, uint32_t lane,
                                const char *name, struct buf *bytes)
{
    struct file_job *f = calloc(1, sizeof(struct write_job));
    CHECK(f != NULL);
    f->job = (struct job){.link.kind = kind, .run = run_file, .lane = lane};
    (void)snprintf(f->path, sizeof f->path, "%s/%s", c->options.log_dir, name);
    f->bytes = bytes;
    if (kind != JOB_REACHED) f->reserve = c->reserve.path;
    LIST_INSERT_HEAD(&c->jobs, f, link);
    return f;
}

void files_write_vote(struct controller *c, const struct raft_vote *vote)
{
    char text[128];
    (void)snprintf(text, sizeof text, "version=0\nterm=%" PRIu64 "\nvoted.id=%u\n", vote->term,
                   vote->voted_for);
    struct file_job *f =
        new_job(c, JOB_VOTE, FILES_LANE, "quorum-state", buf_of(slice_of_text(text)));
    env_submit(c->env, &f->job);
}

void files_write_properties(struct controller *c)
{
    char text[512 + CONTROLLER_VOTERS_MAX * 64];
    bool may_vote = c->may_vote || c->is_storing_may_vote;
    properties_text(text, sizeof text, c->options.node_id, c->disk, c->cluster_id, may_vote);
    struct strbuf w = {.to = text, .size = sizeof text, .used = strlen(text)};
    for (uint32_t i = 0; may_vote && i < c->options.voter_count; i++) {
        if (uuid_is_zero(c->initial_disks[i])) continue;
        char id[UUID_TEXT_SIZE];
        uuid_to_text(c->initial_disks[i], id);
        strbuf_printf(&w, INITIAL_DISK_KEY "=%s\n", node_of_voter(c->options.voters[i].id), id);
    }
    struct file_job *f =
        new_job(c, JOB_PROPERTIES, FILES_LANE, "meta.properties", buf_of(slice_of_text(text)));
    ((struct write_job *)f)->has_may_vote = may_vote;
    env_submit(c->env, &f->job);
}

bool files_wrote_may_vote(const struct file_job *job)
{
    CHECK(job->job.link.kind == JOB_PROPERTIES);
    return ((const struct write_job *)job)->has_may_vote;
}

void files_write_reached(struct controller *c)
{
    char text[BOOT_MARK_SIZE + 64];
    (void)snprintf(text, sizeof text, "version=0\nindex=%" PRIu64 "\nboot=%s\n", c->reached.index,
                   c->reached.boot);
    struct file_job *f =
        new_job(c, JOB_REACHED, FILES_LANE, "log-reached", buf_of(slice_of_text(text)));
    env_submit(c->env, &f->job);
}

static struct file_job *new_snapshot_job(struct controller *c, enum job_kind kind,
                                         struct buf *bytes, uint64_t index, uint64_t term)
{
    char name[SNAPSHOT_NAME_SIZE];
    (void)snprintf(name, sizeof name, SNAPSHOT_NAME, index, term);
    struct file_job *f = new_job(c, kind, SNAPSHOT_LANE, name, bytes);
    (void)snprintf(f->dir, sizeof f->dir, "%s", c->options.log_dir);
    f->index = index;
    f->term = term;
    return f;
}

void files_write_snapshot(struct controller *c, struct meta_image *image, struct buf *history)
{
    struct file_job *f = new_snapshot_job(c, JOB_SNAPSHOT, NULL, image->index, image->term);
    f->image = *image;
    *image = (struct meta_image){0};
    ((struct write_job *)f)->history = history;
    env_submit(c->env, &f->job);
}

void files_write_pulled(struct controller *c, struct buf *bytes, uint64_t index, uint64_t term)
{
    env_submit(c->env, &new_snapshot_job(c, JOB_SNAPSHOT_PULLED, bytes, index, term)->job);
}

void file_job_free(struct file_job *job)
{
    LIST_REMOVE(job, link);
    buf_unref(job->bytes);
    if (job->job.link.kind == JOB_SNAPSHOT) meta_image_close(&job->image);
    if (job->job.link.kind == JOB_SNAPSHOT) buf_unref(((struct write_job *)job)->history);
    free(job);
}
