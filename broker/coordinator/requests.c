#include "broker/coordinator/requests.h"

#include "broker/coordinator/partitioner.h"
#include "broker/partition/read/position.h"
#include "broker/partition/steps/followers.h"
#include "broker/partition/storage/directory.h"
#include "proto/kafka/kafka_errors.h"

#define NEW_KEY_BYTES 1024u
#define FULL_LOGGED_MS 60000

bool coordinators_admit_key(struct coordinators *cs, enum memory_class class)
{
    if (cs->memory_bytes < broker_shard_limit(cs->options, class)) {
        cs->memory_bytes += NEW_KEY_BYTES;
        return true;
    }
    if (env_now_ms(cs->env) < cs->full_log_due_ms) return false;

    cs->full_log_due_ms = env_now_ms(cs->env) + FULL_LOGGED_MS;
    log_warn(cs->env,
             "the memory for %s is full (memory.max.bytes): new ones are refused until old ones "
             "are deleted or expire, or the broker gets more memory",
             class == MEMORY_GROUPS ? "groups" : "transactional IDs");
    return false;
}

struct coordinator *coordinators_find(const struct coordinators *cs,
                                      const struct partition_key *key)
{
    struct coordinator *c = NULL;
    HASH_FIND(hh, cs->table, key, sizeof *key, c);
    return c;
}

uint32_t coordinator_owner_at(const struct broker_options *o, const char *topic, int32_t number)
{
    return 1 + directory_hash(topic, number) % o->shard_count;
}

uint32_t coordinator_owner(const struct broker_options *o, const char *topic, struct slice key,
                           uint32_t partition_count)
{
    return coordinator_owner_at(o, topic, coordinator_partition(key, partition_count));
}

bool coordinator_request_owns(const struct coordinators *cs, const struct coordinator_request *req,
                              struct slice key)
{
    if (req->partition_count == 0) return true;
    return coordinator_owner(cs->options, cs->ops->topic, key, req->partition_count) == req->owner;
}

bool coordinator_holds_lease(const struct coordinator *c)
{
    const struct partition *p = c->partition;
    return p->replica.handover != HANDOVER_PROPOSED && partition_holds_lease(p);
}

struct coordinator *coordinator_of_key(const struct coordinators *cs,
                                       const struct coordinator_request *req, struct slice key,
                                       int16_t *error)
{
    int32_t number =
        req->partition_count > 0 ? coordinator_partition(key, req->partition_count) : 0;
    return coordinator_at(cs, req, number, error);
}

struct coordinator *coordinator_at(const struct coordinators *cs,
                                   const struct coordinator_request *req, int32_t number,
                                   int16_t *error)
{
    *error = KAFKA_NOT_COORDINATOR;
    if (req->partition_count == 0) return NULL;
    struct partition_key partition = {.topic_id = req->topic_id, .partition = number};
    struct coordinator *c = coordinators_find(cs, &partition);
    if (c == NULL || !coordinator_holds_lease(c)) return NULL;
    *error = c->state == COORDINATOR_ACTIVE ? KAFKA_NONE : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    return *error == KAFKA_NONE ? c : NULL;
}

bool coordinator_request_decode(struct coordinators *cs, const struct coordinator_request *req,
                                void *out)
{
    cs->arena.used = 0;
    return kafka_decode(req->api->request, req->version, req->body, &cs->arena, out) == 0;
}

void coordinator_response_prepare(struct coordinators *cs, struct coordinator_request *req,
                                  const void *message)
{
    buf_unref(req->response);
    req->response = NULL;
    writer_reset(&cs->out);
    int rc = kafka_encode(req->api->response, req->version, message, &cs->out);
    if (rc == 0 && !writer_ok(&cs->out)) rc = -ERR_LIMIT;
    if (rc != 0) {
        log_error(cs->env, "the response to %s version %d cannot be encoded: %s", req->api->name,
                  req->version.number, err_text(rc));
        return;
    }
    req->response = buf_of(writer_slice(&cs->out));
}

void coordinator_request_finish(struct coordinators *cs, struct coordinator_request *req)
{
    TAILQ_INSERT_TAIL(&cs->finished, req, link);
}

void coordinator_respond(struct coordinators *cs, struct coordinator_request *req,
                         const void *message)
{
    coordinator_response_prepare(cs, req, message);
    coordinator_request_finish(cs, req);
}

struct coordinator_request *coordinators_next_finished(struct coordinators *cs)
{
    struct coordinator_request *req = TAILQ_FIRST(&cs->finished);
    if (req != NULL) TAILQ_REMOVE(&cs->finished, req, link);
    return req;
}
