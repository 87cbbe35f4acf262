/* table.h -- the next step of `jackdaw mirror switch FROM TO` for one topic. Pure.
 *
 * The goal is that TO accepts writes, and FROM mirrors it. A planned switch passes these states:
 *
 *   FROM   writable -> fenced  -> fenced   -> follows
 *   TO     follows     follows    writable    writable
 *                FENCE      PROMOTE     REVERSE
 *
 *   (1) Only a failover, a cycle, or a cluster that cannot fence makes TO writable while FROM is.
 *   (2) The steps of a topic ascend, so the lowest step of all topics can run first. */
#ifndef CLI_MIRROR_SWITCH_TABLE_H
#define CLI_MIRROR_SWITCH_TABLE_H

#include <stdbool.h>

/* A topic in one cluster. FOLLOWS includes a rewind. */
enum switch_side { SIDE_AWAY, SIDE_WRITABLE, SIDE_FENCED, SIDE_FOLLOWS, SIDE_STOPPED };

/* The name in JSON, and the line of the plan. FROM and TO stand for the clusters. */
/* clang-format off */
#define SWITCH_STEPS(X)                                                                            \
    X(REFUSE,   "refuse",   "refuse")                                                              \
    X(FAILOVER, "failover", "make TO writable without FROM")                                       \
    X(CYCLE,    "cycle",    "make TO writable, because each cluster mirrors the other")            \
    X(PREPARE,  "prepare",  "test the way back, and wait until TO has caught up")                  \
    X(FENCE,    "fence",    "stop the writes in FROM")                                             \
    X(PROMOTE,  "promote",  "copy the rest, and make TO writable")                                 \
    X(LIFT,     "lift",     "let TO accept writes again")                                          \
    X(FINISH,   "finish",   "end the mirror in TO")                                                \
    X(REVERSE,  "reverse",  "let FROM mirror TO")                                                  \
    X(REWIND,   "rewind",   "cut the records in FROM that TO lacks")                               \
    X(WAIT,     "wait",     "wait until FROM has caught up")                                       \
    X(DONE,     "done",     "nothing")

enum switch_step {
#define X(id, name, text) STEP_##id,
    SWITCH_STEPS(X)
#undef X
};
/* clang-format on */

struct switch_state {
    enum switch_side from, to;
    bool has_third;      /* A side follows another mirror, or is fenced for another cluster. */
    bool is_unrelated;   /* Neither cluster has copied it from the other. */
    bool is_unselected;  /* The patterns of the way back do not select it. */
    bool is_from_later;  /* FROM was promoted last. */
    bool needs_rewind;   /* That is the remedy for the stop in FROM. */
    bool to_mirror_runs; /* TO's mirror of FROM has not ended. */
    bool can_fence;      /* FROM has the feature level. */
    bool is_old_fence;   /* An earlier command has set that of FROM; its end may be on its way. */
    bool is_prepared;
    bool force;
};

struct switch_choice {
    enum switch_step step;
    const char *refusal; /* With STEP_REFUSE; it has FROM and TO. NULL: a stop has its own text. */
};

struct switch_choice switch_next(const struct switch_state *s);

/* Returns the state after a step that has succeeded. It is not REFUSE, WAIT or DONE. */
struct switch_state switch_after(struct switch_state s, enum switch_step step);

const char *switch_step_name(enum switch_step step);
const char *switch_step_text(enum switch_step step);

#endif
