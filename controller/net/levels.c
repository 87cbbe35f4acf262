#include "controller/net/levels.h"

#include "common/base/check.h"
#include "controller/decide/features.h"
#include "controller/net/conns.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/voter_ids.h"
#include "proto/releases.h"

bool levels_admit_controller(struct controller *c, struct controller_conn *conn)
{
    int32_t supported = meta_level_supported(conn->level_max);
    int32_t finalized = meta_feature_level(&c->committed, META_FEATURE_METADATA);
    if (supported >= finalized) return true;

    send_refused(c, conn, KAFKA_UNSUPPORTED_VERSION, "controller %u " FEATURES_NODE_TOO_OLD,
                 node_of_voter(conn->claimed_id), supported, finalized);
    return false;
}

bool levels_admit_broker(struct controller *c, struct controller_conn *conn,
                         const struct rpc_msg *msg)
{
    if (conn->level_max >= META_LEVEL_HISTORY) return true;

    bool is_old = (msg->kind == RPC_REGISTER && !msg->register_broker.has_dir_incarnations) ||
                  (msg->kind == RPC_HEARTBEAT && msg->heartbeat.wall_ms == 0);
    if (!is_old) return true;
    /* A broker that reports no level prints the text and exits only with the first code. */
    send_refused(c, conn,
                 conn->level_max == 0 ? KAFKA_DUPLICATE_BROKER_REGISTRATION
                                      : KAFKA_UNSUPPORTED_VERSION,
                 "broker %u " RELEASE_TOO_OLD, conn->node_id);
    return false;
}

void levels_check_leader(struct controller *c, const struct controller_conn *conn)
{
    if (conn->level_max >= META_LEVEL_HISTORY || conn->node_id != c->raft.leader_id) return;

    /* Those releases give their terms no ID. */
    bool lacks_id =
        c->committed.term == c->raft.vote.term && meta_position_of(&c->committed).term_id == 0;
    if (conn->level_max >= META_LEVEL_MIRROR && !lacks_id) return;
    c->is_refused = true;
    controller_halt(c, "controller %u " RELEASE_TOO_OLD, node_of_voter(conn->node_id));
}

static int32_t level_of_controller(struct controller *c, uint32_t id)
{
    if (id == c->options.node_id) return META_LEVEL;

    const struct controller_conn *conn = conn_of(c, CONN_VOTER_IN, id);
    return conn == NULL ? FEATURE_LEVEL_UNKNOWN : meta_level_supported(conn->level_max);
}

int levels_of_nodes(struct controller *c, struct decision *d, struct feature_node_array *out)
{
    CHECK(c->is_leading);

    const struct raft_members *set = raft_members(&c->raft);
    const struct meta_broker *brokers = decision_image(c)->brokers;
    struct feature_node *nodes = decision_alloc(d, set->count + HASH_COUNT(brokers), sizeof *nodes);
    if (nodes == NULL) return -ERR_LIMIT;

    int32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        uint32_t id = set->items[i].id;
        nodes[count++] = (struct feature_node){.node_id = (int32_t)node_of_voter(id),
                                               .is_controller = true,
                                               .level_max = level_of_controller(c, id)};
    }
    for (const struct meta_broker *b = brokers; b != NULL; b = b->hh.next) {
        /* The first release has stored no level. */
        int32_t level_max = b->level_max != 0 ? b->level_max : FEATURE_LEVEL_UNKNOWN;
        nodes[count++] = (struct feature_node){.node_id = b->id, .level_max = level_max};
    }
    *out = (struct feature_node_array){nodes, count};
    return 0;
}
