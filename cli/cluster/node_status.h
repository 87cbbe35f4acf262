/* node_status.h -- what `cluster` shows of a node's /status. Older releases omit keys, so a missing
 * number is -1. */
#ifndef CLI_CLUSTER_NODE_STATUS_H
#define CLI_CLUSTER_NODE_STATUS_H

#include "cli/client/queries/metadata.h"

#define STATUS_UNKNOWN INT64_MIN /* A number that is null. */

struct broker_status {
    json_t *json; /* Its row for --json. */
    long long id, epoch, port, leaders, under_replicated, applied_index;
    const char *host;
    bool is_fenced, is_stopping, is_drained, is_cordoned;
};

struct broker_statuses {
    struct broker_status *items;
    size_t count;
};

struct voter_status {
    long long id, match_index;
};

struct node_status {
    json_t *json;           /* The whole status, for --json. It owns the rows of the brokers. */
    const char *role;       /* NULL: it is not a controller. */
    const char *cluster_id; /* NULL: unknown. */
    long long node_id, leader_id, term, commit_index, applied_index, last_index, topics, partitions;
    long long controller_id;       /* Of a broker. */
    bool has_leader, lacks_leader; /* Both are false if it does not say. */
    bool has_served;               /* Of a controller, since its start. */
    bool has_brokers;
    struct broker_statuses brokers; /* Of a controller: all. Of a broker: itself. */
    struct {
        struct voter_status *items;
        size_t count;
    } voters;
};

/* `name` stands for the host of a broker. NULL: the text is not JSON. The caller releases `json`.
 */
struct node_status *node_status_parse(struct pool *pool, const char *text, const char *name);

/* Returns a status without any value. */
struct node_status node_status_empty(void);

#endif
