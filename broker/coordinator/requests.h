/* requests.h -- requests at the shard that owns their keys: finds the coordinator, decodes the
 * request and encodes the response. The home shard frees both. Any shard may call
 * coordinator_owner(). */
#ifndef BROKER_COORDINATOR_REQUESTS_H
#define BROKER_COORDINATOR_REQUESTS_H

#include "broker/coordinator/types.h"

/* Returns the key's coordinator if it is active. Otherwise returns NULL and sets *error to
 * NOT_COORDINATOR or COORDINATOR_LOAD_IN_PROGRESS. */
struct coordinator *coordinator_of_key(const struct coordinators *cs,
                                       const struct coordinator_request *req, struct slice key,
                                       int16_t *error);

/* The same for a partition of the internal topic. */
struct coordinator *coordinator_at(const struct coordinators *cs,
                                   const struct coordinator_request *req, int32_t number,
                                   int16_t *error);

/* Takes the memory for a new group or transactional ID. False: the request must get
 * COORDINATOR_NOT_AVAILABLE, after which the client retries. */
MUST_USE bool coordinators_admit_key(struct coordinators *cs, enum memory_class class);

/* Returns the partition's coordinator in either state, or NULL. */
struct coordinator *coordinators_find(const struct coordinators *cs,
                                      const struct partition_key *key);

/* False: another broker may already lead and accept writes (DESIGN 6.12, 6.13). */
bool coordinator_holds_lease(const struct coordinator *c);

/* Returns the shard that owns a key of the internal topic. */
uint32_t coordinator_owner(const struct broker_options *o, const char *topic, struct slice key,
                           uint32_t partition_count);
uint32_t coordinator_owner_at(const struct broker_options *o, const char *topic, int32_t number);

/* Returns whether the receiver of this request owns the key. */
bool coordinator_request_owns(const struct coordinators *cs, const struct coordinator_request *req,
                              struct slice key);

/* Resets cs->arena and decodes the body into it. Returns false if it is malformed or too large. */
MUST_USE bool coordinator_request_decode(struct coordinators *cs,
                                         const struct coordinator_request *req, void *out);

/* Encodes `message`, the API's response struct, and finishes the request. */
void coordinator_respond(struct coordinators *cs, struct coordinator_request *req,
                         const void *message);

/* The same in two steps. A prepared response can be replaced until the request is finished. If
 * none is prepared, the connection is closed. */
void coordinator_response_prepare(struct coordinators *cs, struct coordinator_request *req,
                                  const void *message);
void coordinator_request_finish(struct coordinators *cs, struct coordinator_request *req);

/* Returns the next finished request, or NULL. The caller returns it to its home shard. */
struct coordinator_request *coordinators_next_finished(struct coordinators *cs);

#endif
