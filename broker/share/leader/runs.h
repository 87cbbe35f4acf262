/* runs.h -- the data of a window (window.h), and the changes of its runs, which only window.c and
 * acquire.c make. Pure except for memory. */
#ifndef BROKER_SHARE_LEADER_RUNS_H
#define BROKER_SHARE_LEADER_RUNS_H

#include "broker/share/key.h"

#define SHARE_MEMBER_ID_MAX 36
#define WINDOW_NEVER UINT64_MAX

struct share_member {
    uint64_t session; /* Unique in the broker. It owns the locks. */
    uint8_t id_size;
    uint8_t id[SHARE_MEMBER_ID_MAX];
};

struct share_run {
    int64_t first;
    int64_t end;
    uint64_t due_ms; /* ACQUIRED: the lock expires. AVAILABLE: the retry delay ends; 0: it has. */
    /* The records with which it was first acquired. */
    int64_t batch_first;
    uint32_t batch_count;
    int16_t delivery_count;
    uint8_t state;    /* enum share_record_state */
    bool is_control;  /* A transaction marker. It is delivered once, and is never a dead letter. */
    bool is_rejected; /* ARCHIVING: it has not reached the delivery limit. */
    struct share_member member;
};

struct share_runs {
    struct share_run *items;
    uint32_t count;
    uint32_t capacity;
};

struct window_totals {
    int64_t redelivered;
    int64_t dead;
    int64_t accepted;
    int64_t released;
    int64_t rejected;
    int64_t expired;
};

struct window {
    int64_t start;
    int64_t end;
    struct share_runs runs;
    struct share_runs changes; /* Those of the current call, in order. */
    struct share_runs spare;
    /* Derived from the runs. */
    int64_t available_count; /* Without the delayed ones. */
    int64_t delayed_count;
    int64_t acquired_count;
    int64_t archiving_count;
    int64_t finished_count;
    uint64_t due_ms; /* When window_expire() has work. */
    struct window_totals totals;
    bool is_changed; /* What is stored has changed. The caller clears it. */
};

/* Adds a change after all earlier ones. One past the window's end must leave no gap. */
void runs_change(struct window *w, const struct share_run *run);

/* Applies the changes, and advances the start. */
void runs_apply(struct window *w);

void window_check(const struct window *w);

/* Returns the part of a run within [first, end). */
struct share_run run_part(const struct share_run *run, int64_t first, int64_t end);

/* Gives the run a state without a member or a deadline. */
void run_set_state(struct share_run *run, enum share_record_state state);

static inline bool run_is_finished(const struct share_run *run)
{
    return run->state == SHARE_ACKNOWLEDGED || run->state == SHARE_ARCHIVED;
}

static inline bool run_is_available(const struct share_run *run)
{
    return run->state == SHARE_AVAILABLE && run->due_ms == 0;
}

#endif
