/* assignor.h -- the sticky assignor of streams groups. Pure except for memory allocation.
 *
 * A member is a thread. The members of one *process* share its state directory. In order of
 * priority:
 *   (1) Each task is active on exactly one member. A task with state also has `standby_count`
 *       standby tasks if there are enough processes. A process has a task at most once.
 *   (2) The members' numbers of active tasks differ by at most one. No process has more than its
 *       share of them, rounded up.
 *   (3) A task stays on its member. Otherwise it goes to a process that has its state.
 *   (4) Standby tasks go to the processes with the fewest tasks per member.
 */
#ifndef BROKER_GROUPS_STREAMS_ASSIGNOR_H
#define BROKER_GROUPS_STREAMS_ASSIGNOR_H

#include "broker/groups/streams/tasks.h"
#include "broker/groups/streams/topology.h"

#define STREAMS_ASSIGNOR_NAME "sticky"

struct sticky_member {
    struct slice process_id;
    /* They may have tasks that no longer exist. */
    const struct task_roles *assigned;
    const struct task_roles *target; /* The previous one. */
    const struct task_set *offsets;  /* The tasks whose state is on its disk. */
    struct task_roles result;        /* The caller passes it empty, and frees it. */
};

void sticky_assign(const struct topology *t, uint32_t standby_count, struct sticky_member *members,
                   uint32_t member_count);

#endif
