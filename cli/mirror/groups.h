/* groups.h -- the consumer groups of a mirror's source. */
#ifndef CLI_MIRROR_GROUPS_H
#define CLI_MIRROR_GROUPS_H

#include "cli/mirror/commands.h"

/* Returns {group: whether it has members} for the source's groups that the mirror selects. With
 * `only_topics`, an active group without offsets for the topics of the catalog is left out. NULL:
 * c->source has the failure. */
json_t *groups_at_source(struct mirror_command *c, const struct known_mirror *m,
                         const struct catalog *source, bool only_topics);

/* Returns the names of those with members, in order. */
json_t *groups_with_members(json_t *groups);

#endif
