/* ends.h -- the end offsets of the source, and how far the copy is from them. */
#ifndef CLI_MIRROR_ENDS_H
#define CLI_MIRROR_ENDS_H

#include "cli/mirror/commands.h"

/* Zeroed memory has no topics. */
struct ends {
    struct catalog catalog;
    int64_t *offsets; /* High watermarks, by the index in the catalog; -1: unknown. */
};

/* Reads the source's topics that the command names. If it names none, they are those that the
 * mirror m->items[0] has or selects. Topics that are promoted in `m` are left out. False: c->source
 * has the failure; the offsets that were read are kept. */
bool ends_read(struct ends *e, struct mirror_command *c, const struct mirrors *m, uint64_t end_ms);
void ends_close(struct ends *e);

/* Returns the end of a partition. -1: unknown. */
int64_t ends_find(const struct ends *e, const char *topic, int32_t partition);

/* Returns the changes as [{topic, partition, from, to, text}]; what does not exist is null. */
json_t *ends_changes(const struct ends *before, const struct ends *now);

/* Returns what a topic of `e` still lacks here, which the caller frees. NULL: it is copied up to
 * these ends. `m` has the progress. */
char *ends_backlog(const struct ends *e, const struct catalog_topic *t, const struct mirrors *m);

/* Returns why a round has left out a topic that is missing here, or NULL. */
const char *omission_of(const json_t *round, const char *topic);

/* --wait: waits until the present ends are copied. Returns an exit status. */
int ends_wait(struct mirror_command *c);

#endif
