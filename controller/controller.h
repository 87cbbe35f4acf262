/* controller.h -- one controller of the quorum: Raft, the cluster metadata, and the brokers'
 * sessions.
 *
 *   Used by:  main.c with the real environment, tests/sim with the simulated one.
 *   Thread:   one; all functions are called on it.
 *   Owns:     the directory `log_dir`, its connections, and two images (committed and tentative).
 *
 * A controller knows the cluster's metadata. It does not know the records in the partitions.
 *
 * Each turn handles a list of events. Requests become decisions on the tentative image (decide/).
 * Decisions become entries of the metadata log (quorum.c). Committed entries change the committed
 * image. Then the controller sends replies, continues the brokers' metadata streams, and checks its
 * timers.
 */
#ifndef CONTROLLER_CONTROLLER_H
#define CONTROLLER_CONTROLLER_H

#include <stdbool.h>
#include <stdint.h>

#include "common/env.h"
#include "common/ring/ring.h"
#include "controller/raft/raft.h"
#include "proto/config/node_config.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/meta.h"

#define CONTROLLER_VOTERS_MAX RAFT_VOTERS_MAX

/* Recovery of a quorum that has permanently lost its majority (quorum_recovery.h). */
enum controller_recover { CONTROLLER_RECOVER_NO, CONTROLLER_RECOVER_PLAN, CONTROLLER_RECOVER_DO };

struct server_config;

struct controller_options {
    uint32_t node_id;
    uint32_t voter_count;
    struct node_voter voters[CONTROLLER_VOTERS_MAX]; /* controller.quorum.voters */
    char listen_host[ENV_HOST_MAX];
    uint16_t listen_port;
    struct node_options node;
    char log_dir[FS_PATH_MAX / 2];
    const struct server_config *config; /* Their source, for DescribeConfigs; NULL: none. */

    uint32_t raft_heartbeat_ms;            /* 50; 100 if the election timeout allows it */
    uint32_t election_timeout_min_ms;      /* 300 */
    uint32_t election_timeout_max_ms;      /* 600 */
    uint32_t broker_session_timeout_ms;    /* broker.session.timeout.ms: 1500 */
    uint32_t hang_ms;                      /* broker.hang.timeout.ms: 1500 */
    uint32_t reply_max_ms;                 /* Limit for "applied by all brokers": 5000 */
    uint32_t handover_max_ms;              /* A handover times out after this: 8000 */
    uint32_t return_wait_ms; /* When all leaders of a partition were gone, the first to return waits
                              * this long for the others: 10000 */
    uint32_t balance_interval_ms; /* leader.imbalance.check.interval.seconds: 300000; 0: never. */
    uint32_t balance_percentage;  /* leader.imbalance.per.broker.percentage: 10 */
    struct group_limits groups;   /* Limits of groups: group.consumer.min... and max... */
    uint32_t stop_max_ms;         /* Timeout of an orderly shutdown: 2000 */
    uint32_t slice_records;    /* Of one slice (decide/decision.h): 4096 */
    uint64_t snapshot_bytes;   /* Size of the log that triggers the next snapshot: 8 MiB */
    uint64_t snapshot_entries; /* The same, as a number of entries: 20000 */
    uint32_t allocate_bytes;   /* Preallocated in the log: 1 MiB (journal/format/allocate.h) */
    uint64_t reserve_bytes;    /* Reserved for a full disk (reserve.h): 16 MiB; 0: nothing. */

    enum controller_recover recover; /* The process recovers the quorum and does not serve. */
};

/* Sets the default values that the comments above list. */
void controller_options_default(struct controller_options *o);

struct controller;

/* Starts the controller. It does not fail immediately: if the directory cannot be used, the node
 * halts later and logs the reason. */
struct controller *controller_open(struct env *env, const struct controller_options *options);

/* Handles the events of one turn (env_turn_fn). */
uint64_t controller_turn(void *controller, const struct env_event *events, uint32_t count);

/* Frees the controller. world_is_gone: jobs in flight will never return (a crash in the
 * simulator). */
void controller_close(struct controller *controller, bool world_is_gone);

/* The report of a node that was started with options.recover: lines of text. */
const char *controller_report(const struct controller *c);

/* ---- For the simulator's checks, status pages and tests: read only. ---- */

bool controller_is_up(const struct controller *c); /* It has started and listens. */
bool controller_is_leader(const struct controller *c);
uint64_t controller_term(const struct controller *c);
uint64_t controller_commit_index(const struct controller *c);
const struct meta_image *controller_image(const struct controller *c);     /* Committed. */
const struct meta_image *controller_tentative(const struct controller *c); /* NULL: not leading. */
const struct raft *controller_raft(const struct controller *c);            /* NULL: not up. */

/* The bytes of entry `index` of the metadata log (one record batch). Absent if the entry is not in
 * memory. */
struct slice controller_entry(const struct controller *c, uint64_t index);

/* The ring of the last events (replay.h). It is disabled without options.node.ring_bytes. */
const struct ring *controller_ring(const struct controller *c);

/* The reason why this node's state is invalid: the image refused a committed decision. Only a
 * canary can cause that. NULL: the state is valid. */
const char *controller_fault(const struct controller *c);

#endif
