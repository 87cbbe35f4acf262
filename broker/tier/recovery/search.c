#include "broker/tier/recovery/search.h"

#include "broker/tier/bucket.h"
#include "broker/tier/finder.h"
#include "broker/tier/recovery/bucket_verdict.h"
#include "broker/tier/times.h"
#include "common/base/check.h"
#include "common/log_bursts.h"

/* Two clones both write for at most this many generations, perhaps in the same leader epoch. */
#define SHARED_GENERATIONS 3
#define CHECK_READ_BYTES (4u << 20)

/* ---- In jobs ---- */

static int list_manifests(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    int rc = revision_load(&s->revision, &r->call);
    if (rc == 0)
        rc = stored_objects_load(&r->call, s->revision.dir.text, OBJECT_MANIFEST, &s->names);
    if (rc != 0) return rc;

    s->unread_count = s->names.count;
    if (s->names.count > 0) s->highest = s->names.items[s->names.count - 1].id;
    return 0;
}

/* A lost manifest is passed over. A sweep finds its objects. */
static int load_next(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    int rc = remote_load_named(&r->call, s->revision.dir.text, s->names.items[s->unread_count].id,
                               &s->next.manifest, &s->next.summary);
    return object_is_lost(rc) ? 0 : rc;
}

static int find_shared_end(struct tier_search *s, struct store_call *c)
{
    const struct manifest *other = &s->found.manifest;
    struct object_finder ours = {.manifest = &s->revision.manifest}, theirs = {.manifest = other};
    const struct object_entry *a, *b;
    int rc = finder_before(&ours, c, other->end, &a);
    while (a != NULL && a->end_offset > other->start) {
        rc = finder_at(&theirs, c, a->end_offset - 1, &b);
        if (rc != 0) break;
        if (b != NULL && object_id_compare(a->id, b->id) == 0 && a->crc == b->crc) {
            s->shared_end = a->end_offset;
            break;
        }
        rc = finder_before(&ours, c, a->base_offset, &a);
    }
    finder_close(&ours);
    finder_close(&theirs);
    return object_is_lost(rc) ? 0 : rc;
}

/* A manifest that has lost a comparison stays foreign, also when nothing else shows that any more.
 * Further entries of one manifest have other nonces. */
static int find_entry(struct tier_search *s, struct store_call *c)
{
    struct object_id id = s->found.summary.manifest;
    struct kept_names names = {0};
    int rc = kept_list_partition(c, &s->revision.dir, &names);
    for (uint32_t i = 0; rc == 0 && i < names.count; i++) {
        const struct kept_name *name = &names.items[i];
        if (name->id.leader_epoch != id.leader_epoch || name->id.sequence != id.sequence) continue;
        struct kept_entry entry = {0};
        rc = kept_load(c, name->key.text, &entry);
        s->has_entry = true;
        if (rc == 0 && entry.reason == KEPT_OTHER_CLUSTER) s->found.relation = META_LACKS;
        if (object_is_lost(rc)) rc = 0;
        kept_entry_close(&entry);
    }
    kept_names_close(&names);
    return rc;
}

static int compare(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    int rc = find_shared_end(s, &r->call);
    return rc != 0 ? rc : find_entry(s, &r->call);
}

static bool lacks_transactions(const struct tier_search *s)
{
    const struct revision *v = &s->revision;
    return s->needs_transactions && !s->transactions.is_over && !v->is_lost &&
           v->manifest.end == v->base.end;
}

static int read_transactions(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    return open_scan_step(&s->transactions, &r->call, &s->revision.manifest);
}

static int check_tiered(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    struct inventory *v = &s->inventory;
    int rc = inventory_run(v, &r->call);
    if (tier_request_is_temporary(rc)) return rc;

    s->checked_end = s->found.summary.end;
    s->missing_count = rc != 0 ? s->checked_end - v->from : 0;
    for (uint32_t i = 0; i < v->gap_count; i++)
        s->missing_count += v->gaps[i].entry.end_offset - v->gaps[i].entry.base_offset;
    return 0;
}

/* Reads one chunk, so that a large copy does not occupy a thread. */
static int check_copy(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    struct copy_chunk chunk;
    int rc = copy_reader_next(&s->reader, &r->call, s->checked_end, &chunk);
    if (tier_request_is_temporary(rc)) return rc;

    if (rc == 0) buf_unref(chunk.batches);
    if (rc != 0) s->missing_count += chunk.end - s->checked_end;
    s->checked_end = chunk.end;
    return 0;
}

static int change_entries(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    int rc = s->takes_back ? set_aside_take_back(&r->call, &s->revision.manifest) : 0;
    if (rc != 0 || !s->sets_aside) return rc;

    return set_aside_objects(&r->call, &s->found.manifest, &s->entry);
}

/* ---- On the shard ---- */

static void on_last_request(struct tier_request *r, int rc)
{
    struct tier_search *s = r->owner;
    s->on_ended(s, rc);
}

static bool is_above_committed(const struct tier_search *s, struct object_id id)
{
    return object_id_compare(id, s->revision.base.manifest) > 0;
}

static bool is_better(const struct tier_search *s, const struct search_manifest *m)
{
    const struct meta_tier *base = &s->revision.base;
    if (!m->is_foreign)
        return object_id_compare(m->summary.manifest, s->highest) == 0 &&
               is_above_committed(s, s->highest);
    /* Rule 2. Below META_LEVEL_HISTORY, an adoption does not record its takeover. */
    if (!is_above_committed(s, m->summary.manifest) &&
        (m->relation != META_LACKS || (int64_t)m->manifest.generation <= base->takeover ||
         meta_feature_level(s->host->image, META_FEATURE_METADATA) < META_LEVEL_HISTORY))
        return false;
    return !s->found.is_foreign || m->manifest.generation > s->found.manifest.generation;
}

/* Skips the earlier manifests of the leader epoch of the one that was read last. */
static void skip_epoch(struct tier_search *s)
{
    int32_t epoch = s->names.items[s->unread_count].id.leader_epoch;
    while (s->unread_count > 0 && s->names.items[s->unread_count - 1].id.leader_epoch == epoch)
        s->unread_count--;
}

static void take_next(struct tier_search *s)
{
    struct search_manifest *m = &s->next;
    bool is_loaded = m->summary.manifest_size > 0;
    m->relation = meta_relation_to(s->host->image, &m->manifest.position);
    m->is_foreign = is_loaded && bucket_is_foreign(m->relation, s->was_owner, s->is_takeover);
    /* One of this cluster may hide a foreign one, unless it is from before the two have parted. */
    uint64_t last = s->revision.manifest.generation;
    bool may_hide = is_above_committed(s, s->names.items[s->unread_count].id) ||
                    (last != 0 && m->manifest.generation + SHARED_GENERATIONS >= last);
    if (m->is_foreign || !may_hide) skip_epoch(s);
    if (is_loaded && is_better(s, m)) {
        manifest_close(&s->found.manifest);
        s->found = *m;
    } else {
        manifest_close(&m->manifest);
    }
    *m = (struct search_manifest){0};
}

/* Returns whether there is another manifest to read. Its index is then s->unread_count. */
static bool choose_next(struct tier_search *s)
{
    bool is_wide = s->is_takeover || tier_bucket_is_behind(s->host);
    while (s->unread_count > 0 && (is_wide || s->unread_count == s->names.count)) {
        int order =
            object_id_compare(s->names.items[--s->unread_count].id, s->revision.base.manifest);
        if (order > 0 || (order < 0 && is_wide)) return true;
    }
    return false;
}

/* Its data objects may be lost with it. Nothing else would then show that records are missing. */
static void note_lost_manifest(struct tier_search *s)
{
    bool is_last = s->unread_count + 1 == s->names.count && is_above_committed(s, s->highest);
    if (!is_last || s->next.summary.manifest_size > 0) return;

    s->is_last_corrupt = true;
    if (s->is_trial || !s->was_owner) return;

    const struct partition *p = s->upload->partition;
    log_burst(s->host->env, LOG_WARN,
              "%s-%d: the log may lack the records of the bucket's last manifest: %s", p->topic,
              p->key.partition, s->request.call.cause);
}

/* The store responds, so no partition may stop waiting for its search (reconcile.h, rule 2). */
static void note_progress(struct tier_search *s)
{
    s->host->tier.uploads->searched_ms = env_now_ms(s->host->env);
}

/* Rule 3. Returns whether the found manifest has further offsets to check. */
static bool prepare_check(struct tier_search *s)
{
    const struct meta_tier *t = &s->found.summary;
    if (!s->checks_foreign || !s->found.is_foreign || t->object_count == 0) return false;

    if (s->inventory.manifest == NULL) {
        s->inventory =
            (struct inventory){.manifest = &s->found.manifest, .to = t->end, .lists = true};
        s->reader = (struct copy_reader){
            .dir = s->revision.dir, .committed = *t, .read_bytes = CHECK_READ_BYTES};
        s->checked_end = t->start;
    }
    note_progress(s);
    return s->checked_end < t->end;
}

static void on_step(struct tier_request *r, int rc)
{
    struct tier_search *s = r->owner;
    if (rc == 0 && (s->upload == NULL || s->host->is_stopping)) rc = -ERR_AGAIN;
    if (rc != 0) {
        s->on_ended(s, rc);
        return;
    }
    if (r->run == load_next) {
        note_lost_manifest(s);
        take_next(s);
    }
    if (choose_next(s)) {
        tier_request_start(s->host, r, s, load_next, on_step);
    } else if (prepare_check(s)) {
        tier_request_start(s->host, r, s, s->found.summary.is_copy ? check_copy : check_tiered,
                           on_step);
    } else if (lacks_transactions(s)) {
        note_progress(s);
        tier_request_start(s->host, r, s, read_transactions, on_step);
    } else if (s->found.summary.object_count > 0) {
        tier_request_start(s->host, r, s, compare, on_last_request);
    } else {
        s->on_ended(s, 0);
    }
}

void search_start(struct tier_search *s, struct partition *p)
{
    CHECK(p->state == PARTITION_READY);
    CHECK(s->on_ended != NULL);

    s->host = p->host;
    plan_revision(p, &s->revision);
    if (p->tier.committed == NULL)
        s->revision.base = meta_tier_empty(0, -1, plan_mode(p) != TIER_TIERED);
    s->request.kind = TIER_READ;
    tier_request_start(p->host, &s->request, s, list_manifests, on_step);
}

void search_change_entries(struct tier_search *s, void (*on_ended)(struct tier_search *s, int rc))
{
    CHECK(IMPLIES(s->sets_aside, s->found.summary.object_count > 0));

    s->entry = (struct set_aside){.reason = KEPT_OTHER_CLUSTER,
                                  .is_last_copy = true,
                                  .created_ms = tier_latest_ms(s->host),
                                  .id = s->found.summary.manifest,
                                  .from = s->shared_end,
                                  .to = s->sets_aside ? INT64_MAX : 0};
    s->on_ended = on_ended;
    s->request.kind = TIER_WRITE;
    tier_request_start(s->host, &s->request, s, change_entries, on_last_request);
}

void search_close(struct tier_search *s)
{
    inventory_close(&s->inventory);
    copy_reader_close(&s->reader);
    revision_close(&s->revision);
    stored_objects_close(&s->names);
    manifest_close(&s->next.manifest);
    manifest_close(&s->found.manifest);
    open_scan_close(&s->transactions);
    free(s);
}
