/* telemetry.h -- a shard's part of client metrics (KIP-714). Only its thread calls these functions.
 *
 * shard->telemetry is NULL until the shard has seen a subscription. conn->telemetry is NULL until
 * a subscription requests metrics from the connection's client. */
#ifndef BROKER_TELEMETRY_TELEMETRY_H
#define BROKER_TELEMETRY_TELEMETRY_H

#include "broker/state/state.h"
#include "broker/telemetry/clients.h"
#include "proto/msg/telemetry/telemetry.h"

#define TELEMETRY_JOB_KIND 0x544d0000u

/* These two return false if the scratch arena is full. `client_id` is that of the header. */
MUST_USE bool telemetry_get(struct shard *s, struct conn *c, struct slice client_id,
                            const struct get_telemetry_request *q,
                            struct get_telemetry_response *response);
MUST_USE bool telemetry_push(struct shard *s, struct conn *c, struct slice client_id,
                             const struct push_telemetry_request *q, int16_t *error);

/* Remembers the client's software, for a later subscription. */
void telemetry_on_versions(struct conn *c, struct slice name, struct slice version);

/* Frees the job. Returns NULL, or why its payload is invalid; *address is then the client's. */
const char *telemetry_on_job(struct shard *s, struct job *job, char address[ENV_ADDRESS_MAX]);

/* Appends the new values to `pushes`, with their references, and keeps a reference to `list`.
 * Returns the number of pushes that it has dropped since the last call. */
uint64_t telemetry_on_probe(struct shard *s, struct client_list *list, struct writer *pushes);

/* Returns the clients of the whole broker, as of the last probe. */
const struct client_list *telemetry_clients(const struct shard *s);

/* Returns the memory of the pushes that the link does not have yet. */
uint64_t telemetry_pending_bytes(const struct shard *s);

/* The limits for the values of all clients. */
struct series_limits telemetry_limits(const struct broker_options *o);

/* One subscription has changed, or the whole image. */
void telemetry_on_subscription(struct shard *s, struct slice name);
void telemetry_on_new_image(struct shard *s);

void telemetry_close(struct shard *s);

#endif
