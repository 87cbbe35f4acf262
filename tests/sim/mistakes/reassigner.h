/* reassigner.h -- the admin client of the mistakes phase. Until it is quiet, it moves random
 * partitions. */
#ifndef TESTS_SIM_MISTAKES_REASSIGNER_H
#define TESTS_SIM_MISTAKES_REASSIGNER_H

#include "tests/sim/clients/client.h"

struct client *reassigner_open(struct cluster *cluster);

/* Asks for one request, which may fail. It replaces an earlier one that is not sent yet. */
void reassigner_assign(struct client *c, const char *topic, int32_t number, struct id_set replicas);
/* It gets one or two partitions, and the replication factor of t0. */
void reassigner_create(struct client *c, const char *topic);
void reassigner_delete(struct client *c, struct uuid topic_id);

#endif
