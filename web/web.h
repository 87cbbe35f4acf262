/* web.h -- the web actor: serves HTTP on a thread of its own. Main programs use it.
 *
 *   (1) It is a Kafka client of the brokers, with the credentials of the HTTP client. No request
 *       over HTTP gets the node's rights there, and it decides no access to Kafka's data.
 *   (2) It connects only to listeners that brokers have registered.
 *   (3) For the page and its cookie, it sends only requests that change nothing.
 *   (4) The routes of rest/ may change something. They take no cookie and no request of a foreign
 *       site, and repeat a request that may have arrived only if that is harmless.
 */
#ifndef WEB_WEB_H
#define WEB_WEB_H

#include "common/env.h"
#include "common/world/service.h"
#include "web/configure.h"

struct web;

/* Actor 0 and `metadata_actor` answer questions (host.h). `options` must outlive the result. */
struct web *web_open(struct env *env, const struct web_options *options, uint32_t metadata_actor);

/* An env_turn_fn. */
uint64_t web_turn(void *web, const struct env_event *events, uint32_t count);

/* A service_state_fn. */
struct service_state web_service_state(const void *web);

/* Call it after the world has closed: jobs and questions may be unfinished. NULL is allowed. */
void web_close(struct web *w);

#endif
