#include "broker/tier/revision.h"

#include <stdio.h>

#include "broker/tier/finder.h"
#include "common/base/check.h"
#include "common/base/grow.h"
#include "journal/remote/load.h"

static void note_lost(struct revision *r, const struct store_call *c)
{
    (void)snprintf(r->why, sizeof r->why, "%s", c->cause);
}

/* ---- Loading ---- */

int revision_load(struct revision *r, struct store_call *c)
{
    const struct meta_tier *base = &r->base;
    manifest_close(&r->manifest);
    r->is_adopted = false;
    int rc = base->manifest_size > 0 ? remote_load_manifest(c, r->dir.text, base, &r->manifest) : 0;
    r->is_lost = object_is_lost(rc);
    if (rc != 0 && !r->is_lost) return rc;

    if (r->is_lost) note_lost(r, c);
    if (base->manifest_size == 0 || r->is_lost) {
        r->manifest = (struct manifest){.dir = r->dir, .start = base->start, .end = base->start};
    } else {
        manifest_inherit(&r->manifest, &r->dir);
    }
    return 0;
}

int revision_adopt(struct revision *r, struct store_call *c, const struct meta_tier *found)
{
    struct manifest adopted;
    int rc = remote_load_manifest(c, r->dir.text, found, &adopted);
    if (rc != 0) return object_is_lost(rc) ? 0 : rc;

    manifest_close(&r->manifest);
    r->manifest = adopted;
    r->is_lost = false;
    r->is_adopted = r->has_changes = true;
    return 0;
}

static int load_page(struct revision *r, struct store_call *c, const struct object_entry *page,
                     struct object_entries *out)
{
    for (uint32_t i = 0; i < r->output_count && page->origin == 0; i++) {
        if (object_id_compare(r->outputs[i].id, page->id) == 0)
            return manifest_page_decode(&r->manifest, page, writer_slice(&r->outputs[i].bytes),
                                        out);
    }
    int rc = remote_load_page(c, &r->manifest, page, out);
    if (object_is_lost(rc)) note_lost(r, c);
    return rc;
}

int revision_open_inherited(struct revision *r, struct store_call *c, int64_t from)
{
    struct manifest *m = &r->manifest;
    CHECK(r->inherited == NULL);

    for (uint32_t i = object_entries_find(&m->pages, from); i < m->pages.count; i++) {
        if (m->pages.items[i].inherited_bytes == 0) continue;
        int rc = load_page(r, c, &m->pages.items[i], &r->page);
        if (object_is_lost(rc)) r->lost_end = m->pages.items[i].end_offset;
        if (object_is_lost(rc)) continue;
        if (rc != 0) return rc;
        r->inherited = &r->page;
        r->page_index = i;
        return 0;
    }
    r->inherited = &m->objects;
    return 0;
}

/* ---- Changing the list ---- */

uint32_t revision_name_count(const struct revision *r)
{
    /* New pages; the inherited page, the first page, and the manifest. */
    return (r->manifest.objects.count + r->added.objects.count) / r->page_entries + 3;
}

static struct revision_output *add_output(struct revision *r, enum object_kind kind)
{
    r->outputs = grow_for_one(r->outputs, r->output_count, sizeof *r->outputs);
    struct revision_output *out = &r->outputs[r->output_count++];
    *out = (struct revision_output){kind, r->next_id, writer_with(MANIFEST_MAX_BYTES)};
    r->next_id.sequence++;
    return out;
}

static struct object_entry add_page(struct revision *r, const struct object_entry *entries,
                                    uint32_t count)
{
    struct revision_output *out = add_output(r, OBJECT_PAGE);
    return manifest_page_encode(entries, count, out->id, &out->bytes);
}

static void replace_page(struct revision *r, uint32_t index, const struct object_entries *entries)
{
    r->has_changes = true;
    r->manifest.pages.items[index] = add_page(r, entries->items, entries->count);
}

struct trim {
    struct revision_limits *limits;
    uint64_t total_bytes;
    struct object_entry first; /* The first object that stays, ... */
    bool has_first;            /* ... if it is known. */
};

static bool is_removable(const struct trim *t, const struct object_entry *e)
{
    return e->end_offset <= t->limits->start ||
           revision_expires(t->limits, t->total_bytes, e->bytes, e->age_ms);
}

static void note_removed(struct trim *t, const struct object_entry *e)
{
    t->total_bytes -= e->bytes;
    if (e->end_offset > t->limits->start) t->limits->start = e->end_offset;
}

static void trim_objects(struct revision *r, struct trim *t, struct object_entries *list)
{
    uint32_t count = 0;
    for (; count < list->count && is_removable(t, &list->items[count]); count++) {
        r->has_changes = true;
        note_removed(t, &list->items[count]);
    }
    object_entries_drop(list, count);
    t->has_first = list->count > 0;
    if (t->has_first) t->first = list->items[0];
}

/* Returns 1 if the first page is removed, 0 if it stays, or an error. */
static int trim_page(struct revision *r, struct store_call *c, struct trim *t)
{
    struct object_entry page = r->manifest.pages.items[0];
    struct object_entries list = {0};
    if (is_removable(t, &page)) {
        note_removed(t, &page);
    } else {
        int rc = load_page(r, c, &page, &list);
        if (rc != 0) return object_is_lost(rc) ? 0 : rc;
        trim_objects(r, t, &list);
    }
    bool is_empty = list.count == 0;
    if (is_empty) {
        r->has_changes = true;
        object_entries_drop(&r->manifest.pages, 1);
    } else if (list.count < page.object_count) {
        replace_page(r, 0, &list);
    }
    object_entries_close(&list);
    return is_empty;
}

/* Raises t->limits->start to the end of the removed objects. */
static int trim(struct revision *r, struct store_call *c, struct trim *t)
{
    struct manifest *m = &r->manifest;
    for (uint32_t i = 0; i < m->pages.count; i++) t->total_bytes += m->pages.items[i].bytes;
    for (uint32_t i = 0; i < m->objects.count; i++) t->total_bytes += m->objects.items[i].bytes;
    while (m->pages.count > 0) {
        int rc = trim_page(r, c, t);
        if (rc <= 0) return rc;
    }
    trim_objects(r, t, &m->objects);
    return 0;
}

static int remove_all(struct revision *r, struct store_call *c)
{
    struct manifest *m = &r->manifest;
    struct revision_limits all = {
        .start = INT64_MAX, .expired_ms = INT64_MIN, .retention_bytes = UINT64_MAX};
    int rc = trim(r, c, &(struct trim){.limits = &all});
    if (rc != 0) return rc;

    CHECK(m->pages.count + m->objects.count == 0);
    m->start = m->end = r->base.start;
    epochs_close(&m->epochs);
    r->has_changes = true;
    return 0;
}

static int merge(struct revision *r, struct store_call *c)
{
    int rc = r->replaces ? remove_all(r, c) : 0;
    if (rc != 0) return rc;

    if (r->inherited == &r->page && r->has_changes) replace_page(r, r->page_index, &r->page);
    for (uint32_t i = 0; i < r->added.objects.count; i++) {
        const struct epochs *epochs = i == 0 ? &r->added.epochs : &(struct epochs){0};
        manifest_append(&r->manifest, &r->added.objects.items[i], epochs);
        r->has_changes = true;
    }
    r->is_merged = true;
    return 0;
}

/* Moves the oldest objects into pages, so that the manifest stays small. */
static void add_pages(struct revision *r)
{
    struct manifest *m = &r->manifest;
    uint32_t moved = 0;
    for (; m->objects.count - moved > r->page_entries; moved += r->page_entries) {
        struct object_entry page = add_page(r, m->objects.items + moved, r->page_entries);
        object_entries_add(&m->pages, &page);
    }
    object_entries_drop(&m->objects, moved);
}

int revision_finish(struct revision *r, struct store_call *c)
{
    struct manifest *m = &r->manifest;
    struct trim t = {.limits = &r->limits};
    int rc = r->is_merged ? 0 : merge(r, c);
    if (rc == 0) rc = trim(r, c, &t);
    if (rc != 0) return rc;

    bool is_inherited = r->base.origin[0] != '\0';
    bool is_raised = r->limits.start > m->start || r->base.start > r->base.manifest_start;
    r->has_changes |= is_raised || r->is_lost || is_inherited;
    if (!r->has_changes) return 0;

    manifest_set_start(m, r->limits.start);
    add_pages(r);
    struct revision_output *out = add_output(r, OBJECT_MANIFEST);
    manifest_encode(m, &out->bytes);
    if (!writer_ok(&out->bytes)) {
        (void)snprintf(c->cause, sizeof c->cause, "the manifest of %s is too large", r->dir.text);
        return -ERR_LIMIT;
    }
    r->summary =
        manifest_summary(m, out->id, writer_slice(&out->bytes), t.has_first ? &t.first : NULL);
    return 0;
}

int revision_store(struct revision *r, struct store_call *c)
{
    CHECK(r->stored_count < r->output_count);

    const struct revision_output *out = &r->outputs[r->stored_count];
    struct remote_key key = layout_object(r->dir.text, out->kind, out->id);
    int rc = store_put(c, key.text, writer_slice(&out->bytes));
    if (rc == 0) r->stored_count++;
    return rc;
}

void revision_close(struct revision *r)
{
    manifest_close(&r->manifest);
    manifest_close(&r->added);
    object_entries_close(&r->page);
    for (uint32_t i = 0; i < r->output_count; i++) writer_close(&r->outputs[i].bytes);
    free(r->outputs);
    *r = (struct revision){0};
}
