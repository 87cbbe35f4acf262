/* cordon.h -- the log directories that take no new replicas: cordoned.log.dirs (KIP-1066). Pure.
 *
 * A set of directories has one bit for each, by its position in log.dirs. */
#ifndef BROKER_LOG_DIRS_CORDON_H
#define BROKER_LOG_DIRS_CORDON_H

#include "broker/base/options.h"

/* Returns the set in force. The dynamic setting, also an empty one, overrides the file. Its paths
 * that have left log.dirs are ignored. */
uint32_t cordon_in_force(const struct broker_options *o, const struct meta_image *image);

/* Returns the set that a value names. *unknown is its first entry that is not in log.dirs, or is
 * empty. */
uint32_t cordon_parse(const struct broker_options *o, const char *value, struct slice *unknown);

#endif
