#include "broker/partition/read/nearest.h"

#include <string.h>

#include "broker/partition/steps/waiters.h"
#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"

/* A fetch session covers an idle partition only once a minute. */
#define READERS_GONE_MS (2u * 60 * 1000)

/* Returns the broker if the metadata allow consumers to read from its replica, or NULL. */
static const struct meta_broker *readable_broker(const struct partition *p, int32_t id)
{
    const struct meta_image *image = p->host->image;
    const struct meta_partition *state =
        meta_partition_find(image, p->key.topic_id, p->key.partition);
    if (state == NULL || id_set_has(&state->removing, id)) return NULL;
    if (!id_set_has(&state->isr, id) && !CANARY(reads_outside_isr)) return NULL;

    const struct meta_broker *broker = meta_broker_find(image, id);
    return broker != NULL && !broker->fenced && !broker->stopping ? broker : NULL;
}

/* ---- The leader. ---- */

static bool is_candidate(const struct partition *p, const struct replica_peer *peer,
                         const struct op *op)
{
    const struct replica *r = &p->replica;
    if (!peer->has_fetched || !id_set_has(&p->fetch.offering, peer->id)) return false;
    if (op->fetch.offset < peer->start || op->fetch.offset > peer->end) return false;
    /* Without controllers, a follower that has failed stays in the ISR. */
    if (r->is_proposing && !id_set_has(&r->proposed, peer->id)) return false;

    const struct meta_broker *broker = readable_broker(p, peer->id);
    if (broker == NULL || strcmp(broker->rack, op->group->rack) != 0) return false;
    const char *listener = p->host->options->listeners[op->group->listener].name;
    return meta_listener_find(broker, listener) != NULL;
}

/* The order of Kafka's RackAwareReplicaSelector. */
static bool is_better(const struct replica_peer *a, const struct replica_peer *b)
{
    if (a->end != b->end) return a->end > b->end;
    if (a->caught_up_ms != b->caught_up_ms) return a->caught_up_ms > b->caught_up_ms;
    return a->id > b->id;
}

int32_t nearest_select(const struct partition *p, const struct op *op)
{
    CHECK(partition_leads(p));
    const char *rack = op->group->rack;
    if (rack == NULL || rack[0] == '\0' || strcmp(rack, p->host->options->rack) == 0)
        return META_NOBODY;

    const struct replica_peer *best = NULL;
    for (uint32_t i = 0; i < p->replica.peer_count; i++) {
        const struct replica_peer *peer = &p->replica.peers[i];
        if (is_candidate(p, peer, op) && (best == NULL || is_better(peer, best))) best = peer;
    }
    return best != NULL ? best->id : META_NOBODY;
}

/* ---- A follower. ---- */

static bool is_willing(const struct partition *p)
{
    return p->host->options->selects_by_rack && !p->corruption.is_detected;
}

/* The follower reaches neither its leader nor a controller. It gets no records, and would not learn
 * that it has left the ISR. */
static bool is_cut_off(const struct partition *p)
{
    const struct partition_host *host = p->host;
    return p->fetcher.is_queued &&
           env_now_ms(host->env) > host->session_ms + host->options->session_ms;
}

bool nearest_serves(const struct partition *p)
{
    if (!is_willing(p) || p->state != PARTITION_READY) return false;
    if (p->replica.role != REPLICA_FOLLOWER || is_cut_off(p)) return false;
    return readable_broker(p, p->host->options->id) != NULL;
}

int64_t nearest_offer(const struct partition *p)
{
    return is_willing(p) ? p->replica.high_watermark : FETCH_NO_WATERMARK;
}

bool nearest_has_readers(const struct partition *p)
{
    uint64_t read_ms = p->fetch.follower_read_ms;
    return read_ms != 0 && env_now_ms(p->host->env) - read_ms < READERS_GONE_MS;
}

void nearest_maybe_release(struct partition *p)
{
    CHECK(p->replica.role == REPLICA_FOLLOWER);
    if (p->fetch.follower_read_ms == 0 || nearest_serves(p)) return;

    waiters_fail_fetches(p, KAFKA_NOT_LEADER_OR_FOLLOWER);
}
