/* fair_queue.h -- decides whose job goes to a lane next. One actor uses a queue. Pure except for
 * memory allocation. A zeroed queue is valid.
 *
 *   (1) The next item is that of the user whose jobs have taken the least time. A user who has not
 *       waited gets no credit for that.
 *   (2) The items of a user are taken in their order.
 *   (3) At most FAIR_QUEUE_OUT_MAX items are out, so that the lane is busy, but has no long queue.
 *       A user has more than one only after a short job.
 */
#ifndef COMMON_BASE_FAIR_QUEUE_H
#define COMMON_BASE_FAIR_QUEUE_H

#include <sys/queue.h>

#include "common/base/bytes.h"
#include "common/base/timers.h"

#define FAIR_QUEUE_OUT_MAX 2
#define FAIR_QUEUE_SHORT_US 10000

/* A member of its owner's struct. */
struct fair_item {
    STAILQ_ENTRY(fair_item) link;
    struct fair_user *user;
};

#define FAIR_ITEM_OWNER(item, type, member) TIMER_OWNER(item, type, member)

struct fair_queue {
    struct fair_user *users; /* uthash. */
    struct timers order;     /* Of the users, by their time; not of those who only have jobs out. */
    uint64_t level_us;       /* The highest time of a user at a take, or after its first job. */
    uint32_t out_count;
};

void fair_queue_add(struct fair_queue *q, struct fair_item *item, uint64_t user);

/* NULL: nothing may begin now. Otherwise the caller calls fair_queue_on_done() later. */
struct fair_item *fair_queue_take(struct fair_queue *q);
void fair_queue_on_done(struct fair_queue *q, struct fair_item *item, uint64_t took_us);

void fair_queue_close(struct fair_queue *q); /* It accesses no item. */

/* The number for a user's name; never 0. Without a login, callers use that of the connection. */
uint64_t fair_queue_user(struct slice name);

#endif
