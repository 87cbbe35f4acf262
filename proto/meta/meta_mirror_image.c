/* Mirrors and mirrored topics in an image: the changes that validated records make. */
#include <stdlib.h>
#include <string.h>

#include "common/base/canary.h"
#include "common/base/check.h"
#include "proto/meta/meta_internal.h"

const char *meta_mirror_state_name(int32_t state)
{
    switch (state) {
    case MIRROR_COPYING: return "copying";
    case MIRROR_STOPPED: return "stopped";
    case MIRROR_REWINDING: return "rewinding";
    case MIRROR_PROMOTED: return "promoted";
    default: return "unknown";
    }
}

const char *meta_mirror_stop_name(int32_t stop)
{
#define X(number, name, label, text) \
    if (stop == number) return label;
    MIRROR_STOPS(X)
#undef X
    return "unknown";
}

const char *meta_mirror_stop_text(int32_t stop)
{
#define X(number, name, label, text) \
    if (stop == number) return text;
    MIRROR_STOPS(X)
#undef X
    return "unknown";
}

struct meta_record meta_mirror_topic_record(const struct meta_topic *topic)
{
    const struct meta_mirror_topic *m = topic->mirror;
    CHECK(m != NULL);

    struct meta_record r = {.kind = META_MIRROR_TOPIC};
    r.mirror_topic.topic_id = topic->id;
    r.mirror_topic.mirror_id = m->mirror_id;
    r.mirror_topic.source_cluster_id = slice_of_text(m->source_cluster_id);
    r.mirror_topic.source_topic_id = m->source_topic_id;
    r.mirror_topic.state = (int8_t)m->state;
    r.mirror_topic.stop = (int8_t)m->stop;
    r.mirror_topic.message = slice_of_text(m->message);
    r.mirror_topic.since_ms = m->since_ms;
    r.mirror_topic.began_ms = m->began_ms;
    r.mirror_topic.cut_count = m->cut_count;
    r.mirror_topic.keeps_retention = m->keeps_retention;
    r.mirror_topic.must_not_cut = m->must_not_cut;
    return r;
}

const struct meta_mirror_log *meta_mirror_log_of(const struct meta_topic *topic, int32_t partition)
{
    static const struct meta_mirror_log none = {0};
    const struct meta_mirror_topic *m = topic != NULL ? topic->mirror : NULL;
    return m != NULL && (uint32_t)partition < m->cut_count ? &m->logs[partition] : &none;
}

/* ---- Mirrors ---- */

uint32_t meta_mirror_setting_index(const struct meta_mirror *mirror, struct slice key,
                                   bool *is_found)
{
    *is_found = false;
    for (uint32_t i = 0; i < mirror->setting_count; i++) {
        int order = slice_compare(slice_of_text(mirror->settings[i].key), key);
        *is_found = order == 0;
        if (order >= 0) return i;
    }
    return mirror->setting_count;
}

static void free_setting(struct meta_mirror_setting *setting)
{
    explicit_bzero(setting->value, strlen(setting->value));
    free(setting->value);
    free(setting->key);
}

static void free_mirror(struct meta_image *image, struct meta_mirror *mirror)
{
    HASH_DELETE(hh, image->mirrors, mirror);
    for (uint32_t i = 0; i < mirror->setting_count; i++) free_setting(&mirror->settings[i]);
    free(mirror->settings);
    free(mirror);
}

static void apply_mirror(struct meta_image *image, uint64_t index, const struct meta_record *r)
{
    struct meta_mirror *mirror = meta_mirror_by_id(image, r->mirror.id);
    if (mirror == NULL) {
        mirror = meta_allocate(sizeof *mirror);
        mirror->id = r->mirror.id;
        mirror->settings = meta_allocate(META_MIRROR_SETTINGS_MAX * sizeof *mirror->settings);
        COPY_TEXT(mirror->name, r->mirror.name);
        COPY_TEXT(mirror->source_cluster_id, r->mirror.source_cluster_id);
        HASH_ADD_KEYPTR(hh, image->mirrors, mirror->name, r->mirror.name.size, mirror);
    }
    mirror->is_promoted = r->mirror.is_promoted;
    mirror->changed_index = index;
}

static void apply_setting(struct meta_image *image, uint64_t index, const struct meta_record *r)
{
    struct meta_mirror *m = meta_mirror_by_id(image, r->mirror_setting.mirror_id);
    bool is_found;
    uint32_t at = meta_mirror_setting_index(m, r->mirror_setting.key, &is_found);
    struct meta_mirror_setting *setting = &m->settings[at];
    m->changed_index = index;
    if (is_found) {
        free_setting(setting);
        memmove(setting, setting + 1, (--m->setting_count - at) * sizeof *setting);
    }
    if (r->mirror_setting.value.data == NULL) return;

    CHECK(m->setting_count < META_MIRROR_SETTINGS_MAX);
    memmove(setting + 1, setting, (m->setting_count++ - at) * sizeof *setting);
    setting->key = meta_duplicate_text(r->mirror_setting.key);
    setting->value = meta_duplicate_text(r->mirror_setting.value);
}

void meta_mirrors_close(struct meta_image *image)
{
    struct meta_mirror *mirror, *next;
    HASH_ITER(hh, image->mirrors, mirror, next) free_mirror(image, mirror);
}

/* ---- Topics ---- */

static void set_epochs(struct meta_topic *topic, uint64_t index, enum mirror_state state)
{
    /* A snapshot has the epochs of a promoted topic in its partitions. */
    if (state == MIRROR_PROMOTED && !meta_topic_is_mirrored(topic)) return;

    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct meta_partition *p = &topic->partitions[i];
        bool is_promoted = state == MIRROR_PROMOTED && p->leader_epoch < INT32_MAX;
        p->restored_epoch = 0;
        p->promoted_epoch = is_promoted ? p->leader_epoch + 1 : 0;
        if (state == MIRROR_PROMOTED) p->break_index = index; /* It forks only from level 8. */
    }
}

static void reset_offsets(int64_t **offsets, uint32_t count)
{
    free(*offsets);
    *offsets = count > 0 ? meta_allocate(count * sizeof **offsets) : NULL;
    for (uint32_t i = 0; i < count; i++) (*offsets)[i] = MIRROR_REWIND_UNKNOWN;
}

static void resize_logs(struct meta_mirror_topic *m, uint32_t count)
{
    struct meta_mirror_log *logs = count > 0 ? meta_allocate(count * sizeof *logs) : NULL;
    for (uint32_t i = 0; i < count && i < m->cut_count; i++) logs[i] = m->logs[i];
    free(m->logs);
    m->logs = logs;
}

static void set_offsets(struct meta_mirror_topic *m, bool is_rewinding, uint32_t count)
{
    bool is_new = count != m->cut_count || (is_rewinding && m->rewind_count == 0);
    if (count != m->cut_count) resize_logs(m, count);
    if (is_new) {
        m->cut_count = count;
        m->cut_ms = 0;
        reset_offsets(&m->cut_offsets, count);
    }
    m->rewind_count = is_rewinding ? count : 0;
    if (is_new || !is_rewinding) reset_offsets(&m->rewind_offsets, m->rewind_count);
}

static void apply_topic(struct meta_image *image, uint64_t index, const struct meta_record *r)
{
    struct meta_topic *topic = meta_topic_by_id(image, r->mirror_topic.topic_id);
    CHECK(r->mirror_topic.cut_count <= topic->partition_count);

    set_epochs(topic, index, (enum mirror_state)r->mirror_topic.state);
    if (topic->mirror == NULL) topic->mirror = meta_allocate(sizeof *topic->mirror);
    struct meta_mirror_topic *m = topic->mirror;
    m->mirror_id = r->mirror_topic.mirror_id;
    COPY_TEXT(m->source_cluster_id, r->mirror_topic.source_cluster_id);
    m->source_topic_id = r->mirror_topic.source_topic_id;
    if ((int8_t)m->state != r->mirror_topic.state) m->changed_index = index;
    m->state = (enum mirror_state)r->mirror_topic.state;
    m->stop = (enum mirror_stop)r->mirror_topic.stop;
    COPY_TEXT(m->message, r->mirror_topic.message);
    m->since_ms = r->mirror_topic.since_ms;
    m->began_ms = r->mirror_topic.began_ms;
    m->keeps_retention = r->mirror_topic.keeps_retention;
    m->must_not_cut = r->mirror_topic.must_not_cut;
    set_offsets(m, m->state == MIRROR_REWINDING, r->mirror_topic.cut_count);
}

static void apply_rewind(struct meta_image *image, const struct meta_record *r)
{
    struct meta_mirror_topic *m = meta_topic_by_id(image, r->mirror_rewind.topic_id)->mirror;
    CHECK((uint32_t)r->mirror_rewind.partition < m->cut_count);

    m->cut_offsets[r->mirror_rewind.partition] = r->mirror_rewind.cut_offset;
    m->cut_ms = r->mirror_rewind.wall_ms;
    if (m->rewind_count > 0)
        m->rewind_offsets[r->mirror_rewind.partition] = r->mirror_rewind.offset;
    if (r->mirror_rewind.log.version != 0)
        m->logs[r->mirror_rewind.partition] = r->mirror_rewind.log;
}

void meta_mirror_on_partition(struct meta_topic *topic, uint32_t number, int64_t link_end_max)
{
    if (number >= topic->mirror->cut_count) return;

    const struct meta_partition *p = &topic->partitions[number];
    struct meta_mirror_log *log = &topic->mirror->logs[number];
    log->outdated = id_set_without(&log->outdated, &p->isr);
    /* Above a fork, the log may get records that the source's history does not have. */
    if (link_end_max < log->copied.end && !CANARY(mirror_keeps_link))
        log->copied.end = link_end_max;
}

void meta_mirror_apply(struct meta_image *image, uint64_t index, const struct meta_record *r)
{
    switch ((int)r->kind) {
    case META_MIRROR: apply_mirror(image, index, r); return;
    case META_MIRROR_REMOVED:
        free_mirror(image, meta_mirror_by_id(image, r->mirror_removed.id));
        return;
    case META_MIRROR_SETTING: apply_setting(image, index, r); return;
    case META_MIRROR_TOPIC: apply_topic(image, index, r); return;
    case META_MIRROR_REWIND: apply_rewind(image, r); return;
    default: UNREACHABLE();
    }
}
