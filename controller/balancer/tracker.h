/* tracker.h -- follows the states of the brokers over time, and decides which moves may begin.
 * Pure.
 *
 * The times are those of this controller, so a new active controller begins all waits again.
 *
 * No move begins
 *   - while several brokers with replicas, and at least a third of the brokers, are away: the cause
 *     is probably a zone or the network, and the others may not have room for their replicas.
 *     A broker does not count if it is drained, was lost before, or is away for ten times
 *     balancer.heal.delay.ms (or balancer.interval.ms, if that is longer);
 *   - during a rolling restart, and for a timeout after its last step. The timeout is ten times
 *     balancer.interval.ms, and at most balancer.heal.delay.ms.
 * Only healing begins
 *   - while a broker is away that is neither drained nor lost;
 *   - while a user's reassignment is in progress;
 *   - for balancer.interval.ms after a broker has changed, because more may follow.
 * `jackdaw balance apply` skips the two waits that follow an event. */
#ifndef CONTROLLER_BALANCER_TRACKER_H
#define CONTROLLER_BALANCER_TRACKER_H

#include "controller/balancer/settings.h"
#include "controller/balancer/view.h"

struct tracked_broker {
    int32_t id;
    int64_t epoch;
    bool is_fenced;
    bool is_stopping;
    bool is_drained;
    bool is_cordoned;
    bool has_replicas;
    uint64_t away_ms; /* Since when it is fenced. */
    enum planner_state state;
    bool is_given_up; /* It is away for the timeout: moves to it are cancelled. */
    bool was_lost;    /* At some time during this absence. */

    uint32_t offline_count; /* Replicas in its offline directories, */
    uint64_t offline_ms;    /* and when that number last rose. */
    bool has_lost_dirs;     /* These replicas are rebuilt elsewhere. */
};

/* The brokers with replicas that have stopped or registered between two updates. */
struct restart_step {
    uint32_t broker_count; /* 0: there is no step. */
    int32_t id;            /* One of them, */
    bool has_registered;   /* which has registered again. */
};

enum tracker_allows { TRACKER_NOTHING, TRACKER_HEALING, TRACKER_ALL };

/* Zeroed is empty. */
struct tracker {
    uint32_t count;
    struct tracked_broker *brokers; /* By id. */
    uint64_t changed_ms;            /* When a broker last changed. */
    struct restart_step restart;    /* The last step of a rolling restart, */
    uint64_t restart_ms;            /* and its time. */

    enum tracker_allows allows;
    bool is_incomplete; /* A broker is missing, so a plan for balance has no meaning. */
    char why[BALANCER_WHY_SIZE];
    uint64_t due_ms; /* When the result changes by time alone; UINT64_MAX: never. */
};

/* Call it when the image has changed, and at due_ms. True: the brokers are no longer those of the
 * last plan. */
bool tracker_update(struct tracker *tr, const struct meta_image *image,
                    const struct balancer_settings *settings, uint64_t now_ms);

/* Counts the offline replicas of each broker. It visits all partitions if any ISR is short, or any
 * partition moves. */
void tracker_count_offline(struct tracker *tr, const struct meta_image *image,
                           const struct balancer_settings *settings, uint64_t now_ms);

/* NULL: the broker is not registered. */
struct tracked_broker *tracker_find(const struct tracker *tr, int32_t id);

/* Writes a time such as "15 min" or "2.5 s". */
#define TRACKER_SPAN_SIZE 32
const char *tracker_span(int64_t ms, char out[TRACKER_SPAN_SIZE]);

void tracker_close(struct tracker *tr);

#endif
