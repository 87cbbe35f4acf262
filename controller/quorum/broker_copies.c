#include "controller/quorum/broker_copies.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "controller/decide/quorum_recovery.h"
#include "controller/history/file.h"
#include "controller/quorum/quorum_recovery.h"
#include "controller/state/files.h"
#include "proto/kafka/kafka_batch.h"
#include "proto/meta/voter_ids.h"

#define SEGMENT_MAX_BYTES ((size_t)64 * 1024 * 1024)
#define NAMES_MAX 256
#define NAME_SIZE 64
#define PARTITIONS_LISTED_MAX 500
#define SKIPPED_RECOVERIES_MAX 100

struct adoption {
    struct fs *fs;
    const struct broker_copies_request *request;
    const char *dir; /* The controller's. */
    struct strbuf *report;
    struct boot *own;         /* Its files; the image includes its log. */
    struct meta_image newest; /* Of the copies. */
    const char *newest_path;
};

__attribute__((format(printf, 3, 4))) static int fail(struct adoption *a, int rc,
                                                      const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(a->report->to, a->report->size, format, args);
    va_end(args);
    a->report->used = strlen(a->report->to);
    return rc;
}

static void describe(struct strbuf *w, const char *path, const struct meta_image *image)
{
    strbuf_printf(w,
                  "  %s: cluster %s, decision %" PRIu64 " of term %" PRIu64
                  "; topics: %u, partitions: %u\n",
                  path, image->cluster_id, image->index, image->term, image->topic_count,
                  image->partition_count);
}

/* ---- The controller's own metadata. ---- */

struct names {
    const char *ending;
    uint32_t count;
    char items[NAMES_MAX][NAME_SIZE];
};

static void visit_name(void *arg, const struct fs_entry *entry)
{
    struct names *n = arg;
    const char *dot = strrchr(entry->name, '.');
    if (dot == NULL || strcmp(dot, n->ending) != 0 || strlen(entry->name) >= NAME_SIZE) return;
    if (n->count < NAMES_MAX) (void)snprintf(n->items[n->count++], NAME_SIZE, "%.63s", entry->name);
}

/* Returns false, with an empty image, if the entry is invalid. */
static bool apply_entry(struct meta_image *image, struct slice bytes, uint64_t term)
{
    struct record_cursor cursor = kafka_batch_records(bytes);
    struct record record;
    struct meta_batch batch;
    const char *why;
    struct arena arena = {.size = META_DECODE_BYTES(bytes.size)};
    arena.base = malloc(arena.size);
    CHECK(arena.base != NULL);
    bool is_valid = kafka_record_next(&cursor, &record) &&
                    meta_batch_decode(record.value, &arena, &batch) == 0 &&
                    meta_apply(image, image->index + 1, term, &batch, &why) == 0;
    free(arena.base);
    if (!is_valid) meta_image_close(image);
    return is_valid;
}

/* Applies the log to the snapshot. The journal is not opened, because that would repair it. */
static void read_own_log(struct adoption *a)
{
    char dir[FS_PATH_MAX - NAME_SIZE], path[FS_PATH_MAX];
    struct meta_image *image = &a->own->image;
    struct names found = {.ending = ".log"};
    (void)snprintf(dir, sizeof dir, "%s/" JOURNAL_DIRECTORY, a->dir);
    bool is_valid = a->fs->ops->list(a->fs, dir, visit_name, &found) == 0;
    for (uint32_t i = 0; i < found.count && is_valid; i++) {
        uint8_t *bytes = NULL;
        size_t size = 0;
        (void)snprintf(path, sizeof path, "%s/%.63s", dir, found.items[i]);
        if (fs_read_file(a->fs, path, SEGMENT_MAX_BYTES, &bytes, &size) != 0) return;

        struct slice rest = slice_of(bytes, size), batch;
        struct record_batch_header h;
        while (is_valid && kafka_batch_next(&rest, &batch, &h)) {
            uint64_t index = (uint64_t)h.base_offset, term = (uint64_t)h.partition_leader_epoch;
            if (index <= image->index) continue;
            is_valid = index == image->index + 1 && term >= image->term &&
                       kafka_batch_check_crc(batch) == BATCH_OK && apply_entry(image, batch, term);
        }
        free(bytes);
    }
}

static int read_own(struct adoption *a)
{
    a->own = boot_inspect(a->fs, a->request->options);
    if (a->own->job.rc == -ERR_BUSY || a->own->job.rc == -ERR_INVALID ||
        a->own->job.rc == -ERR_DENIED)
        return fail(a, a->own->job.rc, "%s", a->own->why);

    if (a->own->job.rc == 0) read_own_log(a);
    if (a->own->image.cluster_id[0] != 0)
        describe(a->report, a->dir, &a->own->image);
    else
        strbuf_printf(a->report, "  %s: no readable metadata\n", a->dir);
    return 0;
}

/* ---- The copies. ---- */

static int read_copy(struct adoption *a, const char *path, struct meta_image *image)
{
    char file[FS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    bool is_file = strncmp(name, META_COPY_FILE, strlen(META_COPY_FILE)) == 0;
    (void)snprintf(file, sizeof file, "%s%s", path, is_file ? "" : "/" META_COPY_FILE);
    int rc = fs_read_file(a->fs, file, META_COPY_MAX_BYTES, &bytes, &size);
    if (rc == 0) rc = meta_snapshot_read(slice_of(bytes, size), image);
    free(bytes);
    if (rc == 0 && image->cluster_id[0] == 0) rc = -ERR_CORRUPT;
    if (rc == 0) return 0;
    return fail(a, rc,
                "cannot read %s: %s. Pass the log directories of other brokers. If no broker has "
                "this file, recover from a controller's own metadata, without --from-broker",
                file, err_text(rc));
}

static bool supersedes(const struct meta_image *image, const struct meta_image *other)
{
    struct meta_position position = meta_position_of(other);
    return meta_relation_to(image, &position) != META_LACKS;
}

/* Takes the image if it is the newest so far. */
static int compare(struct adoption *a, const char *path, struct meta_image *image)
{
    if (a->newest_path != NULL) {
        if (strcmp(image->cluster_id, a->newest.cluster_id) != 0)
            return fail(a, -ERR_INVALID,
                        "%s belongs to cluster %s, but %s to cluster %s: pass only the brokers of "
                        "one cluster",
                        path, image->cluster_id, a->newest_path, a->newest.cluster_id);
        bool is_newer = supersedes(image, &a->newest), is_older = supersedes(&a->newest, image);
        bool is_same = image->index == a->newest.index && image->term == a->newest.term;
        if (is_newer == is_older && !(is_newer && is_same))
            return fail(a, -ERR_INVALID,
                        "%s (decision %" PRIu64 ", %u topics) and %s (decision %" PRIu64
                        ", %u topics) each have decisions that the other lacks: one broker has run "
                        "with restored controllers. Leave that one out",
                        path, image->index, image->topic_count, a->newest_path, a->newest.index,
                        a->newest.topic_count);
        if (is_older) return 0;
    }
    meta_image_close(&a->newest);
    a->newest = *image;
    a->newest_path = path;
    *image = (struct meta_image){0};
    return 0;
}

static int read_copies(struct adoption *a)
{
    int rc = 0;
    for (uint32_t i = 0; i < a->request->count && rc == 0; i++) {
        struct meta_image image = {0};
        rc = read_copy(a, a->request->paths[i], &image);
        if (rc == 0) describe(a->report, a->request->paths[i], &image);
        if (rc == 0) rc = compare(a, a->request->paths[i], &image);
        meta_image_close(&image);
    }
    return rc;
}

/* ---- Replacing the controller's files. ---- */

static int move_file(struct adoption *a, const char *to_dir, const char *name)
{
    char from[FS_PATH_MAX + NAME_SIZE], to[FS_PATH_MAX + NAME_SIZE];
    (void)snprintf(from, sizeof from, "%s/%.63s", a->dir, name);
    (void)snprintf(to, sizeof to, "%s/%.63s", to_dir, name);
    int rc = a->fs->ops->rename(a->fs, from, to);
    return rc == -ERR_ABSENT ? 0 : rc;
}

/* The vote goes last: if this is interrupted, the next attempt still knows the term. */
static int set_aside(struct adoption *a)
{
    static const char *const names[] = {JOURNAL_DIRECTORY, HISTORY_FILE_NAME, "log-reached",
                                        "meta.properties", "quorum-state"};
    char to[FS_PATH_MAX];
    int rc = 0;
    for (uint32_t n = 1; rc == 0; n++) {
        struct names ignored = {.ending = ""};
        (void)snprintf(to, sizeof to, "%s/replaced-%u", a->dir, n);
        rc = a->fs->ops->list(a->fs, to, visit_name, &ignored);
    }
    struct names snapshots = {.ending = ".checkpoint"};
    rc = fs_make_directories(a->fs, to);
    if (rc == 0) rc = a->fs->ops->list(a->fs, a->dir, visit_name, &snapshots);
    for (uint32_t i = 0; i < snapshots.count && rc == 0; i++)
        rc = move_file(a, to, snapshots.items[i]);
    for (size_t i = 0; i < sizeof names / sizeof names[0] && rc == 0; i++)
        rc = move_file(a, to, names[i]);
    if (rc == 0) rc = a->fs->ops->sync_dir(a->fs, to);
    if (rc == 0) rc = a->fs->ops->sync_dir(a->fs, a->dir);
    if (rc == 0) strbuf_printf(a->report, "the controller's earlier files are in %s\n", to);
    return rc;
}

/* Returns the highest term that is known in the image's cluster. */
static uint64_t known_term(const struct adoption *a, const struct meta_image *image)
{
    /* meta.properties gets the id only after the metadata are stored. */
    const char *own_id = a->own->cluster_id[0] != 0 ? a->own->cluster_id : a->own->image.cluster_id;
    bool is_same_cluster = strcmp(own_id, image->cluster_id) == 0;
    return is_same_cluster && a->own->vote.term > image->term ? a->own->vote.term : image->term;
}

/* Recoveries that came after the copy have each skipped epochs and producer ids, which brokers may
 * have used since. */
static void skip_recoveries(struct meta_image *image, uint64_t term)
{
    uint64_t count = (term - image->term) / RECOVERY_TERM_GAP;
    if (count > SKIPPED_RECOVERIES_MAX) count = SKIPPED_RECOVERIES_MAX;
    image->next_producer_id += (int64_t)count * META_PRODUCER_IDS_GAP;
    int32_t gap = (int32_t)count * quorum_recovery_epoch_gap(image);
    for (struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) t->partitions[i].leader_epoch += gap;
    }
}

/* Returns whether it has raised an epoch. */
static bool skip_topic_epochs(struct meta_image *image, const struct meta_topic *other)
{
    const struct meta_deleted *deleted = meta_deleted_find(image, other->id);
    struct meta_topic *t = deleted != NULL ? deleted->topic : meta_topic_by_id(image, other->id);
    bool is_raised = false;
    for (uint32_t i = 0; t != NULL && i < t->partition_count && i < other->partition_count; i++) {
        if (other->partitions[i].leader_epoch <= t->partitions[i].leader_epoch) continue;
        t->partitions[i].leader_epoch = other->partitions[i].leader_epoch;
        is_raised = true;
    }
    return is_raised;
}

static bool skip_epochs(struct meta_image *image, const struct meta_image *other)
{
    bool is_raised = false;
    for (const struct meta_topic *t = other->topics_by_name; t != NULL; t = t->by_name.next)
        is_raised |= skip_topic_epochs(image, t);
    for (const struct meta_deleted *x = other->deleted; x != NULL; x = x->hh.next)
        is_raised |= skip_topic_epochs(image, x->topic);
    return is_raised;
}

/* Logs may have any leader epoch of the metadata that are given up. A mirror, a restore or a
 * takeover can have raised it by more than a recovery skips. */
static int skip_known_epochs(struct adoption *a, struct meta_image *image, bool *is_raised)
{
    int rc = 0;
    *is_raised = skip_epochs(image, &a->own->image);
    for (uint32_t i = 0; i < a->request->count && rc == 0; i++) {
        struct meta_image copy = {0};
        rc = read_copy(a, a->request->paths[i], &copy);
        if (rc == 0) *is_raised |= skip_epochs(image, &copy);
        meta_image_close(&copy);
    }
    return rc;
}

/* The controller's files stay if they are the chosen metadata, and need no change. */
static int install(struct adoption *a, bool keeps_own)
{
    struct meta_image *image = keeps_own ? &a->own->image : &a->newest;
    uint64_t term = known_term(a, image);
    bool is_raised;
    if (!keeps_own) skip_recoveries(image, term);
    int rc = skip_known_epochs(a, image, &is_raised);
    if (rc != 0 || (keeps_own && !is_raised)) return rc;

    rc = a->own->job.rc == -ERR_ABSENT ? fs_make_directories(a->fs, a->dir) : set_aside(a);
    if (rc == 0) rc = files_create(a->fs, a->request->options, a->request->disk, term, image);
    if (rc == 0) return 0;
    return fail(a, rc, "cannot write to log.dirs %s: %s; correct that and run the command again",
                a->dir, err_text(rc));
}

static void report_plan(struct adoption *a, bool keeps_own)
{
    const struct controller_options *o = a->request->options;
    const struct meta_image *image = keeps_own ? &a->own->image : &a->newest;
    struct strbuf *w = a->report;
    strbuf_printf(w, "  quorum members:\n");
    for (uint32_t i = 0; i < image->voter_count; i++) {
        const struct meta_image_voter *v = &image->voters[i];
        strbuf_printf(w, "    controller %u%s%s at %s:%u\n", node_of_voter(v->id),
                      v->is_learner ? " (learns)" : "", v->id == o->node_id ? " (this one)" : "",
                      v->host, v->port);
    }
    quorum_recovery_report_brokers(w, image);
    strbuf_printf(w,
                  "  what would be done: controller %u becomes the only voter, with these "
                  "metadata.\n    %s\n"
                  "  what would be lost: later decisions that only other nodes have. Pass every "
                  "broker\n    that still has its disk\n" QUORUM_RECOVERY_AFTERWARDS,
                  node_of_voter(o->node_id),
                  keeps_own ? "They include those of the brokers. If a broker knows higher leader "
                              "epochs,\n    the controller's files are kept in a subdirectory"
                            : "Its own files are kept in a subdirectory");
}

/* ---- What restored controllers have done meanwhile. ---- */

/* Returns the last decision that both images have, or 0 if that is unknown. */
static uint64_t last_common_index(const struct meta_image *a, const struct meta_image *b)
{
    for (uint32_t i = a->term_count; i-- > 0;) {
        for (uint32_t k = 0; k < b->term_count; k++) {
            const struct meta_term *x = &a->terms[i], *y = &b->terms[k];
            if (x->id != y->id) continue;
            return x->last_index < y->last_index ? x->last_index : y->last_index;
        }
    }
    return 0;
}

/* A broker's epoch is the index of its registration. */
static bool has_replica_registered_after(const struct meta_image *image,
                                         const struct meta_partition *p, uint64_t index)
{
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        if ((uint64_t)b->epoch > index && id_set_has(&p->replicas, b->id)) return true;
    }
    return false;
}

/* A broker that was down since the backup, or has an empty disk, accepts restored controllers. Its
 * partitions then have two histories. So they may after an unclean election that has followed an
 * earlier recovery. If the disks with the second one are gone, only these metadata know that. */
static void report_diverged(struct adoption *a)
{
    const struct meta_image *own = &a->own->image;
    uint64_t common = last_common_index(own, &a->newest);
    if (common == 0) return;

    uint32_t count = 0;
    for (const struct meta_topic *t = own->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            if (!has_replica_registered_after(own, &t->partitions[i], common)) continue;
            if (++count == 1)
                strbuf_printf(a->report,
                              "  brokers have run with decisions that these metadata lack. In "
                              "their partitions, records\n    may be lost, and consumers may "
                              "have skipped some, if a disk was absent or is gone:\n");
            if (count <= PARTITIONS_LISTED_MAX)
                strbuf_printf(a->report, "    partition %s-%u\n", t->name, i);
        }
    }
    if (count > PARTITIONS_LISTED_MAX)
        strbuf_printf(a->report, "    and %u more\n", count - PARTITIONS_LISTED_MAX);
}

int broker_copies_adopt(struct fs *fs, const struct broker_copies_request *request,
                        struct strbuf *report)
{
    CHECK(request->count > 0);
    struct adoption a = {
        .fs = fs, .request = request, .dir = request->options->log_dir, .report = report};
    strbuf_printf(report, "metadata found:\n");
    int rc = read_copies(&a);
    if (rc == 0) rc = read_own(&a);
    if (rc != 0) goto out;

    struct meta_position position = meta_position_of(&a.newest);
    bool keeps_own = meta_relation_to(&a.own->image, &position) == META_CONTAINS;
    /* cli/cluster/quorum_recover.c parses this line. */
    strbuf_printf(report, "cluster %s, controller %u, with the metadata of %s\n",
                  a.newest.cluster_id, node_of_voter(request->options->node_id),
                  keeps_own ? a.dir : a.newest_path);
    if (!keeps_own && a.newest.mirrors != NULL)
        strbuf_printf(report, "  the credentials of mirrors are not in a broker's copy: set them "
                              "again with `jackdaw mirror alter`\n");
    if (!request->is_confirmed) report_plan(&a, keeps_own);
    if (request->is_confirmed) rc = install(&a, keeps_own);
    if (rc == 0 && !keeps_own) report_diverged(&a);
out:
    boot_free(a.own);
    meta_image_close(&a.newest);
    return rc;
}
