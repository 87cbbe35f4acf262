#include "broker/tier/sweep.h"

#include <stdio.h>

#include "broker/tier/bucket.h"
#include "broker/tier/finder.h"
#include "broker/tier/inheritance.h"
#include "broker/tier/mark.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"
#include "journal/remote/unlisted.h"
#include "proto/meta/meta_history.h"

#define OLD_DIR "kept/"
#define USES_THAT_KEEP (USE_COMMITTED | USE_ENTRY | USE_UNREADABLE)

struct swept_object {
    struct object_id id;
    uint64_t size_bytes;
    int64_t end_offset; /* If anything lists it. */
    enum object_kind kind;
    unsigned uses;      /* enum sweep_use */
    bool was_committed; /* Of a manifest; false: that is not known. */
};

static void enter(struct tier_sweep *s, enum sweep_stage stage)
{
    s->stage = stage;
    s->index = 0;
}

static bool is_below(struct object_id a, struct object_id b)
{
    return object_id_compare(a, b) < 0;
}

/* ---- The directory ---- */

static int compare_objects(const void *a, const void *b)
{
    const struct swept_object *x = a, *y = b;
    int order = object_id_compare(x->id, y->id);
    return order != 0 ? order : (int)x->kind - (int)y->kind;
}

static struct swept_object *find_object(const struct tier_sweep *s, enum object_kind kind,
                                        struct object_id id)
{
    struct swept_object key = {.id = id, .kind = kind};
    if (s->object_count == 0) return NULL;

    return bsearch(&key, s->objects, s->object_count, sizeof key, compare_objects);
}

static void visit_object(void *arg, const struct store_entry *entry)
{
    struct tier_sweep *s = arg;
    struct swept_object o = {.size_bytes = entry->size_bytes};
    if (strncmp(entry->key + strlen(s->dir.text), OLD_DIR, strlen(OLD_DIR)) == 0) {
        s->old_keys = grow_for_one(s->old_keys, s->old_count, sizeof *s->old_keys);
        struct remote_key *key = &s->old_keys[s->old_count++];
        (void)snprintf(key->text, sizeof key->text, "%s", entry->key);
        return;
    }
    if (!layout_parse_object(entry->key, &o.kind, &o.id)) return;

    s->objects = grow_for_one(s->objects, s->object_count, sizeof *s->objects);
    s->objects[s->object_count++] = o;
    if (!is_below(s->base.manifest, o.id)) return;

    bool is_later = o.id.leader_epoch > s->running.leader_epoch;
    if (is_later && is_below(s->foreign, o.id)) s->foreign = o.id;
    s->has_higher |= is_below(o.id, s->running);
    s->has_higher_manifest |= o.kind == OBJECT_MANIFEST && (is_later || is_below(o.id, s->running));
}

static int list_objects(struct tier_sweep *s, struct store_call *c)
{
    int rc = store_list(c, &s->listing, visit_object, s);
    if (rc != 0 || !s->listing.is_complete) return rc;

    if (s->object_count > 1)
        qsort(s->objects, s->object_count, sizeof *s->objects, compare_objects);
    s->listing = (struct store_listing){.prefix = s->dir.text};
    enter(s, s->has_higher_manifest ? SWEEP_OVER : SWEEP_COMMITTED); /* Rule 3. */
    return 0;
}

/* ---- What lists them ---- */

/* Rule 5. */
static bool may_be_last_copy(const struct tier_sweep *s, const struct swept_object *o)
{
    return o->kind == OBJECT_DATA && s->base.inherited_bytes > 0;
}

static bool is_erased(const struct tier_sweep *s, const struct swept_object *o)
{
    if ((o->uses & USES_THAT_KEEP) != 0 || may_be_last_copy(s, o)) return false;
    if (CANARY(tier_collects_uncommitted)) return true;
    if (!is_below(o->id, s->base.manifest)) return false;
    if (CANARY(sweep_ignores_mark)) return true;
    if ((o->uses & USE_MARK) != 0) return false;
    if ((o->uses & USE_ENDED_ENTRY) != 0) return true; /* Rule 2. */

    return s->is_mark_due && !s->is_mark_lost && is_below(o->id, s->base.mark.manifest);
}

static void note_object(struct tier_sweep *s, enum object_kind kind, struct object_id id,
                        int64_t end_offset, unsigned use)
{
    struct swept_object *o = find_object(s, kind, id);
    if (o == NULL) return;

    o->uses |= use;
    o->end_offset = end_offset;
    if (use == USE_ENDED_ENTRY && (o->uses & USES_THAT_KEEP) == 0 && !is_erased(s, o))
        s->is_entry_needed = true;
}

static bool walks_entry(const struct tier_sweep *s)
{
    return s->walked_use == USE_ENTRY || s->walked_use == USE_ENDED_ENTRY;
}

/* Objects with a lower name than `below` may have the records. */
static void widen_gap(struct tier_sweep *s, int64_t from, int64_t end, struct object_id below)
{
    if (from < s->base.start) from = s->base.start;
    if (from >= end) return;

    if (s->gap_end == 0 || from < s->gap_from) s->gap_from = from;
    if (end > s->gap_end) s->gap_end = end;
    if (is_below(s->gap_below, below)) s->gap_below = below;
}

/* The gaps of a copy are compacted, and its leader replaces it if an object is missing. */
static void note_gap(struct tier_sweep *s, int64_t from, int64_t end)
{
    if (!s->base.is_copy) widen_gap(s, from, end, s->base.manifest);
}

static bool is_stored(const struct tier_sweep *s, const struct object_entry *e)
{
    const struct swept_object *o = find_object(s, OBJECT_DATA, e->id);
    return o != NULL && o->size_bytes == e->bytes + e->size;
}

static void note_list(struct tier_sweep *s, const struct object_entries *list)
{
    for (const struct object_entry *e = list->items; e != list->items + list->count; e++) {
        if (walks_entry(s) && e->end_offset <= s->walked.start) continue; /* Rule 1. */
        if (e->origin != 0) continue;

        note_object(s, OBJECT_DATA, e->id, e->end_offset, s->walked_use);
        if (is_stored(s, e)) continue;

        if (s->walked_use == USE_COMMITTED) note_gap(s, e->base_offset, e->end_offset);
        /* An object with a higher name may be newer than the listing. */
        if (s->walked_use == USE_ENTRY && s->is_last_copy && is_below(e->id, s->base.manifest))
            widen_gap(s, e->base_offset, e->end_offset, e->id);
    }
}

/* Notes what a list of the committed manifest skips after `from`. Returns its end. */
static int64_t note_gaps(struct tier_sweep *s, const struct object_entries *list, int64_t from)
{
    for (uint32_t i = 0; i < list->count; i++) {
        note_gap(s, from, list->items[i].base_offset);
        from = list->items[i].end_offset;
    }
    return from;
}

/* s->walked is loaded. The next steps read its pages. */
static void begin_walk(struct tier_sweep *s, unsigned use)
{
    CHECK(s->walked_use == 0);

    s->walked_use = use;
    s->page_index = 0;
    if (s->walked.objects.count > 0) note_list(s, &s->walked.objects);
}

static void end_walk(struct tier_sweep *s)
{
    if (s->walked_use == USE_ENDED_ENTRY && s->is_entry_needed)
        s->entry_states[s->index - 1] = ENTRY_STAYS;
    if (s->walked_use == USE_COMMITTED) {
        s->manifest = s->walked;
        s->walked = (struct manifest){0};
    }
    manifest_close(&s->walked);
    s->walked_use = 0;
    s->is_entry_needed = false;
}

/* Returns whether reading the page can change the fate of an object of this directory. */
static bool needs_reading(const struct tier_sweep *s, const struct object_entry *page)
{
    if (page->inherited_bytes >= page->bytes) return false;
    if (s->walked_use == USE_ENDED_ENTRY) return true;

    const struct swept_object *o = page->origin == 0 ? find_object(s, OBJECT_PAGE, page->id) : NULL;
    if (o == NULL) return true;

    /* Another entry may have only the later objects of the page. */
    return (o->uses & (walks_entry(s) ? USE_COMMITTED : USE_COMMITTED | s->walked_use)) == 0;
}

static int read_page(struct tier_sweep *s, struct store_call *c, const struct object_entry *page)
{
    struct object_entries list;
    int rc = remote_load_page(c, &s->walked, page, &list);
    /* Rule 3. */
    if (object_is_lost(rc) && (s->walked_use & (USE_COMMITTED | USE_ENTRY)) == 0) {
        s->is_mark_lost |= s->walked_use == USE_MARK;
        return 0;
    }
    if (rc != 0) return rc;

    /* The round that raised the start could not read this page. */
    if (s->walked_use == USE_COMMITTED) {
        s->has_deleted |= list.items[0].end_offset <= s->walked.start;
        (void)note_gaps(s, &list, page->base_offset);
    }
    note_list(s, &list);
    object_entries_close(&list);
    return 0;
}

/* It reads at most one page. */
static int walk(struct tier_sweep *s, struct store_call *c)
{
    while (s->page_index < s->walked.pages.count) {
        const struct object_entry *page = &s->walked.pages.items[s->page_index];
        bool is_read = needs_reading(s, page);
        int rc = is_read ? read_page(s, c, page) : 0;
        if (rc != 0) return rc;

        if (page->origin == 0)
            note_object(s, OBJECT_PAGE, page->id, page->end_offset, s->walked_use);
        s->page_index++;
        if (is_read) return 0;
    }
    end_walk(s);
    return 0;
}

static int load_committed(struct tier_sweep *s, struct store_call *c)
{
    if (s->base.manifest_size > 0) {
        int rc = remote_load_manifest(c, s->dir.text, &s->base, &s->walked);
        s->is_manifest_lost = object_is_lost(rc);
        if (rc != 0) return rc;

        note_object(s, OBJECT_MANIFEST, s->base.manifest, 0, USE_COMMITTED);
        (void)note_gaps(s, &s->walked.objects, note_gaps(s, &s->walked.pages, s->base.start));
        begin_walk(s, USE_COMMITTED);
    }
    enter(s, SWEEP_MARK);
    return 0;
}

static int load_mark(struct tier_sweep *s, struct store_call *c)
{
    const struct tier_mark *mark = &s->base.mark;
    if (mark->size > 0 && object_id_compare(mark->manifest, s->base.manifest) != 0) {
        struct meta_tier marked = {
            .manifest = mark->manifest, .manifest_size = mark->size, .manifest_crc = mark->crc};
        int rc = remote_load_manifest(c, s->dir.text, &marked, &s->walked);
        s->is_mark_lost = object_is_lost(rc);
        if (rc != 0 && !s->is_mark_lost) return rc;

        note_object(s, OBJECT_MANIFEST, mark->manifest, 0, USE_MARK);
        begin_walk(s, USE_MARK);
    }
    enter(s, SWEEP_ENTRIES);
    return 0;
}

/* ---- The quarantine ---- */

/* A trim reaches only the records that the present history has had, too (proto/meta/trim.h). */
static bool is_trimmed(const struct tier_sweep *s, const struct kept_entry *entry)
{
    const struct manifest *m = &entry->manifest;
    if (entry->reason != KEPT_SOURCE_START && entry->reason != KEPT_REPLACED) return false;
    if (m->histories.count == 0 || m->end > s->trim) return false;
    if (entry->is_last_copy && history_missed_recovery(&s->histories, &m->histories)) return false;

    return m->end <= history_compare(&s->histories, &m->histories).common_end;
}

static void walk_entry(struct tier_sweep *s, struct kept_entry *entry, unsigned use)
{
    s->walked = entry->manifest;
    s->walked.dir = s->dir;
    s->is_last_copy = entry->is_last_copy;
    entry->manifest = (struct manifest){0};
    begin_walk(s, use);
}

static int load_entry(struct tier_sweep *s, struct store_call *c)
{
    const struct kept_name *name = &s->entries.items[s->index];
    struct kept_entry entry = {0};
    int rc = name->is_dropped ? 0 : kept_load(c, name->key.text, &entry);
    if (rc != 0) return rc;

    if (name->is_dropped || entry_expires_in_ms(&s->clock, &entry) == 0 || is_trimmed(s, &entry)) {
        s->entry_states[s->index] = ENTRY_ENDED;
    } else if (!CANARY(sweep_ignores_entries)) {
        s->has_old_entry |= entry.reason == KEPT_OLD;
        /* That history may have objects which the entry does not list, and no fork may show it. */
        bool is_other = entry.reason == KEPT_UNCLAIMED || entry.reason == KEPT_OTHER_CLUSTER;
        s->lacks_fork |= is_other && entry.is_last_copy;
        if (entry.reason == KEPT_OTHER_CLUSTER && entry.manifest.start > s->other_start)
            s->other_start = entry.manifest.start;
        walk_entry(s, &entry, USE_ENTRY);
    }
    kept_entry_close(&entry);
    s->index++;
    return 0;
}

static int load_entries(struct tier_sweep *s, struct store_call *c)
{
    if (s->entry_states == NULL) {
        kept_names_close(&s->entries);
        int rc = kept_list_partition(c, &s->dir, &s->entries);
        if (rc != 0) return rc;
        s->entry_states = zeroed((s->entries.count + 1) * sizeof *s->entry_states);
    }
    if (s->index < s->entries.count) return load_entry(s, c);

    enter(s, SWEEP_ENDED_ENTRIES);
    return 0;
}

/* The objects in kept/ become visible to the operator. */
static int maybe_label_old(struct tier_sweep *s, struct store_call *c)
{
    if (s->old_count == 0 || s->has_old_entry || s->erases_old) return 0;

    struct kept_entry entry = {
        .reason = KEPT_OLD, .is_last_copy = true, .created_ms = s->clock.latest_ms};
    entry.manifest.dir = s->dir;
    memcpy(entry.manifest.topic, s->manifest.topic, sizeof entry.manifest.topic);
    return kept_put(c, &s->dir, (struct object_id){0}, &entry);
}

/* It follows all that keeps an object, so that it knows which labels must stay. */
static int load_ended_entries(struct tier_sweep *s, struct store_call *c)
{
    while (s->index < s->entries.count && s->entry_states[s->index] != ENTRY_ENDED) s->index++;
    if (s->index == s->entries.count) {
        int rc = maybe_label_old(s, c);
        if (rc == 0) enter(s, SWEEP_DOUBTS);
        return rc;
    }
    struct kept_entry entry = {0};
    int rc = kept_load(c, s->entries.items[s->index].key.text, &entry);
    if (rc != 0 && !object_is_lost(rc)) return rc;

    s->index++;
    if (rc != 0) return 0;

    s->erases_old |= entry.reason == KEPT_OLD && !s->has_old_entry;
    walk_entry(s, &entry, USE_ENDED_ENTRY);
    kept_entry_close(&entry);
    return 0;
}

/* ---- Rule 4 ---- */

/* Returns the lowest offset of the forks that a manifest lacks. NULL lacks all. */
static int64_t common_end(const struct tier_sweep *s, const struct manifest *m)
{
    if (m == NULL || m->histories.count == 0) return history_kept_end(&s->histories, -1);

    return history_compare(&s->histories, &m->histories).common_end;
}

/* Returns the offset below which the present history has the records of an object. It is from the
 * history of the manifest `since`, or from a later one. Its name can only speak against it. */
static int64_t kept_end(const struct tier_sweep *s, struct object_id id,
                        const struct manifest *since)
{
    int64_t end = common_end(s, since), by_name = history_kept_end(&s->histories, id.leader_epoch);
    if (by_name < end) end = by_name;
    if (s->lacks_fork || id.leader_epoch > s->leader_epoch) end = 0;
    return end > s->base.start ? end : s->base.start;
}

/* The same for an object that may be of another log than the one that a recovery has elected. */
static int64_t proved_end(const struct tier_sweep *s, struct object_id id,
                          const struct manifest *since)
{
    const struct histories none = {0}, *known = since != NULL ? &since->histories : &none;
    return history_missed_recovery(&s->histories, known) ? s->base.start : kept_end(s, id, since);
}

static bool may_fill_gap(const struct tier_sweep *s, struct object_id id, int64_t from, int64_t end)
{
    return is_below(id, s->gap_below) && s->gap_from < end && from < s->gap_end;
}

static bool is_in_doubt(const struct tier_sweep *s, const struct swept_object *o)
{
    if (o->kind != OBJECT_DATA || !is_below(o->id, s->base.manifest)) return false;
    if ((o->uses & ~(unsigned)(USE_EARLIER | USE_REPLACED)) != 0 || may_be_last_copy(s, o))
        return false;

    if (may_fill_gap(s, o->id, 0, o->uses != 0 ? o->end_offset : INT64_MAX)) return true;
    if ((o->uses & USE_REPLACED) != 0) return false;

    int64_t end = proved_end(s, o->id, NULL);
    if (end == INT64_MAX || CANARY(sweep_ignores_election)) return false;
    if (o->uses == 0) return true;

    return o->end_offset > end && o->end_offset > s->other_start;
}

/* A manifest is read again when it turns out to have been committed. */
static unsigned use_of(const struct swept_object *manifest)
{
    return manifest->was_committed ? USE_REPLACED : USE_EARLIER;
}

/* If any manifest has listed an object, the first one above it still does: an earlier sweep would
 * have erased the object otherwise. Only the later ones show whether that one was committed.
 * Returns NULL if no manifest can say more about the object. */
static struct swept_object *next_manifest(const struct tier_sweep *s, struct swept_object *o)
{
    for (struct swept_object *m = o; m < s->objects + s->object_count; m++) {
        if (m->kind != OBJECT_MANIFEST) continue;
        if (o->uses == 0) return m->uses == 0 ? m : NULL;
        if ((m->uses & use_of(m)) == 0) return m;
    }
    return NULL;
}

static int load_earlier(struct tier_sweep *s, struct store_call *c, struct swept_object *o)
{
    struct meta_tier summary;
    int rc = remote_load_named(c, s->dir.text, o->id, &s->walked, &summary);
    if (rc != 0 && !object_is_lost(rc)) return rc;

    struct swept_object *previous = find_object(s, OBJECT_MANIFEST, s->walked.previous);
    if (previous != NULL) previous->was_committed = true;
    /* Version 1 has no `previous`. Such a manifest counts as committed if no fork follows it. */
    o->was_committed |= !manifest_is_extended(&s->walked) &&
                        history_kept_end(&s->histories, o->id.leader_epoch) == INT64_MAX;
    o->uses |= use_of(o);
    /* The end of tiering relies on the log, which a later fork may have shortened. */
    bool is_in_log = s->base.is_copy && s->walked.end <= kept_end(s, o->id, &s->walked);
    begin_walk(s, s->walked.is_copy || is_in_log ? use_of(o) : USE_EARLIER);
    return 0;
}

static int put_unlisted(struct tier_sweep *s, struct store_call *c, const char *key,
                        const struct object_entry *object)
{
    struct kept_entry entry = {
        KEPT_UNLISTED, true, s->clock.latest_ms, object->base_offset, {.dir = s->dir}};
    struct manifest *m = &entry.manifest;
    struct epochs epochs = {0};
    int rc = unlisted_load_epochs(c, key, object, &epochs);
    if (rc == 0) {
        memcpy(m->topic, s->manifest.topic, sizeof m->topic);
        m->written_ms = s->clock.latest_ms;
        m->is_copy = s->base.is_copy;
        m->start = m->end = object->base_offset;
        m->high_watermark = object->end_offset;
        manifest_append(m, object, &epochs);
        rc = kept_put(c, &s->dir, object->id, &entry);
    }
    epochs_close(&epochs);
    kept_entry_close(&entry);
    if (rc != 0) return rc;

    if (s->saved_end == 0 || object->base_offset < s->saved_from)
        s->saved_from = object->base_offset;
    if (object->end_offset > s->saved_end) s->saved_end = object->end_offset;
    return 0;
}

/* Sets *out to proved_end() since the manifest before the object. A lost history may have had
 * higher epochs than that manifest, so the sequence numbers must agree on the order. */
static int load_proved_end(const struct tier_sweep *s, struct store_call *c,
                           const struct swept_object *o, int64_t *out)
{
    const struct swept_object *m = o;
    while (m > s->objects && m->kind != OBJECT_MANIFEST) m--;
    *out = proved_end(s, o->id, NULL);
    if (m->kind != OBJECT_MANIFEST || m->id.sequence >= o->id.sequence) return 0;

    struct manifest before = {0};
    struct meta_tier summary;
    int rc = remote_load_named(c, s->dir.text, m->id, &before, &summary);
    if (rc == 0) *out = proved_end(s, o->id, &before);
    manifest_close(&before);
    return object_is_lost(rc) ? 0 : rc;
}

static bool is_proved(const struct tier_sweep *s, const struct swept_object *o,
                      const struct object_entry *object, int64_t proved)
{
    int64_t end = object->end_offset;
    if (may_fill_gap(s, o->id, object->base_offset, end)) return false;
    if (proved == INT64_MAX || (o->uses & USE_REPLACED) != 0) return true;
    if (s->has_recovery && o->uses == 0 && end <= s->base.start) return end <= s->trim;
    return end <= proved;
}

/* The loss of the quorum fails each running round. The next one begins at the same offset. */
static int save_unless_repeated(struct tier_sweep *s, struct store_call *c, struct swept_object *o,
                                const struct object_entry *object)
{
    struct object_finder finder = {.manifest = &s->manifest};
    const struct object_entry *listed = NULL;
    bool is_repeated = false;
    int rc = s->has_recovery ? finder_at(&finder, c, object->base_offset, &listed) : 0;
    if (rc == 0 && listed != NULL && listed->origin == 0 && is_stored(s, listed))
        rc = unlisted_is_prefix(c, s->dir.text, object, listed, &is_repeated);
    finder_close(&finder);
    if (is_repeated || (rc != 0 && !object_is_lost(rc))) return rc;

    rc = put_unlisted(s, c, layout_object(s->dir.text, OBJECT_DATA, o->id).text, object);
    if (rc == 0) o->uses |= USE_ENTRY;
    return rc;
}

static int judge_unlisted(struct tier_sweep *s, struct store_call *c, struct swept_object *o)
{
    int64_t proved;
    int rc = load_proved_end(s, c, o, &proved);
    if (rc != 0 || (proved == INT64_MAX && !may_fill_gap(s, o->id, 0, INT64_MAX))) return rc;

    struct remote_key key = layout_object(s->dir.text, OBJECT_DATA, o->id);
    struct stored_object stored = {.id = o->id, .size_bytes = o->size_bytes};
    struct object_entry object;
    rc = unlisted_load_entry(c, key.text, &stored, &object);
    if (rc == 0 && !is_proved(s, o, &object, proved)) rc = save_unless_repeated(s, c, o, &object);
    if (!object_is_lost(rc)) return rc;

    o->uses |= USE_UNREADABLE; /* The next sweep may get it intact. */
    return 0;
}

static void count_waiting(struct tier_sweep *s)
{
    for (uint32_t i = 0; i < s->object_count; i++) {
        const struct swept_object *o = &s->objects[i];
        s->waiting_count += (o->uses & USES_THAT_KEEP) == 0 && is_below(o->id, s->base.manifest);
    }
}

static int settle_doubts(struct tier_sweep *s, struct store_call *c)
{
    while (s->index < s->object_count && !is_in_doubt(s, &s->objects[s->index])) s->index++;
    if (s->index == s->object_count) {
        count_waiting(s);
        enter(s, SWEEP_OBJECTS);
        return 0;
    }
    struct swept_object *o = &s->objects[s->index];
    struct swept_object *manifest = next_manifest(s, o);
    if (manifest != NULL) return load_earlier(s, c, manifest);

    int rc = judge_unlisted(s, c, o);
    s->index += rc == 0;
    return rc;
}

/* ---- Erasing ---- */

static void visit_upload(void *arg, const struct store_upload *upload)
{
    struct tier_sweep *s = arg;
    enum object_kind kind;
    struct object_id id;
    if (!layout_parse_object(upload->key, &kind, &id) || !is_below(id, s->running)) return;

    s->unfinished = grow_for_one(s->unfinished, s->unfinished_count, sizeof *s->unfinished);
    s->unfinished[s->unfinished_count++] = *upload;
}

static int abort_uploads(struct tier_sweep *s, struct store_call *c)
{
    if (!s->listing.is_complete) return store_list_uploads(c, &s->listing, visit_upload, s);
    if (s->index < s->unfinished_count) {
        int rc = store_upload_abort(c, &s->unfinished[s->index]);
        if (rc != 0 && rc != -ERR_ABSENT) return rc;
        s->index++;
        return 0;
    }
    enter(s, SWEEP_OVER);
    return 0;
}

/* In the order of their names, so that a manifest outlives the objects that it lists. */
static int erase_objects(struct tier_sweep *s, struct store_call *c)
{
    struct remote_key *keys = zeroed(STORE_DELETE_KEYS_MAX * sizeof *keys);
    const char *texts[STORE_DELETE_KEYS_MAX];
    uint32_t count = 0, end = s->index;
    for (; end < s->object_count && count < STORE_DELETE_KEYS_MAX; end++) {
        const struct swept_object *o = &s->objects[end];
        if (!is_erased(s, o)) continue;
        keys[count] = layout_object(s->dir.text, o->kind, o->id);
        texts[count] = keys[count].text;
        count++;
    }
    int rc = count > 0 ? store_delete(c, texts, count) : 0;
    free(keys);
    if (rc != 0) return rc;

    s->erased_count = count;
    s->waiting_count -= count < s->waiting_count ? count : s->waiting_count;
    s->index = end;
    if (end == s->object_count) enter(s, SWEEP_LABELS);
    return 0;
}

static int erase_labels(struct tier_sweep *s, struct store_call *c)
{
    if (s->erases_old && s->old_count > 0) {
        const char *key = s->old_keys[s->old_count - 1].text;
        int rc = store_delete(c, &key, 1);
        s->erased_count = rc == 0;
        s->old_count -= s->erased_count;
        return rc;
    }
    while (s->index < s->entries.count && s->entry_states[s->index] != ENTRY_ENDED) s->index++;
    if (s->index == s->entries.count) {
        s->has_erased = true;
        enter(s, SWEEP_UPLOADS);
        return 0;
    }
    int rc = kept_erase(c, s->entries.items[s->index].key.text);
    s->index += rc == 0;
    return rc;
}

static int run(struct tier_request *r)
{
    struct tier_sweep *s = r->owner;
    struct store_call *c = &r->call;
    if (s->walked_use != 0) return walk(s, c);

    switch (s->stage) {
    case SWEEP_LIST: return list_objects(s, c);
    case SWEEP_COMMITTED: return load_committed(s, c);
    case SWEEP_MARK: return load_mark(s, c);
    case SWEEP_ENTRIES: return load_entries(s, c);
    case SWEEP_ENDED_ENTRIES: return load_ended_entries(s, c);
    case SWEEP_DOUBTS: return settle_doubts(s, c);
    case SWEEP_UPLOADS: return abort_uploads(s, c);
    case SWEEP_OBJECTS: return erase_objects(s, c);
    case SWEEP_LABELS: return erase_labels(s, c);
    case SWEEP_OVER: break;
    }
    UNREACHABLE();
}

/* ---- On the shard ---- */

static void on_done(struct tier_request *r, int rc)
{
    struct tier_sweep *s = r->owner;
    s->rc = rc;
    s->host->tier.counters.deleted_objects += s->erased_count;
    s->erased_count = 0;
}

static bool is_inherited(const struct tier_sweep *s)
{
    uint64_t created_index;
    int32_t partition;
    CHECK(layout_parse_partition(s->dir.text, &created_index, &partition));
    return inheritance_find(s->host->image, s->dir.text, created_index, partition) != NULL;
}

static bool may_go_on(const struct tier_sweep *s)
{
    const struct tier_upload *u = s->upload;
    if (u->partition->state != PARTITION_READY || !mark_may_sweep(u)) return false;

    bool erases = s->stage == SWEEP_OBJECTS || s->stage == SWEEP_LABELS;
    return u->verdict_count == s->verdict_count && (!erases || !is_inherited(s));
}

bool sweep_advance(struct tier_sweep *s)
{
    if (s->request.is_active) return false;
    if (s->stage == SWEEP_OVER || s->rc != 0 || s->upload == NULL) return true;

    s->is_interrupted = !may_go_on(s);
    if (s->is_interrupted) return true;

    /* Some steps send no request, and prove nothing about the store. */
    s->request.kind = s->stage == SWEEP_LIST ? TIER_READ : TIER_LOCAL;
    if (tier_bucket_is_ready(s->host)) tier_request_start(s->host, &s->request, s, run, on_done);
    return false;
}

bool sweep_has_used_mark(const struct tier_sweep *s)
{
    return s->has_erased && s->is_mark_due;
}

struct tier_sweep *sweep_open(struct tier_upload *u, struct object_id running)
{
    const struct partition *p = u->partition;
    const struct meta_image *image = p->host->image;
    const struct meta_partition *state =
        meta_partition_find(image, p->key.topic_id, p->key.partition);
    CHECK(state != NULL);
    CHECK(mark_may_sweep(u));

    struct tier_sweep *s = zeroed(sizeof *s);
    s->host = p->host;
    s->upload = u;
    s->verdict_count = u->verdict_count;
    s->dir = tier_partition_dir(p);
    s->base = *p->tier.committed;
    s->running = running;
    s->histories = meta_histories(state);
    s->leader_epoch = u->leader_epoch;
    s->lacks_fork = s->base.takeover != 0 &&
                    meta_feature_level(image, META_FEATURE_METADATA) < META_LEVEL_HISTORY;
    s->is_mark_due = mark_is_due(p);
    s->trim = state->trim;
    s->has_recovery = meta_last_recovery(image) != NULL;
    s->clock = entry_clock_of(p->host);
    s->listing.prefix = s->dir.text;
    return s;
}

void sweep_close(struct tier_sweep *s)
{
    if (s == NULL) return;

    manifest_close(&s->manifest);
    manifest_close(&s->walked);
    kept_names_close(&s->entries);
    free(s->entry_states);
    free(s->objects);
    free(s->old_keys);
    free(s->unfinished);
    free(s);
}
