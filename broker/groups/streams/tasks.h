/* tasks.h -- sorted sets of tasks. A task is one partition of one subtopology.
 *
 * A set owns its items. Pure except for memory allocation.
 */
#ifndef BROKER_GROUPS_STREAMS_TASKS_H
#define BROKER_GROUPS_STREAMS_TASKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct task {
    uint32_t subtopology; /* An index into the topology. */
    int32_t partition;
    /* Not part of its identity. For an active task of a member: the epoch of its assignment. For a
     * reported task: the sum of its changelog offsets. */
    int64_t value;
};

/* Zeroed is empty. */
struct task_set {
    uint32_t count;
    struct task *items;
};

/* The tasks of a member. */
struct task_roles {
    struct task_set active;
    struct task_set standby;
};

/* Returns NULL if the set does not have the task. */
const struct task *task_set_find(const struct task_set *s, struct task t);

static inline bool task_set_has(const struct task_set *s, struct task t)
{
    return task_set_find(s, t) != NULL;
}

/* Unless tasks are appended in order, the set must be sorted before it is used. That also removes
 * duplicates: the one with the highest value stays. */
void task_set_append(struct task_set *s, struct task t);
void task_set_sort(struct task_set *s);

/* Returns how many items from `at` on are of the same subtopology. */
uint32_t task_set_run(const struct task_set *s, uint32_t at);
uint32_t task_set_subtopologies(const struct task_set *s);
bool task_set_intersects(const struct task_set *a, const struct task_set *b);
void task_set_close(struct task_set *s);

static inline bool task_roles_have(const struct task_roles *r, struct task t)
{
    return task_set_has(&r->active, t) || task_set_has(&r->standby, t);
}

static inline uint32_t task_roles_count(const struct task_roles *r)
{
    return r->active.count + r->standby.count;
}

bool task_roles_equal(const struct task_roles *a, const struct task_roles *b);
void task_roles_move(struct task_roles *to, struct task_roles *from); /* Leaves `from` empty. */
void task_roles_close(struct task_roles *r);

#endif
