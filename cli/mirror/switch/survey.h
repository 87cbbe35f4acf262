/* survey.h -- the mirrors between the two clusters of a switch, and the states of their topics. It
 * points into the sides, and is valid until they are read again. */
#ifndef CLI_MIRROR_SWITCH_SURVEY_H
#define CLI_MIRROR_SWITCH_SURVEY_H

#include "cli/mirror/switch/sides.h"
#include "cli/mirror/switch/table.h"

struct switched_topic {
    const char *name; /* NULL: the mirrors have no topic, and this row stands for them. */
    struct switch_state state;
    struct switch_choice next;
};

struct survey {
    const struct known_mirror *forward; /* In TO, of FROM. It may have ended, or be NULL. */
    const struct known_mirror *back;    /* In FROM, of TO. The same. */
    const char *from_id;                /* Of the cluster. */
    struct {
        struct switched_topic *items; /* At least one. */
        size_t count;
    } topics;
    enum switch_step step; /* The lowest of all, but a cancellation may precede a refusal. */
    int32_t leader_epoch;  /* The highest of these topics. */
};

/* Reads both sides. Returns an exit status. */
int survey_read(struct survey *v, struct sides *s, bool is_prepared);

static inline bool mirror_runs(const struct known_mirror *m)
{
    return m != NULL && !m->is_promoted;
}

/* Returns the mirror whose patterns the way back has, or will get. NULL: there is none. */
const struct known_mirror *survey_patterns(const struct survey *v);

#endif
