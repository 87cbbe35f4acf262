/* copy_plan.h -- reads two registries, and finds what the target lacks. It changes neither. */
#ifndef CLI_SCHEMAS_COPY_PLAN_H
#define CLI_SCHEMAS_COPY_PLAN_H

#include "cli/schemas/queries.h"
#include "cli/schemas/reserving.h"

/* What has settings and a mode: a subject, a context, or the registry with the name "". */
struct scope {
    const char *name;
    json_t *config, *target_config; /* NULL: it has none of its own. */
    const char *mode;               /* Of the source. NULL: none, or IMPORT. */
    const char *target_mode;        /* The present one. */
    const char *final_mode;         /* The source's, or else the one that the target had. */
    size_t step_count;              /* The imports and deletions that are still to do. */
    size_t target_version_count;
    bool has_begun, is_skipped; /* With its steps. */
};

struct copy_step {
    const struct version *version; /* Of the source. */
    struct scope *scope;
    bool is_deletion;
};

/* The highest ID of a context. */
struct highest_id {
    const char *subject; /* That has `listed`. */
    int listed;
    int given; /* It is higher if the source has deleted schemas permanently. */
    struct version *version; /* With `listed`. NULL: the context has none. */
};

/* Zeroed memory is an empty plan. The caller sets the clients. */
struct copy_plan {
    struct schemas_client *source, *target;
    struct pool pool;
    struct versions versions; /* Of the source. */
    struct {
        struct scope *items; /* Sorted by name. */
        size_t count;
    } scopes;
    struct {
        struct highest_id *items;
        size_t count;
    } highest;

    /* The results of copy_plan_compare(). */
    struct {
        struct copy_step *items; /* In the order in which the target can take them. */
        size_t count;
    } steps;
    size_t early_count;       /* These first steps import the highest IDs. */
    size_t extra_count;       /* The target's live versions that the source lacks. */
    const char *extra;        /* The first of them. */
    size_t conflict_count;    /* They have been printed. */
    struct strings leftovers; /* Reserving subjects of an interrupted run. */
};

/* These print a failure, and return false. */
bool copy_plan_read_source(struct copy_plan *p);
bool copy_plan_compare(struct copy_plan *p); /* It reads the target, and may be repeated. */

/* These ask the source for IDs that it has not listed: for one, or for those near the listed ones.
 * False: it has such a schema, or a request has failed; they have printed that. */
bool copy_plan_check_id(struct copy_plan *p, const char *subject, int id);
bool copy_plan_check_gaps(struct copy_plan *p);

/* Returns the highest ID that a registry has given in the context of a subject with the ID `id`.
 * 0: it does not tell. -1: the request has failed. */
int copy_read_highest_id(struct schemas_client *c, const char *subject, int id);

bool scope_needs_config(const struct scope *s);
bool scope_needs_mode(const struct scope *s);

void copy_plan_close(struct copy_plan *p);

#endif
