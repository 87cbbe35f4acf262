#include "broker/tier/recovery/save.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "journal/format/quarantine.h"
#include "journal/remote/load.h"
#include "journal/remote/unlisted.h"

int save_object(struct store_call *c, const struct remote_dir *dir, const struct manifest *m,
                const struct object_entry *entry)
{
    struct remote_key to;
    (void)snprintf(to.text, sizeof to.text,
                   "%s" SAVE_DIR "%020" PRId64 "-%" PRIx64 "-%" PRIu64 KEPT_OBJECT_EXTENSION,
                   dir->text, entry->base_offset, entry->id.sequence, entry->bytes);
    int rc = store_copy(c, manifest_key_of(m, OBJECT_DATA, entry).text, to.text);
    return rc == -ERR_ABSENT ? 0 : rc;
}

static int save_list(struct store_call *c, const struct remote_dir *dir, const struct manifest *m,
                     const struct object_entries *list, int64_t *end)
{
    for (uint32_t i = object_entries_find(list, *end); i < list->count; i++) {
        int rc = save_object(c, dir, m, &list->items[i]);
        if (rc != 0) return rc;
        *end = list->items[i].end_offset;
    }
    return 0;
}

/* With a new list, a sweep would delete the objects, which may be intact. `why` may be c->cause. */
static int refuse_lost_list(struct store_call *c, const char *why)
{
    char cause[sizeof c->cause];
    (void)snprintf(cause, sizeof cause,
                   "%.340s. The log lacks records of that copy. Restore that object, or delete "
                   "the copy with remote.log.copy.disable=true",
                   why);
    memcpy(c->cause, cause, sizeof cause);
    return -ERR_CORRUPT;
}

/* Saves the objects from *end on, and raises that. */
static int save_all(struct store_call *c, const struct remote_dir *dir, const struct manifest *m,
                    int64_t *end)
{
    for (uint32_t i = object_entries_find(&m->pages, *end); i < m->pages.count; i++) {
        struct object_entries list = {0};
        int rc = remote_load_page(c, m, &m->pages.items[i], &list);
        if (rc == -ERR_ABSENT || rc == -ERR_CORRUPT) return refuse_lost_list(c, c->cause);
        if (rc != 0) return rc;

        rc = save_list(c, dir, m, &list, end);
        object_entries_close(&list);
        if (rc != 0) return rc;
    }
    return save_list(c, dir, m, &m->objects, end);
}

int save_copies(struct save_copies *s, const struct revision *r, struct store_call *c)
{
    if (s->wants_committed && r->is_lost) return refuse_lost_list(c, r->why);

    int rc = s->wants_committed ? save_all(c, &r->dir, &r->manifest, &s->committed_end) : 0;
    if (rc != 0 || !s->wants_newer || r->newer.object_count == 0) return rc;
    if (!s->is_taken_over && !r->is_contradicted && r->newer.end <= r->local_end) return 0;

    struct manifest newer;
    rc = remote_load_manifest(c, r->dir.text, &r->newer, &newer);
    if (rc != 0) return rc;

    rc = save_all(c, &r->dir, &newer, &s->newer_end);
    manifest_close(&newer);
    return rc;
}

static int save_below_log(struct save_unlisted *s, const struct revision *r, struct store_call *c,
                          const struct stored_object *object)
{
    struct object_entry entry;
    struct remote_key key = layout_object(r->dir.text, OBJECT_DATA, object->id);
    int rc = unlisted_load_entry(c, key.text, object, &entry);
    /* Sweeps leave an object that cannot be read. */
    if (rc != 0) return rc == -ERR_ABSENT || rc == -ERR_CORRUPT ? 0 : rc;
    if (entry.end_offset <= r->base.start || entry.base_offset >= r->local_start) return 0;

    rc = save_object(c, &r->dir, &(struct manifest){.dir = r->dir}, &entry);
    if (rc != 0) return rc;

    if (s->end == 0 || entry.base_offset < s->from) s->from = entry.base_offset;
    if (entry.end_offset > s->end) s->end = entry.end_offset;
    return 0;
}

int save_unlisted(struct save_unlisted *s, const struct revision *r, struct store_call *c)
{
    if (!s->is_wanted || r->is_adopted) return 0;

    int rc = stored_objects_load(c, r->dir.text, OBJECT_DATA, &s->objects);
    while (rc == 0 && s->done_count < s->objects.count) {
        rc = save_below_log(s, r, c, &s->objects.items[s->done_count]);
        s->done_count += rc == 0;
    }
    return rc;
}
