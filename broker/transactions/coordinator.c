#include "broker/transactions/coordinator.h"

#include "broker/coordinator/coordinator.h"
#include "broker/transactions/entries.h"
#include "broker/transactions/outcomes.h"
#include "broker/transactions/requests.h"
#include "broker/transactions/resolver.h"
#include "broker/transactions/verifier.h"
#include "common/base/zeroed.h"
#include "proto/meta/meta_history.h"

static struct txn_coordinator *of_base(struct coordinator *base)
{
    return (struct txn_coordinator *)(void *)base;
}

static struct coordinator *create(struct coordinators *cs)
{
    struct txn_coordinator *c = zeroed(sizeof *c);
    c->host = (struct transactions *)(void *)cs;
    return &c->base;
}

static void destroy(struct coordinator *base, bool is_closing)
{
    struct txn_coordinator *c = of_base(base);
    while (c->entries != NULL) txn_entry_remove(c->entries, is_closing);
    free(c);
}

static enum txn_losses losses_after(struct coordinator *base, int32_t leader_epoch)
{
    const struct meta_partition *state =
        meta_partition_find(of_base(base)->host->image, base->key.topic_id, base->key.partition);
    if (state == NULL || leader_epoch >= meta_unclean_epoch(state)) return TXN_LOSSES_NONE;

    const struct histories all = meta_histories(state);
    return history_may_have_two_losses(&all, leader_epoch) ? TXN_LOSSES_SEVERAL : TXN_LOSSES_ONE;
}

static int on_record(struct coordinator *base, const struct record_batch_header *header,
                     const struct record *record)
{
    struct txn_record r;
    int rc = txn_record_decode(record->key, record->value, &base->host->arena, &r);
    if (rc != 0) return rc;

    struct txn_entry *e = txn_entry_find_or_add(of_base(base), r.key.transactional_id);
    if (r.is_tombstone) {
        txn_entry_remove(e, false);
    } else {
        struct txn_metadata before = e->core.current;
        transaction_restore(&e->core, &r.value);
        outcomes_on_record(e, &before, &e->core.current);
        last_markers_restore(&e->last_markers, &e->core.current, &r.value);
        transaction_doubt(&e->core, losses_after(base, header->partition_leader_epoch));
    }
    return 0;
}

static void on_loaded(struct coordinator *base)
{
    struct txn_coordinator *c = of_base(base);
    struct txn_entry *e, *next;
    HASH_ITER(hh, c->entries, e, next) txn_entry_on_loaded(e);
    if (base->loaded_records == 0) return;

    struct env *env = base->host->env;
    log_info(env, "%s-%d: loaded %u transactional IDs from %llu records in %llu ms",
             TRANSACTIONS_TOPIC, base->key.partition, HASH_COUNT(c->entries),
             (unsigned long long)base->loaded_records,
             (unsigned long long)(env_now_ms(env) - base->load_began_ms));
}

static void start(struct coordinators *cs, struct coordinator_request *req)
{
    transactions_start((struct transactions *)(void *)cs, req);
}

static const struct coordinator_ops OPS = {
    .topic = TRANSACTIONS_TOPIC,
    .create = create,
    .on_record = on_record,
    .on_loaded = on_loaded,
    .on_write = txn_entry_on_write,
    .destroy = destroy,
    .start = start,
};

void transactions_init(struct transactions *ts, struct partition_host *partitions,
                       struct calls *calls)
{
    *ts =
        (struct transactions){.partitions = partitions, .image = partitions->image, .calls = calls};
    coordinators_init(&ts->base, &OPS, partitions->env, partitions->options);
    TAILQ_INIT(&ts->planned);
}

void transactions_close(struct transactions *ts)
{
    coordinators_close(&ts->base);
    verifier_close(ts);
    resolver_close(ts);
    outcomes_close(ts);
    timers_close(&ts->timers);
}

void transactions_start(struct transactions *ts, struct coordinator_request *req)
{
    switch (req->api->key) {
    case KAFKA_API_DESCRIBE_TRANSACTIONS: txn_request_describe(ts, req); return;
    case KAFKA_API_LIST_TRANSACTIONS: txn_request_list(ts, req); return;
    default: txn_request_change(ts, req); return;
    }
}

void transactions_on_topic_restored(struct transactions *ts, const char *topic)
{
    for (struct coordinator *c = ts->base.table; c != NULL; c = c->hh.next) {
        if (c->state != COORDINATOR_ACTIVE) continue;
        struct txn_entry *e, *next;
        HASH_ITER(hh, of_base(c)->entries, e, next) txn_entry_on_restored(e, topic);
    }
}

uint64_t transactions_turn(struct transactions *ts)
{
    verifier_turn(ts);
    resolver_turn(ts);
    uint64_t next_ms;
    do {
        struct timer *timer;
        while ((timer = timers_due(&ts->timers, env_now_ms(ts->base.env))) != NULL)
            txn_entry_on_timer(TIMER_OWNER(timer, struct txn_entry, timer));
        while (!TAILQ_EMPTY(&ts->planned)) txn_entry_start_write(TAILQ_FIRST(&ts->planned));
        next_ms = coordinators_turn(&ts->base);
        (void)calls_run(ts->calls); /* Now, because an attempt may plan a write. */
    } while (!TAILQ_EMPTY(&ts->planned));

    uint64_t entries_ms = timers_deadline(&ts->timers);
    return entries_ms < next_ms ? entries_ms : next_ms;
}
