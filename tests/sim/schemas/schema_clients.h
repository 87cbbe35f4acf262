/* schema_clients.h -- the clients of a run with the schema registry. Each has one request in
 * flight. They choose their requests by the committed state, which real clients would read. */
#ifndef TESTS_SIM_SCHEMAS_SCHEMA_CLIENTS_H
#define TESTS_SIM_SCHEMAS_SCHEMA_CLIENTS_H

#include "tests/sim/clients/client.h"
#include "tests/sim/schemas/schema_history.h"
#include "tests/sim/security/access_history.h"

/* Sends CallRegistry to any broker. With `access`, it is a user who may never delete. While the
 * topic is mirrored, and in the mistakes phase, it only looks up IDs. */
struct client *registry_client_open(struct schema_history *h, struct access_history *access,
                                    uint32_t number);

enum topic_role {
    ROLE_ADMIN,    /* Creates the validated topic; configures and reassigns _schemas. */
    ROLE_REGISTRY, /* Appends to _schemas, as Redpanda's registry does. */
    ROLE_PRODUCER, /* Writes valid and invalid IDs to the validated topic. */
    ROLE_COUNT,
};

struct client *topic_client_open(struct schema_history *h, enum topic_role role);
bool topic_client_has_topics(const struct schema_history *h); /* With their settings. */

/* Whether the clients avoid new IDs now, so that the highest one can be deleted and compacted. */
static inline bool schema_client_is_calm(const struct client *c)
{
    uint32_t calm_ms = c->cluster->options.schemas.calm_ms;
    return calm_ms > 0 && !c->is_slow && sim_now_us(c->cluster->sim) / 1000 / calm_ms % 2 == 1;
}

#endif
