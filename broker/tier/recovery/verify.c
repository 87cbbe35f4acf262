#include "broker/tier/recovery/verify.h"

#include <stdio.h>

#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/retention.h"
#include "broker/tier/bucket.h"
#include "broker/tier/recovery/object_check.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"

#define RUNNING_MAX 2u /* Of a shard. The other threads are left to the uploads. */
#define REPEAT_MIN_MS 1000u

enum scope { SCOPE_REMOVAL, SCOPE_ALL, SCOPE_COUNT };

/* It exists while a check is due or runs, or something is missing. */
struct tier_verify {
    struct partition_host *host;
    struct partition *partition; /* NULL: it only waits for its request. */
    LIST_ENTRY(tier_verify) link;
    struct timer timer;
    uint64_t due_ms[SCOPE_COUNT];
    struct tier_missing missing[SCOPE_COUNT];
    int64_t local_missing[SCOPE_COUNT]; /* The first of those offsets that the log has; -1: none. */
    bool is_pending;                    /* It counts in pending_count. */
    bool is_asked_again;                /* Since the start of the check, whose result is older. */
    uint32_t failure_count;
    uint32_t outdated_count[SCOPE_COUNT]; /* The repeated checks since the last result. */

    struct inventory_gap repair; /* Zeroed: none is due. */
    uint64_t repair_due_ms;
    bool is_repairing; /* The next manifest is checked at once. */

    /* An active request owns these. */
    struct tier_request request;
    enum scope scope;
    struct object_check check;
};

struct tier_verifies {
    LIST_HEAD(, tier_verify) all;
    struct timers timers;
    uint32_t running_count;
    uint32_t pending_count;
    uint64_t extend_due_ms; /* Of extend_resets(). */
};

/* ---- In a job ---- */

static int run(struct tier_request *r)
{
    struct tier_verify *v = r->owner;
    return object_check_run(&v->check, &r->call);
}

/* ---- Beginning and end ---- */

static uint64_t now_of(const struct tier_verify *v)
{
    return env_now_ms(v->host->env);
}

static uint64_t repeat_due_ms(const struct tier_verify *v)
{
    uint64_t ms = v->host->options->retention_check_ms;
    return now_of(v) + (ms > REPEAT_MIN_MS ? ms : REPEAT_MIN_MS);
}

static bool is_usable(const struct partition *p)
{
    return p->state == PARTITION_READY && p->tier.committed != NULL && !p->deletion.is_requested &&
           !p->host->is_stopping && p->host->image->bucket_id != 0 &&
           meta_topic_by_id(p->host->image, p->key.topic_id) != NULL;
}

static bool is_wanted(const struct partition *p, enum scope scope)
{
    if (scope == SCOPE_ALL) return partition_leads(p) && p->tier.committed->object_count > 0;

    const struct tier_removal *removal = &p->tier.removal;
    return partition_is_tiered(p) && removal->wanted_end > removal->verified_end &&
           removal->wanted_end > journal_start(p->journal);
}

static struct tier_verify *attach(struct partition *p)
{
    if (p->tier.verify != NULL) return p->tier.verify;

    struct host_tier *tier = &p->host->tier;
    if (tier->verifies == NULL) tier->verifies = zeroed(sizeof *tier->verifies);
    struct tier_verify *v = p->tier.verify = zeroed(sizeof *v);
    v->host = p->host;
    v->partition = p;
    v->due_ms[SCOPE_REMOVAL] = v->due_ms[SCOPE_ALL] = ENV_NEVER;
    v->local_missing[SCOPE_REMOVAL] = v->local_missing[SCOPE_ALL] = -1;
    LIST_INSERT_HEAD(&tier->verifies->all, v, link);
    return v;
}

static void set_pending(struct tier_verify *v, bool is_pending)
{
    v->host->tier.verifies->pending_count -= v->is_pending;
    v->host->tier.verifies->pending_count += is_pending;
    v->is_pending = is_pending;
}

static void make_pending(struct tier_verify *v)
{
    set_pending(v, true);
    v->is_asked_again = v->request.is_active && v->scope == SCOPE_ALL;
    /* A check that waits for its turn keeps its place. */
    if (v->due_ms[SCOPE_ALL] > now_of(v)) v->due_ms[SCOPE_ALL] = now_of(v);
}

static void detach(struct tier_verify *v)
{
    if (v->partition == NULL) return;

    set_pending(v, false);
    timers_cancel(&v->host->tier.verifies->timers, &v->timer);
    v->partition->tier.removal.has_missing = false;
    v->partition->tier.verify = NULL;
    v->partition = NULL;
}

static void destroy(struct tier_verify *v)
{
    detach(v);
    object_check_close(&v->check);
    LIST_REMOVE(v, link);
    free(v);
}

static void forget(struct tier_verify *v, enum scope scope)
{
    v->due_ms[scope] = ENV_NEVER;
    v->missing[scope].offset_count = 0;
    v->local_missing[scope] = -1;
    v->outdated_count[scope] = 0;
    if (scope == SCOPE_ALL) set_pending(v, false);
}

/* Tells local retention what is missing, and sets the timer. It may free `v`. */
static void update(struct tier_verify *v)
{
    if (v->request.is_active) return;

    uint64_t due_ms = ENV_NEVER;
    struct tier_removal *removal = &v->partition->tier.removal;
    removal->has_missing = false;
    for (enum scope scope = 0; scope < SCOPE_COUNT; scope++) {
        if (!is_wanted(v->partition, scope)) forget(v, scope);
        if (v->due_ms[scope] < due_ms) due_ms = v->due_ms[scope];
        int64_t offset = v->local_missing[scope];
        if (offset < 0 || (removal->has_missing && removal->missing_from < offset)) continue;
        removal->has_missing = true;
        removal->missing_from = offset;
    }
    if (due_ms == ENV_NEVER) {
        destroy(v);
    } else {
        timers_set(&v->host->tier.verifies->timers, &v->timer, due_ms);
    }
}

/* ---- Results ---- */

static bool is_outdated(const struct tier_verify *v)
{
    return object_id_compare(v->partition->tier.committed->manifest, v->check.committed.manifest) !=
           0;
}

/* Rule 2. */
static bool may_be_superseded(const struct partition *p)
{
    bool may_be_older = p->tier.takeover != 0 || meta_last_recovery(p->host->image) != NULL;
    return tier_bucket_is_behind(p->host) || (may_be_older && partition_needs_reconciling(p));
}

static bool may_upload(const struct partition *p)
{
    return p->tier.upload != NULL && !p->config.tier.is_copy_disabled &&
           !partition_needs_download(p);
}

static void plan_repair(struct tier_verify *v, const struct inventory_gap *local)
{
    struct partition *p = v->partition;
    struct tier_upload *u = p->tier.upload;
    if (!may_upload(p) || now_of(v) < v->repair_due_ms) return;

    if (v->check.is_manifest_lost) {
        u->needs_manifest = true;
    } else if (v->check.committed.is_copy) {
        u->has_old_values = true; /* The whole copy is replaced. */
    } else if (local != NULL) {
        v->repair = *local;
    } else {
        return;
    }
    v->is_repairing = true;
    v->repair_due_ms = repeat_due_ms(v);
    partition_mark_changed(p);
}

static void log_change(const struct tier_verify *v, const struct tier_missing *before)
{
    const struct partition *p = v->partition;
    const struct tier_missing *now = tier_verify_missing(p);
    if (now == NULL || (before->offset_count > 0 && before->from == now->from)) return;

    log_burst(v->host->env, LOG_ERROR,
              "%s-%d: the bucket lacks %lld offsets from %lld to %lld; local records from there on "
              "are kept: %s",
              p->topic, p->key.partition, (long long)now->offset_count, (long long)now->from,
              (long long)now->end - 1, now->cause);
}

/* A failover during a rewind leaves the bucket's end below the local start. The manifest shows that
 * gap only after the next upload. Lost metadata leave one, too, until the leader has searched. */
static void take_last_gap(struct tier_verify *v)
{
    const struct partition *p = v->partition;
    struct tier_missing *missing = &v->missing[SCOPE_ALL];
    int64_t from = p->tier.committed->end, local_start = journal_start(p->journal);
    if (v->scope != SCOPE_ALL || !partition_is_tiered(p) || from >= local_start) return;
    if (partition_is_rewinding(p) || partition_needs_reconciling(p)) return;
    if (p->tier.upload == NULL || !p->tier.upload->has_searched) return;

    if (missing->offset_count == 0) {
        missing->from = from;
        (void)snprintf(missing->cause, sizeof missing->cause,
                       "the manifest in %s lists no object for them", v->check.dir.text);
    }
    missing->end = local_start;
    missing->offset_count += local_start - from;
    v->due_ms[SCOPE_ALL] = repeat_due_ms(v);
}

static void take_gaps(struct tier_verify *v)
{
    const struct partition *p = v->partition;
    struct tier_missing *missing = &v->missing[v->scope];
    int64_t start = p->tier.committed->start, local_start = journal_start(p->journal);
    const struct inventory_gap *repairable = NULL;
    for (uint32_t i = 0; i < v->check.inventory.gap_count; i++) {
        const struct inventory_gap *gap = &v->check.inventory.gaps[i];
        int64_t from = gap->entry.base_offset > start ? gap->entry.base_offset : start;
        if (gap->entry.end_offset <= from) continue;

        if (missing->offset_count == 0) missing->from = from;
        missing->end = gap->entry.end_offset;
        missing->offset_count += missing->end - from;
        if (v->local_missing[v->scope] < 0 && missing->end > local_start)
            v->local_missing[v->scope] = from;
        if (repairable == NULL && from >= local_start && gap->kind != OBJECT_MANIFEST)
            repairable = gap;
    }
    if (missing->offset_count == 0) return;

    memcpy(missing->cause, v->check.is_manifest_lost ? v->check.why : v->check.inventory.cause,
           sizeof missing->cause);
    v->due_ms[v->scope] = repeat_due_ms(v);
    v->is_repairing |= may_be_superseded(p);
    plan_repair(v, repairable);
}

static void take_result(struct tier_verify *v)
{
    struct tier_removal *removal = &v->partition->tier.removal;
    const struct tier_missing *known = tier_verify_missing(v->partition);
    struct tier_missing before = known != NULL ? *known : (struct tier_missing){0};
    forget(v, v->scope);
    take_gaps(v);
    take_last_gap(v);
    log_change(v, &before);
    if (v->scope != SCOPE_REMOVAL) return;

    int64_t missing_from = v->local_missing[SCOPE_REMOVAL];
    removal->verified_end = missing_from >= 0 ? missing_from : v->check.inventory.to;
    removal->wanted_ms = now_of(v);
    /* Retention may have asked for more meanwhile. */
    if (missing_from < 0) v->due_ms[SCOPE_REMOVAL] = now_of(v);
}

/* A check has succeeded, so the resets that wait for theirs begin their time limits again. */
static void extend_resets(struct tier_verifies *all, uint64_t now_ms)
{
    if (now_ms < all->extend_due_ms) return;

    all->extend_due_ms = now_ms + REPEAT_MIN_MS;
    struct tier_verify *v;
    LIST_FOREACH(v, &all->all, link)
    {
        if (v->partition != NULL && v->failure_count == 0)
            v->partition->tier.removal.reset_ms = now_ms;
    }
}

static void on_checked(struct tier_request *r, int rc)
{
    struct tier_verify *v = r->owner;
    struct partition *p = v->partition;
    v->host->tier.verifies->running_count--;
    if (p == NULL || !is_usable(p)) {
        destroy(v);
        return;
    }
    v->failure_count = rc == 0 ? 0 : v->failure_count + 1;
    if (rc != 0 && v->scope == SCOPE_ALL) {
        v->due_ms[SCOPE_ALL] = repeat_due_ms(v); /* Rule 3. */
    } else if (rc != 0) {
        v->due_ms[SCOPE_REMOVAL] =
            now_of(v) + tier_backoff_ms(v->host->tier.uploads, v->failure_count);
    } else if (v->check.inventory.gap_count > 0 && is_outdated(v) &&
               (v->check.is_manifest_lost ||
                v->outdated_count[v->scope]++ < OBJECT_CHECK_OUTDATED_MAX)) {
        v->due_ms[v->scope] = now_of(v); /* Those objects may have become garbage. */
    } else {
        take_result(v);
        extend_resets(v->host->tier.verifies, now_of(v));
    }
    if (v->is_asked_again) make_pending(v);
    object_check_close(&v->check);
    update(v);
    p->host->health_changed |= p->holes != NULL; /* The bucket may lack a hole, too. */
    retention_on_tier(p);
}

static void start(struct tier_verify *v, enum scope scope)
{
    const struct partition *p = v->partition;
    CHECK(is_wanted(p, scope));

    v->scope = scope;
    object_check_begin(&v->check, v->host, p->key, p->tier.committed);
    if (scope == SCOPE_REMOVAL) {
        if (journal_start(p->journal) > v->check.inventory.from)
            v->check.inventory.from = journal_start(p->journal);
        v->check.inventory.to = p->tier.removal.wanted_end;
        v->check.inventory.lists = p->tier.removal.reset_end != 0; /* It concerns the whole log. */
    }
    v->host->tier.verifies->running_count++;
    tier_request_start(v->host, &v->request, v, run, on_checked);
}

/* ---- For others ---- */

const struct tier_missing *tier_verify_missing(const struct partition *p)
{
    const struct tier_verify *v = p->tier.verify;
    for (int scope = SCOPE_ALL; v != NULL && p->tier.committed != NULL && scope >= 0; scope--) {
        const struct tier_missing *missing = &v->missing[scope];
        if (missing->offset_count > 0 && missing->end > p->tier.committed->start)
            return may_be_superseded(p) ? NULL : missing;
    }
    return NULL;
}

void tier_verify_all(struct partition *p)
{
    if (p->host->tier.uploads == NULL || !is_usable(p) || !is_wanted(p, SCOPE_ALL)) return;

    struct tier_verify *v = attach(p);
    make_pending(v);
    update(v);
}

uint32_t tier_verify_pending_count(const struct partition_host *host)
{
    return host->tier.verifies != NULL ? host->tier.verifies->pending_count : 0;
}

bool tier_verify_needs_repair(const struct partition *p)
{
    const struct tier_verify *v = p->tier.verify;
    return v != NULL && v->repair.entry.end_offset > 0 && partition_is_tiered(p) && may_upload(p) &&
           journal_corruption(p->journal) == NULL;
}

struct inventory_gap tier_verify_take_repair(struct partition *p)
{
    if (!tier_verify_needs_repair(p)) return (struct inventory_gap){0};

    struct inventory_gap gap = p->tier.verify->repair;
    p->tier.verify->repair = (struct inventory_gap){0};
    log_burst(p->host->env, LOG_WARN, "%s-%d: uploading the log again from offset %lld", p->topic,
              p->key.partition, (long long)gap.entry.base_offset);
    return gap;
}

/* ---- For the shard ---- */

/* A repair or a deletion of records may have removed what is missing from the manifest. */
static void maybe_repeat(struct tier_verify *v)
{
    bool is_repaired = v->is_repairing && is_outdated(v);
    for (enum scope scope = 0; scope < SCOPE_COUNT; scope++) {
        const struct tier_missing *missing = &v->missing[scope];
        bool is_deleted = missing->from < v->partition->tier.committed->start;
        if (missing->offset_count > 0 && (is_repaired || is_deleted)) v->due_ms[scope] = now_of(v);
    }
    if (is_repaired) v->is_repairing = false;
}

void tier_verify_on_moved(struct partition *p)
{
    if (p->host->tier.uploads == NULL) return;
    if (!partition_is_tiered(p)) p->tier.removal = (struct tier_removal){0};

    struct tier_verify *v = p->tier.verify;
    if (!is_usable(p)) {
        p->tier.removal.wanted_end = 0; /* Retention asks again. */
        if (v == NULL) return;
        detach(v);
        tier_request_cancel(p->host, &v->request);
        if (!v->request.is_active) destroy(v);
        return;
    }
    /* A mirror's rewind lowers the tier end, and other objects then get those offsets. */
    struct tier_removal *removal = &p->tier.removal;
    int64_t end = p->tier.committed->end;
    if (removal->verified_end > end) removal->verified_end = end;
    if (removal->wanted_end > end) removal->wanted_end = end;
    if (is_wanted(p, SCOPE_REMOVAL)) {
        v = attach(p);
        if (v->due_ms[SCOPE_REMOVAL] == ENV_NEVER) v->due_ms[SCOPE_REMOVAL] = now_of(v);
    }
    if (v == NULL) return;

    maybe_repeat(v);
    update(v);
}

uint64_t tier_verify_turn(struct partition_host *host)
{
    struct tier_verifies *all = host->tier.verifies;
    uint64_t now_ms = env_now_ms(host->env);
    while (all != NULL && all->running_count < RUNNING_MAX && !host->is_stopping) {
        struct timer *due = timers_due(&all->timers, now_ms);
        if (due == NULL) return timers_deadline(&all->timers);

        struct tier_verify *v = TIMER_OWNER(due, struct tier_verify, timer);
        enum scope scope = SCOPE_ALL;
        if (v->due_ms[SCOPE_REMOVAL] < v->due_ms[SCOPE_ALL]) scope = SCOPE_REMOVAL;
        timers_cancel(&all->timers, due);
        if (!is_usable(v->partition)) {
            v->partition->tier.removal.wanted_end = 0;
            destroy(v);
        } else if (is_wanted(v->partition, scope)) {
            start(v, scope);
        } else {
            update(v);
        }
    }
    return ENV_NEVER;
}

void tier_verify_close(struct partition_host *host)
{
    struct tier_verifies *all = host->tier.verifies;
    if (all == NULL) return;

    for (struct tier_verify *v = LIST_FIRST(&all->all), *next; v != NULL; v = next) {
        next = LIST_NEXT(v, link);
        destroy(v);
    }
    timers_close(&all->timers);
    free(all);
    host->tier.verifies = NULL;
}
