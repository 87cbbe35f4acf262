#include "tests/sim/oracles/full_disk.h"

#include "common/base/check.h"
#include "proto/config/topic_configs.h"

#define UNLIMITED_BYTES (1ull << 40)

/* True if another replica can lead, with enough in-sync replicas besides broker `id`. */
static bool can_fail_over(const struct meta_image *image, const struct meta_topic *t,
                          const struct meta_partition *p, int32_t id)
{
    uint32_t others = 0;
    bool may_lead = false;
    for (uint32_t i = 0; i < p->isr.count; i++) {
        if (p->isr.ids[i] == id) continue;
        others++;
        may_lead = may_lead || !broker_is_drained(image, p->isr.ids[i]);
    }
    return may_lead && others >= topic_min_isr(image, t->name, p->replicas.count);
}

/* Marks and counts the partitions that must progress if that broker's disk is full. */
static uint32_t mark(struct full_disk *x, const struct meta_image *image, int32_t id)
{
    x->part_count = 0;
    for (uint32_t part = 0; part < x->history->part_count; part++) {
        const struct part_info *note = &x->history->parts[part];
        const struct topic_info *topic = &x->history->topics[note->topic];
        const struct meta_topic *t = meta_topic_by_id(image, topic->id);
        /* Temporary topics get no records in the quiet phase. */
        if (t == NULL || topic_is_internal(topic) || topic->name[0] == 'v') continue;
        const struct meta_partition *p = &t->partitions[note->number];
        if (p->leader != id || !can_fail_over(image, t, p, id)) continue;
        CHECK(x->part_count < FULL_DISK_PARTS_MAX);
        x->parts[x->part_count++] = (struct full_disk_part){part, note->committed_end};
    }
    return x->part_count;
}

bool full_disk_begin(struct full_disk *x, struct cluster *cluster, const struct history *history,
                     const struct meta_image *image)
{
    uint32_t most = 0;
    *x = (struct full_disk){.cluster = cluster, .history = history};
    for (uint32_t i = 0; i < cluster->options.broker_count; i++) {
        uint32_t count = mark(x, image, (int32_t)i + 1);
        if (count <= most) continue;
        most = count;
        x->node = &cluster->brokers[i];
    }
    if (x->node == NULL) return false;

    (void)mark(x, image, (int32_t)x->node->index + 1);
    x->node->is_full = true;
    x->node->full_until_us = UINT64_MAX / 2;
    sim_disk_limit(x->node->node, sim_disk_used(x->node->node));
    return true;
}

void full_disk_record_offsets(struct full_disk *x)
{
    for (uint32_t i = 0; i < x->part_count; i++)
        x->parts[i].end = x->history->parts[x->parts[i].part].committed_end;
}

int32_t full_disk_stalled_part(const struct full_disk *x)
{
    for (uint32_t i = 0; i < x->part_count; i++) {
        const struct full_disk_part *p = &x->parts[i];
        if (x->history->parts[p->part].committed_end <= p->end) return (int32_t)p->part;
    }
    return -1;
}

void full_disk_end(struct full_disk *x)
{
    x->node->is_full = false;
    x->node->full_until_us = sim_now_us(x->cluster->sim);
    sim_disk_limit(x->node->node, UNLIMITED_BYTES);
}
