#include "broker/partition/replica/throttle.h"

#include <stddef.h>

#include "common/base/check.h"

#define RATE_MAX ((uint64_t)1 << 50) /* A higher rate means no limit. */
#define SECOND_MS 1000
#define POOL_SAVED_MS 250
#define RETRY_MAX_MS 150
#define DEBT_MAX (INT64_MAX / 4)

_Static_assert(RATE_MAX *SECOND_MS * 4 < INT64_MAX, "a balance fits");
_Static_assert(RETRY_MAX_MS + THROTTLE_STEP_MS < POOL_SAVED_MS, "a retry loses no bytes");

static int64_t opening_balance(const struct throttle *t)
{
    return t->pool != NULL && t->rate > 0 ? (int64_t)(t->rate * THROTTLE_STEP_MS) : 1;
}

static int64_t add_bounded(int64_t balance, int64_t change)
{
    int64_t sum = balance + change;
    return sum < -DEBT_MAX ? -DEBT_MAX : sum > DEBT_MAX ? DEBT_MAX : sum;
}

/* Adds the time since the last call at the rate of that call, and then the change. The clocks of
 * two shards differ by the length of a turn. */
static void advance(const struct throttle *t, struct throttle_budget *b, uint64_t old_rate,
                    int64_t change, uint64_t now_ms)
{
    CHECK(t->rate <= RATE_MAX);

    if (old_rate == THROTTLE_NONE) *b = (struct throttle_budget){.at_ms = now_ms};
    int64_t capacity = (int64_t)(t->rate * (t->pool != NULL ? POOL_SAVED_MS : SECOND_MS));
    if (b->balance > capacity) b->balance = capacity;
    if (now_ms > b->at_ms) {
        uint64_t passed_ms = now_ms - b->at_ms, missing = (uint64_t)(capacity - b->balance);
        bool is_full = old_rate > 0 && passed_ms > missing / old_rate;
        b->balance = is_full ? capacity : b->balance + (int64_t)(old_rate * passed_ms);
        b->at_ms = now_ms;
    }
    b->balance = add_bounded(b->balance, change);
    if (b->balance > capacity) b->balance = capacity;
    b->is_open = b->balance >= (b->is_open ? 1 : opening_balance(t));
}

static void update(struct throttle *t, uint64_t old_rate, int64_t change, uint64_t now_ms)
{
    struct throttle_pool *pool = t->pool;
    if (t->rate != THROTTLE_NONE) advance(t, &t->budget, old_rate, change, now_ms);
    if (pool == NULL) return;

    t->unreported = add_bounded(t->unreported, change);
    if (count_add(&pool->users, 1) == 1) {
        if (t->rate != THROTTLE_NONE) advance(t, &pool->budget, pool->rate, t->unreported, now_ms);
        pool->rate = t->rate;
        t->budget = pool->budget;
        t->unreported = 0;
    }
    (void)count_add(&pool->users, (uint64_t)-1);
}

void throttle_set(struct throttle *t, uint64_t rate, uint64_t now_ms)
{
    if (rate > RATE_MAX) rate = THROTTLE_NONE;
    if (rate == t->rate) return;

    uint64_t old_rate = t->rate;
    t->rate = rate;
    update(t, old_rate, 0, now_ms);
}

uint64_t throttle_allowance(struct throttle *t, uint64_t now_ms)
{
    if (t->rate == THROTTLE_NONE) return UINT64_MAX;

    update(t, t->rate, 0, now_ms);
    return t->budget.is_open ? ((uint64_t)t->budget.balance + SECOND_MS - 1) / SECOND_MS : 0;
}

void throttle_spend(struct throttle *t, uint64_t bytes, uint64_t now_ms)
{
    if (t->rate == THROTTLE_NONE) return;
    CHECK(bytes <= RATE_MAX);

    update(t, t->rate, -(int64_t)(bytes * SECOND_MS), now_ms);
}

void throttle_refund(struct throttle *t, uint64_t bytes, uint64_t now_ms)
{
    if (t->rate == THROTTLE_NONE) return;
    CHECK(bytes <= RATE_MAX);

    update(t, t->rate, (int64_t)(bytes * SECOND_MS), now_ms);
}

uint64_t throttle_opens_ms(struct throttle *t, uint64_t now_ms)
{
    if (throttle_is_open(t, now_ms)) return now_ms;
    if (t->rate == 0) return UINT64_MAX;

    uint64_t missing = (uint64_t)(opening_balance(t) - t->budget.balance);
    return t->budget.at_ms + (missing + t->rate - 1) / t->rate;
}

uint64_t throttle_retry_ms(struct throttle *t, uint64_t user, uint64_t now_ms)
{
    uint64_t opens_ms = throttle_opens_ms(t, now_ms);
    if (opens_ms > now_ms + RETRY_MAX_MS) opens_ms = now_ms + RETRY_MAX_MS;

    uint64_t hash = ((user << 32) + now_ms) * 0x9e3779b97f4a7c15u;
    hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15u;
    return opens_ms + 1 + (hash >> 32) % (THROTTLE_STEP_MS / 2);
}
