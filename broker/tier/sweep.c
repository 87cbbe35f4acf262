#include "broker/tier/sweep.h"

#include "broker/tier/bucket.h"
#include "broker/tier/garbage.h"
#include "common/base/canary.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"

/* ---- In jobs ---- */

static int compare_names(const void *a, const void *b)
{
    return object_id_compare(object_name_id(a), object_name_id(b));
}

static void note_listed(struct tier_sweep *s, enum object_kind kind,
                        const struct object_entries *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->items[i].origin == 0) object_names_add(&s->listed, kind, list->items[i].id);
    }
}

static int load_manifest(struct tier_sweep *s, struct store_call *c)
{
    if (s->base.manifest_size > 0) {
        int rc = remote_load_manifest(c, s->dir.text, &s->base, &s->manifest);
        s->is_manifest_lost = rc == -ERR_ABSENT || rc == -ERR_CORRUPT;
        if (rc != 0) return rc;
        object_names_add(&s->listed, OBJECT_MANIFEST, s->base.manifest);
    }
    note_listed(s, OBJECT_PAGE, &s->manifest.pages);
    note_listed(s, OBJECT_DATA, &s->manifest.objects);
    s->stage = SWEEP_PAGES;
    return 0;
}

/* Returns the next page that may list objects of this directory, or NULL. */
static const struct object_entry *next_page(struct tier_sweep *s)
{
    for (; s->page_index < s->manifest.pages.count; s->page_index++) {
        const struct object_entry *page = &s->manifest.pages.items[s->page_index];
        if (page->inherited_bytes < page->bytes) return page;
    }
    return NULL;
}

static int load_page(struct tier_sweep *s, struct store_call *c, const struct object_entry *page)
{
    struct object_entries list;
    int rc = remote_load_page(c, &s->manifest, page, &list);
    if (rc != 0) return rc;

    note_listed(s, OBJECT_DATA, &list);
    object_entries_close(&list);
    s->page_index++;
    return 0;
}

static bool is_listed(const struct tier_sweep *s, struct object_id id)
{
    struct object_name name = {.sequence = id.sequence, .leader_epoch = id.leader_epoch};
    return s->listed.count > 0 &&
           bsearch(&name, s->listed.items, s->listed.count, sizeof name, compare_names) != NULL;
}

static void visit_object(void *arg, const struct store_entry *entry)
{
    struct tier_sweep *s = arg;
    enum object_kind kind;
    struct object_id id;
    if (!layout_parse_object(entry->key, &kind, &id) || is_listed(s, id)) return;

    if (object_id_compare(id, s->base.manifest) < 0 || CANARY(tier_collects_uncommitted)) {
        object_names_add(&s->garbage, kind, id);
    } else if (object_id_compare(id, s->running) < 0) {
        s->has_higher = true;
    } else if (id.leader_epoch > s->running.leader_epoch && object_id_compare(id, s->foreign) > 0) {
        s->foreign = id;
    }
}

static void visit_upload(void *arg, const struct store_upload *upload)
{
    struct tier_sweep *s = arg;
    enum object_kind kind;
    struct object_id id;
    if (!layout_parse_object(upload->key, &kind, &id) || object_id_compare(id, s->running) >= 0)
        return;

    s->unfinished = realloc(s->unfinished, (s->unfinished_count + 1u) * sizeof *s->unfinished);
    CHECK(s->unfinished != NULL);
    s->unfinished[s->unfinished_count++] = *upload;
}

static int run(struct tier_request *r)
{
    struct tier_sweep *s = r->owner;
    if (s->stage == SWEEP_MANIFEST) return load_manifest(s, &r->call);
    if (s->stage == SWEEP_PAGES) {
        const struct object_entry *page = next_page(s);
        if (page != NULL) return load_page(s, &r->call, page);
        if (s->listed.count > 1)
            qsort(s->listed.items, s->listed.count, sizeof *s->listed.items, compare_names);
        s->stage = SWEEP_OBJECTS;
    }
    int rc = s->stage == SWEEP_OBJECTS ? store_list(&r->call, &s->listing, visit_object, s)
                                       : store_list_uploads(&r->call, &s->listing, visit_upload, s);
    if (rc != 0 || !s->listing.is_complete) return rc;

    s->stage = s->stage == SWEEP_OBJECTS ? SWEEP_UPLOADS : SWEEP_OVER;
    s->listing = (struct store_listing){.prefix = s->dir.text};
    return 0;
}

/* ---- On the shard ---- */

static void on_done(struct tier_request *r, int rc)
{
    struct tier_sweep *s = r->owner;
    s->rc = rc;
    tier_garbage_add(s->host, &s->dir, &s->garbage, s->delay_ms);
    for (uint32_t i = 0; i < s->unfinished_count; i++)
        tier_garbage_add_upload(s->host, &s->unfinished[i]);
    s->unfinished_count = 0;
}

bool sweep_advance(struct tier_sweep *s)
{
    if (s->request.is_active) return false;
    if (s->stage == SWEEP_OVER || s->rc != 0 || s->upload == NULL) return true;

    if (!tier_garbage_is_full(s->host)) tier_request_start(s->host, &s->request, s, run, on_done);
    return false;
}

struct tier_sweep *sweep_open(struct tier_upload *u, struct object_id running)
{
    const struct partition *p = u->partition;
    CHECK(p->tier.committed != NULL);
    CHECK(p->tier.committed->origin[0] == '\0');

    struct tier_sweep *s = zeroed(sizeof *s);
    s->host = p->host;
    s->upload = u;
    s->delay_ms = p->config.file_delete_delay_ms;
    s->dir = tier_partition_dir(p);
    s->base = *p->tier.committed;
    s->running = running;
    s->listing.prefix = s->dir.text;
    return s;
}

void sweep_close(struct tier_sweep *s)
{
    if (s == NULL) return;

    manifest_close(&s->manifest);
    object_names_close(&s->listed);
    object_names_close(&s->garbage);
    free(s->unfinished);
    free(s);
}
