/* The schedule of the mistakes phase, and its checks. */
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/ledger/reader.h"
#include "tests/sim/mistakes/bucket.h"
#include "tests/sim/mistakes/committer.h"
#include "tests/sim/mistakes/mistake.h"
#include "tests/sim/mistakes/reassigner.h"
#include "tests/sim/mistakes/registrar.h"
#include "tests/sim/mistakes/standby.h"
#include "tests/sim/mistakes/writer.h"
#include "tests/sim/schedule/player.h"
#include "tests/sim/schemas/schema_run.h"

#define MADE_MAX 4
#define LAGGING_MAX 2 /* In addition to those. */
#define SITES_MAX 4
#define WRITERS_MAX 4
#define DRAWS_MAX 16
#define DETAILS_MAX 999999
#define STEP_MS 250u
#define PAUSE_MAX_MS 5000u /* Before a mistake, before its end, and before its remedy. */
#define PATIENCE_MS 4000u  /* From the start of the last remedy until the faults end. */
#define REMEDY_MAX_MS 180000u
#define ROUND_MAX_MS 15000u /* Of one round of the operator's commands, no more counts. */
#define STUCK_MS 60000u /* A remedy that takes longer may depend on the advice of `doctor`. */
#define APPLY_MAX_MS 2000u
#define APPLY_STEP_MS 10u
#define FAULTS_SLOWER 3
#define DAY_MS 86400000
#define REASONS_MAX 16

static const struct {
    const char *name;
    const struct mistake_type *type;
    size_t count_at; /* In struct mistake_counts. */
} KINDS[] = {
#define X(name) {#name, &mistake_##name, offsetof(struct mistake_counts, name)},
    MISTAKES(X)
#undef X
};

/* A cluster, and its clients of this phase. */
struct site {
    struct run *run;
    struct client *reassigner;
    struct client *committer; /* NULL: none. */
    struct client *registrar; /* Likewise. */
    struct mistake upkeep;    /* For the remedies that belong to no mistake. */
    struct remedies remedies;
    struct bucket_care care;
    uint32_t writer_count;
    struct client *writers[WRITERS_MAX];
    bool is_retired;
};

struct made {
    struct mistake mistake;
    enum mistake_kind kind;
    uint64_t made_us;
    uint64_t end_us;
    uint64_t remedy_us;
    bool has_ended;
};

struct mistakes {
    struct sim *sim;
    struct prng prng;
    uint32_t site_count;
    struct site sites[SITES_MAX];
    uint32_t made_count;
    uint64_t pause_us;      /* Since the last recorded mistake. */
    uint32_t lagging_count; /* Of those. */
    struct made made[MADE_MAX + LAGGING_MAX];
    const struct mistake_type *making; /* NULL: none. */
    struct standby standby;
    struct registrations registrations;
    struct mistake_counts counts;
    uint64_t healthy_us; /* Since when all clusters are healthy; 0: they are not. */
    bool is_late;        /* Half of the time for the remedies has passed. */
    char waits_for[320];
};

static bool may_lose_markers(const struct cluster_options *o)
{
    return o->tier.is_on && o->txn_id_count > 0;
}

void cluster_options_mistakes(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x6d697374616b65u);
    o->mistake_count = (uint32_t)prng_range(&p, 2, MADE_MAX);
    o->mistake_kinds = UINT64_MAX;
    o->has_reader = true;
    /* A lost marker matters only to a producer that keeps its ID. */
    if (may_lose_markers(o) && prng_chance(&p, 2, 3)) {
        o->broker.transactions.epoch_max = INT16_MAX - 1;
        o->broker.transactions.id_expiry_ms = DAY_MS;
    }
    if (o->group_count > 0 || o->txn_id_count > 0 || o->share_group_count > 0) return;

    /* Only the group of this phase uses the offsets topic. */
    o->broker.groups.topic_partitions = 2;
    o->broker.groups.topic_replication = o->broker_count < 3 ? o->broker_count : 3;
}

const char *mistake_name(enum mistake_kind kind)
{
    CHECK(kind < MISTAKE_KIND_COUNT);
    return KINDS[kind].name;
}

enum mistake_kind mistake_find(const char *name)
{
    enum mistake_kind kind = 0;
    while (kind < MISTAKE_KIND_COUNT && strcmp(KINDS[kind].name, name) != 0) kind++;
    return kind;
}

/* ---- Clusters. ---- */

static struct site *site_of(struct mistakes *m, const struct run *r)
{
    uint32_t i = 0;
    while (i < m->site_count && m->sites[i].run != r) i++;
    CHECK(i < m->site_count);
    return &m->sites[i];
}

static void resume_faults(struct run *r)
{
    struct cluster_options *o = &r->cluster.options;
    o->fault_pause_ms *= FAULTS_SLOWER;
    o->disk_pause_ms *= FAULTS_SLOWER;
    o->shutdown_pause_ms *= FAULTS_SLOWER;
    /* It needs the committed log. flipped_bits.c takes its place. */
    o->weights[FAULT_corruption] = 0;
    if (r->nemesis.cluster == NULL) nemesis_open(&r->nemesis, &r->cluster, &r->oracles);
    r->nemesis.may_resume = true;
    nemesis_resume(&r->nemesis);
    if (!o->tier.is_on) return;

    o->tier.outage_pause_ms *= FAULTS_SLOWER;
    o->tier.damages_objects = false; /* The ledger would count them as copies. */
    if (r->store_faults.cluster == NULL) store_faults_begin(&r->store_faults, &r->cluster);
    store_faults_resume(&r->store_faults);
}

/* Such a broker brings a valid boot mark, so neither registry can know that there are two. */
static bool has_misled_broker(const struct mistakes *m)
{
    for (uint32_t i = 0; i < m->site_count; i++) {
        const struct cluster *c = &m->sites[i].run->cluster;
        for (uint32_t k = 0; k < c->options.broker_count; k++) {
            if (c->brokers[k].wrong_quorum != NULL) return true;
        }
    }
    return false;
}

static void add_site(struct mistakes *m, struct run *r)
{
    CHECK(m->site_count < SITES_MAX);
    struct cluster *c = &r->cluster;
    struct site *s = &m->sites[m->site_count++];
    c->is_past_guarantees = true;
    *s = (struct site){.run = r, .reassigner = reassigner_open(c)};
    s->upkeep = (struct mistake){.phase = m, .run = r, .counts = &m->counts};
    s->upkeep.prng = sim_prng(m->sim, c->options.salt + 14210);
    /* A mirror would copy the group's offsets, which concern only one cluster. */
    if (m->site_count == 1 || !c->options.mirror.is_target) s->committer = committer_open(c);
    if (m->registrations.first != NULL && !(mistake_is_in_copy(&s->upkeep) && has_misled_broker(m)))
        s->registrar = registrar_open(c, &m->registrations);
    if (r->reader == NULL) r->reader = reader_open(c);
    s->writer_count = c->options.txn_id_count > 0 ? WRITERS_MAX : WRITERS_MAX / 2;
    for (uint32_t i = 0; i < s->writer_count; i++)
        s->writers[i] = writer_open(c, i, i >= WRITERS_MAX / 2);
    resume_faults(r);
}

void mistake_add_cluster(struct mistake *m, struct run *r)
{
    add_site(m->phase, r);
}

static void stop_writers(struct site *s)
{
    s->reassigner->is_quiet = true;
    if (s->committer != NULL) s->committer->is_quiet = true;
    if (s->registrar != NULL) s->registrar->is_quiet = true;
    for (uint32_t i = 0; i < s->writer_count; i++) s->writers[i]->is_quiet = true;
}

void mistake_retire_cluster(struct mistake *m, struct run *r)
{
    struct site *s = site_of(m->phase, r);
    s->is_retired = true;
    r->nemesis.is_over = true;
    stop_writers(s);
    standby_on_retired(&m->phase->standby, r);
}

void mistake_pause_writers(struct mistake *m, bool is_paused)
{
    struct site *s = site_of(m->phase, m->run);
    for (uint32_t i = 0; i < s->writer_count; i++) {
        s->writers[i]->is_quiet = is_paused;
        sim_node_wake(s->writers[i]->node);
    }
}

bool mistake_is_retired(const struct mistake *m)
{
    return site_of(m->phase, m->run)->is_retired;
}

bool mistake_is_in_copy(const struct mistake *m)
{
    return strcmp(m->run->cluster.options.prefix, MISTAKE_COPY_PREFIX) == 0;
}

struct standby *mistake_standby(const struct mistake *m)
{
    return standby_has(&m->phase->standby, m->run) ? &m->phase->standby : NULL;
}

struct client *mistake_reassigner(const struct mistake *m)
{
    return site_of(m->phase, m->run)->reassigner;
}

struct remedies *mistake_remedies(const struct mistake *m)
{
    return &site_of(m->phase, m->run)->remedies;
}

/* ---- For the mistakes. ---- */

const struct cluster_options *mistake_options(const struct mistake *m)
{
    return &m->phase->sites[0].run->cluster.options;
}

static struct run *run_of_store(const struct mistake *m)
{
    const struct mistakes *all = m->phase;
    for (const struct site *s = all->sites; s < all->sites + all->site_count; s++) {
        const struct sim_s3 *server = &s->run->cluster.s3;
        if (server->sim != NULL && server->endpoint == m->run->cluster.s3.endpoint) return s->run;
    }
    return all->sites[0].run;
}

struct sim_s3 *mistake_store(const struct mistake *m)
{
    return &run_of_store(m)->cluster.s3;
}

void mistake_end_store_faults(const struct mistake *m)
{
    store_faults_end(&run_of_store(m)->store_faults, false);
}

bool mistake_wait(struct mistake *m, uint64_t ms)
{
    return sim_run_for_ms(m->phase->sim, ms);
}

void mistake_hold(struct cluster_node *n)
{
    n->busy++;
    sim_node_kill(n->node);
}

void mistake_release(struct cluster_node *n)
{
    CHECK(n->busy > 0);
    if (--n->busy == 0) cluster_start(n);
}

/* A fault would start its node when it ends. */
void mistake_hold_all(struct run *r)
{
    struct cluster *c = &r->cluster;
    nemesis_end(&r->nemesis);
    for (uint32_t i = 0; i < c->options.controller_count; i++) mistake_hold(&c->controllers[i]);
    for (uint32_t i = 0; i < c->options.broker_count; i++) mistake_hold(&c->brokers[i]);
}

void mistake_release_all(struct run *r)
{
    struct cluster *c = &r->cluster;
    for (uint32_t i = 0; i < c->options.controller_count; i++) mistake_release(&c->controllers[i]);
    for (uint32_t i = 0; i < c->options.broker_count; i++) mistake_release(&c->brokers[i]);
    nemesis_resume(&r->nemesis);
}

const struct meta_topic *mistake_draw_partition(struct mistake *m, int32_t *number)
{
    const struct meta_topic *chosen = NULL, *t = m->run->oracles.committed_image.topics_by_name;
    for (uint64_t seen = 0; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count && t->name[0] == 't'; i++) {
            if (prng_range(&m->prng, 0, seen++) > 0) continue;
            chosen = t;
            *number = (int32_t)i;
        }
    }
    return chosen;
}

/* ---- Steps. ---- */

static uint64_t draw_pause_us(struct prng *prng)
{
    return prng_range(prng, 0, PAUSE_MAX_MS) * 1000;
}

static void record_mistake(struct mistakes *m, enum mistake_kind kind, const struct site *site,
                           uint32_t draw)
{
    struct schedule *record = m->sites[0].run->nemesis.recorder.to;
    if (record == NULL) return;

    schedule_add(record, "try mistake %s %llums %d draw %u", KINDS[kind].name,
                 (unsigned long long)m->pause_us / 1000, (int)(site - m->sites), draw);
    m->pause_us = 0;
}

static bool make_mistake(struct mistakes *m, enum mistake_kind kind, struct site *site,
                         uint32_t draw)
{
    const struct mistake_type *type = KINDS[kind].type;
    struct made *made = &m->made[m->made_count];
    struct mistake *it = &made->mistake;
    if (site->is_retired) return false;

    *made = (struct made){.kind = kind, .made_us = sim_now_us(m->sim)};
    *it = (struct mistake){.type = type, .phase = m, .run = site->run, .counts = &m->counts};
    it->prng = prng_from_seed(draw);
    if (type->applies != NULL && !type->applies(it)) return false;

    record_mistake(m, kind, site, draw);
    it->state = zeroed(type->state_size + 1);
    m->making = type;
    bool is_made = type->make(it) || sim_violated(m->sim) != NULL;
    m->making = NULL;
    if (!is_made) {
        free(it->state);
        return false;
    }
    ++*(uint64_t *)(void *)((char *)&m->counts + KINDS[kind].count_at);
    made->end_us = sim_now_us(m->sim) + draw_pause_us(&it->prng);
    made->remedy_us = made->end_us + draw_pause_us(&it->prng);
    m->made_count++;
    return true;
}

static bool try_mistake(struct mistakes *m, enum mistake_kind kind, struct site *site)
{
    if ((site->run->cluster.options.mistake_kinds >> kind & 1) == 0) return false;
    return make_mistake(m, kind, site, (uint32_t)prng_range(&m->prng, 1, DETAILS_MAX));
}

/* Few runs may lose markers, and few lost logs end before one. */
static enum mistake_kind draw_kind(struct mistakes *m)
{
    const struct cluster_options *o = &m->sites[0].run->cluster.options;
    if (may_lose_markers(o) && prng_chance(&m->prng, 1, 4)) return MISTAKE_lost_logs;
    return (enum mistake_kind)prng_range(&m->prng, 0, MISTAKE_lagging_replicas - 1);
}

static void make_any(struct mistakes *m)
{
    /* It has many variants, and each meets another guard. */
    struct prng own = sim_prng(m->sim, 14201);
    bool restores = m->made_count == m->lagging_count && prng_chance(&own, 1, 5);
    if (restores && try_mistake(m, MISTAKE_old_controllers, &m->sites[0])) return;

    for (uint32_t i = 0; i < DRAWS_MAX; i++) {
        enum mistake_kind kind = draw_kind(m);
        if (try_mistake(m, kind, &m->sites[prng_range(&m->prng, 0, m->site_count - 1)])) return;
    }
}

static void make_lagging(struct mistakes *m)
{
    struct site *site = &m->sites[prng_range(&m->prng, 0, m->site_count - 1)];
    m->lagging_count += try_mistake(m, MISTAKE_lagging_replicas, site);
}

/* As a service manager does. */
static void start_halted(struct cluster *c)
{
    for (uint32_t i = 0; i < c->options.controller_count + c->options.broker_count; i++) {
        uint32_t count = c->options.controller_count;
        struct cluster_node *n = i < count ? &c->controllers[i] : &c->brokers[i - count];
        if (n->busy == 0 && !n->is_full && !n->is_broken) cluster_start(n);
    }
}

/* A cluster and its copy have the same objects. */
static bool shares_lost_objects(const struct mistakes *m, const struct run *r)
{
    const char *id = r->oracles.committed_image.cluster_id;
    for (const struct made *made = m->made; made < m->made + m->made_count; made++) {
        const struct run *other = made->mistake.run;
        if (made->kind == MISTAKE_lost_objects && other != r &&
            strcmp(other->oracles.committed_image.cluster_id, id) == 0)
            return true;
    }
    return false;
}

/* Any mistake may leave no witness. With one, only the remedy of a mistake takes the bucket over:
 * reboots and moves must need no operator. */
static const char *care_for_owner(struct site *s)
{
    const struct cluster *c = &s->run->cluster;
    if (s->remedies.takeover.has_begun || (c->options.tier.is_on && !ledger_has_witness(c)))
        return remedy_takeover(&s->upkeep, true);
    return bucket_is_unowned(c) ? "the cluster has a witness, but does not own its bucket" : NULL;
}

/* Objects may be missing without a mistake of the cluster's own, also after a failover during a
 * rewind (docs/mirrors.md). A cluster may also have inherited a low upload rate. */
static const char *care_for_buckets(struct mistakes *m)
{
    const char *left = NULL;
    for (struct site *s = m->sites; s < m->sites + m->site_count; s++) {
        if (s->is_retired || !s->run->nemesis.is_over || sim_violated(m->sim) != NULL) continue;
        const char *throttled = remedy_lift_throttle(&s->upkeep);
        if (left == NULL) left = throttled;
        const char *unowned = care_for_owner(s);
        if (left == NULL) left = unowned;
        bool has_ended_rewind =
            m->standby.ended_rewinds[s->run->cluster.options.mirror.is_target] == s->run;
        if (!has_ended_rewind && !shares_lost_objects(m, s->run)) continue;
        const char *own = remedy_bucket(&s->upkeep, &s->care);
        if (left == NULL) left = own;
    }
    return left;
}

/* The copy needs these remedies even if the original is retired. */
static const char *care_for_copy(struct mistakes *m)
{
    struct site *s = m->sites, *end = m->sites + m->site_count;
    while (s < end && !mistake_is_in_copy(&s->upkeep)) s++;
    if (s == end || s->is_retired) return NULL;

    const char *left = NULL;
    for (struct made *made = m->made; made < m->made + m->made_count; made++) {
        struct mistake in_copy = made->mistake;
        if (!in_copy.type->is_inherited || in_copy.run != m->sites[0].run) continue;
        if (sim_now_us(m->sim) < made->remedy_us || sim_violated(m->sim) != NULL) continue;
        in_copy.run = s->run;
        const char *own = in_copy.type->remedy(&in_copy);
        made->mistake.prng = in_copy.prng;
        if (left == NULL) left = own;
    }
    return left;
}

/* Ends the mistakes and runs the remedies that are due. Returns what a remedy waits for, or NULL.
 */
static const char *step(struct mistakes *m)
{
    const char *left = NULL;
    (void)sim_run_for_ms(m->sim, STEP_MS);
    for (uint32_t i = 0; i < m->made_count && sim_violated(m->sim) == NULL; i++) {
        struct made *made = &m->made[i];
        const struct mistake_type *type = made->mistake.type;
        if (sim_now_us(m->sim) < made->end_us) continue;
        if (mistake_is_retired(&made->mistake) && !type->outlives_cluster) continue;
        if (!made->has_ended && type->end != NULL) type->end(&made->mistake);
        made->has_ended = true;
        if (sim_now_us(m->sim) < made->remedy_us || type->remedy == NULL) continue;
        if (mistake_is_retired(&made->mistake) && !type->outlives_cluster) continue;
        if (made->mistake.run == m->standby.destroyed && !type->outlives_cluster) continue;
        const char *own = type->remedy(&made->mistake);
        if (left == NULL) left = own;
    }
    const char *of_copy = care_for_copy(m);
    if (left == NULL) left = of_copy;
    for (uint32_t i = 0; i < m->site_count; i++) {
        if (!m->sites[i].is_retired) start_halted(&m->sites[i].run->cluster);
    }
    const char *of_bucket = care_for_buckets(m);
    if (left == NULL) left = of_bucket;
    const char *of_mirror = sim_violated(m->sim) == NULL ? standby_step(&m->standby) : NULL;
    return left != NULL ? left : of_mirror;
}

static bool step_until(struct mistakes *m, uint64_t time_us)
{
    while (sim_violated(m->sim) == NULL && sim_now_us(m->sim) < time_us) (void)step(m);
    return sim_violated(m->sim) == NULL;
}

/* ---- The end. ---- */

static const char *find_refusing(struct mistakes *m, struct run *r)
{
    const struct meta_topic *t = r->oracles.committed_image.topics_by_name;
    for (; t != NULL; t = t->by_name.next) {
        if (t->name[0] != 't' || meta_topic_is_mirrored(t)) continue;
        for (uint32_t i = 0; i < t->partition_count; i++) {
            if (ledger_acked_us(ledger_log(&r->cluster, t->id, t->name, (int32_t)i)) >
                m->healthy_us)
                continue;
            (void)snprintf(m->waits_for, sizeof m->waits_for, "%s-%u accepts no records", t->name,
                           i);
            return m->waits_for;
        }
    }
    return NULL;
}

static const char *find_stuck_group(struct mistakes *m, const struct site *s)
{
    const struct meta_topic *t =
        meta_topic_by_name(&s->run->oracles.committed_image, slice_of_text(GROUP_TOPIC));
    if (s->committer == NULL || t == NULL || meta_topic_is_mirrored(t)) return NULL;

    for (uint32_t i = 0; i < t->partition_count; i++) {
        if (committer_progress_us(s->committer, i) > m->healthy_us) continue;
        (void)snprintf(m->waits_for, sizeof m->waits_for,
                       "the group makes no progress in %s-%u; its last error: %s", t->name, i,
                       committer_last_error(s->committer));
        return m->waits_for;
    }
    return NULL;
}

/* Uploads keep changing the metadata, so all nodes have the same only for moments. A step with
 * slow commands would seldom end in one. */
static const char *await_healthy(struct mistakes *m, struct run *r)
{
    const char *left = run_find_unhealthy(r);
    for (uint32_t ms = 0; ms < APPLY_MAX_MS && m->is_late; ms += APPLY_STEP_MS) {
        if (left == NULL || strstr(left, " has not applied ") == NULL) break;
        if (!sim_run_for_ms(m->sim, APPLY_STEP_MS)) break;
        left = run_find_unhealthy(r);
    }
    return left;
}

/* Returns NULL if all clusters are healthy and, with `needs_records`, have accepted records since.
 */
static const char *find_unhealthy(struct mistakes *m, bool needs_records)
{
    const char *left = NULL;
    for (uint32_t i = 0; i < m->site_count && left == NULL; i++) {
        if (!m->sites[i].is_retired) left = await_healthy(m, m->sites[i].run);
    }
    if (left == NULL && m->healthy_us == 0) m->healthy_us = sim_now_us(m->sim);
    for (uint32_t i = 0; i < m->site_count && left == NULL && needs_records; i++) {
        if (!m->sites[i].is_retired) left = find_refusing(m, m->sites[i].run);
        if (!m->sites[i].is_retired && left == NULL) left = find_stuck_group(m, &m->sites[i]);
    }
    for (uint32_t i = 0; i < m->site_count && left == NULL && !needs_records; i++) {
        if (!m->sites[i].is_retired) left = remedy_find_open_transaction(m->sites[i].run);
    }
    return left;
}

/* The operator looks at each cluster now and then, and before the phase goes on. */
static const char *ask_doctors(struct mistakes *m, bool is_last)
{
    const char *left = NULL;
    for (struct site *s = m->sites; s < m->sites + m->site_count; s++) {
        bool is_due = sim_now_us(m->sim) >= s->remedies.next_us + PATIENCE_MS * 1000ull;
        if (s->is_retired || !(is_last || is_due)) continue;
        const char *own = remedy_ask_doctor(&s->upkeep);
        if (left == NULL) left = own;
    }
    return left;
}

/* What the phase has waited for, and for how long in all. */
struct reason {
    char text[400];
    uint64_t total_us;
};

/* The offsets and times in a reason change while it lasts. */
static bool differ_only_in_numbers(const char *a, const char *b)
{
    for (;; a++, b++) {
        a += strspn(a, "0123456789");
        b += strspn(b, "0123456789");
        if (*a != *b || *a == '\0') return *a == *b;
    }
}

/* A new reason replaces the shortest. Returns the longest. */
static const struct reason *add_reason(struct reason *all, const char *text, uint64_t us)
{
    struct reason seen = {0}, *own = NULL, *shortest = all, *longest = all;
    (void)snprintf(seen.text, sizeof seen.text, "%s", text);
    for (struct reason *r = all; r < all + REASONS_MAX; r++) {
        if (differ_only_in_numbers(r->text, seen.text)) own = r;
        if (r->total_us < shortest->total_us) shortest = r;
        if (r->total_us > longest->total_us) longest = r;
    }
    if (own != NULL) seen.total_us = own->total_us;
    if (own == NULL) own = shortest;
    seen.total_us += us;
    *own = seen;
    return own->total_us > longest->total_us ? own : longest;
}

static bool await_service(struct mistakes *m, bool needs_records)
{
    struct reason reasons[REASONS_MAX] = {0};
    uint64_t end_us = sim_now_us(m->sim) + REMEDY_MAX_MS * 1000ull;
    uint64_t stuck_us = sim_now_us(m->sim) + STUCK_MS * 1000ull;
    while (sim_violated(m->sim) == NULL) {
        uint64_t begin_us = sim_now_us(m->sim);
        m->is_late = begin_us + REMEDY_MAX_MS * 500ull > end_us;
        m->standby.may_lag = needs_records && m->is_late;
        int64_t slow_lag = needs_records ? 0 : standby_slow_lag(&m->standby);
        bool was_verified = m->standby.is_verified;
        const char *left = step(m);
        bool is_remedied = left == NULL;
        if (is_remedied) left = find_unhealthy(m, needs_records);
        bool asks = is_remedied || (sim_now_us(m->sim) >= stuck_us && sim_violated(m->sim) == NULL);
        const char *advised = asks ? ask_doctors(m, left == NULL) : NULL;
        if (left == NULL) left = advised;
        if (left == NULL) break;
        uint64_t round_us = sim_now_us(m->sim) - begin_us;
        const struct reason *longest = add_reason(reasons, left, round_us);
        /* Reading all records through a small cache may take minutes. The writers have stopped, so
         * that ends. */
        bool has_read = (m->standby.is_verified && !was_verified) ||
                        (slow_lag > 0 && standby_slow_lag(&m->standby) < slow_lag);
        uint64_t counted_us = has_read ? 0 : ROUND_MAX_MS * 1000ull;
        if (round_us > counted_us) end_us += round_us - counted_us;
        if (sim_now_us(m->sim) < end_us) continue;
        sim_violation(
            m->sim, "[liveness] the remedies took more than %u ms; for %llu ms: %s; at the end: %s",
            REMEDY_MAX_MS, (unsigned long long)(longest->total_us / 1000), longest->text, left);
    }
    return sim_violated(m->sim) == NULL;
}

static void end_faults(struct site *s)
{
    struct run *r = s->run;
    s->reassigner->is_quiet = true;
    for (uint32_t i = 0; i < s->writer_count; i++) s->writers[i]->is_slow = true;
    if (s->registrar != NULL) s->registrar->is_slow = true;
    nemesis_end(&r->nemesis);
    if (r->cluster.options.tier.is_on) store_faults_end(&r->store_faults, false);
}

static bool recover(struct mistakes *m)
{
    uint64_t last_us = 0;
    for (uint32_t i = 0; i < m->made_count; i++) {
        if (m->made[i].remedy_us > last_us) last_us = m->made[i].remedy_us;
    }
    if (!step_until(m, last_us + PATIENCE_MS * 1000ull)) return false;

    for (struct site *s = m->sites; s < m->sites + m->site_count; s++) {
        if (!s->is_retired) end_faults(s);
        /* The server outlives a retired cluster. */
        if (s->is_retired && s->run->cluster.options.tier.is_on && s->run->cluster.s3.sim != NULL)
            store_faults_end(&s->run->store_faults, false);
    }
    if (!await_service(m, true)) return false;

    for (uint32_t i = 0; i < m->site_count; i++) stop_writers(&m->sites[i]);
    m->standby.must_verify = true;
    return await_service(m, false);
}

/* Only a consumer finds an object with a wrong checksum. */
static void help_reader(void *mistakes)
{
    (void)step(mistakes);
}

static bool pause_drawn(struct mistakes *m)
{
    uint64_t us = draw_pause_us(&m->prng);
    m->pause_us += us;
    return step_until(m, sim_now_us(m->sim) + us);
}

static bool make_drawn(struct mistakes *m, const struct cluster_options *o)
{
    bool is_unclean = o->unclean != UNCLEAN_OFF;
    if (is_unclean) make_lagging(m);
    for (uint32_t i = 0; i < o->mistake_count; i++) {
        if (!pause_drawn(m)) return false;
        make_any(m);
    }
    if (!is_unclean || !prng_chance(&m->prng, 1, 2)) return true;
    if (!pause_drawn(m)) return false;

    make_lagging(m);
    return true;
}

/* Returns NULL if the step's mistake was made. */
static const char *make_step(struct mistakes *m, const struct step *step)
{
    enum mistake_kind kind = mistake_find(step->args[0]);
    uint64_t site;
    CHECK(word_to_number(step->args[2], &site));
    if (kind == MISTAKE_KIND_COUNT) return "there is no such mistake";
    if (site >= m->site_count) return "there is no such cluster";
    if (m->made_count == MADE_MAX + LAGGING_MAX) return "a run has at most six mistakes";
    return make_mistake(m, kind, &m->sites[site], step->draw) ? NULL : "it does not apply now";
}

static bool make_scheduled(struct mistakes *m, struct player *player)
{
    for (const struct step *step; (step = player_next_mistake(player)) != NULL;) {
        uint64_t pause_us;
        CHECK(word_to_time(step->args[1], &pause_us));
        if (!step_until(m, sim_now_us(m->sim) + pause_us)) return false;
        player_on_mistake(player, step, make_step(m, step));
    }
    return true;
}

bool mistakes_run(struct run *r)
{
    uint32_t count = r->cluster.options.mistake_count;
    if (count == 0) return true;
    CHECK(count <= MADE_MAX);

    struct mistakes *m = r->mistakes = zeroed(sizeof *m);
    m->sim = r->cluster.sim;
    m->prng = sim_prng(m->sim, 14200);
    if (r->schemas != NULL) m->registrations.first = schema_run_history(r->schemas);
    if (r->peer != NULL && r->peer->schemas != NULL)
        m->registrations.target = schema_run_history(r->peer->schemas);
    add_site(m, r);
    if (r->peer != NULL) add_site(m, r->peer);
    standby_init(&m->standby, r, &m->counts);
    bool is_made =
        r->player != NULL ? make_scheduled(m, r->player) : make_drawn(m, &r->cluster.options);
    if (!is_made || !recover(m)) return false;

    for (uint32_t i = 0; i < m->site_count; i++) {
        if (m->sites[i].is_retired) continue;
        if (!reader_read_all_with(m->sites[i].run->reader, help_reader, m)) return false;
    }
    return true;
}

/* ---- For the run. ---- */

static bool names_halt(const struct mistake_type *type, const char *why)
{
    for (uint32_t i = 0; type != NULL && i < MISTAKE_HALTS_MAX; i++) {
        if (type->halts[i] != NULL && strstr(why, type->halts[i]) != NULL) return true;
    }
    return false;
}

bool mistakes_expect_halt(const struct mistakes *m, const char *why)
{
    for (uint32_t i = 0; m != NULL && i < m->made_count; i++) {
        if (names_halt(m->made[i].mistake.type, why)) return true;
    }
    return m != NULL && names_halt(m->making, why);
}

struct mistake_counts mistakes_counts(const struct mistakes *m)
{
    if (m == NULL) return (struct mistake_counts){0};

    struct mistake_counts counts = m->counts;
    counts.late_schema = m->registrations.count;
    for (uint32_t i = 0; i < m->site_count; i++)
        counts.automatic_election += m->sites[i].run->oracles.unclean.election_count;
    return counts;
}

void mistakes_print(const struct mistakes *m, FILE *to)
{
    for (uint32_t i = 0; m != NULL && i < m->made_count; i++) {
        const struct made *made = &m->made[i];
        (void)fprintf(to, "mistake: %s%s at %llu ms, until %llu ms; its remedy from %llu ms on\n",
                      made->mistake.run->cluster.options.prefix, KINDS[made->kind].name,
                      (unsigned long long)(made->made_us / 1000),
                      (unsigned long long)(made->end_us / 1000),
                      (unsigned long long)(made->remedy_us / 1000));
    }
}

void mistakes_close(struct mistakes *m)
{
    if (m == NULL) return;

    for (uint32_t i = 0; i < m->site_count; i++) {
        client_close(m->sites[i].reassigner);
        client_close(m->sites[i].committer);
        client_close(m->sites[i].registrar);
        for (uint32_t k = 0; k < m->sites[i].writer_count; k++)
            client_close(m->sites[i].writers[k]);
    }
    for (uint32_t i = 0; i < m->made_count; i++) {
        struct mistake *it = &m->made[i].mistake;
        if (it->type->close != NULL) it->type->close(it);
        free(it->state);
    }
    registrations_close(&m->registrations);
    free(m);
}
