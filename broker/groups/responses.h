/* responses.h -- group requests at their owner: finds the coordinator, tracks waiting requests,
 * and encodes the responses.
 *
 * The files of this directory call these functions on the shard that owns the group.
 * The connection's shard owns the request and frees its response.
 */
#ifndef BROKER_GROUPS_RESPONSES_H
#define BROKER_GROUPS_RESPONSES_H

#include "broker/coordinator/requests.h"
#include "broker/groups/types.h"

/* Returns the group's coordinator if it is active. Otherwise returns NULL and sets *error. */
struct group_coordinator *request_coordinator(const struct groups *gs,
                                              const struct group_request *req,
                                              struct slice group_id, int16_t *error);

/* Returns Kafka's message for an unknown group, which its tools show. It is in the arena. */
struct slice group_not_found_text(struct groups *gs, struct slice group_id);

/* The same for a group that is not of the wanted kind, such as "share". */
struct slice group_other_kind_text(struct groups *gs, struct slice group_id, const char *wanted);

/* Registers a waiting request. Returns the number by which the core refers to it. */
uint64_t request_park(struct groups *gs, struct group_request *req);

/* Unregisters a waiting request, so that it can be started again. */
struct group_request *request_unpark(struct groups *gs, uint64_t number);

/* Encodes `message`, the API's response struct, and finishes the request. */
void respond(struct groups *gs, struct group_request *req, const void *message);

/* The same in two steps. A prepared response can be replaced until it is finished. */
void response_prepare(struct groups *gs, struct group_request *req, const void *message);
void response_finish(struct groups *gs, struct group_request *req);

/* Sends the delayed responses that are due. Returns the time of the next one, or ENV_NEVER.
 *
 * A response is delayed if it revokes partitions because its request changed the subscription.
 * librdkafka never joins again if unsubscribe() and subscribe() meet a revocation in progress, and
 * without the delay, the revocation would arrive in the middle of a series of such calls. */
uint64_t responses_send_delayed(struct groups *gs);

/* Sends a response of the classic protocol's core. */
void respond_from_core(struct groups *gs, const struct group *g, const struct group_response *a);

/* Error responses in the format of each API. */
void respond_join_error(struct groups *gs, struct group_request *req, int16_t error,
                        struct slice member);
void respond_sync_error(struct groups *gs, struct group_request *req, int16_t error);
void respond_heartbeat(struct groups *gs, struct group_request *req, int16_t error);

void response_prepare_join_error(struct groups *gs, struct group_request *req, int16_t error,
                                 struct slice member);
void response_prepare_leave(struct groups *gs, struct group_request *req, uint32_t count,
                            const struct group_leaver *leavers, const int16_t *errors);

/* Prepares an error response, which replaces any earlier one. */
void response_prepare_error(struct groups *gs, struct group_request *req, int16_t error);

/* Decodes the body into gs->base.arena. Returns false if it is malformed or too large. */
MUST_USE bool group_request_decode(struct groups *gs, const struct group_request *req, void *out);

/* Finishes without a response. The connection is closed. */
void respond_nothing(struct groups *gs, struct group_request *req);

#endif
