#include "tests/sim/clients/txn_errors.h"

#include "tests/sim/oracles/true_time.h"

#define LOST_REQUEST_MAX_US 40000000 /* A request without a response arrives within this time. */
#define TAKEOVER_MAX_US 15000000     /* A broker learns of its election within this time. */
#define ROUNDING_MS 2

static bool is_about_fencing(int16_t error)
{
    return error == KAFKA_PRODUCER_FENCED || error == KAFKA_INVALID_PRODUCER_EPOCH ||
           error == KAFKA_INVALID_PRODUCER_ID_MAPPING || error == KAFKA_INVALID_TXN_STATE ||
           error == KAFKA_TRANSACTION_ABORTABLE;
}

static bool may_be_replaced(const struct txn_history *t, const struct txn_sender *who,
                            const struct txn_times *times)
{
    const struct txn_id_info *id = &t->ids[who->id];
    for (uint32_t i = 0; i < HISTORY_PRODUCERS_MAX; i++) {
        if (i != who->c->number && id->init_us[i] >= times->init_us) return true;
    }
    return id->lost_init_us > 0 && id->lost_init_us + LOST_REQUEST_MAX_US > times->init_us;
}

static bool has_new_coordinator(const struct history *h, uint64_t since_us)
{
    for (uint32_t i = 0; i < h->part_count; i++) {
        const struct part_info *p = &h->parts[i];
        if (!topic_is_internal(&h->topics[p->topic]) || p->leadership_count == 0) continue;
        if (p->leaderships[p->leadership_count - 1].since_us + TAKEOVER_MAX_US >= since_us)
            return true;
    }
    return false;
}

/* A new coordinator compares its wall clock with that of the previous one. One clock that is far
 * off can abort a transaction, but expires no ID (DESIGN 8). */
static bool may_have_passed(const struct history *h, uint64_t since_us, uint64_t duration_ms,
                            int16_t error)
{
    uint64_t passed_ms = (sim_now_us(h->sim) - since_us) / 1000 + ROUNDING_MS;
    if (passed_ms >= duration_ms) return true;
    if (!has_new_coordinator(h, since_us)) return false;

    uint64_t skew_ms = 2 * (uint64_t)h->cluster->options.world.wall_skew_max_ms;
    if (passed_ms + skew_ms >= duration_ms) return true;
    enum period_kind kind =
        error == KAFKA_INVALID_PRODUCER_ID_MAPPING ? PERIOD_GUARDED : PERIOD_PLAIN;
    struct excused what = {h->cluster, "transactions", -1, .from = (int64_t)(since_us / 1000)};
    return true_time_excuses(kind, since_us, (int64_t)(duration_ms - passed_ms - skew_ms), what);
}

void txn_errors_check(struct txn_history *t, const struct txn_sender *who,
                      const struct txn_times *times, int16_t api, uint32_t broker, int16_t error)
{
    const struct history *h = t->history;
    uint32_t expiry_ms = h->cluster->options.broker.transactions.id_expiry_ms;
    if (is_about_fencing(error) && who->producer_id >= 0) {
        if (may_be_replaced(t, who, times)) return;
        if (times->may_be_cancelled && error != KAFKA_INVALID_PRODUCER_ID_MAPPING) return;
        if (error == KAFKA_INVALID_PRODUCER_ID_MAPPING &&
            may_have_passed(h, times->active_us, expiry_ms, error)) {
            t->counts.ids_expired++;
            return;
        }
        if (may_have_passed(h, times->begin_us, times->timeout_ms, error)) {
            t->counts.timeouts++;
            return;
        }
    }
    sim_violation(
        h->sim, "[fatal] broker %u answered %s v%d of %s (%s, producer ID %lld, epoch %d) with %s",
        broker + 1, kafka_api_find(api)->name, client_version(who->c, api), who->c->name, who->name,
        (long long)who->producer_id, who->epoch, kafka_error_name(error));
}
