/* A bit flips in a closed segment of one, several or all replicas of a partition. The brokers fetch
 * the batch again if they can. Otherwise the operator runs `jackdaw log repair`. */
#include <inttypes.h>

#include "broker/partition/state/types.h"
#include "common/base/check.h"
#include "tests/sim/cluster/disk_log.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/mistakes/mistake.h"

#define SCRUB_INTERVAL_MS 3000
#define PATIENCE_MAX_MS 10000
#define DIR_SIZE 160

struct flipped_bits {
    struct uuid topic_id;
    char topic[32];
    int32_t number;
    uint64_t next_us[2]; /* Of the operator's next look at the cluster, and at its copy. */
};

/* ---- The logs. ---- */

struct scan {
    struct disk_log log;
    char dir[DIR_SIZE];
    bool is_corrupt;
    /* The last batch of records at or below `wanted`. */
    int64_t wanted;
    int64_t segment;
    uint64_t at;
    size_t size;
    int64_t base_offset;
};

static bool visit_batch(void *scan, struct slice batch, const struct record_batch_header *header)
{
    struct scan *x = scan;
    x->is_corrupt |= kafka_batch_check_crc(batch) != BATCH_OK;
    if (header->base_offset > x->wanted || batch_is_control(header) || header->record_count == 0)
        return true;

    x->segment = x->log.segment;
    x->at = x->log.at - batch.size;
    x->size = batch.size;
    x->base_offset = header->base_offset;
    return true;
}

static struct scan scan_replica(const struct mistake *m, int32_t id, int64_t wanted)
{
    const struct flipped_bits *s = m->state;
    struct cluster_node *n = &m->run->cluster.brokers[id - 1];
    struct scan x = {.wanted = wanted};
    cluster_directory(n, s->topic, s->topic_id, s->number, x.dir, sizeof x.dir);
    (void)disk_log_read(&x.log, sim_node_fs(n->node), x.dir, INT64_MAX, visit_batch, &x);
    return x;
}

/* ---- The fault. ---- */

/* The bit is in the records, so that the ledger still finds the later batches. */
static bool flip(struct mistake *m, int32_t id, int64_t offset)
{
    const struct flipped_bits *s = m->state;
    struct cluster *c = &m->run->cluster;
    struct cluster_node *n = &c->brokers[id - 1];
    if (n->busy > 0) return false;
    struct scan x = scan_replica(m, id, offset);
    if (x.size == 0 || x.segment == x.log.segment || x.is_corrupt) return false;

    char path[DIR_SIZE + 32];
    (void)snprintf(path, sizeof path, "%s/%020" PRId64 ".log", x.dir, x.segment);
    ledger_before_flip(ledger_log(c, s->topic_id, s->topic, s->number), x.base_offset);
    uint64_t at = x.at + prng_range(&m->prng, BATCH_HEADER_SIZE, x.size - 1);
    CHECK(sim_disk_flip(n->node, path, at, (uint32_t)prng_range(&m->prng, 0, 7)) == 0);
    if (n->broker.options.scrub_bytes_per_s == 0) sim_node_kill(n->node);
    return true;
}

static bool flip_bits(struct mistake *m)
{
    struct flipped_bits *s = m->state;
    struct cluster *c = &m->run->cluster;
    const struct meta_topic *t = mistake_draw_partition(m, &s->number);
    if (t == NULL || t->partitions[s->number].leader == META_NOBODY) return false;

    s->topic_id = t->id;
    (void)snprintf(s->topic, sizeof s->topic, "%.31s", t->name);
    struct meta_partition state = t->partitions[s->number];
    const struct partition *p = cluster_replica(&c->brokers[state.leader - 1], t->id, s->number);
    if (p == NULL || p->replica.high_watermark <= p->replica.log_start) return false;

    /* A broker takes this at its next start. */
    if (c->options.broker.scrub_bytes_per_s == 0)
        cluster_options_scrub(&c->options, SCRUB_INTERVAL_MS);
    uint64_t low = (uint64_t)p->replica.log_start, high = (uint64_t)p->replica.high_watermark - 1;
    int64_t offset = (int64_t)prng_range(&m->prng, low, high);
    bool is_everywhere = prng_chance(&m->prng, 1, 2), has_any = false;
    for (uint32_t i = 0; i < state.replicas.count; i++) {
        if (is_everywhere || prng_chance(&m->prng, 1, 2))
            has_any |= flip(m, state.replicas.ids[i], offset);
        if (prng_chance(&m->prng, 1, 4)) offset = (int64_t)prng_range(&m->prng, low, high);
    }
    return has_any;
}

/* ---- The remedy. ---- */

static void repair(struct mistake *m, int32_t id)
{
    const struct flipped_bits *s = m->state;
    struct scan x = scan_replica(m, id, -1);
    remedy_repair_log(m, &m->run->cluster.brokers[id - 1], x.dir, s->topic);
}

static const char *remedy_corruption(struct mistake *m)
{
    struct flipped_bits *s = m->state;
    const struct meta_partition *p =
        meta_partition_find(&m->run->oracles.committed_image, s->topic_id, s->number);
    int32_t corrupt = META_NOBODY;
    bool has_valid = false, is_relied_on = false;
    for (uint32_t i = 0; p != NULL && i < p->replicas.count; i++) {
        int32_t id = p->replicas.ids[i];
        bool is_corrupt = scan_replica(m, id, -1).is_corrupt, is_in_sync = id_set_has(&p->isr, id);
        has_valid |= !is_corrupt && is_in_sync;
        if (!is_corrupt || is_relied_on) continue;
        corrupt = id;
        is_relied_on = is_in_sync || id_set_has(&p->elr, id);
    }
    uint64_t now_us = sim_now_us(m->run->cluster.sim);
    uint64_t *next_us = &s->next_us[mistake_is_in_copy(m)];
    bool is_due = *next_us != 0 && now_us >= *next_us;
    if (is_due || *next_us == 0)
        *next_us = now_us + prng_range(&m->prng, 1, PATIENCE_MAX_MS) * 1000;
    /* With a valid replica in sync, the manual promises an automatic repair. */
    if (is_due && corrupt != META_NOBODY && !has_valid) repair(m, corrupt);

    const char *left = remedy_recover_partitions(m);
    return corrupt != META_NOBODY ? "a replica is corrupt" : left;
}

const struct mistake_type mistake_flipped_bits = {.state_size = sizeof(struct flipped_bits),
                                                  .make = flip_bits,
                                                  .remedy = remedy_corruption,
                                                  .is_inherited = true};
