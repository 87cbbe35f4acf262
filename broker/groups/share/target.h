/* target.h -- the subscriptions of a share group, and its target assignment. Only step.c uses it.
 */
#ifndef BROKER_GROUPS_SHARE_TARGET_H
#define BROKER_GROUPS_SHARE_TARGET_H

#include "broker/groups/share/group.h"

/* Adds the new partitions of the subscribed topics, and updates metadata_hash and
 * needs_initialization. Returns whether the hash has changed. */
bool share_group_refresh_topics(struct share_group *g, const struct topic_table *table);

/* Computes and marks the targets of all members. Returns whether any has changed. */
bool share_group_assign(struct share_group *g, const struct topic_table *table);

#endif
