#include "broker/quarantine/entry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/text/text.h"
#include "journal/format/scan.h"

#define DOOMED "-delete"

static bool is_segment(const char *name)
{
    int64_t base;
    return files_parse_as(name, ".log", &base);
}

static bool is_data(const char *name)
{
    return is_segment(name) || quarantine_is_old_file(name);
}

static int list_files(struct fs *fs, const char *path, bool is_old_files, struct file_list *out)
{
    return files_list(fs, path, false, is_old_files ? quarantine_is_old_file : is_segment, out);
}

static int64_t base_of(const char *name)
{
    return strtoll(name, NULL, 10);
}

static const char *label_name(const struct quarantine_entry *e)
{
    return e->is_old_files ? LABEL_OLD_FILES_NAME : LABEL_NAME;
}

/* ---- Describing ---- */

static int begin_scan(struct fs *fs, const char *path, const struct listed_file *f, struct scan *s)
{
    struct scan_source source = {.fs = fs};
    int rc = fs->ops->open(fs, files_named(path, f->name).text, FS_READ, &source.file);
    if (rc == 0) *s = scan_of(source, base_of(f->name), 0, f->size_bytes, base_of(f->name));
    return rc;
}

static void end_scan(struct fs *fs, struct scan *s)
{
    scan_close(s);
    fs->ops->close(fs, s->source.file);
}

/* A log may have ended in zeros (journal/format/allocate.h). */
static bool has_only_zeros(struct fs *fs, struct file *file, uint64_t at, uint64_t end)
{
    uint8_t bytes[4096];
    for (size_t got = 0; at < end; at += got) {
        if (fs->ops->pread(fs, file, bytes, sizeof bytes, at, &got) != 0 || got == 0) return false;
        if (bytes[0] != 0 || memcmp(bytes, bytes + 1, got - 1) != 0) return false;
    }
    return true;
}

/* Raises the end offset to that of the file's last valid batch. Stops at a torn one. */
static int find_end(struct fs *fs, const char *path, const struct listed_file *f,
                    struct epochs *epochs, struct label *l)
{
    struct scan s;
    int rc = begin_scan(fs, path, f, &s);
    if (rc != 0) return rc;

    s.reads_records = true;
    while ((rc = scan_next(&s)) == 1) {
        l->is_corrupt = kafka_batch_check_crc(s.batch) != BATCH_OK;
        if (l->is_corrupt) continue;
        if (epochs != NULL)
            epochs_note(epochs, s.header.partition_leader_epoch, s.header.base_offset);
        if (s.offset_min > l->end_offset) l->end_offset = s.offset_min;
    }
    if (rc == -ERR_CORRUPT && !has_only_zeros(fs, s.source.file, s.at, s.end)) l->is_corrupt = true;
    end_scan(fs, &s);
    return rc == -ERR_CORRUPT ? 0 : rc;
}

/* Old files overlap, so each one is read. Most have their last epoch in the name; the lowest
 * counts, because it is the first to be in doubt. */
static int measure_old_files(struct fs *fs, const char *path, const struct file_list *files,
                             struct label *l)
{
    int rc = 0;
    for (uint32_t i = 0; i < files->count && rc == 0; i++) {
        const char *rest = files->items[i].name + 20;
        char *end = NULL;
        long epoch = *rest == '-' ? strtol(rest + 1, &end, 10) : -1;
        bool is_tail = epoch >= 0 && epoch <= INT32_MAX && strcmp(end, KEPT_EXTENSION) == 0;
        if (!is_tail) l->is_last_copy = true;
        if (epoch >= 0 && epoch <= INT32_MAX && (l->last_epoch < 0 || epoch < l->last_epoch))
            l->last_epoch = epoch;
        rc = find_end(fs, path, &files->items[i], NULL, l);
    }
    return rc;
}

static int measure_segments(struct fs *fs, const char *path, const struct file_list *files,
                            struct label *l)
{
    struct epochs epochs = {0};
    uint32_t count = files->count;
    while (count > 0 && files->items[count - 1].size_bytes == 0) count--;
    int rc = files_load_epochs(fs, path, &epochs);
    if (rc == -ERR_ABSENT || rc == -ERR_CORRUPT) rc = 0; /* The batches name the last epochs. */
    if (rc == 0 && count > 0) rc = find_end(fs, path, &files->items[count - 1], &epochs, l);
    epochs_truncate_end(&epochs, l->end_offset); /* The file may have outlasted the records. */
    l->last_epoch = epochs_last(&epochs);
    epochs_close(&epochs);
    return rc;
}

static int measure(struct fs *fs, const char *path, bool is_old_files, struct label *l)
{
    struct file_list files = {0};
    int rc = list_files(fs, path, is_old_files, &files);
    int64_t size = 0;
    for (uint32_t i = 0; i < files.count; i++) size += (int64_t)files.items[i].size_bytes;
    l->file_count = files.count;
    if (rc == 0 && size != l->size_bytes) {
        l->first_offset = files.count > 0 ? base_of(files.items[0].name) : 0;
        l->end_offset = files.count > 0 ? base_of(files.items[files.count - 1].name) : 0;
        l->last_epoch = -1;
        l->is_corrupt = false;
        rc = (is_old_files ? measure_old_files : measure_segments)(fs, path, &files, l);
        if (l->first_offset < l->trimmed_below) l->first_offset = l->trimmed_below;
        /* After an error the end is unknown, and the next start measures it again. */
        l->size_bytes = rc == 0 ? size : -1;
        l->is_corrupt |= rc != 0;
    }
    file_list_close(&files);
    return rc;
}

int quarantine_entry_measure(struct fs *fs, const char *path, struct label *l)
{
    l->size_bytes = -1;
    return measure(fs, path, false, l);
}

/* Notes the epochs of the file's batches, or only of its first one. No checksum covers an epoch, so
 * one that decreases counts as corruption. */
static int note_epochs(struct fs *fs, const char *path, const struct listed_file *f,
                       bool is_first_only, struct epochs *all)
{
    struct scan s;
    int rc = begin_scan(fs, path, f, &s);
    if (rc != 0) return rc;

    while ((rc = scan_next(&s)) == 1 && s.header.partition_leader_epoch >= epochs_last(all)) {
        epochs_note(all, s.header.partition_leader_epoch, s.header.base_offset);
        if (is_first_only) break;
    }
    if (rc == -ERR_CORRUPT && has_only_zeros(fs, s.source.file, s.at, s.end)) rc = 0;
    if (rc == 1) rc = s.header.partition_leader_epoch < epochs_last(all) ? -ERR_CORRUPT : 0;
    end_scan(fs, &s);
    return rc;
}

/* A tail has no leader epoch cache, so the batches are read. A segment has only one epoch if the
 * next one begins with the same. */
static int find_epochs(struct fs *fs, const char *path, const struct file_list *files,
                       struct epochs *all)
{
    int rc = 0;
    for (uint32_t i = 0; i < files->count && rc == 0; i++) {
        struct epochs next = {0};
        rc = note_epochs(fs, path, &files->items[i], true, all);
        if (rc == 0 && i + 1 < files->count)
            rc = note_epochs(fs, path, &files->items[i + 1], true, &next);
        if (rc == 0 && epochs_last(&next) != epochs_last(all))
            rc = note_epochs(fs, path, &files->items[i], false, all);
        epochs_close(&next);
    }
    return rc;
}

int quarantine_entry_read_epochs(struct fs *fs, const char *log_dir, struct quarantine_entry *e)
{
    CHECK(!e->is_old_files);

    struct path path = files_named(log_dir, e->name);
    struct file_list files = {0};
    struct epochs all = {0};
    int rc = list_files(fs, path.text, false, &files);
    if (rc == 0) rc = find_epochs(fs, path.text, &files, &all);

    struct entry_epochs found = {0};
    uint32_t first = all.count < ENTRY_EPOCHS_MAX ? 0 : all.count - ENTRY_EPOCHS_MAX + 1;
    int32_t epoch = -1;
    for (uint32_t i = first; i < all.count && rc == 0; i++) {
        if (i > 0)
            found.items[found.count++] = (struct epoch_end){epoch, all.items[i].start_offset};
        epoch = all.items[i].epoch;
    }
    found.items[found.count++] = (struct epoch_end){epoch, e->label.end_offset};
    if (rc == -ERR_CORRUPT) {
        found.items[found.count++] =
            (struct epoch_end){(int32_t)e->label.last_epoch, e->label.end_offset};
        rc = 0;
    }
    if (rc == 0) e->epochs = found;
    epochs_close(&all);
    file_list_close(&files);
    return rc;
}

static bool load_label(struct fs *fs, const char *path, const char *name, struct label *out)
{
    uint8_t *text = NULL;
    size_t size = 0;
    bool ok = fs_read_file(fs, files_named(path, name).text, LABEL_TEXT_MAX, &text, &size) == 0 &&
              label_parse(slice_of(text, size), out) == 0;
    free(text);
    return ok;
}

static void guess_label(struct fs *fs, const char *path, struct quarantine_entry *e)
{
    struct label *l = &e->label;
    bool is_duplicate =
        text_ends_with(e->name, ".failed-stray") || text_ends_with(e->name, ".older-stray");
    if (!e->is_old_files || !load_label(fs, path, LABEL_NAME, l))
        *l = quarantine_identify(fs, path);

    const char *reason = "of an unknown cause: its label is missing or unreadable";
    if (text_ends_with(e->name, QUARANTINE_STRAY)) reason = "it is in quarantine without a label";
    if (is_duplicate) reason = "another log directory had a later copy of the replica";
    if (e->is_old_files) reason = "an earlier release has saved these records";
    (void)snprintf(l->reason, sizeof l->reason, "%s", reason);
    /* For these, the names and the metadata decide. */
    l->is_last_copy = !e->is_old_files && !is_duplicate;
    if (!e->is_old_files) return;

    /* The files may be of any earlier history of their directory. */
    l->histories = (struct histories){0};
    l->is_whole_log = false;
    l->size_bytes = l->log_epoch = -1;
    l->age_ms = l->trimmed_below = 0;
}

static void describe(struct fs *fs, const char *path, struct quarantine_entry *e)
{
    struct label *l = &e->label;
    e->is_stored = load_label(fs, path, label_name(e), l);
    if (!e->is_stored) guess_label(fs, path, e);
    e->stored_age_ms = l->age_ms;

    int64_t size_bytes = l->size_bytes;
    e->rc = measure(fs, path, e->is_old_files, l);
    e->is_stored &= l->size_bytes == size_bytes;
    e->is_gone = e->rc == -ERR_ABSENT;
    if (e->rc != 0) l->is_last_copy = true;
}

/* ---- Finding ---- */

void quarantine_entries_add(struct quarantine_entries *all, const struct quarantine_entry *e)
{
    all->items = grow_to(all->items, &all->capacity, all->count + 1, sizeof *e);
    all->items[all->count++] = *e;
}

int quarantine_entries_compare(const void *a, const void *b)
{
    const struct quarantine_entry *x = a, *y = b;
    int order = strcmp(x->name, y->name);
    return order != 0 ? order : x->is_old_files - y->is_old_files;
}

struct search {
    struct fs *fs;
    const char *log_dir;
    uint32_t dir;
    struct quarantine_entries *all;
    uint32_t known_count; /* The first ones are sorted. */
};

static struct quarantine_entry *find_known(const struct search *s, const struct quarantine_entry *e)
{
    if (s->known_count == 0) return NULL;
    return bsearch(e, s->all->items, s->known_count, sizeof *e, quarantine_entries_compare);
}

/* An entry of the folder without any data is added, too, so that it is removed. */
static int search_directory(struct search *s, const char *prefix, const char *name, bool is_replica)
{
    struct quarantine_entry kinds[2] = {{.dir = s->dir}, {.dir = s->dir, .is_old_files = true}};
    bool has[2] = {false, false}, is_known = false;
    for (uint32_t i = 0; i < 2; i++) {
        (void)snprintf(kinds[i].name, sizeof kinds[i].name, "%s%s", prefix, name);
        struct quarantine_entry *known = find_known(s, &kinds[i]);
        if (known != NULL) known->is_gone = false;
        is_known |= known != NULL && !known->is_unclaimed;
    }
    if (is_known) return 0;

    struct path path = files_named(s->log_dir, kinds[0].name);
    struct file_list files = {0};
    int rc = files_list(s->fs, path.text, false, is_data, &files);
    for (uint32_t i = 0; i < files.count; i++) has[!is_segment(files.items[i].name)] = true;
    file_list_close(&files);
    has[0] = !is_replica && (has[0] || (!has[1] && *prefix != '\0'));
    for (uint32_t i = 0; i < 2 && rc == 0; i++) {
        if (!has[i]) continue;
        describe(s->fs, path.text, &kinds[i]);
        /* Without a topic, it is somebody else's directory. */
        if (kinds[i].label.topic[0] != '\0') quarantine_entries_add(s->all, &kinds[i]);
    }
    return rc == -ERR_ABSENT || (is_replica && rc == -ERR_DENIED) ? 0 : rc;
}

static bool is_committed(const char *name)
{
    return !text_ends_with(name, QUARANTINE_TEMPORARY);
}

static int search_folder(struct search *s)
{
    struct path folder = files_named(s->log_dir, QUARANTINE_DIR);
    struct file_list found = {0};
    int rc = files_list(s->fs, folder.text, true, is_committed, &found);
    if (rc != 0 && rc != -ERR_ABSENT) return rc;

    for (uint32_t i = 0; i < s->known_count; i++) {
        struct quarantine_entry *e = &s->all->items[i];
        if (strchr(e->name, '/') != NULL) e->is_gone = true;
    }
    if (rc == -ERR_ABSENT) return 0;
    for (uint32_t i = 0; i < found.count; i++) {
        const char *name = found.items[i].name;
        int one = text_ends_with(name, DOOMED)
                      ? fs_remove_tree(s->fs, files_named(folder.text, name).text)
                      : search_directory(s, QUARANTINE_DIR "/", name, false);
        if (rc == 0) rc = one;
    }
    if (found.count == 0) (void)!s->fs->ops->rmdir(s->fs, folder.text);
    file_list_close(&found);
    return rc;
}

static bool is_stray(const char *name)
{
    return text_ends_with(name, QUARANTINE_STRAY);
}

static bool may_have_old_files(const char *name)
{
    return strchr(name, '-') != NULL && !text_ends_with(name, DOOMED);
}

static int search_log_dir(struct search *s, enum entry_search search)
{
    struct file_list found = {0};
    int rc = files_list(s->fs, s->log_dir, true,
                        search == SEARCH_STRAYS ? is_stray : may_have_old_files, &found);
    for (uint32_t i = 0; i < found.count; i++) {
        int one = search_directory(s, "", found.items[i].name, !is_stray(found.items[i].name));
        if (rc == 0) rc = one;
    }
    file_list_close(&found);
    return rc;
}

/* An operator may have removed the files, and a replica may have left with them. */
static void check_files(struct search *s, struct quarantine_entry *e)
{
    struct file_list files = {0};
    int rc = list_files(s->fs, files_named(s->log_dir, e->name).text, e->is_old_files, &files);
    e->is_gone = rc == -ERR_ABSENT || (rc == 0 && files.count == 0);
    file_list_close(&files);
}

/* Without partition.metadata, it is somebody else's directory. */
static void check_unclaimed(struct search *s, struct quarantine_entry *e)
{
    struct path path = files_named(s->log_dir, e->name);
    struct label *l = &e->label;
    if (l->size_bytes != 0) {
        struct uuid id;
        if (files_read_topic_id(s->fs, path.text, &id) == 0 && !uuid_equal(id, l->topic_id))
            e->is_gone = true;
        else
            check_files(s, e);
        return;
    }
    *l = quarantine_identify(s->fs, path.text);
    e->is_gone =
        !l->is_whole_log || (!uuid_is_zero(l->topic_id) && uuid_equal(l->topic_id, e->surplus_id));
    if (e->is_gone) return;

    l->is_whole_log = false; /* It cannot be restored by a rename. */
    e->is_gone = measure(s->fs, path.text, false, l) == -ERR_ABSENT || l->size_bytes == 0;
}

int quarantine_entries_refresh(struct fs *fs, const char *log_dir, uint32_t dir,
                               enum entry_search search, struct quarantine_entries *all)
{
    struct search s = {.fs = fs, .log_dir = log_dir, .dir = dir, .all = all};
    for (uint32_t i = 0; i < all->count; i++) {
        if (!all->items[i].is_gone) all->items[s.known_count++] = all->items[i];
    }
    all->count = s.known_count;
    int rc = search_folder(&s);
    int top_rc = search == SEARCH_FOLDER ? 0 : search_log_dir(&s, search);
    for (uint32_t i = 0; i < s.known_count; i++) {
        struct quarantine_entry *e = &all->items[i];
        if (e->is_unclaimed) {
            check_unclaimed(&s, e);
        } else if (strchr(e->name, '/') == NULL || e->is_old_files) {
            check_files(&s, e);
        }
    }
    if (all->count > s.known_count)
        qsort(all->items, all->count, sizeof *all->items, quarantine_entries_compare);
    return rc != 0 ? rc : top_rc;
}

/* ---- Changing ---- */

int quarantine_entry_store(struct fs *fs, const char *log_dir, struct quarantine_entry *e)
{
    struct path path = files_named(log_dir, e->name);
    int rc = quarantine_store_label(fs, path.text, label_name(e), &e->label);
    e->is_stored = rc == 0;
    if (rc == 0) e->stored_age_ms = e->label.age_ms;
    return rc;
}

/* The file keeps its name, so that one rename replaces it. */
static int trim_file(struct fs *fs, const char *path, const struct listed_file *f, int64_t offset)
{
    struct path file = files_named(path, f->name);
    struct scan s;
    int rc = begin_scan(fs, path, f, &s);
    if (rc != 0) return rc;

    uint64_t at = 0;
    while ((rc = scan_next(&s)) == 1 && s.offset_min <= offset) at = s.at;
    if (rc == 1 || rc == -ERR_CORRUPT) rc = 0;
    if (rc == 0 && has_only_zeros(fs, s.source.file, at, s.end)) {
        rc = fs->ops->unlink(fs, file.text);
    } else if (rc == 0 && at > 0) {
        rc = files_store_part(fs, file.text, s.source.file, at, s.end);
    }
    end_scan(fs, &s);
    return rc;
}

int quarantine_entry_trim(struct fs *fs, const char *log_dir, struct quarantine_entry *e,
                          int64_t offset)
{
    struct path path = files_named(log_dir, e->name);
    struct file_list files = {0};
    int rc = list_files(fs, path.text, e->is_old_files, &files);
    if (rc == 0 && !e->is_old_files) rc = files_remove_digest(fs, path.text);
    for (uint32_t i = 0; i < files.count && rc == 0; i++) {
        const struct listed_file *f = &files.items[i];
        if (base_of(f->name) >= offset) break;
        if (e->is_old_files) {
            rc = trim_file(fs, path.text, f, offset);
        } else if (i + 1 < files.count && base_of(f[1].name) <= offset) {
            rc = files_remove_segment(fs, path.text, base_of(f->name));
        } else {
            rc = files_remove_indexes(fs, path.text, base_of(f->name));
            if (rc == 0) rc = fs->ops->sync_dir(fs, path.text);
            if (rc == 0) rc = trim_file(fs, path.text, f, offset);
        }
    }
    file_list_close(&files);
    if (rc == 0) rc = fs->ops->sync_dir(fs, path.text);
    if (rc != 0) return rc;

    e->label.trimmed_below = offset;
    e->label.size_bytes = -1;
    e->is_stored = false;
    return measure(fs, path.text, e->is_old_files, &e->label);
}

static int unlink_all(struct fs *fs, const char *path, const struct file_list *files)
{
    int rc = 0;
    for (uint32_t i = 0; i < files->count && rc == 0; i++)
        rc = fs->ops->unlink(fs, files_named(path, files->items[i].name).text);
    return rc == 0 ? fs->ops->sync_dir(fs, path) : rc;
}

/* The label first says that the segments are no whole log, which a crash would make true. */
static int remove_files(struct fs *fs, const char *log_dir, struct quarantine_entry *e)
{
    struct path path = files_named(log_dir, e->name);
    struct file_list files = {0};
    int rc = list_files(fs, path.text, e->is_old_files, &files);
    if (rc == 0 && !e->is_old_files) {
        e->label.is_whole_log = false;
        rc = quarantine_entry_store(fs, log_dir, e);
        if (rc == -ERR_FULL) rc = 0;
    }
    if (rc == 0) rc = unlink_all(fs, path.text, &files);
    if (rc == 0 && e->is_old_files)
        (void)!fs->ops->unlink(fs, files_named(path.text, LABEL_OLD_FILES_NAME).text);
    file_list_close(&files);
    return rc;
}

int quarantine_entry_remove(struct fs *fs, const char *log_dir, struct quarantine_entry *e)
{
    CHECK(!e->is_unclaimed);

    struct path path = files_named(log_dir, e->name), doomed;
    struct file_list others = {0};
    bool is_replica = strchr(e->name, '/') == NULL && !is_stray(e->name);
    int rc = is_replica ? 0 : list_files(fs, path.text, !e->is_old_files, &others);
    if (rc == 0 && (is_replica || others.count > 0)) {
        rc = remove_files(fs, log_dir, e);
    } else if (rc == 0) {
        /* The next search, or for a stray the next start, removes what a crash leaves. */
        (void)snprintf(doomed.text, sizeof doomed.text, "%s/%s.%032x" DOOMED, log_dir,
                       strchr(e->name, '/') != NULL ? QUARANTINE_DIR "/entry" : "stray-0", 0);
        rc = fs_remove_tree(fs, doomed.text);
        if (rc == 0 || rc == -ERR_ABSENT)
            rc = quarantine_doom_log(fs, path.text, doomed.text, false);
        if (rc == 0) rc = fs_remove_tree(fs, doomed.text);
    }
    file_list_close(&others);
    e->is_gone = rc == 0 || rc == -ERR_ABSENT;
    return e->is_gone ? 0 : rc;
}

int quarantine_entry_read(struct fs *fs, const char *log_dir, const struct quarantine_entry *e,
                          struct entry_chunk *chunk)
{
    struct path path = files_named(log_dir, e->name);
    struct file_list files = {0};
    struct file *file = NULL;
    int rc = list_files(fs, path.text, e->is_old_files, &files);
    chunk->file_count = files.count;
    if (rc == 0 && chunk->file >= files.count) rc = -ERR_ABSENT;
    if (rc == 0) {
        const struct listed_file *f = &files.items[chunk->file];
        chunk->file_bytes = f->size_bytes;
        rc = fs->ops->open(fs, files_named(path.text, f->name).text, FS_READ, &file);
    }
    if (rc == 0 && chunk->position >= chunk->file_bytes) chunk->size = 0;
    if (rc == 0 && chunk->size > 0)
        rc = fs->ops->pread(fs, file, chunk->bytes, chunk->size, chunk->position, &chunk->size);
    if (file != NULL) fs->ops->close(fs, file);
    file_list_close(&files);
    return rc;
}
