/* committer.h -- the consumer group of the mistakes phase. Its one member uses the consumer
 * protocol. It reads each partition of GROUP_TOPIC from the committed offset, and commits. */
#ifndef TESTS_SIM_MISTAKES_COMMITTER_H
#define TESTS_SIM_MISTAKES_COMMITTER_H

#include "tests/sim/clients/client.h"

struct client *committer_open(struct cluster *cluster);

/* Returns when it last committed past records that it had read there; 0: never. */
uint64_t committer_progress_us(const struct client *c, uint32_t partition);
const char *committer_last_error(const struct client *c);

#endif
