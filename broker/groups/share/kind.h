/* kind.h -- the shell of a share group's core. The request handlers of this directory call it on
 * the group's shard. kind.c also has the table of operations (../kind.h). */
#ifndef BROKER_GROUPS_SHARE_KIND_H
#define BROKER_GROUPS_SHARE_KIND_H

#include "broker/groups/share/group.h"
#include "broker/groups/types.h"

/* Fills in the event, passes it to the core, and stores the changes. `fx` points into the group.
 * Returns the group's heartbeat interval. */
uint32_t entry_share_step(struct group_entry *e, struct share_group_event *event,
                          struct share_group_effects *fx);

/* The result of share_entry_find(). The message is in the arena, or absent. */
struct share_lookup {
    struct group_entry *entry; /* NULL with an error. */
    int16_t error;
    struct slice message;
};

enum share_access {
    SHARE_ACCESS_READ,
    SHARE_ACCESS_CHANGE, /* The group must not be busy with an administrator's request. */
    SHARE_ACCESS_CREATE, /* The same. A new group is freed again if it is not stored. */
};

/* Finds the share group of a request, if this shard coordinates it and the feature is enabled. */
struct share_lookup share_entry_find(struct groups *gs, const struct group_request *req,
                                     struct slice group_id, enum share_access access);

/* Returns whether an operator has left share.version at 0 in a cluster that could have it. */
bool share_groups_are_disabled(const struct meta_image *image);

#endif
