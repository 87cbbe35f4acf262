#include "broker/coordinator/confirmation.h"

#include "broker/coordinator/requests.h"
#include "broker/partition/steps/waiters.h"
#include "common/base/canary.h"
#include "common/base/grow.h"

#define WAIT_MAX_MS 5000 /* Then the connection is closed, and the client tries again. */
#define RECHECK_MS 50    /* A lease expires without an event. */

enum confirmation { CONFIRMED, WAITING, REPLACED };

void coordinator_note_read(struct coordinator_request *req, const struct coordinator *c)
{
    struct coordinator_read *read = &req->read;
    if (read->count == 0) read->generation = c->host->generation;
    for (uint32_t i = 0; i < read->count; i++) {
        if (read->from[i] == c) return;
    }
    read->from = grow_for_one(read->from, read->count, sizeof(struct coordinator *));
    read->from[read->count++] = c;
}

void coordinator_respond_confirmed(struct coordinators *cs, struct coordinator_request *req,
                                   const void *message)
{
    coordinator_response_prepare(cs, req, message);
    coordinator_request_confirm(cs, req);
}

void coordinator_request_confirm(struct coordinators *cs, struct coordinator_request *req)
{
    if (req->read.count == 0 || CANARY(coordinator_unconfirmed)) {
        coordinator_request_finish(cs, req);
        return;
    }
    req->read.done_ms = env_clock_ms(cs->env);
    TAILQ_INSERT_TAIL(&cs->unconfirmed, req, link);
}

/* The leader responds to the waiting fetches of its followers, so that they send new ones. Only a
 * response of a later millisecond is known to follow the read. */
bool confirmation_has_come(struct partition *p, uint64_t read_ms, uint64_t *next_ms)
{
    if (replica_led_after(&p->replica, read_ms)) return true;

    uint64_t now_ms = env_now_ms(p->host->env);
    uint64_t due_ms = now_ms + RECHECK_MS;
    if (now_ms <= read_ms) {
        due_ms = read_ms + 1;
    } else if (waiters_release_followers(p, read_ms)) {
        due_ms = now_ms;
    }
    if (due_ms < *next_ms) *next_ms = due_ms;
    return false;
}

static enum confirmation check(const struct coordinators *cs, const struct coordinator_request *req,
                               uint64_t *next_ms)
{
    if (req->read.generation != cs->generation) return REPLACED;

    enum confirmation result = CONFIRMED;
    for (uint32_t i = 0; i < req->read.count; i++) {
        const struct coordinator *c = req->read.from[i];
        if (!coordinator_holds_lease(c)) return REPLACED;
        if (!confirmation_has_come(c->partition, req->read.done_ms, next_ms)) result = WAITING;
    }
    return result;
}

uint64_t confirmations_turn(struct coordinators *cs)
{
    uint64_t next_ms = ENV_NEVER;
    struct coordinator_request_list waiting = TAILQ_HEAD_INITIALIZER(waiting);
    TAILQ_CONCAT(&waiting, &cs->unconfirmed, link);
    struct coordinator_request *req;
    while ((req = TAILQ_FIRST(&waiting)) != NULL) {
        TAILQ_REMOVE(&waiting, req, link);
        enum confirmation result = check(cs, req, &next_ms);
        if (result == WAITING && env_now_ms(cs->env) < req->read.done_ms + WAIT_MAX_MS) {
            TAILQ_INSERT_TAIL(&cs->unconfirmed, req, link);
            continue;
        }
        if (result != CONFIRMED) {
            buf_unref(req->response);
            req->response = NULL;
        }
        if (result == REPLACED) {
            req->read.count = 0;
            cs->ops->start(cs, req);
            next_ms = env_now_ms(cs->env);
        } else {
            coordinator_request_finish(cs, req);
        }
    }
    return next_ms;
}
