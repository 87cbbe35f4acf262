/* link.h -- the connection to one of the source's brokers, or to any of them.
 *
 *   IDLE --dial--> DIALING --on_connected--> OPENING --on_step--> VERIFYING --on_verified--> READY
 *                                                                     RENEWING <--renew-- READY
 *                                                                     RENEWING --on_step--> READY
 *
 * OPENING has ApiVersions and the login, and VERIFYING a Metadata request. fail() leads from any
 * state to IDLE. A link connects only while it has requests, and is freed after a time without.
 *
 *   (1) Only a READY link has sent requests.
 *   (2) The link's timer is set unless its source is closed.
 */
#ifndef BROKER_MIRROR_SOURCE_LINK_H
#define BROKER_MIRROR_SOURCE_LINK_H

#include "broker/mirror/source/types.h"

/* Its timer is due. It may run callbacks, or free the link. */
void source_link_on_time(struct source_link *l);
void source_link_on_event(struct source_link *l, const struct env_event *e);
void source_link_on_timeout(struct source_exchange *x);

struct source_link *source_link_find_or_add(struct source *s, int32_t broker_id);

/* Asks a bootstrap server for the brokers again, if that is due. No other request waits for it. */
void source_link_maybe_rebootstrap(struct source *s);

/* Closes the connection and drops the requests, without callbacks. */
void source_link_close(struct source_link *l);
void source_link_free(struct source_link *l);

#endif
