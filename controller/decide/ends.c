#include "controller/decide/ends.h"

#include <stdlib.h>
#include <string.h>

#include "common/check.h"
#include "controller/decide/partitions.h"

static struct log_end_key key_of(struct uuid topic_id, int32_t number, int32_t broker)
{
    struct log_end_key key;
    memset(&key, 0, sizeof key); /* The padding is hashed too. */
    key.topic_id = topic_id;
    key.partition = number;
    key.broker = broker;
    return key;
}

void ends_note(struct log_ends *ends, const struct meta_image *image, int32_t broker,
               const struct rpc_log_end *told, uint64_t now_ms)
{
    const struct meta_partition *p = meta_partition_find(image, told->topic_id, told->partition);
    const struct meta_broker *b = meta_broker_find(image, broker);
    CHECK(p != NULL && b != NULL);
    struct log_end_key key = key_of(told->topic_id, told->partition, broker);
    struct log_end *e = NULL;
    HASH_FIND(hh, ends->all, &key, sizeof key, e);
    if (e == NULL) {
        e = calloc(1, sizeof *e);
        CHECK(e != NULL);
        e->key = key;
        HASH_ADD(hh, ends->all, key, sizeof key, e);
    }
    bool is_first = e->broker_epoch != b->epoch || e->leader_epoch != p->leader_epoch;
    if (is_first) e->since_ms = now_ms;
    e->broker_epoch = b->epoch;
    e->leader_epoch = p->leader_epoch;
    e->epoch = told->epoch;
    e->end = told->end;
    e->had_more = told->had_more;
}

void ends_close(struct log_ends *ends)
{
    struct log_end *e, *next;
    HASH_ITER(hh, ends->all, e, next)
    {
        HASH_DEL(ends->all, e);
        free(e);
    }
}

const struct log_end *ends_find(const struct log_ends *ends, const struct meta_image *image,
                                struct uuid topic_id, int32_t number, int32_t broker)
{
    struct log_end_key key = key_of(topic_id, number, broker);
    struct log_end *e = NULL;
    HASH_FIND(hh, ends->all, &key, sizeof key, e);
    const struct meta_broker *b = meta_broker_find(image, broker);
    if (e == NULL || b == NULL || b->epoch != e->broker_epoch) return NULL;
    const struct meta_partition *p = meta_partition_find(image, topic_id, number);
    return p != NULL && p->leader_epoch == e->leader_epoch ? e : NULL;
}

static bool is_more_up_to_date(const struct log_end *a, const struct log_end *b)
{
    if (b == NULL) return true;
    return a->epoch != b->epoch ? a->epoch > b->epoch : a->end > b->end;
}

int32_t ends_best(const struct log_ends *ends, const struct meta_image *image,
                  const struct meta_topic *topic, int32_t number, const struct id_set *required)
{
    const struct id_set *replicas = &topic->partitions[number].replicas;
    const struct id_set *offline = &topic->partitions[number].offline;
    const struct log_end *best = NULL;
    for (uint32_t i = 0; i < replicas->count; i++) {
        int32_t id = replicas->ids[i];
        if (!broker_is_usable(image, id) || id_set_has(offline, id)) {
            if (required != NULL && id_set_has(required, id)) return META_NOBODY;
            continue;
        }
        const struct log_end *e = ends_find(ends, image, topic->id, number, id);
        if (e == NULL) return META_NOBODY;
        bool is_better = is_more_up_to_date(e, best);
        if (best != NULL && CANARY(shortest)) is_better = !is_better;
        if (is_better) best = e;
    }
    return best == NULL ? META_NOBODY : best->key.broker;
}

void ends_forget(struct log_ends *ends, const struct meta_image *image, struct uuid topic_id,
                 int32_t number)
{
    const struct meta_partition *p = meta_partition_find(image, topic_id, number);
    for (uint32_t i = 0; p != NULL && i < p->replicas.count; i++) {
        struct log_end_key key = key_of(topic_id, number, p->replicas.ids[i]);
        struct log_end *e = NULL;
        HASH_FIND(hh, ends->all, &key, sizeof key, e);
        if (e == NULL) continue;
        HASH_DEL(ends->all, e);
        free(e);
    }
}

/* ---- All eligible replicas were gone, and return. ---- */

struct eligible {
    const struct log_end *best;
    uint32_t told;
    bool is_late; /* The first replica has waited for the others for patience_ms. */
};

static struct eligible look_at_eligible(const struct partition_change *c,
                                        const struct log_ends *ends, uint64_t now_ms,
                                        uint64_t patience_ms)
{
    struct eligible found = {0};
    for (uint32_t i = 0; i < c->to.replicas.count; i++) {
        int32_t id = c->to.replicas.ids[i];
        bool is_here = broker_is_usable(c->image, id) && !id_set_has(&c->to.offline, id);
        if (!id_set_has(&c->to.elr, id) || !is_here) continue;
        const struct log_end *e = ends_find(ends, c->image, c->topic->id, c->number, id);
        if (e == NULL) continue;
        found.told++;
        found.is_late |= now_ms - e->since_ms >= patience_ms;
        if (is_more_up_to_date(e, found.best)) found.best = e;
    }
    return found;
}

/* Returns the report of the last leader, if that replica is known. The last member of the ELR was
 * the last to leave the ISR, and was alone in it. If its last record is of the last epoch that had
 * a leader, it was the leader until the end, and no other replica has records that it lacks. */
static const struct log_end *led_to_the_end(const struct partition_change *c,
                                            const struct log_ends *ends)
{
    int32_t id = c->to.elr.ids[c->to.elr.count - 1];
    if (c->to.last_known_elr.count > 0) return NULL; /* One of these may have been the leader. */
    if (!broker_is_usable(c->image, id) || id_set_has(&c->to.offline, id)) return NULL;
    const struct log_end *e = ends_find(ends, c->image, c->topic->id, c->number, id);
    bool led = e != NULL && !e->had_more && e->epoch == c->to.leader_epoch - 1;
    return led ? e : NULL;
}

void decide_return(const struct meta_image *image, const struct log_ends *ends,
                   const struct meta_topic *topic, int32_t number, uint64_t now_ms,
                   uint64_t patience_ms, struct decision *d)
{
    const struct meta_partition *p = &topic->partitions[number];
    if (p->leader != META_NOBODY || p->isr.count > 0 || p->elr.count == 0) return;

    struct partition_change c = partition_change_of(image, topic, number);
    struct eligible found = look_at_eligible(&c, ends, now_ms, patience_ms);
    const struct log_end *last = led_to_the_end(&c, ends);
    if (last != NULL) found.best = last;
    bool is_whole = last != NULL || found.told == p->elr.count;
    if (found.best == NULL || (!is_whole && !found.is_late)) return;
    if (!is_whole) d->may_lose = true;
    partition_lead_alone(&c, found.best->key.broker);
    partition_change_end(d, &c, false);
    decision_cause(d, "%u partitions that nobody led: of those that had been in sync, the one "
                      "that reaches furthest leads%s",
                   d->count,
                   d->may_lose ? "; some were not waited for any longer, and what they alone had "
                                 "acknowledged (acks=1) is not there"
                               : "");
}

void decide_return_all(const struct meta_image *image, const struct log_ends *ends, uint64_t now_ms,
                       uint64_t patience_ms, struct decision *d)
{
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++)
            decide_return(image, ends, t, (int32_t)i, now_ms, patience_ms, d);
    }
}

/* ---- No replica is known to have all committed records. ---- */

/* Handles replicas in last_known_elr that have lost records to corruption. Replicas that fell
 * behind long ago may have these records, so they are added to last_known_elr. Otherwise the loss
 * would be forgotten at the broker's next start. False: they are in it already. */
static bool ask_more(struct partition_change *c, const struct log_ends *ends)
{
    const struct id_set before = c->to.last_known_elr;
    for (uint32_t i = 0; i < before.count; i++) {
        const struct log_end *e =
            ends_find(ends, c->image, c->topic->id, c->number, before.ids[i]);
        if (e != NULL && e->had_more) partition_ask_all(c, before.ids[i]);
    }
    return c->to.last_known_elr.count > before.count;
}

/* Do all replicas in last_known_elr have the same log end offset and last epoch? */
static bool is_agreed(const struct partition_change *c, const struct log_ends *ends,
                      const struct log_end *best)
{
    const struct id_set *asked = &c->to.last_known_elr;
    if (asked->count < 2 || best->epoch < 0) return false; /* A single replica cannot confirm its
                                                            * own log. */
    for (uint32_t i = 0; i < asked->count; i++) {
        const struct log_end *e =
            ends_find(ends, c->image, c->topic->id, c->number, asked->ids[i]);
        if (e == NULL || e->had_more || e->epoch != best->epoch || e->end != best->end)
            return false;
    }
    return true;
}

void decide_recover(const struct meta_image *image, const struct log_ends *ends,
                    const struct meta_topic *topic, int32_t number, struct decision *d)
{
    CHECK(d->count == 0);
    struct partition_change c = partition_change_of(image, topic, number);
    struct meta_partition *p = &c.to;
    if (p->leader != META_NOBODY || p->isr.count > 0 || p->elr.count > 0) return;
    if (p->last_known_elr.count == 0) return;

    if (ask_more(&c, ends)) {
        decision_cause(d, "%s-%d: the last that had everything has lost some of it: all are asked",
                       topic->name, number);
        partition_change_end(d, &c, false);
        return;
    }
    int32_t id =
        ends_best(ends, image, topic, number, !CANARY(any_last_hope) ? &p->last_known_elr : NULL);
    if (id == META_NOBODY) return;
    const struct log_end *e = ends_find(ends, image, topic->id, number, id);
    d->may_lose = !is_agreed(&c, ends, e);
    decision_cause(d,
                   "%s-%d: no replica is known to have everything, and broker %d reaches furthest "
                   "(epoch %d, end %lld)%s",
                   topic->name, number, id, e->epoch, (long long)e->end,
                   d->may_lose ? ": what only a lost disk had, or one without power, is gone"
                               : "; all that may have more end there");
    partition_lead_alone(&c, id);
    partition_change_end(d, &c, false);
}
