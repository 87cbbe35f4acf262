#include "broker/mirror/fetch/fetch.h"

#include "broker/mirror/fetch/compare.h"
#include "broker/mirror/fetch/fetcher.h"
#include "broker/mirror/fetch/leaders.h"
#include "broker/mirror/fetch/progress.h"
#include "broker/mirror/fetch/proof.h"
#include "broker/mirror/fetch/proposals.h"
#include "broker/mirror/fetch/rereads.h"
#include "broker/mirror/fetch/results.h"
#include "broker/mirror/fetch/retries.h"
#include "broker/mirror/fetch/session.h"
#include "broker/mirror/fetch/spanning.h"
#include "common/base/zeroed.h"

#define REDPANDA_ID "redpanda." /* Each of its cluster IDs begins so. */

/* ---- Partitions ---- */

/* Forgets all that the source has said about the partition, except its progress. */
static void restart(struct mirror_fetch *f)
{
    source_session_detach(f);
    proposals_remove(f);
    rereads_drop_question(f);
    spanning_close(f->spanning);
    f->spanning = NULL;
    progress_set_fault(&f->fault, NULL);
    f->source_epoch = f->current_epoch = -1;
    f->failure_count = f->unserved_count = 0;
    f->lost_end = 0;
    f->has_probe = false;
    f->stop = MIRROR_STOP_NONE;
    f->awaits_lookup = true;
    if (fetch_is_active(f)) retries_look_up(f->topic, 0);
}

static void advance(struct mirror_fetch *f)
{
    results_advance_rewind(f);
    proof_advance(f);
    compare_advance(f);
    spanning_advance(f->spanning);
    results_maybe_search(f);
    source_session_touch(f);
}

static void update_partition(struct mirror_fetch *f, const struct meta_mirror_topic *meta)
{
    const struct partition *p = f->partition;
    struct fetch_basis old = f->basis;
    f->basis = (struct fetch_basis){
        .changed_index = meta->changed_index,
        .rewind_offset = p->mirror.rewind_offset,
        .leader_epoch = p->replica.leader_epoch,
        .log_version = p->mirror.log_version,
        /* A partition that is busy applies the metadata later. */
        .state = p->mirror.state == meta->state ? p->mirror.state : 0,
    };
    if (old.changed_index != f->basis.changed_index || old.state != f->basis.state ||
        old.rewind_offset != f->basis.rewind_offset || old.leader_epoch != f->basis.leader_epoch ||
        old.log_version != f->basis.log_version)
        restart(f);
    advance(f);
}

static void add_partition(struct fetch_topic *t, struct partition *p)
{
    struct mirror_fetch *f = p->mirror.fetch = zeroed(sizeof *f);
    f->partition = p;
    f->topic = t;
    f->basis.leader_epoch = -1;
    f->source_end = -1;
    f->truncation_count = p->steps.truncation_count;
    f->began_ms = fetch_now_ms(t->mirror);
    TAILQ_INSERT_TAIL(&t->partitions, f, topic_link);
}

static void free_partition(struct mirror_fetch *f)
{
    source_session_detach(f);
    proposals_remove(f);
    rereads_remove(f);
    spanning_close(f->spanning);
    TAILQ_REMOVE(&f->topic->partitions, f, topic_link);
    f->partition->mirror.fetch = NULL;
    free(f->fault);
    free(f->finding);
    free(f->doubt);
    free(f);
}

/* ---- Topics ---- */

static void set_source_id(struct fetch_topic *t, struct uuid id)
{
    struct fetch_mirror *m = t->mirror;
    if (!uuid_is_zero(t->source_id)) HASH_DELETE(by_source_id, m->source_ids, t);
    t->source_id = id;
    if (!uuid_is_zero(id)) HASH_ADD(by_source_id, m->source_ids, source_id, sizeof id, t);
}

static void free_topic(struct fetch_topic *t)
{
    for (struct mirror_fetch *f = TAILQ_FIRST(&t->partitions), *next; f != NULL; f = next) {
        next = TAILQ_NEXT(f, topic_link);
        free_partition(f);
    }
    leaders_forget(t);
    set_source_id(t, (struct uuid){0});
    HASH_DELETE(by_name, t->mirror->topics, t);
    free(t);
}

static struct fetch_topic *topic_of(struct fetch_mirror *m, const struct meta_topic *meta)
{
    struct fetch_topic *t = fetch_topic_by_name(m, slice_of_text(meta->name));
    if (t != NULL && uuid_equal(t->id, meta->id)) return t;
    if (t != NULL) free_topic(t); /* It was deleted here. */

    size_t size = strlen(meta->name);
    t = zeroed(sizeof *t + size + 1);
    memcpy(t->name, meta->name, size);
    t->mirror = m;
    t->id = meta->id;
    TAILQ_INIT(&t->partitions);
    HASH_ADD_KEYPTR(by_name, m->topics, t->name, size, t);
    return t;
}

static void update_topic(struct fetch_topic *t, const struct meta_topic *meta)
{
    bool has_new_id = !uuid_equal(t->source_id, meta->mirror->source_topic_id);
    t->partition_count = meta->partition_count;
    if (!has_new_id && t->changed_index == meta->mirror->changed_index) return;

    t->changed_index = meta->mirror->changed_index;
    struct mirror_fetch *f;
    TAILQ_FOREACH(f, &t->partitions, topic_link)
    {
        if (has_new_id) restart(f);
        if (partition_leads(f->partition)) update_partition(f, meta->mirror);
    }
    set_source_id(t, meta->mirror->source_topic_id);
}

/* ---- Mirrors ---- */

static void disconnect(struct fetch_mirror *m)
{
    struct source_fetcher *x, *next;
    HASH_ITER(hh, m->fetchers, x, next)
    {
        while (!TAILQ_EMPTY(&x->partitions)) source_session_detach(TAILQ_FIRST(&x->partitions));
        source_session_free(x);
    }
    leaders_cancel(m);
    rereads_cancel(m);
    source_close(m->source);
    m->source = NULL;
}

/* All shards give a mirror the same pool, as they have the same image. */
static void set_rate(struct fetch_mirror *m, const struct meta_mirror *meta)
{
    uint32_t index = 0;
    for (const struct meta_mirror *it = m->host->image->mirrors; it != NULL; it = it->hh.next)
        index += strcmp(it->name, meta->name) < 0;
    CHECK(index < META_MIRRORS_MAX);

    int64_t rate = mirror_setting_number(mirror_settings_of(meta), "mirror.rate.bytes");
    struct throttle_pool *pools = m->all->shard.pools;
    m->throttle.pool =
        pools != NULL && (rate > 0 || m->throttle.pool != NULL) ? &pools[index] : NULL;
    throttle_set(&m->throttle, rate > 0 ? (uint64_t)rate : THROTTLE_NONE, fetch_now_ms(m));
}

static bool excludes_compaction(struct mirror_settings settings)
{
    struct mirror_filter *keys = mirror_filter_open(settings, "mirror.configs");
    bool is_copied = keys != NULL && mirror_filter_selects(keys, slice_of_text("cleanup.policy")) &&
                     mirror_filter_selects(keys, slice_of_text("delete.retention.ms"));
    mirror_filter_close(keys);
    return !is_copied;
}

static void update_mirror(struct fetch_mirror *m, const struct meta_mirror *meta)
{
    set_rate(m, meta);
    if (m->changed_index == meta->changed_index && m->source != NULL) return;

    m->changed_index = meta->changed_index;
    struct mirror_settings settings = mirror_settings_of(meta);
    m->excludes_compaction = excludes_compaction(settings);
    m->is_from_redpanda = strncmp(meta->source_cluster_id, REDPANDA_ID, strlen(REDPANDA_ID)) == 0;
    bool runs = !meta->is_promoted && mirror_setting_number(settings, "mirror.paused") == 0;
    if (m->source == NULL ? !runs : runs && source_has_settings(m->source, settings)) return;

    bool resumes = m->source == NULL;
    disconnect(m);
    if (runs) m->source = source_open(m->host, meta->name, meta->source_cluster_id, settings);
    for (struct fetch_topic *t = m->topics; t != NULL; t = t->by_name.next) {
        struct mirror_fetch *f;
        TAILQ_FOREACH(f, &t->partitions, topic_link)
        {
            f->is_end_old |= resumes;
            if (f->proposal == FETCH_PROPOSAL_NONE) restart(f);
        }
    }
}

static struct fetch_mirror *mirror_of(struct mirror_fetchers *all, struct partition_host *host,
                                      const struct meta_mirror *meta)
{
    struct fetch_mirror *m = LIST_FIRST(&all->mirrors);
    while (m != NULL && !uuid_equal(m->id, meta->id)) m = LIST_NEXT(m, link);
    if (m != NULL) return m;

    m = zeroed(sizeof *m);
    m->all = all;
    m->host = host;
    m->id = meta->id;
    memcpy(m->name, meta->name, sizeof m->name);
    m->throttle.rate = THROTTLE_NONE;
    TAILQ_INIT(&m->lookup.asked);
    TAILQ_INIT(&m->proposals.unsent);
    TAILQ_INIT(&m->proposals.sent);
    TAILQ_INIT(&m->rereads.queue);
    LIST_INSERT_HEAD(&all->mirrors, m, link);
    update_mirror(m, meta);
    return m;
}

static void free_mirror(struct fetch_mirror *m)
{
    struct fetch_topic *t, *next;
    HASH_ITER(by_name, m->topics, t, next) free_topic(t);
    disconnect(m);
    proposals_close(m);
    timers_close(&m->lookup.timers);
    LIST_REMOVE(m, link);
    free(m);
}

/* ---- The shard ---- */

/* Returns NULL unless the topic is mirrored. */
static const struct meta_mirror *mirror_of_topic(const struct meta_image *image,
                                                 const struct meta_topic *topic)
{
    if (topic == NULL || !meta_topic_is_mirrored(topic)) return NULL;
    return meta_mirror_by_id(image, topic->mirror->mirror_id);
}

void mirror_fetchers_on_moved(const struct mirror_fetch_shard *shard, struct partition *p)
{
    struct partition_host *host = p->host;
    bool is_wanted = partition_leads(p) && partition_is_mirrored(p);
    const struct meta_topic *topic =
        is_wanted ? meta_topic_by_id(host->image, p->key.topic_id) : NULL;
    const struct meta_mirror *meta = mirror_of_topic(host->image, topic);
    struct fetch_topic *t = p->mirror.fetch != NULL ? p->mirror.fetch->topic : NULL;
    if (t != NULL && (meta == NULL || !uuid_equal(t->mirror->id, meta->id))) {
        free_partition(p->mirror.fetch);
        if (TAILQ_EMPTY(&t->partitions)) free_topic(t);
        t = NULL;
    }
    if (meta == NULL) return;

    if (host->mirror.fetchers == NULL) {
        host->mirror.fetchers = zeroed(sizeof *host->mirror.fetchers);
        host->mirror.fetchers->shard = *shard;
    }
    if (t == NULL) t = topic_of(mirror_of(host->mirror.fetchers, host, meta), topic);
    update_topic(t, topic);
    if (p->mirror.fetch == NULL) add_partition(t, p);
    update_partition(p->mirror.fetch, topic->mirror);
}

void mirror_fetchers_on_image(struct partition_host *host)
{
    if (host->mirror.fetchers != NULL) host->mirror.fetchers->must_read_image = true;
}

static void read_image(struct fetch_mirror *m)
{
    const struct meta_image *image = m->host->image;
    const struct meta_mirror *meta = meta_mirror_by_id(image, m->id);
    if (meta != NULL) update_mirror(m, meta);

    struct fetch_topic *t, *next;
    HASH_ITER(by_name, m->topics, t, next)
    {
        const struct meta_topic *topic = meta_topic_by_id(image, t->id);
        if (meta != NULL && mirror_of_topic(image, topic) == meta) {
            update_topic(t, topic);
        } else {
            free_topic(t);
        }
    }
}

static uint64_t turn_mirror(struct fetch_mirror *m)
{
    uint64_t next_ms = rereads_turn(m, proof_advance);
    struct source_fetcher *x, *next;
    HASH_ITER(hh, m->fetchers, x, next)
    {
        if (TAILQ_EMPTY(&x->partitions)) {
            source_session_free(x);
        } else {
            next_ms = fetch_earlier(next_ms, source_fetcher_turn(x));
        }
    }
    next_ms = fetch_earlier(next_ms, leaders_turn(m));
    return proposals_turn(m) ? fetch_now_ms(m) : next_ms;
}

uint64_t mirror_fetchers_turn(struct partition_host *host)
{
    struct mirror_fetchers *all = host->mirror.fetchers;
    if (all == NULL) return ENV_NEVER;

    uint64_t next_ms = ENV_NEVER;
    for (struct fetch_mirror *m = LIST_FIRST(&all->mirrors), *next; m != NULL; m = next) {
        next = LIST_NEXT(m, link);
        if (all->must_read_image) read_image(m);
        if (m->topics == NULL) {
            free_mirror(m);
        } else {
            next_ms = fetch_earlier(next_ms, turn_mirror(m));
        }
    }
    all->must_read_image = false;
    if (LIST_EMPTY(&all->mirrors)) mirror_fetchers_close(host);
    return next_ms;
}

void mirror_fetchers_close(struct partition_host *host)
{
    struct mirror_fetchers *all = host->mirror.fetchers;
    if (all == NULL) return;

    for (struct fetch_mirror *m = LIST_FIRST(&all->mirrors), *next; m != NULL; m = next) {
        next = LIST_NEXT(m, link);
        free_mirror(m);
    }
    CHECK(all->fetcher_count == 0);
    free(all);
    host->mirror.fetchers = NULL;
}
