#include "broker/tier/sweep.h"

#include "broker/tier/bucket.h"
#include "broker/tier/garbage.h"
#include "broker/tier/recovery/compare.h"
#include "broker/tier/recovery/save.h"
#include "common/base/canary.h"
#include "common/base/grow.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"
#include "journal/remote/unlisted.h"
#include "proto/meta/meta_history.h"

#define NO_TRUSTED_EPOCH INT32_MAX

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

    /* The round that raised the start could not read this page. */
    s->has_deleted |= list.count > 0 && list.items[0].end_offset <= s->manifest.start;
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

static void add_orphan(struct tier_sweep *s, enum object_kind kind, struct stored_object object)
{
    if (kind == OBJECT_DATA && s->base.inherited_bytes > 0) {
        s->has_deferred = true;
        return;
    }
    if (kind != OBJECT_DATA || object.id.leader_epoch >= s->trusted_epoch ||
        CANARY(sweep_ignores_election)) {
        object_names_add(&s->garbage, kind, object.id);
        return;
    }
    s->doubtful = grow_for_one(s->doubtful, s->doubtful_count, sizeof *s->doubtful);
    s->doubtful[s->doubtful_count++] = object;
}

/* Two histories may have other records with the same offsets and leader epoch. */
static int compare_last_batch(const struct tier_sweep *s, struct store_call *c, const char *key,
                              const struct object_entry *entry, bool *differs)
{
    struct record_batch_header own = {.base_offset = -1}, listed = own;
    int rc = compare_load_listed(c, &s->manifest, entry->end_offset - 1, &listed);
    if (rc == 0 && listed.base_offset >= 0)
        rc = compare_load(c, key, entry, entry->end_offset - 1, &own);

    *differs = compare_differs(&own, &listed, s->base.is_copy);
    return rc;
}

/* Within one history, the log has had the object's records if it has had the last one in the same
 * epoch. */
static int check_needed(const struct tier_sweep *s, struct store_call *c, const char *key,
                        const struct object_entry *entry, bool *is_needed)
{
    *is_needed = false;
    if (entry->end_offset <= s->base.start) return 0;

    struct epochs own = {0};
    int32_t epoch = -1;
    int64_t end = 0;
    int rc = unlisted_load_epochs(c, key, entry, &own);
    (void)epochs_end_of(&s->log_epochs, epochs_last(&own), s->log_end, &epoch, &end);
    *is_needed = epoch != epochs_last(&own) || end < entry->end_offset;
    epochs_close(&own);
    if (rc != 0 || *is_needed || s->trusted_epoch != NO_TRUSTED_EPOCH) return rc;

    return compare_last_batch(s, c, key, entry, is_needed);
}

/* Saves the last doubtful object if it may be needed, and makes it garbage. */
static int save_orphan(struct tier_sweep *s, struct store_call *c)
{
    const struct stored_object *object = &s->doubtful[s->doubtful_count - 1];
    struct object_entry entry;
    struct remote_key key = layout_object(s->dir.text, OBJECT_DATA, object->id);
    bool is_needed = false;
    int rc = unlisted_load_entry(c, key.text, object, &entry);
    if (rc == 0) rc = check_needed(s, c, key.text, &entry, &is_needed);
    if (rc != 0 && rc != -ERR_ABSENT && rc != -ERR_CORRUPT) return rc;

    /* One that cannot be read stays, because the next sweep may get it intact. */
    s->doubtful_count--;
    if (rc != 0) return 0;

    if (is_needed) {
        rc = save_object(c, &s->dir, &(struct manifest){.dir = s->dir}, &entry);
        s->doubtful_count += rc != 0;
        if (rc != 0) return rc;
        if (s->saved_end == 0 || entry.base_offset < s->saved_from)
            s->saved_from = entry.base_offset;
        if (entry.end_offset > s->saved_end) s->saved_end = entry.end_offset;
    }
    object_names_add(&s->garbage, OBJECT_DATA, object->id);
    return 0;
}

static void visit_object(void *arg, const struct store_entry *entry)
{
    struct tier_sweep *s = arg;
    enum object_kind kind;
    struct object_id id;
    if (!layout_parse_object(entry->key, &kind, &id) || is_listed(s, id)) return;

    if (object_id_compare(id, s->base.manifest) < 0 || CANARY(tier_collects_uncommitted)) {
        add_orphan(s, kind, (struct stored_object){.id = id, .size_bytes = entry->size_bytes});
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

    s->unfinished = grow_for_one(s->unfinished, s->unfinished_count, sizeof *s->unfinished);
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
    if (s->stage == SWEEP_SAVES && s->doubtful_count > 0) return save_orphan(s, &r->call);
    if (s->stage == SWEEP_SAVES) s->stage = SWEEP_UPLOADS;

    int rc = s->stage == SWEEP_OBJECTS ? store_list(&r->call, &s->listing, visit_object, s)
                                       : store_list_uploads(&r->call, &s->listing, visit_upload, s);
    if (rc != 0 || !s->listing.is_complete) return rc;

    s->stage = s->stage == SWEEP_OBJECTS ? SWEEP_SAVES : SWEEP_OVER;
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

/* Another cluster, or a history that the metadata have lost, may have used any leader epoch. */
static int32_t trusted_epoch_of(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    const struct meta_image *image = p->host->image;
    const struct meta_tier *t = p->tier.committed;
    if (t->takeover != 0 || t->manifest.leader_epoch > u->leader_epoch ||
        meta_last_recovery(image) != NULL)
        return NO_TRUSTED_EPOCH;

    const struct meta_partition *state =
        meta_partition_find(image, p->key.topic_id, p->key.partition);
    if (state == NULL || meta_unclean_epoch(state) <= 0) return 0;

    /* If the logs were lost, too, nothing has shown that the metadata are older. The elected log
     * may then continue a manifest of a later epoch, without the last uploads of that epoch. */
    const struct epochs *epochs = journal_epochs(p->journal);
    int32_t first = epochs->count > 0 ? epochs->items[0].epoch : u->leader_epoch;
    return first > meta_unclean_epoch(state) ? first : meta_unclean_epoch(state);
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
    s->trusted_epoch = trusted_epoch_of(u);
    epochs_copy(&s->log_epochs, journal_epochs(p->journal));
    s->log_end = journal_assigned(p->journal);
    s->listing.prefix = s->dir.text;
    return s;
}

void sweep_close(struct tier_sweep *s)
{
    if (s == NULL) return;

    manifest_close(&s->manifest);
    object_names_close(&s->listed);
    object_names_close(&s->garbage);
    epochs_close(&s->log_epochs);
    free(s->doubtful);
    free(s->unfinished);
    free(s);
}
