#include "journal/format/quarantine.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/text/text.h"

#define NAME_SIZE_MAX 255
#define ATTEMPTS_MAX 8

/* ---- Names ---- */

static const char *name_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash == NULL ? path : slash + 1;
}

static bool parse_name(const char *name, struct label *l)
{
    char text[FS_PATH_MAX];
    (void)snprintf(text, sizeof text, "%s", name);
    /* An ID in the ending may have dashes and digits, too. */
    char *dot = strrchr(text, '.');
    bool has_ending = text_ends_with(text, QUARANTINE_STRAY);
    for (; !has_ending || dot != NULL; dot = strrchr(text, '.')) {
        if (has_ending) *dot = '\0';
        char *dash = strrchr(text, '-');
        if (dash != NULL && dash > text && (size_t)(dash - text) < sizeof l->topic &&
            text_to_i64(slice_of_text(dash + 1), &l->partition) && l->partition <= INT32_MAX) {
            memcpy(l->topic, text, (size_t)(dash - text));
            return true;
        }
        has_ending = true;
    }
    l->partition = 0;
    return false;
}

struct path quarantine_path(const char *dir, const char *unique, bool is_stray)
{
    struct label l = {0};
    struct path path;
    char ending[SEGMENT_NAME_MAX];
    if (!parse_name(name_of(dir), &l)) (void)snprintf(l.topic, sizeof l.topic, "unknown");
    (void)snprintf(ending, sizeof ending, "-%" PRId64 ".%s", l.partition, unique);
    /* The topic is shortened as earlier releases did it for a stray. */
    int topic_max = NAME_SIZE_MAX - (int)(strlen(ending) + strlen(QUARANTINE_STRAY));
    int size = snprintf(path.text, sizeof path.text, "%.*s%s%.*s%s%s", (int)(name_of(dir) - dir),
                        dir, is_stray ? "" : QUARANTINE_DIR "/", topic_max, l.topic, ending,
                        is_stray ? QUARANTINE_STRAY : "");
    CHECK(size > 0 && (size_t)size < sizeof path.text);
    return path;
}

static struct path temporary(struct path path)
{
    size_t size = strlen(path.text);
    CHECK(size + sizeof QUARANTINE_TEMPORARY <= sizeof path.text);
    memcpy(path.text + size, QUARANTINE_TEMPORARY, sizeof QUARANTINE_TEMPORARY);
    return path;
}

static void ignore_entry(void *arg, const struct fs_entry *entry)
{
    (void)arg, (void)entry;
}

static bool exists(struct fs *fs, struct path path)
{
    return fs->ops->list(fs, path.text, ignore_entry, NULL) == 0;
}

/* The time is part of the name, so that the name of a dropped entry is not used again. */
static struct path unused_path(struct fs *fs, const char *dir, bool is_stray)
{
    for (uint64_t number = (uint64_t)fs->ops->wall_ms(fs);; number++) {
        char unique[sizeof "ffffffffffffffff"];
        (void)snprintf(unique, sizeof unique, "%" PRIx64, number);
        struct path path = quarantine_path(dir, unique, is_stray);
        if (!exists(fs, path) && !exists(fs, temporary(path))) return path;
    }
}

bool quarantine_is_old_file(const char *name)
{
    return strspn(name, "0123456789") == 20 &&
           (text_ends_with(name, KEPT_EXTENSION) || strstr(name, ".rotten") != NULL);
}

/* ---- Labels ---- */

struct label quarantine_identify(struct fs *fs, const char *dir)
{
    struct label l = {.is_last_copy = true, .log_epoch = -1, .size_bytes = -1};
    uint8_t *text = NULL;
    size_t size = 0;
    (void)parse_name(name_of(dir), &l);
    int rc = files_read_topic_id(fs, dir, &l.topic_id);
    if (rc != 0) l.topic_id = (struct uuid){0};
    l.is_whole_log = rc != -ERR_ABSENT;
    l.first_offset = l.end_offset = l.last_epoch = -1;
    l.created_ms = fs->ops->wall_ms(fs);
    if (fs_read_file(fs, files_named(dir, HISTORY_FILE).text, HISTORY_TEXT_MAX, &text, &size) == 0)
        (void)!history_parse(slice_of(text, size), &l.histories);
    free(text);
    return l;
}

int quarantine_store_label(struct fs *fs, const char *dir, const char *name,
                           const struct label *label)
{
    char text[LABEL_TEXT_MAX];
    return fs_replace_file(fs, files_named(dir, name).text, text, label_format(label, text));
}

static int store_first_label(struct fs *fs, const char *from, const char *to,
                             struct quarantine_cause cause)
{
    CHECK(cause.reason != NULL);

    struct label l = quarantine_identify(fs, from);
    (void)snprintf(l.reason, sizeof l.reason, "%s", cause.reason);
    l.is_whole_log = from == to;
    l.is_last_copy = cause.is_last_copy;
    l.log_epoch = cause.log_epoch;
    int rc = quarantine_store_label(fs, to, LABEL_NAME, &l);
    /* A log that was taken back may still have the label of its earlier entry. */
    if (rc == -ERR_FULL) rc = fs->ops->unlink(fs, files_named(to, LABEL_NAME).text);
    return rc == -ERR_ABSENT ? 0 : rc;
}

/* ---- New entries ---- */

/* Creates the directory `path`, or renames `from` to it. The folder is removed whenever it is
 * empty, which may happen between two of these steps. */
static int enter_folder(struct fs *fs, const char *from, const char *path)
{
    char folder[sizeof(struct path)];
    (void)snprintf(folder, sizeof folder, "%.*s", (int)(name_of(path) - path - 1), path);
    int rc = -ERR_ABSENT;
    for (uint32_t i = 0; i < ATTEMPTS_MAX && rc == -ERR_ABSENT; i++) {
        rc = fs->ops->mkdir(fs, folder);
        if (rc == 0) rc = files_sync_parent(fs, folder);
        if (rc == 0) rc = from == NULL ? fs->ops->mkdir(fs, path) : fs->ops->rename(fs, from, path);
    }
    return rc == 0 ? files_sync_names(fs, folder, true) : rc;
}

int quarantine_begin(struct fs *fs, struct new_entry *e)
{
    if (e->path.text[0] != '\0') return 0;

    struct path path = temporary(unused_path(fs, e->dir, false));
    int rc = enter_folder(fs, NULL, path.text);
    if (rc != 0) return rc;
    e->path = path;
    return store_first_label(fs, e->dir, path.text, e->cause);
}

int quarantine_move(struct fs *fs, struct new_entry *e, const char *path, int64_t base)
{
    struct file *file = NULL;
    uint64_t size = 0;
    int rc = fs->ops->open(fs, path, FS_READ | FS_WRITE, &file);
    if (rc == -ERR_ABSENT) return 0;
    if (rc == 0) rc = fs->ops->size(fs, file, &size);
    if (rc == 0 && size > 0) rc = fs->ops->sync(fs, file);
    if (file != NULL) fs->ops->close(fs, file);
    if (rc != 0 || size == 0) return rc;

    rc = quarantine_begin(fs, e);
    return rc != 0 ? rc : fs->ops->rename(fs, path, files_segment(e->path.text, base, ".log").text);
}

int quarantine_copy(struct fs *fs, struct new_entry *e, struct file *file, uint64_t at,
                    uint64_t size, int64_t base)
{
    CHECK(at <= size);
    if (at == size) return 0;

    int rc = quarantine_begin(fs, e);
    if (rc != 0) return rc;
    return files_store_part(fs, files_segment(e->path.text, base, ".log").text, file, at, size);
}

static int finish(struct fs *fs, struct path *path)
{
    struct path from = *path;
    path->text[strlen(path->text) - strlen(QUARANTINE_TEMPORARY)] = '\0';
    int rc = fs->ops->sync_dir(fs, from.text);
    /* No sync follows: see (3). */
    return rc == 0 ? fs->ops->rename(fs, from.text, path->text) : rc;
}

int quarantine_commit(struct fs *fs, struct new_entry *e)
{
    return text_ends_with(e->path.text, QUARANTINE_TEMPORARY) ? finish(fs, &e->path) : 0;
}

int quarantine_keep_range(struct fs *fs, const char *dir, const struct kept_range *range,
                          const int64_t *bases, uint32_t count, int64_t end)
{
    struct new_entry e = {.dir = dir, .cause = range->cause};
    int rc = 0;
    for (uint32_t i = 0; i < count && rc == 0; i++) {
        if (kept_range_overlaps(range, bases[i], i + 1 < count ? bases[i + 1] : end))
            rc = quarantine_move(fs, &e, files_segment(dir, bases[i], ".log").text, bases[i]);
    }
    int commit_rc = quarantine_commit(fs, &e);
    return rc != 0 ? rc : commit_rc;
}

int quarantine_remove_in_order(struct fs *fs, const char *dir, const struct kept_range *range,
                               const int64_t *bases, uint32_t count, int64_t end)
{
    struct new_entry e = {.dir = dir, .cause = range->cause};
    bool is_full = false;
    int rc = 0;
    for (uint32_t i = 0; i < count && rc == 0; i++) {
        if (kept_range_overlaps(range, bases[i], i + 1 < count ? bases[i + 1] : end)) {
            rc = quarantine_move(fs, &e, files_segment(dir, bases[i], ".log").text, bases[i]);
            if (rc == 0 && e.path.text[0] != '\0') rc = fs->ops->sync_dir(fs, e.path.text);
        }
        is_full |= rc == -ERR_FULL;
        if (rc == 0 || rc == -ERR_FULL) rc = files_remove_log_durably(fs, dir, bases[i]);
    }
    int commit_rc = quarantine_commit(fs, &e);
    if (rc == 0) rc = commit_rc;
    return rc == 0 && is_full ? -ERR_FULL : rc;
}

static bool is_temporary(const char *name)
{
    return text_ends_with(name, QUARANTINE_TEMPORARY);
}

int quarantine_recover(struct fs *fs, const char *log_dir)
{
    struct path folder = files_named(log_dir, QUARANTINE_DIR);
    struct file_list found = {0};
    int rc = files_list(fs, folder.text, true, is_temporary, &found);
    for (uint32_t i = 0; i < found.count && rc == 0; i++) {
        struct path path = files_named(folder.text, found.items[i].name);
        rc = finish(fs, &path);
    }
    file_list_close(&found);
    return rc == -ERR_ABSENT ? 0 : rc;
}

/* ---- Whole logs ---- */

int quarantine_take_log(struct fs *fs, const char *dir, const char *unique,
                        struct quarantine_cause cause, struct path *entry)
{
    *entry = unique != NULL ? quarantine_path(dir, unique, false) : unused_path(fs, dir, false);
    if (exists(fs, *entry)) *entry = unused_path(fs, dir, false);
    int rc = store_first_label(fs, dir, dir, cause);
    if (rc == 0) rc = enter_folder(fs, dir, entry->text);
    if (rc != -ERR_FULL) return rc;

    *entry = unique != NULL ? quarantine_path(dir, unique, true) : unused_path(fs, dir, true);
    rc = fs->ops->rename(fs, dir, entry->text);
    return rc == 0 ? files_sync_parent(fs, dir) : rc;
}

int quarantine_take_back(struct fs *fs, const char *entry, const char *dir)
{
    int rc = fs->ops->rename(fs, entry, dir);
    if (rc == 0) rc = files_sync_parent(fs, dir);
    if (rc == 0) (void)!fs->ops->unlink(fs, files_named(dir, LABEL_NAME).text);
    return rc;
}

/* The entry's label only tells the topic. The names of the files tell the rest, as before. */
static int rescue_old_files(struct fs *fs, const char *dir)
{
    struct file_list old = {0};
    struct new_entry e = {.dir = dir, .cause = {"an earlier release has saved them", true, -1}};
    int rc = files_list(fs, dir, false, quarantine_is_old_file, &old);
    if (rc == 0 && old.count > 0) {
        rc = quarantine_begin(fs, &e);
        if (rc == 0)
            (void)!fs->ops->rename(fs, files_named(dir, LABEL_OLD_FILES_NAME).text,
                                   files_named(e.path.text, LABEL_OLD_FILES_NAME).text);
    }
    for (uint32_t i = 0; i < old.count && rc == 0; i++) {
        const char *name = old.items[i].name;
        rc = fs->ops->rename(fs, files_named(dir, name).text, files_named(e.path.text, name).text);
    }
    file_list_close(&old);
    int commit_rc = quarantine_commit(fs, &e);
    return rc != 0 ? rc : commit_rc;
}

int quarantine_doom_log(struct fs *fs, const char *dir, const char *doomed, bool keeps_old_files)
{
    struct path entry;
    int rc = keeps_old_files ? rescue_old_files(fs, dir) : 0;
    if (rc == -ERR_FULL) {
        struct quarantine_cause cause = {"the disk was too full to separate its old files", false,
                                         -1};
        return quarantine_take_log(fs, dir, NULL, cause, &entry);
    }
    if (rc == 0) rc = fs->ops->rename(fs, dir, doomed);
    /* Otherwise a power failure may leave a part of the log under the old name. */
    return rc == 0 ? files_sync_parent(fs, doomed) : rc;
}

static bool is_segment(const char *name)
{
    int64_t base;
    return files_parse_as(name, ".log", &base);
}

static int keep_doomed(struct fs *fs, const char *doomed, const struct kept_range *range)
{
    struct file_list logs = {0};
    int rc = files_list(fs, doomed, false, is_segment, &logs);
    int64_t *bases = calloc(logs.count + 1, sizeof *bases);
    CHECK(bases != NULL);
    for (uint32_t i = 0; i < logs.count; i++)
        CHECK(files_parse_as(logs.items[i].name, ".log", &bases[i]));
    if (rc == 0) rc = quarantine_keep_range(fs, doomed, range, bases, logs.count, INT64_MAX);
    free(bases);
    file_list_close(&logs);
    return rc;
}

int quarantine_remove_doomed(struct fs *fs, const char *doomed, const struct kept_range *range)
{
    int rc = range->from < range->end ? keep_doomed(fs, doomed, range) : 0;
    return rc == 0 || rc == -ERR_FULL ? fs_remove_tree(fs, doomed) : rc;
}
