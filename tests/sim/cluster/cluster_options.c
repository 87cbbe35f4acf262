/* Draws the options of a run from its seed. An option that can mask another is off in many runs. */
#include <string.h>

#include "common/base/check.h"
#include "proto/config/topic_configs.h"
#include "tests/sim/cluster/cluster.h"

static uint64_t pick(struct prng *prng, const uint64_t *of, uint32_t count)
{
    return of[prng_range(prng, 0, count - 1)];
}
#define PICK(prng, ...)                         \
    pick(prng, (const uint64_t[]){__VA_ARGS__}, \
         (uint32_t)(sizeof(const uint64_t[]){__VA_ARGS__} / sizeof(uint64_t)))

static uint32_t pick32(struct prng *prng, uint64_t min, uint64_t max)
{
    return (uint32_t)prng_range(prng, min, max);
}

static void draw_controller(struct cluster_options *o, struct prng *p)
{
    struct controller_options *c = &o->controller;
    controller_options_default(c);
    c->raft_heartbeat_ms = (uint32_t)PICK(p, 20, 50, 50, 100);
    c->election_timeout_min_ms = c->raft_heartbeat_ms * (uint32_t)PICK(p, 3, 6, 10);
    c->election_timeout_max_ms = c->election_timeout_min_ms * 2;
    c->broker_session_timeout_ms = (uint32_t)PICK(p, 600, 1500, 1500, 4000);
    c->hang_ms = (uint32_t)PICK(p, 600, 1500, 3000);
    c->snapshot_entries = PICK(p, 20, 100, 500, 20000);
    c->snapshot_bytes = PICK(p, 4096, 65536, 8u << 20);
    c->node.ring_bytes = RING_MIN_BYTES;
    c->return_wait_ms = 3000;
    struct prng slices = prng_from_seed(o->seed ^ 0x736c696365u);
    c->slice_records = (uint32_t)PICK(&slices, 1, 3, c->slice_records, c->slice_records);
    c->allocate_bytes = o->seed % 4 == 0 ? 0 : 8192;
    c->reserve_bytes = 0; /* A draw here would change every seed's run. */
}

static void draw_broker(struct cluster_options *o, struct prng *p)
{
    struct broker_options *b = &o->broker;
    broker_options_default(b);
    b->scrub_bytes_per_s = 0; /* A draw here would change every seed's run. */
    b->session_ms = o->controller.broker_session_timeout_ms;
    b->heartbeat_ms = b->session_ms / 5;
    b->lease_ms = b->session_ms * 2 / 3;
    b->replica_hang_ms = (uint32_t)PICK(p, 400, 1000, 1000, 3000);
    b->replica_lag_max_ms = (uint32_t)PICK(p, 1000, 5000, 30000);
    b->replica_fetch_wait_ms = b->replica_hang_ms / (uint32_t)PICK(p, 2, 4);
    b->replica_fetch_max_bytes = (uint32_t)PICK(p, 2000, 2000, 20000, 1 << 20);
    b->fetch_sessions_max = (uint32_t)PICK(p, 4, 1000, 1000);
    b->requests_in_flight_max = (uint32_t)PICK(p, 5, 64);
    b->auto_create_topics = false;
    b->stop_max_ms = 5000;
    if (o->seed % 3 == 0) b->own_syncs_max = 0;
    b->log_examples = UINT32_MAX; /* The report of a failure needs each line. */
    b->node.ring_bytes = RING_MIN_BYTES;
}

/* The initial cluster defaults, as in every broker's properties file. */
static void fill_seeds(struct cluster_options *o)
{
    struct broker_options *b = &o->broker;
    (void)snprintf(b->node.seeds[b->node.seed_count++], sizeof b->node.seeds[0],
                   "min.insync.replicas=%u", o->min_isr);
    (void)snprintf(b->node.seeds[b->node.seed_count++], sizeof b->node.seeds[0],
                   "log.segment.bytes=%u", o->segment_bytes);
}

static void draw_topics(struct cluster_options *o, struct prng *p)
{
    o->topic_count = pick32(p, 1, CLUSTER_TOPICS_MAX);
    for (uint32_t i = 0; i < o->topic_count; i++) {
        o->partition_count[i] = pick32(p, 1, 4);
        uint32_t rf = prng_chance(p, 3, 4) ? 3 : pick32(p, 1, CLUSTER_BROKERS_MAX);
        o->replication_factor[i] = rf < o->broker_count ? rf : o->broker_count;
        o->topic_min_isr[i] = prng_chance(p, 1, 2) ? 0 : pick32(p, 1, o->replication_factor[i]);
        o->topic_flushes[i] = prng_chance(p, 1, 6);
    }
}

void cluster_options_no_faults(struct cluster_options *o)
{
    o->fault_pause_ms = 0;
    o->world = sim_options_default(o->seed);
}

static void draw_faults(struct cluster_options *o, struct prng *p)
{
    o->fault_pause_ms = (uint32_t)PICK(p, 300, 1000, 2000, 4000, 8000);
    o->fault_length_ms = (uint32_t)PICK(p, 500, 2000, 5000, 10000);
    for (uint32_t k = 0; k < FAULT_DISK_FIRST; k++) {
        o->weights[k] = prng_chance(p, 1, 2) ? 0 : pick32(p, 1, 10);
    }
    /* One run in sixteen has no faults, so no fault can explain an anomaly. */
    if (prng_chance(p, 1, 16)) cluster_options_no_faults(o);
}

/* Chooses which hosts may lose power or a disk, and the topic settings that this requires. */
static void draw_power(struct cluster_options *o, struct prng *p)
{
    o->power = (enum power)PICK(p, POWER_STAYS, POWER_STAYS, POWER_ONE, POWER_ONE, POWER_ANY);
    if (o->fault_pause_ms == 0) o->power = POWER_STAYS;
    if (o->power == POWER_ONE && o->broker_count < 2) o->power = POWER_STAYS;
    if (o->power != POWER_ONE) o->weights[FAULT_power_cut] = o->weights[FAULT_wipe_broker] = 0;
    if (o->power != POWER_ONE) o->weights[FAULT_wipe_joining] = 0;
    if (o->power != POWER_ANY) o->weights[FAULT_power_cut_any] = 0;
    if (o->controller_count < 3) o->weights[FAULT_wipe_controller] = 0;
    if (o->power == POWER_ONE && o->min_isr < 2) o->min_isr = 2;
    for (uint32_t i = 0; i < o->topic_count; i++) {
        if (o->power == POWER_ANY) o->topic_flushes[i] = true;
        if (o->power != POWER_ONE) continue;
        if (o->replication_factor[i] < 2) o->replication_factor[i] = 2;
        if (o->topic_min_isr[i] == 1) o->topic_min_isr[i] = 2;
    }
}

void cluster_options_scrub(struct cluster_options *o, uint64_t interval_ms)
{
    o->broker.replica_cache_bytes = 0;
    o->broker.write_out_step = 0;
    o->broker.scrub_bytes_per_s = 1u << 20;
    o->broker.scrub_interval_ms = interval_ms;
}

/* A third of the runs have full disks, I/O errors and corruption. A separate generator leaves the
 * other runs unchanged. */
static void draw_disks(struct cluster_options *o)
{
    struct prng prng = prng_from_seed(o->seed ^ 0x6469736b73u);
    struct prng *p = &prng;
    o->log_dir_count = 1;
    bool has_any = prng_chance(p, 1, 3);
    if (!has_any || o->fault_pause_ms == 0) return;

    o->disk_pause_ms = (uint32_t)PICK(p, 1000, 3000, 8000);
    o->log_dir_count = (uint32_t)PICK(p, 1, 1, 2);
    for (uint32_t k = FAULT_DISK_FIRST; k < FAULT_DISK_END; k++) {
        o->weights[k] = prng_chance(p, 1, 2) ? 0 : pick32(p, 1, 10);
    }
    cluster_options_scrub(o, PICK(p, 1000, 5000));
}

/* One run in eight, and half of the fault-free runs, shut the cluster down periodically. This also
 * uses a separate generator. */
static void draw_shutdowns(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x73687574u);
    if (prng_chance(&p, 1, o->fault_pause_ms == 0 ? 2 : 8)) {
        o->shutdown_pause_ms = (uint32_t)PICK(&p, 10000, 20000, 40000);
    }
}

void cluster_options_slow_brokers(struct cluster_options *o)
{
    o->broker.session_ms = o->controller.broker_session_timeout_ms * 6;
    o->broker.heartbeat_ms = o->broker.session_ms / 4;
}

/* Applies to one run in sixteen, and to half of the fault-free runs. This also uses a separate
 * generator. */
static void draw_slow_brokers(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x74696d6573u);
    if (prng_chance(&p, 1, o->fault_pause_ms == 0 ? 2 : 16)) cluster_options_slow_brokers(o);
}

static void draw_offsets_topic(struct cluster_options *o, struct prng *p)
{
    struct groups_options *g = &o->broker.groups;
    g->topic_partitions = pick32(p, 1, 3);
    g->topic_replication = o->broker_count < 3 ? o->broker_count : 3;
    g->topic_segment_bytes = (uint32_t)PICK(p, 2000, 20000, 1 << 20);
}

/* Half of the runs have groups. Runs in which all disks may lose unflushed data have none, because
 * the offsets topic is not flushed. */
static void draw_groups(struct cluster_options *o, struct prng *p)
{
    if (prng_chance(p, 1, 2) || o->power == POWER_ANY) return;

    struct groups_options *g = &o->broker.groups;
    o->group_count = pick32(p, 1, 2);
    o->member_count = o->group_count * pick32(p, 1, 3);
    draw_offsets_topic(o, p);
    g->initial_delay_ms = (uint32_t)PICK(p, 0, 50, 500);
    g->session_min_ms = 100;
    g->commit_timeout_ms = (uint32_t)PICK(p, 500, 2000, 5000);
    g->consumer.session_ms = 1500;
    g->consumer.session_min_ms = 100;
    g->consumer.heartbeat_ms = 300;
    g->consumer.heartbeat_min_ms = 100;
    struct prng protocols = prng_from_seed(o->seed ^ 0x6b69702d383438u);
    o->consumer_groups = (uint32_t)prng_range(&protocols, 0, 3);
    g->consumer.assignors[0] = (uint32_t)prng_range(&protocols, 0, 1);
    o->mixed_groups = (uint32_t)prng_range(&protocols, 0, 3);
    g->consumer.assignors[1] = 1 - g->consumer.assignors[0];
}

void cluster_options_streams(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x73747265616d73u);
    struct streams_options *s = &o->broker.streams;
    o->has_streams_groups = true;
    o->consumer_groups = 3;
    o->mixed_groups = 0;
    s->session_ms = (struct group_default){1500, 100, 60000};
    s->heartbeat_ms = (struct group_default){300, 100, 15000};
    s->standby_count.value = pick32(&p, 0, 2);
    s->initial_delay_ms = o->broker.groups.initial_delay_ms;
}

/* For the topics that the admin client does not create. */
static void flush_all_topics(struct broker_options *b)
{
    (void)snprintf(b->node.seeds[b->node.seed_count++], sizeof b->node.seeds[0],
                   "log.flush.interval.messages=1");
}

static void add_seed(struct broker_options *b, const char *key, uint64_t value)
{
    (void)snprintf(b->node.seeds[b->node.seed_count++], sizeof b->node.seeds[0], "%s=%llu", key,
                   (unsigned long long)value);
}

void cluster_options_balancer(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x62616c616e6365u);
    o->broker_count = CLUSTER_BROKERS_MAX;
    o->first_broker_count = o->broker.groups.topic_replication = 3;
    for (uint32_t i = 0; i < o->topic_count; i++) {
        o->partition_count[i] = pick32(&p, 2, 6);
        o->replication_factor[i] = 3;
    }
    if (o->admin_pause_ms > 0) o->admin_pause_ms = (uint32_t)PICK(&p, 2000, 5000);
    if (o->fault_pause_ms > 0) o->fault_pause_ms = (uint32_t)PICK(&p, 1500, 4000, 8000);
    o->fault_length_ms = (uint32_t)PICK(&p, 5000, 15000);
    o->weights[FAULT_kill_broker] += 10;
    o->weights[FAULT_wall_jump] = 0; /* The oracles read the times of decisions. */

    add_seed(&o->broker, BALANCER_INTERVAL, PICK(&p, 200, 500));
    add_seed(&o->broker, BALANCER_HEAL_DELAY, PICK(&p, 1000, 2000, 4000));
    add_seed(&o->broker, BALANCER_MOVES_MAX, PICK(&p, 1, 3, 50));
    add_seed(&o->broker, BALANCER_RATE, PICK(&p, 50000, 200000, 50000000));
    add_seed(&o->broker, BALANCER_USER_HOLD, 0);
}

bool cluster_options_draws_transactions(uint64_t seed)
{
    return seed % 3 == 0;
}

void cluster_options_transactions(struct cluster_options *o)
{
    struct prng prng = prng_from_seed(o->seed ^ 0x74786e73u);
    struct prng *p = &prng;
    struct broker_options *b = &o->broker;
    o->txn_id_count = pick32(p, 2, CLUSTER_TXN_IDS_MAX);
    o->txn_producer_count = o->txn_id_count + pick32(p, 0, 1);
    o->producer_count = pick32(p, 1, 2);
    o->shard_count = (uint32_t)PICK(p, 1, 1, 2, 2, 3);
    if (o->topic_count > 2) o->topic_count = 2; /* So that transactions share partitions. */
    o->delays_calls = prng_chance(p, 1, 2) && o->fault_pause_ms > 0;
    if (o->group_count == 0) draw_offsets_topic(o, p);

    struct transactions_options *t = &b->transactions;
    t->topic_partitions = pick32(p, 1, 3);
    t->topic_replication = b->groups.topic_replication;
    t->topic_min_isr = t->topic_replication < 2 ? 1 : 2;
    t->topic_segment_bytes = (uint32_t)PICK(p, 2000, 20000, 1 << 20);
    t->timeout_max_ms = (uint32_t)PICK(p, 3000, 6000, 12000);
    t->id_expiry_ms = (uint32_t)PICK(p, 3000, 8000, t->id_expiry_ms, t->id_expiry_ms);
    t->epoch_max = (int16_t)PICK(p, 4, 20, (uint64_t)t->epoch_max);

    o->topic_compacts[o->topic_count - 1] = prng_chance(p, 1, 2);
    o->delete_retention_ms = (uint32_t)PICK(p, 1000, 5000, 86400000);
    b->cleaner_backoff_ms = PICK(p, 1000, 5000, 15000);
    o->keeps_followers = prng_chance(p, 1, 3);
    if (o->power == POWER_ANY) flush_all_topics(b);
}

bool cluster_options_draws_security(uint64_t seed)
{
    struct prng p = prng_from_seed(seed ^ 0x7365637572u);
    return prng_chance(&p, 1, 5);
}

void cluster_options_security(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x61636c73u);
    o->access_pause_ms = (uint32_t)PICK(&p, 100, 300, 1000);
    o->staleness_max_ms = o->controller.broker_session_timeout_ms * (uint32_t)PICK(&p, 1, 2, 4) / 2;
    if (o->txn_id_count > 0) return;

    if (o->group_count == 0) draw_offsets_topic(o, &p);
    if (o->power == POWER_ANY) flush_all_topics(&o->broker);
}

static struct share_group_options draw_share_group(const struct cluster_options *o, struct prng *p)
{
    static const char *const resets[] = {"earliest", "earliest", "latest", "by_duration:P365D"};
    struct share_group_options g = {.offset_reset = resets[prng_range(p, 0, 3)]};
    g.delivery_limit = (uint32_t)PICK(p, 2, 3, 5);
    g.backoff_ms = (uint32_t)PICK(p, 0, 0, 50, 400);
    g.backoff_max_ms = g.backoff_ms * (uint32_t)PICK(p, 1, 3, 100);
    g.reads_committed = prng_chance(p, 3, 4) && o->txn_id_count > 0;
    g.has_dead_letters = prng_chance(p, 3, 4);
    g.copies_records = prng_chance(p, 1, 2);
    return g;
}

static void draw_share_broker(struct cluster_options *o, struct prng *p)
{
    struct share_options *s = &o->broker.share;
    s->session_ms = (struct group_default){(uint32_t)PICK(p, 1500, 4000), 1000, 60000};
    s->heartbeat_ms = (struct group_default){400, 100, 15000};
    s->lock_ms = (struct group_default){(uint32_t)PICK(p, 1000, 2000, 5000), 1000, 60000};
    s->locks_max = (struct group_default){(uint32_t)PICK(p, 20, 100, 2000), 10, 4000};
    /* A session that is never removed then blocks a member. */
    if (prng_chance(p, 1, 3)) s->sessions_max = 2 * o->share_member_count + 2;
    s->topic.partitions = pick32(p, 1, 3);
    s->topic.replication = o->broker.groups.topic_replication;
    s->topic.min_isr = s->topic.replication < 2 ? 1 : 2;
    s->topic.segment_bytes = (uint32_t)PICK(p, 10000, 50000, 1 << 20);
    s->dead_letters.creates_topics = prng_chance(p, 1, 4);
    add_seed(&o->broker, "default.replication.factor", s->topic.replication);
}

void cluster_options_share(struct cluster_options *o)
{
    struct prng prng = prng_from_seed(o->seed ^ 0x7368617265u);
    struct prng *p = &prng;
    struct broker_options *b = &o->broker;
    bool has_internal_topics = o->txn_id_count > 0 || o->access_pause_ms > 0;
    if (!has_internal_topics && o->group_count == 0) draw_offsets_topic(o, p);
    if (!has_internal_topics && o->power == POWER_ANY) flush_all_topics(b);
    o->group_count = o->member_count = 0;
    o->producer_count = pick32(p, 1, 2);
    o->consumer_count = 0;
    if (o->topic_count > 2) o->topic_count = 2;
    o->duration_ms /= 2;
    o->acked_min /= 4;

    o->share_group_count = (uint32_t)PICK(p, 1, 1, 2);
    o->share_member_count = o->share_group_count * pick32(p, 1, 2) + 1;
    o->share_admin_pause_ms = (uint32_t)PICK(p, 0, 2000, 5000);
    for (uint32_t i = 0; i < o->share_group_count; i++) o->share_groups[i] = draw_share_group(o, p);
    draw_share_broker(o, p);

    if (o->txn_id_count == 0) {
        o->topic_compacts[o->topic_count - 1] = prng_chance(p, 1, 3);
        o->delete_retention_ms = 5000;
        b->cleaner_backoff_ms = PICK(p, 1000, 5000);
    }
    if (!o->topic_compacts[0] && prng_chance(p, 1, 4)) {
        o->retention_bytes = (uint32_t)PICK(p, 2000, 10000);
        b->retention_first_ms = b->retention_check_ms = 1000;
    }
}

static void draw_tier_broker(struct broker_options *b, struct prng *p)
{
    struct tier_options *t = &b->tier;
    t->reader_threads = (uint32_t)PICK(p, 1, 4, 10);
    t->copier_threads = (uint32_t)PICK(p, 2, 4, 10);
    t->task_interval_ms = (uint32_t)PICK(p, 200, 1000);
    t->fetch_wait_ms = (uint32_t)PICK(p, 100, 500);
    t->lookup_timeout_ms = 2000;
    t->follows_from_tier_end = prng_chance(p, 1, 3);
    t->backup_interval_ms = 10000;
    t->object_bytes = (uint32_t)PICK(p, 1500, 5000, 1 << 20);
    t->part_bytes = (uint32_t)PICK(p, 700, 2000, 1 << 20);
    t->block_bytes = (uint32_t)PICK(p, 1, 500, 4000);
    t->page_entries = (uint32_t)PICK(p, 2, 5, 512);
    t->read_bytes = t->block_bytes + (uint32_t)PICK(p, 500, 4000, 100000);
    t->sweep_interval_ms = 10000;
    if (prng_chance(p, 1, 6)) t->copy_bytes_per_s = t->fetch_bytes_per_s = 30000;
    b->memory.limits[MEMORY_REMOTE_CACHE] = PICK(p, 10000, 20000, 200000, 64 << 20);
    b->memory.limits[MEMORY_UPLOADS] = PICK(p, 20000, 64 << 20);
    b->retention_first_ms = b->retention_check_ms = 1000;
}

static void draw_store_faults(struct tier_run_options *t, struct prng *p)
{
    t->faults = (struct sim_s3_faults){.late_max_ms = 8000};
    t->faults.delay_max_ms = (uint32_t)PICK(p, 5, 50, 300);
    t->faults.slow_ppm = (uint32_t)PICK(p, 0, 20000);
    t->faults.error_ppm = (uint32_t)PICK(p, 0, 20000, 100000);
    t->faults.lost_response_ppm = (uint32_t)PICK(p, 0, 10000, 50000);
    t->faults.late_ppm = (uint32_t)PICK(p, 0, 10000, 50000);
    t->outage_pause_ms = (uint32_t)PICK(p, 0, 5000, 15000);
    t->damages_objects = prng_chance(p, 1, 4);
}

static void add_tier_seeds(struct cluster_options *o, struct prng *p)
{
    struct node_options *node = &o->broker.node;
    const struct tier_run_options *t = &o->tier;
    const struct {
        const char *key;
        int64_t value;
    } seeds[] = {{"log.local.retention.bytes", t->local_retention_bytes},
                 {"log.local.retention.ms", t->local_retention_ms},
                 {"log.remote.upload.interval.ms", t->upload_interval_ms},
                 {"log.segment.delete.delay.ms", (int64_t)PICK(p, 0, 1000, 5000)}};
    for (size_t i = 0; i < sizeof seeds / sizeof seeds[0]; i++) {
        (void)snprintf(node->seeds[node->seed_count++], sizeof node->seeds[0], "%s=%lld",
                       seeds[i].key, (long long)seeds[i].value);
    }
    (void)snprintf(node->seeds[node->seed_count++], sizeof node->seeds[0],
                   "log.remote.storage.enable=true");
    for (uint32_t i = 0; i < node->seed_count; i++) {
        if (strncmp(node->seeds[i], "log.segment.bytes=", 18) != 0) continue;
        (void)snprintf(node->seeds[i], sizeof node->seeds[0], "log.segment.bytes=%u",
                       o->segment_bytes);
    }
}

void cluster_options_tiered(struct cluster_options *o)
{
    struct prng prng = prng_from_seed(o->seed ^ 0x74696572u);
    struct prng *p = &prng;
    struct tier_run_options *t = &o->tier;
    bool has_share = o->share_group_count > 0;
    *t = (struct tier_run_options){.is_on = true, .faults.delay_max_ms = 10};
    draw_tier_broker(&o->broker, p);
    if (o->fault_pause_ms > 0) draw_store_faults(t, p);
    if (!has_share) o->duration_ms /= 2;
    if (o->topic_count > 2) o->topic_count = 2;
    o->segment_bytes = (uint32_t)PICK(p, 1000, 2000, 6000);

    bool is_by_time = prng_chance(p, 1, 3);
    t->local_retention_bytes = is_by_time ? -2 : (int64_t)PICK(p, 1, 1, 2000);
    t->local_retention_ms = is_by_time ? (int64_t)PICK(p, 1, 1000, 4000) : -2;
    t->upload_interval_ms = prng_chance(p, 1, 4) ? -1 : (int64_t)PICK(p, 1000, 3000);
    t->timeout_ms = (uint32_t)PICK(p, 500, 2000);
    t->page_keys = (uint32_t)PICK(p, 3, 1000);
    t->switch_pause_ms = (uint32_t)PICK(p, 0, 0, 2000, 8000);
    t->has_tombstones = !has_share;
    t->converges_in_outage = prng_chance(p, 1, 2);
    t->elects_unclean = prng_chance(p, 1, 3) && !has_share && o->first_broker_count == 0;
    if (t->elects_unclean) t->switch_pause_ms = 0;
    if (t->elects_unclean && t->upload_interval_ms < 0) t->upload_interval_ms = 1000;
    if (!has_share && o->txn_id_count == 0) {
        o->topic_compacts[o->topic_count - 1] = prng_chance(p, 1, 2 + (o->topic_count == 1) * 2);
        o->delete_retention_ms = (uint32_t)PICK(p, 1, 1000, 5000);
        o->broker.cleaner_backoff_ms = PICK(p, 1000, 5000);
    }
    uint64_t retention = has_share || o->topic_compacts[0] ? 0 : PICK(p, 0, 0, 1, 2);
    if (t->elects_unclean) retention = 0;
    if (retention == 1) o->retention_bytes = (uint32_t)PICK(p, 5000, 20000);
    if (retention == 2) t->retention_ms = (int64_t)PICK(p, 5000, 15000);
    add_tier_seeds(o, p);
    t->restores = prng_chance(p, 1, 2) && o->first_broker_count == 0;
    /* A corruption is known by the path of its file. */
    t->moves_dirs = prng_chance(p, 1, 3) && o->weights[FAULT_corruption] == 0;
    if (t->moves_dirs) o->log_dir_count = 2;
}

/* After a rewind, the rules for group offsets compare the clocks of two nodes. */
static void draw_mirror_faults(struct cluster_options *o, struct prng *p)
{
    struct mirror_run_options *m = &o->mirror;
    if (prng_chance(p, 3, 4)) o->world.wall_skew_max_ms = o->weights[FAULT_wall_jump] = 0;
    if (o->fault_pause_ms == 0) return;

    if (o->fault_pause_ms < 1000) o->fault_pause_ms = 1000;
    if (o->fault_length_ms > 5000) o->fault_length_ms = 5000;
    m->link_pause_ms = (uint32_t)PICK(p, 0, 1000, 4000);
    m->elects_unclean = o->broker_count > 1 && prng_chance(p, 1, 3);
    m->settles |= m->elects_unclean;
}

void cluster_options_mirror(struct cluster_options *o)
{
    struct prng prng = prng_from_seed(o->seed ^ 0x6d6972726f72u);
    struct prng *p = &prng;
    struct broker_options *b = &o->broker;
    struct mirror_run_options *m = &o->mirror;
    *m = (struct mirror_run_options){.is_on = true};
    m->settles = prng_chance(p, 1, 3);
    m->fails_over = prng_chance(p, 3, 5);
    m->reverses = prng_chance(p, 2, 3);
    m->delay_ms = (uint32_t)PICK(p, 0, 2000, 8000);
    m->sync_interval_ms = (uint32_t)PICK(p, 200, 1000, 5000);
    m->rate_bytes = (uint32_t)PICK(p, 0, 0, 0, 100000);
    m->operator_pause_ms = (uint32_t)PICK(p, 0, 1000, 3000);
    draw_mirror_faults(o, p);
    m->rolls_back = m->fails_over && prng_chance(p, 1, 3);
    if (m->rolls_back) m->reverses = false;

    o->duration_ms = 20000;
    o->acked_min = 0;
    o->consumer_count = 1;
    if (o->producer_count > 2) o->producer_count = 2;
    if (o->topic_count > 2) o->topic_count = 2;
    if (o->controller_count > 3) o->controller_count = 3;
    if (o->admin_pause_ms > 0) o->admin_pause_ms = (uint32_t)PICK(p, 200, 500, 2000);
    if (o->txn_id_count == 0) {
        if (o->group_count == 0) draw_offsets_topic(o, p);
        if (o->power == POWER_ANY) flush_all_topics(b);
        o->topic_compacts[o->topic_count - 1] = prng_chance(p, 1, 2);
        o->delete_retention_ms = 5000;
    }
    b->cleaner_backoff_ms = PICK(p, 500, 3000);
    if (o->topic_compacts[0] || prng_chance(p, 2, 3)) return;

    o->retention_bytes = (uint32_t)PICK(p, 2000, 10000);
    b->retention_first_ms = b->retention_check_ms = 1000;
}

struct cluster_options cluster_options_target(const struct cluster_options *source)
{
    struct prng p = prng_from_seed(source->seed ^ 0x746172676574u);
    struct cluster_options o = *source;
    (void)snprintf(o.prefix, sizeof o.prefix, "b.");
    o.salt = 100000;
    o.mirror.is_target = true;
    o.shard_count = (uint32_t)PICK(&p, 1, 2);
    o.group_count = o.member_count = 0;
    return o;
}

void cluster_options_bulk(struct cluster_options *o, bool is_on)
{
    struct prng p = prng_from_seed(o->seed ^ 0x62756c6bu);
    o->broker.bulk_bytes = is_on ? (uint32_t)PICK(&p, 500, 2000, 8000) : 0;
    o->broker.dirty_bytes_target = is_on ? 0 : -1;
    if (is_on) o->broker.write_out_step = 0;
}

void cluster_options_racks(struct cluster_options *o, bool is_on)
{
    struct prng p = prng_from_seed(o->seed ^ 0x7261636bu);
    o->rack_count = is_on ? (uint32_t)PICK(&p, 2, 3, 3) : 0;
    o->without_selector = prng_chance(&p, 1, 4) ? (int32_t)pick32(&p, 1, o->broker_count) : 0;
}

/* Clients often wait for the memory of requests and responses. */
static void limit_memory(struct broker_options *b, uint64_t bytes)
{
    b->queued_request_max_bytes = b->memory.limits[MEMORY_RESPONSES] = bytes;
    b->memory.limits[MEMORY_REPLICATION] = b->memory.limits[MEMORY_PRODUCERS] = bytes;
}

struct cluster_options cluster_options_draw(uint64_t seed)
{
    struct cluster_options o = {.seed = seed};
    struct prng prng = prng_from_seed(seed ^ 0x636c7573746572u);
    struct prng *p = &prng;
    o.world = sim_options_draw(seed);
    o.controller_count = (uint32_t)PICK(p, 3, 3, 3, 3, 1, 5);
    o.broker_count = (uint32_t)PICK(p, 3, 3, 3, 3, 3, 1, 2, 4, 5);
    o.shard_count = (uint32_t)PICK(p, 1, 1, 2);
    draw_controller(&o, p);
    draw_broker(&o, p);
    o.min_isr = prng_chance(p, 2, 3) ? 2 : pick32(p, 1, o.broker_count);
    o.segment_bytes = (uint32_t)PICK(p, 2000, 10000, 100000, 1 << 30);
    draw_topics(&o, p);
    o.producer_count = pick32(p, 2, 5);
    o.consumer_count = pick32(p, 1, 2);
    o.admin_pause_ms = (uint32_t)PICK(p, 0, 500, 2000, 5000);
    draw_faults(&o, p);
    draw_power(&o, p);
    fill_seeds(&o);
    draw_groups(&o, p);
    draw_disks(&o);
    draw_shutdowns(&o);
    draw_slow_brokers(&o);
    cluster_options_bulk(&o, seed % 4 == 1);
    cluster_options_racks(&o, seed / 4 % 4 == 2);
    /* A long replica.fetch.wait.max.ms must not make idle followers look hung. */
    if (seed % 16 == 14) o.broker.replica_fetch_wait_ms = o.broker.replica_hang_ms * 5;
    if (seed % 5 == 3) o.broker.producers_max = 1 + (uint32_t)(seed / 5 % 2);
    /* Some requests of each connection are validated in jobs. */
    if (seed % 3 == 2) o.broker.validate_inline_bytes = 100u << (seed / 3 % 4);
    if (seed % 7 == 4) limit_memory(&o.broker, 2000u << (seed / 7 % 4));
    o.duration_ms = 60 * 1000;
    o.duration_max_ms = 240 * 1000;
    o.acked_min = 1000;
    o.has_reader = true;
    return o;
}

static void print_transactions(const struct cluster_options *o, FILE *to)
{
    const struct transactions_options *t = &o->broker.transactions;
    (void)fprintf(to,
                  "transactional IDs: %u, expire after %u ms, epochs <= %d, %u partitions, "
                  "segments of %u bytes\n",
                  o->txn_id_count, t->id_expiry_ms, t->epoch_max, t->topic_partitions,
                  t->topic_segment_bytes);
}

static void print_racks(const struct cluster_options *o, FILE *to)
{
    (void)fprintf(to, "racks: %u; broker without the selector (0: none): %d\n", o->rack_count,
                  o->without_selector);
}

static void print_share(const struct cluster_options *o, FILE *to)
{
    const struct share_options *s = &o->broker.share;
    (void)fprintf(to,
                  "share: %u members, session %u ms, lock %u ms, <= %u locks, <= %u sessions, %u "
                  "state partitions, an admin each %u ms, retention %u bytes%s\n",
                  o->share_member_count, s->session_ms.value, s->lock_ms.value, s->locks_max.value,
                  s->sessions_max, s->topic.partitions, o->share_admin_pause_ms, o->retention_bytes,
                  s->dead_letters.creates_topics ? ", brokers create dead-letter topics" : "");
    for (uint32_t i = 0; i < o->share_group_count; i++) {
        const struct share_group_options *g = &o->share_groups[i];
        (void)fprintf(to, "s%u: %s, <= %u deliveries, backoff %u-%u ms%s%s%s\n", i, g->offset_reset,
                      g->delivery_limit, g->backoff_ms, g->backoff_max_ms,
                      g->reads_committed ? ", read_committed" : "",
                      g->has_dead_letters ? ", dead letters" : "",
                      g->has_dead_letters && g->copies_records ? " with copies" : "");
    }
}

static void print_tiers(const struct cluster_options *o, FILE *to)
{
    const struct tier_run_options *t = &o->tier;
    const struct tier_options *b = &o->broker.tier;
    (void)fprintf(
        to,
        "tiers: local retention %lld bytes, %lld ms; of t0 %u bytes, %lld ms; uploads "
        "each %lld ms or %u bytes, parts %u, blocks %u, pages %u; a switch each %u ms%s\n",
        (long long)t->local_retention_bytes, (long long)t->local_retention_ms, o->retention_bytes,
        (long long)t->retention_ms, (long long)t->upload_interval_ms, b->object_bytes,
        b->part_bytes, b->block_bytes, b->page_entries, t->switch_pause_ms,
        b->follows_from_tier_end ? "; followers begin at the tier end" : "");
    (void)fprintf(to,
                  "store: <= %u ms, timeout %u ms; ppm: errors %u, lost responses %u, late %u; an "
                  "outage each %u ms%s%s\n",
                  t->faults.delay_max_ms, t->timeout_ms, t->faults.error_ppm,
                  t->faults.lost_response_ppm, t->faults.late_ppm, t->outage_pause_ms,
                  t->damages_objects ? "; damaged objects" : "",
                  t->converges_in_outage ? "; down after the faults" : "");
}

static void print_mirror(const struct mirror_run_options *m, FILE *to)
{
    (void)fprintf(to,
                  "mirror: after %u ms, a round each %u ms, %u bytes/s, a fault of the link each "
                  "%u ms, an operator each %u ms%s%s; %s%s\n",
                  m->delay_ms, m->sync_interval_ms, m->rate_bytes, m->link_pause_ms,
                  m->operator_pause_ms, m->elects_unclean ? ", an unclean election" : "",
                  m->settles ? ", catches up" : "", m->fails_over ? "failover" : "promotion",
                  m->reverses     ? ", reversal"
                  : m->rolls_back ? ", rollback"
                                  : "");
}

static void print_faults(const struct cluster_options *o, FILE *to)
{
    if (o->disk_pause_ms > 0) {
        (void)fprintf(to, "disks: a fault each %u ms, %u log.dirs\n", o->disk_pause_ms,
                      o->log_dir_count);
    }
    if (o->shutdown_pause_ms > 0) {
        (void)fprintf(to, "shutdowns: each %u ms\n", o->shutdown_pause_ms);
    }
    (void)fprintf(to, "faults: each %u ms, <= %u ms;", o->fault_pause_ms, o->fault_length_ms);
    for (uint32_t k = 0; k < FAULT_KIND_COUNT && o->fault_pause_ms > 0; k++) {
        if (o->weights[k] > 0)
            (void)fprintf(to, " %s %u", fault_name((enum fault_kind)k), o->weights[k]);
    }
    (void)fprintf(to, "\n");
}

void cluster_options_print(const struct cluster_options *o, FILE *to)
{
    (void)fprintf(to, "seed %llu: %u controllers, %u brokers, %u shards each\n",
                  (unsigned long long)o->seed, o->controller_count, o->broker_count,
                  o->shard_count);
    sim_options_print(&o->world, to);
    const struct controller_options *c = &o->controller;
    (void)fprintf(to,
                  "controllers: heartbeat %u ms, election %u-%u ms, broker session %u ms, hang %u "
                  "ms, snapshot after %llu entries or %llu bytes, slices of %u\n",
                  c->raft_heartbeat_ms, c->election_timeout_min_ms, c->election_timeout_max_ms,
                  c->broker_session_timeout_ms, c->hang_ms, (unsigned long long)c->snapshot_entries,
                  (unsigned long long)c->snapshot_bytes, c->slice_records);
    const struct broker_options *b = &o->broker;
    (void)fprintf(
        to,
        "brokers: heartbeat %u ms, lease %u ms, replica hang %u ms, lag %u ms, fetch wait "
        "%u ms, fetch %u bytes, %u fetch sessions, %u requests in flight\n",
        b->heartbeat_ms, b->lease_ms, b->replica_hang_ms, b->replica_lag_max_ms,
        b->replica_fetch_wait_ms, b->replica_fetch_max_bytes, b->fetch_sessions_max,
        b->requests_in_flight_max);
    (void)fprintf(to, "topics: min.insync.replicas %u, segments of %u bytes", o->min_isr,
                  o->segment_bytes);
    for (uint32_t i = 0; i < o->topic_count; i++) {
        (void)fprintf(to, "; t%u: %u partitions x %u", i, o->partition_count[i],
                      o->replication_factor[i]);
        if (o->topic_min_isr[i] != 0) (void)fprintf(to, ", min %u", o->topic_min_isr[i]);
        if (o->topic_flushes[i]) (void)fprintf(to, ", flushed");
        if (o->topic_compacts[i]) (void)fprintf(to, ", compacted");
    }
    (void)fprintf(to, "\nclients: %u producers, %u consumers, an admin each %u ms\n",
                  o->producer_count, o->consumer_count, o->admin_pause_ms);
    if (o->group_count > 0) {
        (void)fprintf(to,
                      "groups: %u (consumer protocol: %x, of both: %x) of %u members together, "
                      "initial delay %u ms, %u partitions, "
                      "segments of %u bytes, commits time out after %u ms\n",
                      o->group_count, o->consumer_groups, o->consumer_groups & o->mixed_groups,
                      o->member_count, b->groups.initial_delay_ms, b->groups.topic_partitions,
                      b->groups.topic_segment_bytes, b->groups.commit_timeout_ms);
    }
    if (o->rack_count > 0) print_racks(o, to);
    if (o->txn_id_count > 0) print_transactions(o, to);
    if (o->share_group_count > 0) print_share(o, to);
    if (o->tier.is_on) print_tiers(o, to);
    if (o->mirror.is_on) print_mirror(&o->mirror, to);
    if (o->access_pause_ms > 0) {
        (void)fprintf(to, "security: a change each %u ms, staleness <= %u ms\n", o->access_pause_ms,
                      o->staleness_max_ms);
    }
    print_faults(o, to);
}
