#include "controller/decide/isr.h"

#include "common/base/check.h"
#include "common/text/strbuf.h"
#include "controller/decide/partitions.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_holes.h"

static int16_t check_members(const struct meta_image *image, const struct meta_partition *p,
                             const struct rpc_isr_change *change)
{
    struct id_set set = {0};
    if (change->isr_count == 0 || change->isr_count > META_REPLICAS_MAX)
        return KAFKA_INVALID_REQUEST;
    for (uint32_t i = 0; i < change->isr_count; i++) {
        if (!id_set_add(&set, change->isr[i].id)) return KAFKA_INVALID_REQUEST;
    }
    if (!id_set_within(&set, &p->replicas)) return KAFKA_INVALID_REQUEST;
    if (!id_set_has(&set, p->leader)) return KAFKA_INVALID_REQUEST;

    for (uint32_t i = 0; i < change->isr_count; i++) {
        const struct rpc_isr_member *member = &change->isr[i];
        const struct meta_broker *broker = meta_broker_find(image, member->id);
        bool is_joining = !id_set_has(&p->isr, member->id);
        if (broker == NULL || (broker->fenced && !CANARY(isr_fenced)))
            return KAFKA_INELIGIBLE_REPLICA;
        if (id_set_has(&p->offline, member->id)) return KAFKA_INELIGIBLE_REPLICA;
        if (is_joining && (broker->stopping || broker->is_being_fenced))
            return KAFKA_INELIGIBLE_REPLICA;
        if (is_joining && meta_holes_are_worse(p, member->id, p->leader))
            return KAFKA_INELIGIBLE_REPLICA;
        if (!CANARY(isr_any_broker_epoch) && broker->epoch != member->broker_epoch)
            return KAFKA_INELIGIBLE_REPLICA;
    }
    return KAFKA_NONE;
}

/* Checks a handover (DESIGN 6.12). The term must match: an older proposal that was lost in transit
 * must not take effect after the leader has continued to append. */
static int16_t check_successor(const struct meta_image *image, const struct meta_partition *p,
                               const struct rpc_isr_change *change)
{
    if (change->term != image->term) return KAFKA_NOT_CONTROLLER;
    if (change->successor.count != 1) return KAFKA_INVALID_REQUEST;

    int32_t id = change->successor.ids[0];
    if (!id_set_has(&p->successor, id)) return KAFKA_INELIGIBLE_REPLICA;
    bool is_fit = broker_is_usable(image, id) && !id_set_has(&p->offline, id);
    return is_fit ? KAFKA_NONE : KAFKA_INELIGIBLE_REPLICA;
}

static int16_t check_change(const struct meta_image *image, int32_t sender,
                            const struct rpc_isr_change *change, struct decision *d)
{
    if (meta_topic_by_id(image, change->topic_id) == NULL) return KAFKA_UNKNOWN_TOPIC_ID;
    const struct meta_partition *p =
        meta_partition_find(image, change->topic_id, change->partition);
    if (p == NULL) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;

    if (change->leader_epoch > p->leader_epoch) return KAFKA_NOT_CONTROLLER;
    if (change->leader_epoch < p->leader_epoch) return KAFKA_FENCED_LEADER_EPOCH;
    if (p->leader != sender) return KAFKA_INVALID_REQUEST;
    if (change->partition_epoch > p->partition_epoch) return KAFKA_NOT_CONTROLLER;
    if (change->partition_epoch < p->partition_epoch) return KAFKA_INVALID_UPDATE_VERSION;
    if (decision_has_partition(d, change->topic_id, change->partition))
        return KAFKA_INVALID_UPDATE_VERSION;
    if (change->successor.count > 0) return check_successor(image, p, change);
    return check_members(image, p, change);
}

static void accept_successor(const struct meta_image *image, const struct rpc_isr_change *change,
                             struct decision *d)
{
    const struct meta_topic *topic = meta_topic_by_id(image, change->topic_id);
    struct partition_change c = partition_change_of(image, topic, change->partition);
    c.is_from_leader = true;
    const struct meta_broker *old = meta_broker_find(image, c.to.leader);

    if (old != NULL && old->stopping) partition_remove_from_isr(&c, old->id, true);
    c.to.leader = change->successor.ids[0];
    partition_change_end(d, &c, true);
}

static void accept(const struct meta_image *image, const struct rpc_isr_change *change,
                   struct decision *d)
{
    const struct meta_topic *topic = meta_topic_by_id(image, change->topic_id);
    struct partition_change c = partition_change_of(image, topic, change->partition);
    c.is_from_leader = true;
    struct id_set old = c.to.isr;

    /* First the members that the leader removes: they become eligible if too few remain. */
    for (uint32_t i = 0; i < old.count; i++) {
        bool stays = false;
        for (uint32_t j = 0; j < change->isr_count; j++)
            stays = stays || change->isr[j].id == old.ids[i];
        if (!stays) partition_remove_from_isr(&c, old.ids[i], true);
    }
    for (uint32_t j = 0; j < change->isr_count; j++) {
        (void)id_set_add(&c.to.isr, change->isr[j].id);
        (void)id_set_remove(&c.to.elr, change->isr[j].id);
    }
    /* The leader waits for a new partition epoch in the stream, even if the ISR did not change. */
    partition_change_end(d, &c, true);
}

/* ---- The cause. ---- */

#define REASONS_MAX 8

enum reason_kind { REASON_SILENT, REASON_LAGGING, REASON_CAUGHT_UP };

/* Why followers leave or join, for all partitions of a decision. */
struct reasons {
    uint32_t count;
    struct reason {
        enum reason_kind kind;
        int32_t id;
        uint32_t least_ms;
    } items[REASONS_MAX];
};

static void add_reason(struct reasons *reasons, struct reason reason)
{
    for (uint32_t i = 0; i < reasons->count; i++) {
        struct reason *known = &reasons->items[i];
        if (known->kind != reason.kind || known->id != reason.id) continue;
        if (reason.least_ms < known->least_ms) known->least_ms = reason.least_ms;
        return;
    }
    if (reasons->count < REASONS_MAX) reasons->items[reasons->count++] = reason;
}

static void add_reasons(struct reasons *reasons, const struct id_set *old,
                        const struct rpc_isr_change *change)
{
    struct id_set leaving = *old;
    for (uint32_t i = 0; i < change->isr_count; i++) {
        if (!id_set_remove(&leaving, change->isr[i].id))
            add_reason(reasons, (struct reason){REASON_CAUGHT_UP, change->isr[i].id, 0});
    }
    for (uint32_t i = 0; i < leaving.count; i++) {
        int32_t id = leaving.ids[i];
        if (id_set_has(&change->silent, id))
            add_reason(reasons, (struct reason){REASON_SILENT, id, change->silent_ms});
        else if (change->lag_ms > 0)
            add_reason(reasons, (struct reason){REASON_LAGGING, id, change->lag_ms});
    }
}

static void print_reasons(const struct reasons *reasons, bool has_times, struct strbuf *out)
{
    for (uint32_t i = 0; i < reasons->count; i++) {
        const struct reason *r = &reasons->items[i];
        strbuf_printf(out, "%s broker %d ", i == 0 ? ":" : ",", r->id);
        strbuf_printf(out, "%s",
                      r->kind == REASON_CAUGHT_UP ? "has caught up"
                      : r->kind == REASON_SILENT  ? "has not fetched"
                                                  : "fetches but has lagged");
        if (has_times && r->kind != REASON_CAUGHT_UP) strbuf_printf(out, " for %u ms", r->least_ms);
    }
}

static void print_one(const struct meta_image *image, int32_t sender, const struct meta_record *r,
                      struct strbuf *out)
{
    const struct meta_topic *topic = meta_topic_by_id(image, r->partition.topic_id);
    if (r->partition.leader != sender) {
        strbuf_printf(out, "%s-%d: broker %d has handed over to broker %d", topic->name,
                      r->partition.partition, sender, r->partition.leader);
        return;
    }
    char ids[META_REPLICAS_MAX * 12 + 1] = "";
    struct strbuf list = {.to = ids, .size = sizeof ids};
    for (uint32_t i = 0; i < r->partition.isr.count; i++)
        strbuf_printf(&list, "%s%d", i == 0 ? "" : ",", r->partition.isr.ids[i]);
    strbuf_printf(out, "%s-%d: ISR set to %s (proposed by broker %d)", topic->name,
                  r->partition.partition, ids, sender);
}

/* "orders-0: ISR set to 1,2,3 (proposed by broker 1): broker 3 has caught up". The simulator's
 * oracles recognize these decisions by "propose" and "has handed over". */
static void set_cause(const struct meta_image *image, int32_t sender, const struct reasons *reasons,
                      struct decision *d)
{
    struct strbuf out = {.to = d->cause, .size = sizeof d->cause};
    uint32_t handed_over = 0;
    for (uint32_t i = 0; i < d->count; i++) handed_over += d->records[i].partition.leader != sender;

    if (d->count == 1)
        print_one(image, sender, &d->records[0], &out);
    else if (handed_over == 0)
        strbuf_printf(&out, "broker %d proposed ISR changes for %u partitions", sender, d->count);
    else if (handed_over == d->count)
        strbuf_printf(&out, "broker %d has handed over %u partitions", sender, d->count);
    else
        strbuf_printf(&out,
                      "broker %d has handed over %u partitions, and proposed ISR changes for %u",
                      sender, handed_over, d->count - handed_over);
    print_reasons(reasons, true, &out);

    /* One follower that fails or returns makes all its leaders propose changes. */
    struct strbuf series = {.to = d->series, .size = sizeof d->series};
    if (handed_over > 0)
        strbuf_printf(&series, "broker %d has handed over leadership", sender);
    else
        strbuf_printf(&series, "leaders proposed ISR changes");
    print_reasons(reasons, false, &series);
}

void decide_alter_isr(const struct meta_image *image, const struct rpc_msg *request,
                      struct decision *d, struct rpc_isr_result *results)
{
    CHECK(request->kind == RPC_ALTER_ISR);
    CHECK(d->count == 0);

    int32_t sender = request->alter_isr.id;
    const struct meta_broker *broker = meta_broker_find(image, sender);
    bool is_present = broker != NULL && broker->epoch == request->alter_isr.epoch;
    struct reasons reasons = {0};

    for (uint32_t i = 0; i < request->alter_isr.count; i++) {
        const struct rpc_isr_change *change = &request->alter_isr.changes[i];
        struct rpc_isr_result *result = &results[i];
        *result = (struct rpc_isr_result){.topic_id = change->topic_id,
                                          .partition = change->partition,
                                          .error = KAFKA_STALE_BROKER_EPOCH};
        if (is_present) result->error = check_change(image, sender, change, d);

        const struct meta_partition *p =
            meta_partition_find(image, change->topic_id, change->partition);
        result->partition_epoch = p == NULL ? -1 : p->partition_epoch;
        if (result->error != KAFKA_NONE) continue;
        if (change->successor.count > 0) {
            accept_successor(image, change, d);
        } else {
            add_reasons(&reasons, &p->isr, change);
            accept(image, change, d);
        }
        result->partition_epoch++;
    }
    set_cause(image, sender, &reasons, d);
}
