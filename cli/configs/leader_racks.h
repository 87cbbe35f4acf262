/* leader_racks.h -- finds the racks in a value of leader.racks that no broker has. The cluster
 * accepts them, because their brokers may join later. `brokers` are rows of view_brokers(). */
#ifndef CLI_CONFIGS_LEADER_RACKS_H
#define CLI_CONFIGS_LEADER_RACKS_H

#include "cli/base/json.h"

/* Returns a sentence that begins with `key` and names those racks and the existing ones. The caller
 * frees it. NULL: there is no such rack, or no broker is known. */
char *leader_racks_problem(const char *key, const char *value, const json_t *brokers);

/* Prints it as a warning. */
void leader_racks_warn(const char *key, const char *value, const json_t *brokers);

#endif
