#include "broker/tier/recovery/orphans.h"

#include <stdio.h>

#include "broker/tier/finder.h"
#include "journal/remote/unlisted.h"

int orphans_save(struct orphans *o, struct store_call *c, const struct object_entry *object)
{
    struct remote_key key = layout_object(o->dir->text, OBJECT_DATA, object->id);
    struct kept_entry entry = {
        KEPT_UNLISTED, true, o->created_ms, object->base_offset, {.dir = *o->dir}};
    struct manifest *m = &entry.manifest;
    struct epochs epochs = {0};
    int rc = unlisted_load_epochs(c, key.text, object, &epochs);
    if (rc == 0) {
        (void)snprintf(m->topic, sizeof m->topic, "%s", o->topic);
        m->written_ms = o->created_ms;
        m->is_copy = o->is_copy;
        m->start = m->end = object->base_offset;
        m->high_watermark = object->end_offset;
        manifest_append(m, object, &epochs);
        rc = kept_put(c, o->dir, object->id, &entry);
    }
    epochs_close(&epochs);
    kept_entry_close(&entry);
    if (rc != 0) return rc;

    if (o->saved_end == 0 || object->base_offset < o->saved_from)
        o->saved_from = object->base_offset;
    if (object->end_offset > o->saved_end) o->saved_end = object->end_offset;
    return 0;
}

static bool is_before_fork(const struct orphan_bounds *b, struct object_id id)
{
    return history_kept_end(&b->histories, id.leader_epoch) != INT64_MAX;
}

static bool is_above(const struct orphan_bounds *b, struct object_id id, struct object_id settled)
{
    return is_before_fork(b, id) && object_id_compare(id, settled) > 0;
}

/* An entry has the name of a manifest that is set aside, or of an object that is saved already. */
static int find_settled(const struct orphans *o, struct store_call *c,
                        const struct orphan_bounds *b, struct object_id *out)
{
    *out = is_above(b, b->judged, b->committed) ? b->judged : b->committed;
    struct kept_names names = {0};
    int rc = kept_list_partition(c, o->dir, &names);
    for (uint32_t i = 0; rc == 0 && i < names.count; i++) {
        if (is_above(b, names.items[i].id, *out)) *out = names.items[i].id;
    }
    kept_names_close(&names);
    return rc;
}

static int judge(struct orphans *o, struct store_call *c, const struct orphan_bounds *b,
                 const struct stored_object *stored)
{
    struct remote_key key = layout_object(o->dir->text, OBJECT_DATA, stored->id);
    struct object_entry object;
    int rc = unlisted_load_entry(c, key.text, stored, &object);
    if (rc == 0 && object.end_offset > b->start &&
        object.end_offset > history_kept_end(&b->histories, stored->id.leader_epoch))
        rc = orphans_save(o, c, &object);
    /* A damaged object must not stop the uploads. */
    return object_is_lost(rc) ? 0 : rc;
}

int orphans_save_after_fork(struct orphans *o, struct store_call *c,
                            const struct orphan_bounds *bounds)
{
    if (!is_before_fork(bounds, bounds->committed)) return 0;

    struct object_id settled;
    struct stored_objects list = {0};
    int rc = find_settled(o, c, bounds, &settled);
    if (rc == 0) rc = stored_objects_load(c, o->dir->text, OBJECT_DATA, &list);
    for (uint32_t i = 0; rc == 0 && i < list.count; i++) {
        if (is_above(bounds, list.items[i].id, settled)) rc = judge(o, c, bounds, &list.items[i]);
    }
    stored_objects_close(&list);
    return rc;
}
