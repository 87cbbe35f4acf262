/* Draws the options of a mirror, and those of its target. */
#include <string.h>

#include "tests/sim/cluster/cluster.h"

#define TARGET_SALT 0x746172676574u
#define SHORT_DURATION_MS 12000    /* Of a run that is expensive otherwise. */
#define OFFSETS_RETENTION_MS 60000 /* The least that offsets.retention.minutes allows. */

static uint32_t choose(struct prng *prng, const uint32_t *of, uint32_t count)
{
    return of[prng_range(prng, 0, count - 1)];
}
#define CHOOSE(prng, ...)                         \
    choose(prng, (const uint32_t[]){__VA_ARGS__}, \
           (uint32_t)(sizeof(const uint32_t[]){__VA_ARGS__} / sizeof(uint32_t)))

/* ---- The initial defaults of a cluster. ---- */

static void remove_seeds(struct cluster_options *o, const char *prefix)
{
    struct node_options *node = &o->broker.node;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < node->seed_count; i++) {
        if (strncmp(node->seeds[i], prefix, strlen(prefix)) == 0) continue;
        memmove(node->seeds[kept++], node->seeds[i], sizeof node->seeds[0]);
    }
    node->seed_count = kept;
}

static void set_seed(struct cluster_options *o, const char *key, uint32_t value)
{
    struct node_options *node = &o->broker.node;
    remove_seeds(o, key);
    (void)snprintf(node->seeds[node->seed_count++], sizeof node->seeds[0], "%s=%u", key, value);
}

/* ---- The source. ---- */

/* After a rewind, the rules for group offsets compare the clocks of two nodes. */
static void draw_faults(struct cluster_options *o, struct prng *p)
{
    struct mirror_run_options *m = &o->mirror;
    if (prng_chance(p, 3, 4)) o->world.wall_skew_max_ms = o->weights[FAULT_wall_jump] = 0;
    if (o->fault_pause_ms == 0) return;

    if (o->fault_pause_ms < 1000) o->fault_pause_ms = 1000;
    if (o->fault_length_ms > 5000) o->fault_length_ms = 5000;
    m->link_pause_ms = CHOOSE(p, 0, 1000, 4000);
    m->elects_unclean = o->broker_count > 1 && prng_chance(p, 1, 3);
    m->settles |= m->elects_unclean;
}

static void draw_offsets_topic(struct cluster_options *o, struct prng *p)
{
    struct groups_options *g = &o->broker.groups;
    g->topic_partitions = (uint32_t)prng_range(p, 1, 3);
    g->topic_replication = o->broker_count < 3 ? o->broker_count : 3;
    g->topic_segment_bytes = CHOOSE(p, 2000, 20000, 1 << 20);
}

/* Transactions, share groups and tiers draw the compaction; the latter two also the retention. */
static void draw_topics(struct cluster_options *o, struct prng *p)
{
    struct broker_options *b = &o->broker;
    bool is_drawn = o->tier.is_on || o->share_group_count > 0;
    if (o->txn_id_count == 0) {
        if (o->group_count == 0) draw_offsets_topic(o, p);
        if (o->power == POWER_ANY) set_seed(o, "log.flush.interval.messages", 1);
    }
    if (o->txn_id_count == 0 && !is_drawn) {
        o->topic_compacts[o->topic_count - 1] = prng_chance(p, 1, 2);
        o->delete_retention_ms = 5000;
    }
    b->cleaner_backoff_ms = CHOOSE(p, 500, 3000);
    if (is_drawn || o->topic_compacts[0] || prng_chance(p, 2, 3)) return;

    o->retention_bytes = CHOOSE(p, 2000, 10000);
    b->retention_first_ms = b->retention_check_ms = 1000;
}

/* All lengths outlast delete.retention.ms, retention, the timeout of transactions and a short
 * expiry of their IDs. The longer ones also outlast the retention of group offsets, the mirror's
 * lookups, and its idle connections. */
static uint32_t draw_absence_ms(struct prng *p)
{
    uint64_t at = prng_range(p, 0, 63);
    if (at == 0) return 190000;
    return at < 6 ? OFFSETS_RETENTION_MS + 10000 : (uint32_t)prng_range(p, 13000, 20000);
}

void cluster_options_mirror_absences(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x6d617761793fu);
    struct mirror_run_options *m = &o->mirror;
    if (!m->is_on || o->fault_pause_ms == 0 || prng_chance(&p, 1, 2)) return;

    bool rewinds = m->reverses || m->rolls_back;
    if (rewinds && prng_chance(&p, 1, 2)) m->outage_ms = draw_absence_ms(&p);
    if (m->outage_ms == 0 || prng_chance(&p, 1, 3)) {
        m->absence = (enum mirror_absence)prng_range(&p, ABSENCE_PAUSED, ABSENCE_THROTTLED);
        m->absence_ms = draw_absence_ms(&p);
    }
    /* A topic is either compacted or limited by retention. */
    bool has_retention = o->retention_bytes > 0 || o->retention_ms > 0;
    if (o->topic_count > 1 || !has_retention) o->topic_compacts[o->topic_count - 1] = true;
    o->delete_retention_ms = CHOOSE(&p, 500, 1000, 3000);
    o->has_tombstones = true;
    o->broker.cleaner_backoff_ms = 500;
    o->duration_ms = SHORT_DURATION_MS;
}

static void draw_target_features(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x6665617475726573u);
    struct mirror_run_options *m = &o->mirror;
    m->target_has_tiers = prng_chance(&p, o->tier.is_on ? 3 : 1, 5);
    m->target_has_balancer = prng_chance(&p, 1, 6);
    m->target_has_security = prng_chance(&p, o->access_pause_ms > 0 ? 5 : 1, 7);
    if (prng_chance(&p, 1, 6))
        m->target_shard_count = (uint32_t)prng_range(&p, 3, CLUSTER_SHARDS_MAX);
    /* The mirror copies the size of segments. */
    if (!m->target_has_tiers || o->tier.is_on || o->fault_pause_ms == 0) return;

    o->segment_bytes = CHOOSE(&p, 1000, 2000, 6000);
    set_seed(o, "log.segment.bytes", o->segment_bytes);
}

void cluster_options_mirror(struct cluster_options *o)
{
    struct prng prng = prng_from_seed(o->seed ^ 0x6d6972726f72u);
    struct prng *p = &prng;
    struct mirror_run_options *m = &o->mirror;
    *m = (struct mirror_run_options){.is_on = true};
    m->settles = prng_chance(p, 1, 3);
    m->fails_over = prng_chance(p, 3, 5);
    m->reverses = prng_chance(p, 2, 3);
    m->delay_ms = CHOOSE(p, 0, 2000, 8000);
    m->sync_interval_ms = CHOOSE(p, 200, 1000, 5000);
    m->rate_bytes = CHOOSE(p, 0, 0, 0, 100000);
    m->operator_pause_ms = CHOOSE(p, 0, 1000, 3000);
    draw_faults(o, p);
    m->rolls_back = m->fails_over && prng_chance(p, 1, 3);
    if (m->rolls_back) m->reverses = false;

    o->duration_ms = 20000;
    o->acked_min = 0;
    o->consumer_count = 1;
    if (o->producer_count > 2) o->producer_count = 2;
    if (o->topic_count > 2) o->topic_count = 2;
    if (o->controller_count > 3) o->controller_count = 3;
    if (o->admin_pause_ms > 0) o->admin_pause_ms = CHOOSE(p, 200, 500, 2000);
    draw_topics(o, p);
    draw_target_features(o);
    if (o->tier.is_on || m->target_has_tiers || o->share_group_count > 0 ||
        o->first_broker_count > 0 || m->target_has_balancer)
        o->duration_ms = SHORT_DURATION_MS;
}

/* ---- The target. It has the source's topics, clients and faults. So each of its own features is
 * drawn on a copy of the options, from which it takes what concerns the brokers. ---- */

static struct cluster_options with_feature(const struct cluster_options *o,
                                           void (*draw)(struct cluster_options *o))
{
    struct cluster_options copy = *o;
    copy.seed ^= TARGET_SALT;
    draw(&copy);
    return copy;
}

static void set_balancer(struct cluster_options *o)
{
    remove_seeds(o, "balancer.");
    if (o->first_broker_count > 0) o->broker_count = o->first_broker_count;
    o->first_broker_count = 0;
    if (!o->mirror.target_has_balancer) return;

    struct cluster_options drawn = with_feature(o, cluster_options_balancer);
    o->broker = drawn.broker;
    o->broker_count = drawn.broker_count;
    o->first_broker_count = drawn.first_broker_count;
    memcpy(o->weights, drawn.weights, sizeof o->weights);
    o->broker.transactions.topic_replication = o->broker.groups.topic_replication;
    o->broker.share.topic.replication = o->broker.groups.topic_replication;
}

static void set_security(struct cluster_options *o)
{
    o->access_pause_ms = 0;
    if (!o->mirror.target_has_security) return;

    struct cluster_options drawn = with_feature(o, cluster_options_security);
    o->access_pause_ms = drawn.access_pause_ms;
    o->staleness_max_ms = drawn.staleness_max_ms;
}

static void set_tiers(struct cluster_options *o)
{
    const struct tier_run_options source = o->tier;
    remove_seeds(o, "log.local.");
    remove_seeds(o, "log.remote.");
    remove_seeds(o, "log.segment.delete.");
    o->tier = (struct tier_run_options){0};
    if (o->mirror.target_has_tiers) {
        struct cluster_options drawn = with_feature(o, cluster_options_tiered);
        drawn.broker.cleaner_backoff_ms = o->broker.cleaner_backoff_ms;
        o->broker = drawn.broker;
        o->tier = drawn.tier;
        o->log_dir_count = drawn.log_dir_count;
    }
    if (source.restores) o->tier.restores = false; /* The mirror copies the restored topic. */
}

struct cluster_options cluster_options_target(const struct cluster_options *source)
{
    struct prng p = prng_from_seed(source->seed ^ TARGET_SALT);
    struct cluster_options o = *source;
    (void)snprintf(o.prefix, sizeof o.prefix, "b.");
    o.salt = 100000;
    o.mirror.is_target = true;
    o.shard_count = o.mirror.target_shard_count;
    if (o.shard_count == 0) o.shard_count = CHOOSE(&p, 1, 2);
    set_balancer(&o);
    set_security(&o);
    set_tiers(&o);

    /* The oracles of transactions expect their offsets to stay, and expiry needs true clocks. */
    bool has_true_clocks = o.world.wall_skew_max_ms == 0 && source->weights[FAULT_wall_jump] == 0;
    if (o.mirror.absence_ms > OFFSETS_RETENTION_MS && o.txn_id_count == 0 && has_true_clocks) {
        o.broker.groups.retention_minutes = 1;
        o.broker.groups.retention_check_ms = 2000;
    }
    return o;
}

void mirror_options_print(const struct cluster_options *source, FILE *to)
{
    static const char *const absences[] = {"", "paused", "cut off", "throttled"};
    const struct mirror_run_options *m = &source->mirror;
    (void)fprintf(to,
                  "mirror: after %u ms, a round each %u ms, %u bytes/s, a fault of the link each "
                  "%u ms, an operator each %u ms%s%s; %s%s\n",
                  m->delay_ms, m->sync_interval_ms, m->rate_bytes, m->link_pause_ms,
                  m->operator_pause_ms, m->elects_unclean ? ", an unclean election" : "",
                  m->settles ? ", catches up" : "", m->fails_over ? "failover" : "promotion",
                  m->reverses     ? ", reversal"
                  : m->rolls_back ? ", rollback"
                                  : "");
    if (m->absence_ms > 0)
        (void)fprintf(to, "the mirror is %s for %u ms\n", absences[m->absence], m->absence_ms);
    if (m->outage_ms > 0)
        (void)fprintf(to, "a cluster is down for %u ms before it rewinds\n", m->outage_ms);

    struct cluster_options target = cluster_options_target(source);
    (void)fprintf(to, "the target of ");
    cluster_options_print(&target, to);
}
