/* link.h -- the broker's connection to the controllers.
 *
 * The link registers the broker, sends heartbeats, receives the metadata stream, and forwards
 * requests of the shards to the active controller. It also answers the web actor. It owns two
 * connections to the active controller (session and stream). It knows which metadata index each
 * shard has applied, but it has no metadata image and no partitions.
 *
 * The link is actor 0 of a broker (posts.h) and runs on a thread of its own, so that no partition
 * can delay a heartbeat.
 *
 *   DIALING --hello, register--> REGISTERED (fenced) --applied, heartbeat--> SERVING
 *      ^                              |                                        |
 *      +------ connection lost, RPC_NOT_LEADER, silence for half a session ----+
 *
 * The link also reconnects if the stream stays silent although heartbeat replies name later
 * metadata.
 *
 * The broker epoch survives a lost session: the same incarnation keeps it when it finds an active
 * controller again. The broker registers again only if heartbeat_reply.epoch is 0. It is still the
 * same incarnation then.
 */
#ifndef BROKER_CONTROLLER_LINK_LINK_H
#define BROKER_CONTROLLER_LINK_LINK_H

#include "broker/base/options.h"
#include "common/env.h"
#include "common/world/service.h"

struct link;

struct link *link_open(struct env *env, const struct broker_options *options);

/* Handles the events of actor 0. Returns the time of the next turn. */
uint64_t link_turn(void *link, const struct env_event *events, uint32_t count);

/* A web_answer_fn (web/host.h). */
struct web_question;
bool link_answer_web(void *link, struct web_question *q);

/* A service_state_fn. */
struct service_state link_service_state(const void *link);

void link_close(struct link *link, bool world_is_gone);

#endif
