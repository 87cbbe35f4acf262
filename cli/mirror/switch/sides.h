/* sides.h -- the two clusters of a switch.
 *
 * A process has one set of credentials (command_config.h). So only one side is open at a time, and
 * no connection outlives side_close(). */
#ifndef CLI_MIRROR_SWITCH_SIDES_H
#define CLI_MIRROR_SWITCH_SIDES_H

#include "cli/mirror/commands.h"
#include "cli/mirror/release.h"

struct side {
    const char *name; /* A profile, or addresses. */
    char *bootstrap;

    /* Of the last side_read(). */
    bool is_away;
    struct metadata metadata;
    struct mirrors mirrors;
    const char **fences; /* For each topic of the metadata: a cluster ID, or NULL. */
    struct release release;
};

struct sides {
    struct mirror_command *command; /* Its options. It has no connections. */
    struct side from, to;
    struct pairs fenced;       /* The topics that it has fenced, and TO's since_ms before that. */
    const struct side *loaded; /* Whose credentials. */
    bool is_open;
};

/* Prepares `c` to run a subcommand on the mirror `name` of one side. Without a name, the caller may
 * initialize c->source. Returns an exit status; side_close() follows in any case. */
int side_open(struct mirror_command *c, struct sides *s, struct side *side, const char *name);
void side_close(struct mirror_command *c, struct sides *s);

/* These return an exit status. side_probe() sets `is_away`, and reads only the cluster's ID. */
int side_read(struct sides *s, struct side *side);
int side_probe(struct sides *s, struct side *side);

/* Returns the text with the names of the clusters for FROM and TO, in the command's pool. */
const char *sides_text(const struct sides *s, const char *text);

/* NULL: the topic is absent, or has no fence. */
const char *side_fence(const struct side *side, const char *topic);

void sides_close(struct sides *s);

#endif
