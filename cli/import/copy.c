#include "cli/import/copy.h"

#include <inttypes.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>

#include "cli/import/image.h"
#include "common/base/check.h"
#include "common/text/text.h"
#include "journal/format/contents.h"
#include "journal/format/files.h"
#include "journal/format/scan.h"
#include "proto/kafka/kafka_rebatch.h"

#define COPY_BYTES ((size_t)1 << 20)
#define SAVED_MAX_BYTES ((size_t)64 * 1024 * 1024)
#define INDEX_INTERVAL_BYTES 4096
#define CHECKPOINT_MAX_BYTES ((size_t)256 * 1024 * 1024)

/* The state of one replica's copy. */
struct replica_copy {
    struct plan *p;
    struct fs *fs;
    const struct topic_plan *topic;
    const struct replica_plan *r;
    const struct partition_plan *partition;
    char from[FS_PATH_MAX];
    char to[FS_PATH_MAX];
    int32_t epoch; /* Of the last record that was copied. */
    char *why;
};

static int fail_at(char why[SOURCE_WHY_SIZE], int rc, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static int fail_at(char why[SOURCE_WHY_SIZE], int rc, const char *format, ...)
{
    char what[SOURCE_WHY_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(what, sizeof what, format, args);
    va_end(args);
    (void)snprintf(why, SOURCE_WHY_SIZE, "%.900s: %s", what, err_text(rc));
    return rc;
}

/* ---- One segment ---- */

static int copy_bytes(struct replica_copy *c, struct file *from, struct file *to, uint64_t size)
{
    struct fs *fs = c->fs;
    /* Use a reflink if the file system supports it. */
    if (ioctl(to->fd, FICLONE, from->fd) == 0) return fs->ops->truncate(fs, to, size);

    uint8_t *buffer = malloc(COPY_BYTES);
    CHECK(buffer != NULL);
    int rc = 0;
    for (uint64_t at = 0; rc == 0 && at < size;) {
        size_t want = size - at < COPY_BYTES ? (size_t)(size - at) : COPY_BYTES, got = 0;
        rc = fs->ops->pread(fs, from, buffer, want, at, &got);
        if (rc == 0 && got < want) rc = -ERR_CORRUPT;
        struct iovec part = {.iov_base = buffer, .iov_len = got};
        if (rc == 0) rc = fs->ops->pwritev(fs, to, &part, 1, at);
        at += got;
    }
    free(buffer);
    return rc;
}

/* Kafka's compaction may leave a gap at the end of a segment. A Jackdaw segment ends where the next
 * one begins, so an empty batch covers the gap. */
static int fill_hole(struct replica_copy *c, struct file *to, struct replica_segment *x,
                     int64_t next_base)
{
    if (x->epoch > c->epoch) c->epoch = x->epoch;
    if (x->end >= next_base || next_base - x->base > INT32_MAX) return 0;
    struct writer batch = writer_with(BATCH_HEADER_SIZE);
    kafka_batch_build_hole(x->end, next_base, c->epoch, -1, &batch);
    CHECK(writer_ok(&batch));
    struct iovec part = {.iov_base = batch.base, .iov_len = batch.size};
    int rc = c->fs->ops->pwritev(c->fs, to, &part, 1, x->size);
    x->size += batch.size;
    writer_close(&batch);
    x->end = next_base;
    return rc;
}

/* Verifies the copy and builds its indexes. */
static int check_copy(struct replica_copy *c, struct file *to, const struct replica_segment *x,
                      bool is_last)
{
    struct contents contents = contents_of(x->base);
    struct scan_source source = {.fs = c->fs, .file = to};
    struct scan s = scan_of(source, x->base, 0, x->size, x->base);
    s.reads_records = true;
    int rc;
    while ((rc = scan_next(&s)) == 1) {
        if (kafka_batch_check_crc(s.batch) != BATCH_OK) {
            rc = -ERR_CORRUPT;
            break;
        }
        contents_add(&contents, &s.header, s.batch_bytes, INDEX_INTERVAL_BYTES);
    }
    scan_close(&s);
    if (rc == 0 && contents.end_offset != x->end) rc = -ERR_CORRUPT;
    if (rc == 0 && !is_last) {
        contents_seal(&contents);
        rc = files_store_indexes(c->fs, c->to, &contents, false);
    }
    contents_close(&contents);
    return rc;
}

/* next_base is -1 for the last segment. */
static int copy_segment(struct replica_copy *c, struct replica_segment x, int64_t next_base)
{
    struct fs *fs = c->fs;
    struct path from = files_segment(c->from, x.base, ".log");
    struct path to = files_segment(c->to, x.base, ".log");
    struct file *in = NULL, *out = NULL;
    int rc = fs->ops->open(fs, from.text, FS_READ, &in);
    if (rc != 0) return fail_at(c->why, rc, "%s", from.text);
    rc = fs->ops->open(fs, to.text, FS_READ | FS_WRITE | FS_CREATE | FS_EXCL, &out);
    if (rc == 0) rc = copy_bytes(c, in, out, x.size);
    if (rc == 0 && next_base >= 0) rc = fill_hole(c, out, &x, next_base);
    if (rc == 0) rc = check_copy(c, out, &x, next_base < 0);
    fs->ops->close(fs, in);
    if (out != NULL) fs->ops->close(fs, out);
    if (rc != 0) return fail_at(c->why, rc, "%s", to.text);
    if (c->p->progress != NULL) c->p->progress(c->p->progress_arg, to.text, x.size);
    return 0;
}

/* The appended batches begin a segment, because Kafka's last one may be full. If it is empty, this
 * one replaces it. */
static int write_appended(struct replica_copy *c)
{
    const struct partition_plan *x = c->partition;
    int64_t base = c->r->log.end;
    struct writer out = writer_with((size_t)x->marker_count * TXN_MARKER_SIZE + x->snapshots.size);
    write_slice(&out, writer_slice(&x->snapshots));
    for (uint32_t i = 0; i < x->marker_count; i++)
        log_txns_write_marker(&x->markers[i], base + i, x->leader_epoch, c->p->time_ms, &out);
    CHECK(writer_ok(&out));
    struct path path = files_segment(c->to, base, ".log");
    int rc = files_store(c->fs, &path, out.base, out.size, false);
    writer_close(&out);
    return rc;
}

/* ---- Other files of a replica ---- */

static int copy_epochs(struct replica_copy *c)
{
    struct epochs e = {0};
    int rc = files_load_epochs(c->fs, c->from, &e);
    if (rc == -ERR_ABSENT || rc == -ERR_CORRUPT) {
        epochs_close(&e);
        return 0; /* The broker rebuilds the epochs from the batches. */
    }
    epochs_truncate_end(&e, c->r->log.end);
    if (c->r->gets_batches) epochs_note(&e, c->partition->leader_epoch, c->r->log.end);
    struct writer text = writer_with(CHECKPOINT_MAX_BYTES);
    char line[48];
    int size = snprintf(line, sizeof line, "0\n%u\n", e.count);
    write_bytes(&text, line, (size_t)size);
    for (uint32_t i = 0; i < e.count; i++) {
        const struct epoch_start *at = &e.items[i];
        size = snprintf(line, sizeof line, "%d %" PRId64 "\n", at->epoch, at->start_offset);
        write_bytes(&text, line, (size_t)size);
    }
    struct path path = files_named(c->to, CHECKPOINT_NAME);
    if (rc == 0) rc = files_store(c->fs, &path, text.base, text.size, false);
    writer_close(&text);
    epochs_close(&e);
    return rc;
}

static int write_identity(struct replica_copy *c)
{
    char id[UUID_TEXT_SIZE], text[128];
    uuid_to_text(c->topic->kafka->id, id);
    int size = snprintf(text, sizeof text, "version: 0\ntopic_id: %s\n", id);
    struct path path = files_named(c->to, "partition.metadata");
    return files_store(c->fs, &path, text, (size_t)size, false);
}

static int copy_replica(struct plan *p, const struct topic_plan *t, const struct partition_plan *x,
                        const struct replica_plan *r, char why[SOURCE_WHY_SIZE])
{
    struct replica_copy c = {.p = p, .fs = p->fs, .topic = t, .r = r, .partition = x, .why = why};
    int a = snprintf(c.from, sizeof c.from, "%s/%s", r->source->path, r->directory->name);
    int b = snprintf(c.to, sizeof c.to, "%s/%s", r->source->to, r->directory->name);
    if (a >= (int)sizeof c.from || b >= (int)sizeof c.to)
        return fail_at(why, -ERR_LIMIT, "%s: the path is too long", c.to);
    int rc = p->fs->ops->mkdir(p->fs, c.to);
    if (rc != 0) return fail_at(why, rc, "%s", c.to);
    const struct source_replica *log = &r->log;
    for (uint32_t i = 0; i < log->count; i++) {
        int64_t next_base = i + 1 < log->count ? log->segments[i + 1].base : -1;
        if (next_base < 0 && r->gets_batches && log->segments[i].size > 0) next_base = log->end;
        rc = copy_segment(&c, log->segments[i], next_base);
        if (rc != 0) return rc;
    }
    if (r->gets_batches) rc = write_appended(&c);
    if (rc == 0) rc = copy_epochs(&c);
    if (rc == 0) rc = write_identity(&c);
    return rc == 0 ? 0 : fail_at(why, rc, "%s", c.to);
}

/* ---- Directories of brokers ---- */

enum { WATERMARKS, RECOVERY_POINTS, STARTS, CLEANED, CHECKPOINTS };

static const char *const checkpoint_names[CHECKPOINTS] = {
    [WATERMARKS] = "replication-offset-checkpoint",
    [RECOVERY_POINTS] = "recovery-point-offset-checkpoint",
    [STARTS] = "log-start-offset-checkpoint",
    [CLEANED] = "cleaner-offset-checkpoint",
};

/* Returns the replica's offset for a checkpoint file; SOURCE_NONE: no entry. The copy is durable,
 * so the recovery point is the log end offset. */
static int64_t checkpoint_of(const struct replica_plan *r, int which)
{
    const struct source_replica *log = &r->log;
    int64_t end = log->end, watermark = r->offsets->watermark, cleaned = r->offsets->cleaned;
    switch (which) {
    case WATERMARKS:
        if (watermark < log->start) return log->start;
        return watermark > end ? end : watermark;
    case RECOVERY_POINTS: return end;
    case STARTS: return log->start > log->segments[0].base ? log->start : SOURCE_NONE;
    case CLEANED: return cleaned > end ? end : cleaned;
    default: UNREACHABLE(); return SOURCE_NONE;
    }
}

static void add_line(struct writer *out, const struct replica_plan *r, int which, uint32_t *count)
{
    int64_t offset = checkpoint_of(r, which);
    if (offset == SOURCE_NONE) return;
    char *line =
        format_text("%s %d %" PRId64 "\n", r->directory->topic, r->directory->number, offset);
    write_bytes(out, line, strlen(line));
    free(line);
    ++*count;
}

static int write_checkpoint(struct plan *p, const struct source *s, int which)
{
    struct writer rows = writer_with(CHECKPOINT_MAX_BYTES);
    struct writer all = writer_with(CHECKPOINT_MAX_BYTES);
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->topic_count; i++) {
        const struct topic_plan *t = &p->topics[i];
        for (uint32_t k = 0; k < t->partition_count; k++) {
            const struct partition_plan *x = &t->partitions[k];
            for (uint32_t n = 0; n < x->replica_count; n++) {
                const struct replica_plan *r = &x->replicas[n];
                if (r->is_imported && r->source == s) add_line(&rows, r, which, &count);
            }
        }
    }
    char head[32], path[FS_PATH_MAX];
    int size = snprintf(head, sizeof head, "0\n%u\n", count);
    write_bytes(&all, head, (size_t)size);
    if (rows.size > 0) write_slice(&all, writer_slice(&rows));
    (void)snprintf(path, sizeof path, "%s/%s", s->to, checkpoint_names[which]);
    int rc = writer_ok(&all) && writer_ok(&rows) ? fs_replace_file(p->fs, path, all.base, all.size)
                                                 : -ERR_LIMIT;
    writer_close(&rows);
    writer_close(&all);
    return rc;
}

static struct uuid random_id(void)
{
    struct uuid id = {0};
    ssize_t got = getrandom(id.bytes, sizeof id.bytes, 0);
    CHECK(got == (ssize_t)sizeof id.bytes);
    return id;
}

/* meta.properties is written last: it assigns the directory to a node. */
static int write_meta(struct plan *p, const char *directory, int32_t node_id, struct uuid id,
                      bool may_vote)
{
    char path[FS_PATH_MAX], text[256], id_text[UUID_TEXT_SIZE];
    uuid_to_text(id, id_text);
    int size = snprintf(text, sizeof text,
                        "#\nversion=1\nnode.id=%d\ndirectory.id=%s\n%scluster.id=%s\n", node_id,
                        id_text, may_vote ? "may.vote=true\n" : "", p->metadata_source->cluster_id);
    (void)snprintf(path, sizeof path, "%s/meta.properties", directory);
    return fs_replace_file(p->fs, path, text, (size_t)size);
}

static int finish_directory(struct plan *p, const struct source *s, char why[SOURCE_WHY_SIZE])
{
    /* Sync once: syncing many small files separately takes longer than copying them. */
    int rc = p->fs->ops->sync_all(p->fs, s->to);
    for (int which = 0; rc == 0 && which < CHECKPOINTS; which++) rc = write_checkpoint(p, s, which);
    struct uuid id = uuid_is_zero(s->id) ? random_id() : s->id;
    if (rc == 0) rc = write_meta(p, s->to, s->node_id, id, false);
    return rc == 0 ? 0 : fail_at(why, rc, "%s", s->to);
}

/* Writes text of a properties file, with a backslash before each of `special`. */
static void write_escaped(struct writer *out, const char *text, const char *special)
{
    for (const char *at = text; *at != '\0'; at++) {
        char escape[sizeof "\\u0000"] = {*at};
        if (*at == '\n')
            (void)snprintf(escape, sizeof escape, "\\n");
        else if ((uint8_t)*at < ' ')
            (void)snprintf(escape, sizeof escape, "\\u%04x", (uint8_t)*at);
        else if (strchr(special, *at) != NULL)
            (void)snprintf(escape, sizeof escape, "\\%c", *at);
        write_slice(out, slice_of_text(escape));
    }
}

static int save_settings(struct plan *p, const struct saved_settings *s, char why[SOURCE_WHY_SIZE])
{
    const struct properties *f = &s->properties;
    if (f->keys.count == 0) return 0;

    struct writer out = writer_with(SAVED_MAX_BYTES);
    write_slice(&out, slice_of_text("# The listeners and security settings of this broker in Kafka."
                                    " No node reads this file.\n"));
    for (size_t i = 0; i < f->keys.count; i++) {
        if (properties_get(f, f->keys.items[i]) != f->values.items[i]) continue;
        write_escaped(&out, f->keys.items[i], "\\ =:");
        write_i8(&out, '=');
        write_escaped(&out, f->values.items[i], "\\");
        write_i8(&out, '\n');
    }
    char *directory = format_text("%s/broker-%d", p->options->to, s->broker);
    char *path = format_text("%s/" SAVED_FILE, directory);
    struct slice text = writer_slice(&out);
    int rc = writer_ok(&out) ? fs_make_directories(p->fs, directory) : -ERR_LIMIT;
    if (rc == 0) rc = fs_replace_private_file(p->fs, path, text.data, text.size);
    if (rc != 0) rc = fail_at(why, rc, "%s", path);
    free(path);
    free(directory);
    writer_close(&out);
    return rc;
}

int copy_brokers(struct plan *p, char why[SOURCE_WHY_SIZE])
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < p->source_count; i++) {
        if (!p->sources[i].is_broker) continue;
        rc = fs_make_directories(p->fs, p->sources[i].to);
        if (rc != 0) return fail_at(why, rc, "%s", p->sources[i].to);
    }
    for (uint32_t i = 0; i < p->topic_count; i++) {
        const struct topic_plan *t = &p->topics[i];
        for (uint32_t k = 0; k < t->partition_count; k++) {
            const struct partition_plan *x = &t->partitions[k];
            for (uint32_t n = 0; rc == 0 && n < x->replica_count; n++) {
                if (x->replicas[n].is_imported) rc = copy_replica(p, t, x, &x->replicas[n], why);
            }
        }
    }
    for (uint32_t i = 0; rc == 0 && i < p->security.saved_count; i++)
        rc = save_settings(p, &p->security.saved[i], why);
    for (uint32_t i = 0; rc == 0 && i < p->source_count; i++) {
        if (p->sources[i].is_broker) rc = finish_directory(p, &p->sources[i], why);
    }
    return rc;
}

/* ---- Directories of controllers ---- */

static int make_controller(struct plan *p, int32_t number, struct slice snapshot,
                           char why[SOURCE_WHY_SIZE])
{
    char directory[FS_PATH_MAX / 2], path[FS_PATH_MAX], vote[64];
    (void)snprintf(directory, sizeof directory, "%.400s/controller-%d/data", p->options->to,
                   number);
    int rc = fs_make_directories(p->fs, directory);
    (void)snprintf(path, sizeof path, "%s/%020d-%010d.checkpoint", directory, IMPORT_INDEX,
                   IMPORT_TERM);
    if (rc == 0) rc = fs_replace_private_file(p->fs, path, snapshot.data, snapshot.size);
    int size = snprintf(vote, sizeof vote, "version=0\nterm=%d\nvoted.id=0\n", IMPORT_TERM);
    (void)snprintf(path, sizeof path, "%s/quorum-state", directory);
    if (rc == 0) rc = fs_replace_file(p->fs, path, vote, (size_t)size);
    if (rc == 0) rc = write_meta(p, directory, 100 + number, random_id(), true);
    return rc == 0 ? 0 : fail_at(why, rc, "%s", directory);
}

int copy_controllers(struct plan *p, struct slice snapshot, char why[SOURCE_WHY_SIZE])
{
    int rc = 0;
    for (int32_t i = 1; rc == 0 && i <= (int32_t)p->options->controllers; i++)
        rc = make_controller(p, i, snapshot, why);
    return rc;
}
