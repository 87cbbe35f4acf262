#include "controller/decide/disks.h"

#include "common/base/check.h"
#include "common/text/strbuf.h"
#include "controller/decide/leader_election.h"
#include "controller/decide/leader_recovery.h"
#include "controller/decide/partitions.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/meta_holes.h"

/* Is another member of the ISR able to lead? */
static bool has_others(const struct meta_image *image, const struct meta_partition *p, int32_t id)
{
    for (uint32_t i = 0; i < p->isr.count; i++) {
        if (p->isr.ids[i] != id && broker_is_usable(image, p->isr.ids[i])) return true;
    }
    return false;
}

/* Hands leadership over to the successor that the broker names: its own disk is full. */
static void hand_over_from_full_disk(struct partition_change *c, int32_t id, int32_t successor)
{
    const struct meta_partition *p = &c->to;
    /* Its full disk cannot store the next leader's records, so it will leave the ISR. */
    uint32_t min = topic_min_isr(c->image, c->topic->name, meta_replication_factor(p));
    if (p->isr.count <= min) return;
    bool is_fit = id_set_has(&p->isr, successor) && !id_set_has(&p->offline, successor) &&
                  broker_is_usable(c->image, successor) && !broker_is_drained(c->image, successor);
    if (p->leader == id && successor != id && p->successor.count == 0 && is_fit)
        (void)partition_hand_over(c, successor);
}

/* c->to.holes must be a copy of the image's. */
static void set_holes(struct partition_change *c, int32_t id, const struct holes *holes,
                      struct decision *d)
{
    meta_holes_set(c->to.holes, id, holes);
    if (id >= 0 && id == c->to.leader) meta_holes_follow_leader(&c->to);
    recovery_write_holes(c, id, holes, d);
}

/* The offsets that all replicas and the bucket lack become a known loss. */
static void give_up_common_holes(struct partition_change *c, int64_t bucket_end, struct decision *d)
{
    struct holes lost = meta_holes_of_all(&c->to);
    lost = holes_between(&lost, bucket_end, INT64_MAX);
    if (lost.count == 0) return;

    recovery_add_holes(c, &lost, true);
    recovery_note_loss(c->image, c->topic, c->number, d);
    holes_add_all(&lost, meta_holes_entry(&c->to, META_HOLES_LOST));
    set_holes(c, META_HOLES_LOST, &lost, d);
}

static void note_deleted_holes(struct partition_change *c, int64_t start, struct decision *d)
{
    const struct holes *known = meta_holes_entry(&c->to, META_HOLES_DELETED);
    struct holes deleted = holes_between(meta_holes_entry(&c->to, META_HOLES_LOST), 0, start);
    if (holes_within(&deleted, known)) return;

    holes_add_all(&deleted, known);
    set_holes(c, META_HOLES_DELETED, &deleted, d);
}

/* Only the leader's segments must be replaced, so only it can tell that the bucket is of no use. */
static int64_t bucket_end_of(const struct meta_partition *p, int32_t id,
                             const struct rpc_replica_disk *report)
{
    if (id == p->leader) return report->bucket_end;
    return p->tier != NULL && !p->tier->is_copy ? p->tier->end : 0;
}

/* The leader's log starts at `start`. Offsets that are uploaded stay a gap in the bucket. */
static void end_filled_losses(struct partition_change *c, int64_t start, struct decision *d)
{
    const struct meta_partition *p = &c->to;
    const struct holes *unchecked = meta_holes_entry(p, META_HOLES_UNCHECKED);
    if (unchecked->count == 0) return;

    if (p->trim > start) start = p->trim;
    if (p->tier != NULL && !p->tier->is_copy && p->tier->end > start) start = p->tier->end;
    struct holes filled = holes_between(unchecked, start, INT64_MAX);
    recovery_write_holes(c, META_HOLES_FILLED, &filled, d);
}

static void commit_holes(struct partition_change *c, int32_t id,
                         const struct rpc_replica_disk *report, struct decision *d)
{
    struct meta_partition *p = &c->to;
    const struct holes known = *meta_holes_entry(p, id);
    if (!holes_equal(&report->holes, &known)) {
        if (id_set_has(&p->isr, id)) note_deleted_holes(c, report->start, d);
        set_holes(c, id, &report->holes, d);
    }
    if (id == p->leader) end_filled_losses(c, report->start, d);
    give_up_common_holes(c, bucket_end_of(p, id, report), d);

    /* The last complete log stays eligible: no other one is known to have the remaining records. */
    struct holes lacking = meta_holes_not_lost(p, &report->holes);
    if (!holes_within(&lacking, &known))
        partition_remove_from_isr(c, id, p->isr.count + p->elr.count == 1);
}

/* The last complete log stays eligible while it waits for a repair, as it does afterwards. Its
 * broker then reports what it lacks. Below level 8, the metadata could not hold that. */
static bool awaits_repair(const struct partition_change *c, const struct rpc_replica_disk *report)
{
    return report->is_corrupt && !report->is_open && meta_holes_are_enabled(c->image) &&
           c->to.isr.count + c->to.elr.count == 1;
}

static void set_health(struct partition_change *c, int32_t id,
                       const struct rpc_replica_disk *report)
{
    if (report->disk == RPC_DISK_HEALTHY) {
        (void)id_set_remove(&c->to.offline, id);
        if (report->successor != META_NOBODY) hand_over_from_full_disk(c, id, report->successor);
        return;
    }
    (void)id_set_add(&c->to.offline, id);
    partition_remove_from_isr(c, id, report->disk != RPC_DISK_LOST || awaits_repair(c, report));
}

static void decide_one(const struct meta_image *image, int32_t id,
                       const struct rpc_replica_disk *report, struct decision *d)
{
    const struct meta_topic *topic = meta_topic_by_id(image, report->topic_id);
    const struct meta_partition *p =
        meta_partition_find(image, report->topic_id, report->partition);
    if (topic == NULL || p == NULL || !id_set_has(&p->replicas, id)) return;
    if (decision_has_partition(d, report->topic_id, report->partition)) return;
    if (report->disk == RPC_DISK_SLOW && id_set_has(&p->isr, id) && !has_others(image, p, id))
        return;

    struct partition_change c = partition_change_of(image, topic, report->partition);
    struct meta_holes holes = {0};
    uint32_t count = d->count;
    if (report->is_open && meta_holes_are_enabled(image)) {
        if (p->holes != NULL) holes = *p->holes;
        c.to.holes = &holes;
        commit_holes(&c, id, report, d);
    }
    /* Its next epoch begins after this decision, so that all its followers know the holes. */
    bool leads_later = p->leader == id && c.to.leader == META_NOBODY && c.to.isr.count == 0;
    set_health(&c, id, report);
    if (!leads_later) partition_elect(&c);
    partition_change_end(d, &c, d->count > count);
}

enum finding {
    FOUND_CORRUPT,
    FOUND_HOLES,
    FOUND_LOST,
    FOUND_STALLED,
    FOUND_HEALTHY,
    FOUND_FULL,
    FOUND_COUNT,
};

static const char *const FINDING_TEXTS[FOUND_COUNT] = {
    [FOUND_CORRUPT] = "lost (corrupt batch)",
    [FOUND_HOLES] = "lacking offsets (a log repair)",
    [FOUND_LOST] = "lost (offline log directory, missing records or a mirror's rewind)",
    [FOUND_STALLED] = "stalled (the disk hangs or has no space)",
    [FOUND_HEALTHY] = "healthy again",
    [FOUND_FULL] = "handing over from a full disk"};

static enum finding finding_of(const struct meta_image *image,
                               const struct rpc_replica_disk *report)
{
    const struct meta_partition *p =
        meta_partition_find(image, report->topic_id, report->partition);
    if (meta_holes_not_lost(p, &report->holes).count > 0 && !report->is_corrupt) return FOUND_HOLES;
    if (report->disk == RPC_DISK_LOST) return report->is_corrupt ? FOUND_CORRUPT : FOUND_LOST;
    if (report->disk == RPC_DISK_SLOW) return FOUND_STALLED;
    return report->successor != META_NOBODY ? FOUND_FULL : FOUND_HEALTHY;
}

void decide_disks(const struct meta_image *image, const struct rpc_msg *request, struct decision *d)
{
    CHECK(request->kind == RPC_DISKS);
    CHECK(d->count == 0);

    int32_t id = request->disks.id;
    uint32_t counts[FOUND_COUNT] = {0};
    for (uint32_t i = 0; i < request->disks.count; i++) {
        const struct rpc_replica_disk *report = &request->disks.replicas[i];
        uint32_t before = d->count;
        decide_one(image, id, report, d);
        if (d->count > before) counts[finding_of(image, report)]++;
    }
    struct strbuf cause = {.to = d->cause, .size = sizeof d->cause};
    struct strbuf series = {.to = d->series, .size = sizeof d->series};
    const char *separator = ":";
    strbuf_printf(&cause, "broker %d reported disk states", id);
    strbuf_printf(&series, "%s", d->cause);
    for (int i = 0; i < FOUND_COUNT; i++) {
        if (counts[i] == 0) continue;
        strbuf_printf(&cause, "%s %u replica%s %s", separator, counts[i], counts[i] == 1 ? "" : "s",
                      FINDING_TEXTS[i]);
        strbuf_printf(&series, "%s replicas %s", separator, FINDING_TEXTS[i]);
        separator = ",";
    }
}
