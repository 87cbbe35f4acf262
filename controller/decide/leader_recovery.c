#include "controller/decide/leader_recovery.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "controller/decide/leader_election.h"
#include "controller/decide/partitions.h"
#include "proto/config/schema_keys.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/meta_history.h"
#include "proto/msg/node/call_registry.h"

static struct log_end_key key_of(struct uuid topic_id, int32_t number, int32_t broker)
{
    struct log_end_key key;
    memset(&key, 0, sizeof key); /* The padding is hashed too. */
    key.topic_id = topic_id;
    key.partition = number;
    key.broker = broker;
    return key;
}

static struct histories histories_of(const struct meta_partition *p,
                                     const struct rpc_log_end *report)
{
    struct histories recorded = {.count = report->history_count};
    memcpy(recorded.list, report->histories, sizeof recorded.list);
    for (uint32_t i = 0; i < recorded.count; i++) {
        if (recorded.list[i].fork_offset < 0) recorded.list[i].fork_offset = 0;
    }
    return meta_log_histories(p, &recorded, report->epoch);
}

void log_ends_put(struct log_ends *ends, const struct meta_image *image, int32_t broker,
                  const struct rpc_log_end *report, uint64_t now_ms)
{
    const struct meta_partition *p =
        meta_partition_find(image, report->topic_id, report->partition);
    const struct meta_broker *b = meta_broker_find(image, broker);
    CHECK(p != NULL && b != NULL);
    struct log_end_key key = key_of(report->topic_id, report->partition, broker);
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
    if (is_first || now_ms - e->last_ms > LOG_END_SILENCE_MS) e->repeated_since_ms = now_ms;
    e->last_ms = now_ms;
    e->broker_epoch = b->epoch;
    e->leader_epoch = p->leader_epoch;
    e->log = (struct candidate_log){.broker = broker,
                                    .epoch = report->epoch,
                                    .end = report->end,
                                    .high_watermark = report->high_watermark,
                                    .histories = histories_of(p, report),
                                    .epoch_count = report->epoch_count};
    memcpy(e->log.epochs, report->epochs, sizeof e->log.epochs);
    e->had_more = report->had_more;
}

void log_ends_close(struct log_ends *ends)
{
    struct log_end *e, *next;
    HASH_ITER(hh, ends->all, e, next)
    {
        HASH_DEL(ends->all, e);
        free(e);
    }
}

const struct log_end *log_ends_find(const struct log_ends *ends, const struct meta_image *image,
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

int32_t log_ends_best_replica(const struct log_ends *ends, const struct meta_image *image,
                              const struct meta_topic *topic, int32_t number,
                              const struct id_set *required)
{
    const struct id_set *replicas = &topic->partitions[number].replicas;
    const struct id_set *offline = &topic->partitions[number].offline;
    struct candidate_log logs[META_REPLICAS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < replicas->count; i++) {
        int32_t id = replicas->ids[i];
        if (!broker_is_usable(image, id) || id_set_has(offline, id)) {
            if (required != NULL && id_set_has(required, id)) return META_NOBODY;
            continue;
        }
        const struct log_end *e = log_ends_find(ends, image, topic->id, number, id);
        if (e == NULL) return META_NOBODY;
        logs[count++] = e->log;
    }
    return count == 0 ? META_NOBODY : best_log(&topic->partitions[number], logs, count)->broker;
}

void log_ends_remove(struct log_ends *ends, const struct meta_image *image, struct uuid topic_id,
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

/* Each of these logs has all committed records. So only the records of the last leader matter,
 * which it may have acknowledged alone (acks=1). */
static bool ends_later(const struct log_end *a, const struct log_end *b)
{
    if (b == NULL) return true;
    return a->log.epoch != b->log.epoch ? a->log.epoch > b->log.epoch : a->log.end > b->log.end;
}

struct eligible {
    const struct log_end *best;
    uint32_t report_count;
    bool is_late; /* The first replica has waited for the others for timeout_ms. */
};

static struct eligible inspect_elr(const struct partition_change *c, const struct log_ends *ends,
                                   uint64_t now_ms, uint64_t timeout_ms)
{
    struct eligible found = {0};
    for (uint32_t i = 0; i < c->to.replicas.count; i++) {
        int32_t id = c->to.replicas.ids[i];
        bool is_here = broker_is_usable(c->image, id) && !id_set_has(&c->to.offline, id);
        if (!id_set_has(&c->to.elr, id) || !is_here) continue;
        const struct log_end *e = log_ends_find(ends, c->image, c->topic->id, c->number, id);
        if (e == NULL) continue;
        found.report_count++;
        found.is_late |= now_ms - e->since_ms >= timeout_ms;
        if (ends_later(e, found.best)) found.best = e;
    }
    return found;
}

/* Returns the report of the last leader, if that replica is known. The last member of the ELR was
 * the last to leave the ISR, and was alone in it. If its last record is of the last epoch that had
 * a leader, it was the leader until the end, and no other replica has additional records. */
static const struct log_end *find_last_leader(const struct partition_change *c,
                                              const struct log_ends *ends)
{
    int32_t id = c->to.elr.ids[c->to.elr.count - 1];
    if (c->to.last_known_elr.count > 0) return NULL; /* One of these may have been the leader. */
    if (!broker_is_usable(c->image, id) || id_set_has(&c->to.offline, id)) return NULL;
    const struct log_end *e = log_ends_find(ends, c->image, c->topic->id, c->number, id);
    bool led = e != NULL && !e->had_more && e->log.epoch == c->to.leader_epoch - 1;
    return led ? e : NULL;
}

void decide_elr_election(const struct meta_image *image, const struct log_ends *ends,
                         const struct meta_topic *topic, int32_t number, uint64_t now_ms,
                         uint64_t timeout_ms, struct decision *d)
{
    const struct meta_partition *p = &topic->partitions[number];
    if (p->leader != META_NOBODY || p->isr.count > 0 || p->elr.count == 0) return;

    struct partition_change c = partition_change_of(image, topic, number);
    struct eligible found = inspect_elr(&c, ends, now_ms, timeout_ms);
    const struct log_end *last = find_last_leader(&c, ends);
    if (last != NULL) found.best = last;
    bool is_complete = last != NULL || found.report_count == p->elr.count;
    if (found.best == NULL || (!is_complete && !found.is_late)) return;
    if (decision_is_full(d)) return;

    if (!is_complete) d->may_lose_data = true;
    partition_set_sole_leader(&c, found.best->key.broker);
    partition_change_end(d, &c, false);
    bool is_verified = meta_broker_find(image, found.best->key.broker)->is_log_verified;
    if (!is_complete && !is_verified) d->may_lose_committed = true;
    const char *loss = "";
    if (d->may_lose_committed) {
        loss = "; timed out waiting for some replicas: records that only they have are lost";
    } else if (d->may_lose_data) {
        loss = "; timed out waiting for some replicas: records that only they acknowledged "
               "(acks=1) are lost";
    }
    decision_series(
        d, "leaderless partitions: elected the eligible replica with the most up-to-date log%s",
        loss);
    decision_cause(d, "%u %s", d->count, d->series);
}

void decide_elr_elections(const struct meta_image *image, const struct log_ends *ends,
                          uint64_t now_ms, uint64_t timeout_ms, struct decision *d)
{
    if (image->totals.leaderless == 0 || ends->all == NULL) return;
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count && !d->is_partial; i++)
            decide_elr_election(image, ends, t, (int32_t)i, now_ms, timeout_ms, d);
    }
}

/* ---- No replica is known to have all committed records. ---- */

/* Handles replicas in last_known_elr that have lost records to corruption. Replicas that fell
 * behind long ago may have these records, so they are added to last_known_elr. Otherwise the loss
 * would be forgotten at the broker's next start. False: they are in it already. */
static bool extend_last_known_elr(struct partition_change *c, const struct log_ends *ends)
{
    const struct id_set before = c->to.last_known_elr;
    for (uint32_t i = 0; i < before.count; i++) {
        const struct log_end *e =
            log_ends_find(ends, c->image, c->topic->id, c->number, before.ids[i]);
        if (e != NULL && e->had_more) partition_await_all_replicas(c, before.ids[i]);
    }
    return c->to.last_known_elr.count > before.count;
}

/* Do all replicas in last_known_elr have the same log end offset and last epoch? */
static bool are_log_ends_equal(const struct partition_change *c, const struct log_ends *ends,
                               const struct log_end *best)
{
    const struct id_set *last_known = &c->to.last_known_elr;
    /* A single replica cannot confirm its own log. */
    if (last_known->count < 2 || best->log.epoch < 0) return false;
    for (uint32_t i = 0; i < last_known->count; i++) {
        const struct log_end *e =
            log_ends_find(ends, c->image, c->topic->id, c->number, last_known->ids[i]);
        if (e == NULL || e->had_more || e->log.epoch != best->log.epoch ||
            e->log.end != best->log.end)
            return false;
    }
    return true;
}

bool recovery_waits_for_fenced(const struct meta_image *image, const struct log_ends *ends,
                               const struct meta_topic *topic, int32_t number,
                               const struct id_set *connected, uint64_t now_ms, uint64_t timeout_ms)
{
    const struct id_set *replicas = &topic->partitions[number].replicas;
    bool is_starting = false;
    for (uint32_t i = 0; i < replicas->count; i++) {
        int32_t id = replicas->ids[i];
        const struct log_end *e = log_ends_find(ends, image, topic->id, number, id);
        if (e != NULL && now_ms - e->since_ms >= timeout_ms) return false;
        const struct meta_broker *b = meta_broker_find(image, id);
        is_starting |= b != NULL && b->fenced && !b->stopping && id_set_has(connected, id);
    }
    return is_starting;
}

void decide_registry_loss(const struct meta_image *image, const struct meta_topic *topic,
                          struct decision *d)
{
    if (strcmp(topic->name, SCHEMAS_TOPIC) != 0) return;

    int64_t last_ms = topic_config_number(image, topic->name, TOPIC_REGISTRY_LOSS);
    int64_t time_ms = d->wall_ms > last_ms || last_ms == INT64_MAX ? d->wall_ms : last_ms + 1;
    struct slice value = decision_text(d, "%lld", (long long)time_ms);
    if (value.size == 0) return; /* The arena is full. */

    struct meta_record *r = decision_add(d, META_CONFIG);
    r->config.type = CONFIG_RESOURCE_TOPIC;
    r->config.name = slice_of_text(SCHEMAS_TOPIC);
    r->config.key = slice_of_text(TOPIC_REGISTRY_LOSS);
    r->config.value = value;
}

void recovery_note_loss(const struct meta_image *image, const struct meta_topic *topic,
                        int32_t number, struct decision *d)
{
    /* A mirror copies the records again. */
    if (number == 0 && !meta_topic_is_mirrored(topic)) decide_registry_loss(image, topic, d);
}

void recovery_set_leader(struct partition_change *c, const struct log_ends *ends, int32_t id)
{
    struct candidate_log logs[META_REPLICAS_MAX];
    const struct candidate_log *chosen = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->to.replicas.count; i++) {
        const struct log_end *e =
            log_ends_find(ends, c->image, c->topic->id, c->number, c->to.replicas.ids[i]);
        if (e == NULL) continue;
        if (e->key.broker == id) chosen = &e->log;
        logs[count++] = e->log;
    }
    CHECK(chosen != NULL);
    c->fork = best_log_fork(&c->topic->partitions[c->number], chosen, logs, count);
    partition_set_sole_leader(c, id);
}

/* An operator has chosen a copy. Its broker reports that log when it has taken it back. */
static void elect_copy(struct partition_change *c, const struct log_ends *ends, struct decision *d)
{
    const struct meta_partition *p = &c->to;
    for (uint32_t i = 0; i < p->replicas.count; i++) {
        int32_t id = p->replicas.ids[i];
        const struct log_end *e = log_ends_find(ends, c->image, c->topic->id, c->number, id);
        if (e == NULL || e->log.epoch != p->copy_epoch || e->log.end != p->copy_end) continue;
        if (!broker_is_usable(c->image, id) || id_set_has(&p->offline, id)) continue;

        d->may_lose_data = true;
        decision_cause(d,
                       "unclean leader election of the chosen copy of %s-%d: broker %d has taken "
                       "it back (epoch %d, log end offset %lld)",
                       c->topic->name, c->number, id, e->log.epoch, (long long)e->log.end);
        recovery_set_leader(c, ends, id);
        partition_change_end(d, c, false);
        recovery_note_loss(c->image, c->topic, c->number, d);
        return;
    }
}

void decide_unclean_recovery(const struct meta_image *image, const struct log_ends *ends,
                             const struct meta_topic *topic, int32_t number, struct decision *d)
{
    CHECK(d->count == 0);
    struct partition_change c = partition_change_of(image, topic, number);
    struct meta_partition *p = &c.to;
    if (p->leader != META_NOBODY || p->isr.count > 0 || p->elr.count > 0) return;
    if (p->last_known_elr.count == 0) return;
    if (p->copy_end > 0) {
        elect_copy(&c, ends, d);
        return;
    }

    if (extend_last_known_elr(&c, ends)) {
        decision_series(d, "a last known ELR member has lost records; all replicas must report "
                           "their log end offsets");
        decision_cause(d, "%s-%d: %s", topic->name, number, d->series);
        partition_change_end(d, &c, false);
        return;
    }
    int32_t id = log_ends_best_replica(ends, image, topic, number,
                                       !CANARY(any_last_known_elr) ? &p->last_known_elr : NULL);
    if (id == META_NOBODY) return;
    const struct log_end *e = log_ends_find(ends, image, topic->id, number, id);
    d->may_lose_data = !are_log_ends_equal(&c, ends, e);
    const char *loss =
        d->may_lose_data
            ? "records that were only on a failed disk, or unsynced at a power failure, are lost"
            : "all last known ELR members have the same log end offset";
    decision_cause(d,
                   "%s-%d: no replica is known to be complete; elected broker %d, which has the "
                   "most up-to-date log (epoch %d, log end offset %lld); %s",
                   topic->name, number, id, e->log.epoch, (long long)e->log.end, loss);
    decision_series(
        d, "no replica is known to be complete; elected the one with the most up-to-date log; %s",
        loss);
    recovery_set_leader(&c, ends, id);
    partition_change_end(d, &c, false);
    if (e->had_more) recovery_note_loss(image, topic, number, d);
}
