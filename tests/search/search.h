/* search.h -- visits every state that a model can reach within its bounds.
 *
 * A state is `state_size` bytes without pointers. The search is breadth-first, so the first
 * violation has a shortest trace. It has one thread. A model enumerates its steps like this:
 *
 *     struct world *next = search_begin(s, CRASH, "node %d crashes", i);
 *     if (next != NULL) {
 *         crash(next, i);
 *         search_end(s);
 *     }
 *
 * 1. successors() begins the same steps in the same order whenever it gets the same state, whatever
 *    search_begin() returns. The search stores only the number of a step, and repeats the step.
 * 2. States with equal projections have the same futures and the same results of check().
 * 3. A step that a bound forbids, and that is no fault, ends with search_cut(). If it is omitted,
 *    the check of liveness can raise a false alarm.
 */
#ifndef TESTS_SEARCH_SEARCH_H
#define TESTS_SEARCH_SEARCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "common/base/check.h"

#define SEARCH_KINDS_MAX 64
#define SEARCH_PRINTF(n) __attribute__((format(printf, n, n + 1)))

struct search;

/* A kind of step, or of outcome (search_count). Each must occur within the standard bounds. */
struct search_kind {
    const char *name;
    bool is_fault; /* The goal must be reachable without such steps. */
};

struct search_parameter {
    const char *name;
    int *value; /* A variable of the model. */
    int preset; /* The value if the bounds do not name the parameter. */
    const char *help;
};

enum search_size {
    SEARCH_SMALLEST, /* Standard, and also for builds with sanitizers. */
    SEARCH_STANDARD,
    SEARCH_LARGE, /* For scripts/soak. */
};

struct search_bounds {
    const char *name;
    enum search_size size;
    const char *values; /* "terms=2 crashes=1" */
};

/* A deliberate bug. For one in the model, `canary` is CANARY_NONE and a parameter enables it. */
struct search_canary {
    const char *name;
    enum canary canary;
    const char *values;
    const char *violation; /* A part of the expected text. */
};

/* Each table ends with a row of zeros. */
struct search_model {
    const char *name;
    size_t state_size;
    const struct search_kind *kinds;
    const struct search_parameter *parameters;
    const struct search_bounds *bounds;
    const struct search_canary *canaries;

    /* Gets zeroed memory, after the parameters are set. */
    void (*initial)(void *state);
    void (*successors)(struct search *, const void *state);
    /* Returns the invariant that the state violates, or NULL. */
    const char *(*check)(const void *state);
    /* Optional: writes the canonical form, at most state_size bytes, and returns its size.
     * Without it, all bytes of the state count, including padding. */
    size_t (*project)(const void *state, uint8_t *out);
    /* Optional: 0 in a goal state, otherwise an estimate of the way to one. From every state, a
     * goal state must be reachable without faults. The estimate affects only the speed. */
    unsigned (*distance)(const void *state);
    const char *goal; /* Completes "cannot reach a state in which". */
    /* Optional: prints the last state of a trace. */
    void (*print)(const void *state, FILE *);
};

struct search_result {
    uint64_t state_count;
    uint64_t transition_count;
    uint64_t cut_count;    /* Steps that leave the bounds. */
    uint64_t beyond_count; /* States that only the check of liveness visited. */
    uint64_t kind_counts[SEARCH_KINDS_MAX];
    unsigned depth;
    char violation[256]; /* Empty if there is none. */
    unsigned trace_length;
};

/* Searches with the present values of the parameters, and prints the trace of a violation. A
 * failed CHECK in a step is a violation, too. */
void search_run(const struct search_model *, FILE *out, struct search_result *);

/* Begins a step. Returns a copy of the state to change, or NULL if the search does not need this
 * step now. The text is formatted only for a trace. A step that is not ended is discarded. */
SEARCH_PRINTF(3) void *search_begin(struct search *, int kind, const char *format, ...);

/* Ends the step: the copy is a successor. */
void search_end(struct search *);

/* Ends a step whose result is outside the bounds. Only the check of liveness follows it. */
void search_cut(struct search *);

/* Adds to the text of the step. */
SEARCH_PRINTF(2) void search_note(struct search *, const char *format, ...);

/* Whether texts are used now. A model can ask before it prepares a costly argument. */
bool search_is_tracing(const struct search *);

/* Counts an outcome of the step, such as an election. */
void search_count(struct search *, int kind);

/* Reports that the step itself violates an invariant. */
_Noreturn void search_fail(struct search *, const char *violation);

#endif
