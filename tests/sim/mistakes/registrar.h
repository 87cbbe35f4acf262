/* registrar.h -- the registry's client in the mistakes phase. Until it is quiet, it registers new
 * schemas, each under a subject of its own.
 *
 *   [id]  No cluster or copy of the world acknowledges an ID that another schema has or has had.
 */
#ifndef TESTS_SIM_MISTAKES_REGISTRAR_H
#define TESTS_SIM_MISTAKES_REGISTRAR_H

#include "proto/meta/meta_terms.h"
#include "tests/sim/clients/client.h"
#include "tests/sim/schemas/schema_history.h"

struct registration {
    int32_t id;
    uint32_t schema;
    const struct cluster *cluster;
    struct meta_position position; /* Of the broker that has responded; zeroed: unknown. */
};

/* Of all registrars. Zeroed at first. */
struct registrations {
    const struct schema_history *first;  /* Of the run's first cluster, */
    const struct schema_history *target; /* and of its mirror's target; or NULL. */
    uint32_t sent_count;
    uint32_t count;
    uint32_t capacity;
    struct registration *items;
};

struct client *registrar_open(struct cluster *cluster, struct registrations *all);
void registrations_close(struct registrations *all);

#endif
