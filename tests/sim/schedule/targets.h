/* targets.h -- finds the nodes and partitions that a step names, and evaluates the conditions of
 * waits. Roles come from the committed metadata. For player.c. */
#ifndef TESTS_SIM_SCHEDULE_TARGETS_H
#define TESTS_SIM_SCHEDULE_TARGETS_H

#include "tests/sim/run_state.h"
#include "tests/sim/schedule/schedule.h"

struct scope {
    struct run *run;
    struct cluster_node *names['Z' - 'A' + 1]; /* Of `let`; NULL: unused. */
};

struct nodes {
    uint32_t count; /* 0: no node has that name or role now. */
    struct cluster_node *at[CLUSTER_BROKERS_MAX + CLUSTER_CONTROLLERS_MAX];
};

/* It is valid until the world runs. */
struct named_partition {
    const struct meta_topic *topic;
    int32_t number;
    const struct meta_partition *state; /* NULL: it does not exist. */
};

struct nodes targets_nodes(const struct scope *scope, const char *word);
struct cluster_node *targets_node(const struct scope *scope, const char *word); /* Or NULL. */
struct named_partition targets_partition(const struct scope *scope, const char *word);

/* What a wait has seen so far. */
struct watch {
    struct cluster_node *node; /* The one that had the role when the wait began. */
    int64_t value;             /* That an event changes; -1: unknown. */
};

/* Returns false if the wait names a node that does not exist. */
bool watch_begin(struct watch *w, const struct scope *scope, const struct step *wait);
bool watch_is_over(struct watch *w, const struct scope *scope, const struct step *wait);

#endif
