#include "common/base/fair_queue.h"

#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "common/base/min_max.h"
#include "common/base/zeroed.h"

struct fair_user {
    uint64_t key;
    uint64_t used_us;
    uint32_t out_count;
    bool is_new;    /* None of its jobs is done. */
    bool was_short; /* Its last job. */
    STAILQ_HEAD(, fair_item) items;
    struct timer place;
    UT_hash_handle hh;
};

/* FNV-1a. Users with the same number only share their turns. */
uint64_t fair_queue_user(struct slice name)
{
    uint64_t hash = 0xcbf29ce484222325;
    for (size_t i = 0; i < name.size; i++) hash = (hash ^ name.data[i]) * 0x100000001b3;
    return hash | UINT64_C(1) << 63;
}

/* A user without items stays until the others have had as much time. */
static void place(struct fair_queue *q, struct fair_user *u)
{
    bool is_ready = u->out_count == 0 || !STAILQ_EMPTY(&u->items);
    timers_set(&q->order, &u->place, is_ready ? u->used_us : TIMER_NEVER);
}

void fair_queue_add(struct fair_queue *q, struct fair_item *item, uint64_t user)
{
    CHECK(item->user == NULL);

    struct fair_user *u;
    HASH_FIND(hh, q->users, &user, sizeof user, u);
    if (u == NULL) {
        u = zeroed(sizeof *u);
        u->key = user;
        u->used_us = q->level_us;
        u->is_new = true;
        STAILQ_INIT(&u->items);
        HASH_ADD(hh, q->users, key, sizeof u->key, u);
    }
    bool is_first = STAILQ_EMPTY(&u->items);
    item->user = u;
    STAILQ_INSERT_TAIL(&u->items, item, link);
    if (is_first) place(q, u);
}

void fair_queue_on_done(struct fair_queue *q, struct fair_item *item, uint64_t took_us)
{
    struct fair_user *u = item->user;
    CHECK(u->out_count > 0);
    CHECK(q->out_count > 0);

    item->user = NULL;
    q->out_count--;
    u->out_count--;
    /* Otherwise users with one job each would all begin at the same level, ahead of the others.
     * A long job must not put the next new user far behind them. */
    uint64_t level_us = u->used_us + lower_u64(took_us, FAIR_QUEUE_SHORT_US) + 1;
    if (u->is_new) q->level_us = higher_u64(q->level_us, level_us);
    u->used_us += took_us + 1;
    u->is_new = false;
    u->was_short = took_us < FAIR_QUEUE_SHORT_US;
    place(q, u);
}

void fair_queue_close(struct fair_queue *q)
{
    struct fair_user *u = q->users;
    timers_close(&q->order);
    HASH_CLEAR(hh, q->users);
    for (struct fair_user *next; u != NULL; u = next) {
        next = u->hh.next;
        free(u);
    }
    *q = (struct fair_queue){0};
}

struct fair_item *fair_queue_take(struct fair_queue *q)
{
    struct timer *first;
    while (q->out_count < FAIR_QUEUE_OUT_MAX &&
           (first = timers_due(&q->order, TIMER_NEVER)) != NULL) {
        struct fair_user *u = TIMER_OWNER(first, struct fair_user, place);
        struct fair_item *item = STAILQ_FIRST(&u->items);
        if (item == NULL) {
            CHECK(u->out_count == 0);
            timers_cancel(&q->order, first);
            HASH_DEL(q->users, u);
            free(u);
            continue;
        }
        /* Nobody who has had more time takes the place that this user must leave free. */
        if (u->out_count > 0 && !u->was_short) return NULL;

        STAILQ_REMOVE_HEAD(&u->items, link);
        if (u->used_us > q->level_us) q->level_us = u->used_us;
        u->out_count++;
        q->out_count++;
        place(q, u);
        return item;
    }
    return NULL;
}
