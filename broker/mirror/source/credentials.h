/* credentials.h -- the TLS context and the token that all connections of a source share.
 *
 * Jobs prepare them when a connection needs them, one job at a time. Its end wakes the links. */
#ifndef BROKER_MIRROR_SOURCE_CREDENTIALS_H
#define BROKER_MIRROR_SOURCE_CREDENTIALS_H

#include "broker/mirror/source/types.h"

/* Returns 0 if a login can begin, -ERR_AGAIN while a job runs, or -ERR_DENIED with the source's
 * credentials.failure. */
MUST_USE int source_credentials_prepare(struct source *s);

/* Requests the next token in advance, so that no login waits for it. */
void source_credentials_maybe_refresh(struct source *s);

/* Only after source_credentials_prepare() has returned 0. */
void source_credentials_begin_login(struct source *s, struct sasl_client *sasl);

/* The source has refused a login. The next one gets a new token. */
void source_credentials_on_refused(struct source *s);

void source_credentials_close(struct source *s); /* No job may be running. */

#endif
