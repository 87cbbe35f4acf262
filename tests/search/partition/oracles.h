/* oracles.h -- the guarantees that the search checks. Only this module uses struct truth. A
 * violation within a step ends the search (search_fail). */
#ifndef TESTS_SEARCH_PARTITION_ORACLES_H
#define TESTS_SEARCH_PARTITION_ORACLES_H

#include "broker/partition/replica/verdict.h"
#include "tests/search/partition/controller.h"

/* Returns the invariant that the state violates, or NULL. */
const char *oracles_check(const void *world);

/* The world has the metadata of the outcome, which no broker has applied yet. */
void oracles_on_decision(struct step *step, const struct metadata *before,
                         const struct request *request, const struct outcome *outcome);

/* A leader's core has made a step. */
void oracles_on_leader(struct step *step, uint8_t id);

void oracles_on_append(struct step *step, uint8_t id);

/* The broker is about to remove records of its log. */
void oracles_on_removal(struct step *step, uint8_t id, const struct verdict *verdict);

/* Forgets the records that were given up and that no log has any more. */
void oracles_forget(struct world *w);

/* A fault may have destroyed records that the broker had counted as stored. */
void oracles_on_loss(struct step *step, uint8_t id);

void oracles_on_epoch_end(struct step *step, uint8_t id);

#endif
