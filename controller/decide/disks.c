#include "controller/decide/disks.h"

#include "common/check.h"
#include "controller/decide/partitions.h"
#include "proto/topic_configs.h"

/* Is another member of the ISR able to lead? */
static bool has_others(const struct meta_image *image, const struct meta_partition *p, int32_t id)
{
    for (uint32_t i = 0; i < p->isr.count; i++) {
        if (p->isr.ids[i] != id && broker_is_usable(image, p->isr.ids[i])) return true;
    }
    return false;
}

/* Hands leadership over to the successor that the broker names: its own disk is full. */
static void lead_elsewhere(struct partition_change *c, int32_t id, int32_t successor)
{
    const struct meta_partition *p = &c->to;
    /* Its full disk cannot store the next leader's records, so it will leave the ISR. */
    uint32_t min = topic_min_isr(c->image, c->topic->name, meta_replication_factor(p));
    if (p->isr.count <= min) return;
    bool is_fit = id_set_has(&p->isr, successor) && !id_set_has(&p->offline, successor) &&
                  broker_is_usable(c->image, successor) &&
                  !broker_is_drained(c->image, successor);
    if (p->leader == id && successor != id && p->successor.count == 0 && is_fit)
        (void)partition_hand_over(c, successor);
}

static void decide_one(const struct meta_image *image, int32_t id,
                       const struct rpc_replica_disk *told, struct decision *d)
{
    const struct meta_topic *topic = meta_topic_by_id(image, told->topic_id);
    const struct meta_partition *p = meta_partition_find(image, told->topic_id, told->partition);
    if (topic == NULL || p == NULL || !id_set_has(&p->replicas, id)) return;
    if (decision_has_partition(d, told->topic_id, told->partition)) return;

    struct partition_change c = partition_change_of(image, topic, told->partition);
    if (told->disk == RPC_DISK_HEALTHY) {
        (void)id_set_remove(&c.to.offline, id);
        if (told->successor != META_NOBODY) lead_elsewhere(&c, id, told->successor);
        partition_elect(&c);
        partition_change_end(d, &c, false);
        return;
    }
    bool is_lost = told->disk == RPC_DISK_LOST;
    if (!is_lost && id_set_has(&p->isr, id) && !has_others(image, p, id)) return;
    (void)id_set_add(&c.to.offline, id);
    partition_drop(&c, id, !is_lost);
    partition_elect(&c);
    partition_change_end(d, &c, false);
}

void decide_disks(const struct meta_image *image, const struct rpc_msg *request, struct decision *d)
{
    CHECK(request->kind == RPC_DISKS);
    CHECK(d->count == 0);

    int32_t id = request->disks.id;
    uint32_t counts[RPC_DISK_LOST + 1] = {0}, full = 0;
    for (uint32_t i = 0; i < request->disks.count; i++) {
        const struct rpc_replica_disk *told = &request->disks.replicas[i];
        uint32_t before = d->count;
        decide_one(image, id, told, d);
        if (d->count == before) continue;
        if (told->successor != META_NOBODY)
            full++;
        else
            counts[told->disk]++;
    }
    decision_cause(d,
                   "broker %d tells of its disks: %u replicas lost, %u stand still, %u well, %u "
                   "full that others are to lead",
                   id, counts[RPC_DISK_LOST], counts[RPC_DISK_SLOW], counts[RPC_DISK_HEALTHY],
                   full);
}
