#include "controller/balancer/balancer.h"

#include <stdio.h>

#include "common/base/zeroed.h"
#include "controller/balancer/loads.h"
#include "controller/balancer/moves.h"
#include "controller/net/conns.h"
#include "controller/quorum/quorum.h"
#include "proto/config/topic_configs.h"

/* After a change, so that a plan takes no time from the failover itself. */
#define REPLAN_MS 1000
#define REVIEW_MS 1000
#define REPORTS_TIMEOUT_MS 5000
#define RATE_INTERVALS 10 /* Rates are averaged over about this many. */
#define DIR_MOVES_MAX 4096

struct plan_job {
    struct job job; /* First. */
    struct loads loads;
    struct planner_input input;
    struct planner_plan plan;
    bool is_outdated; /* The brokers or the settings have changed since its input. */
    bool has_moves;   /* Moves were in progress then. */
    bool is_dropped;  /* The leadership has ended. */
};

struct balancer {
    struct plan_job *job; /* NULL: none. It may outlive a leadership; all other fields do not. */

    struct balancer_settings settings;
    struct tracker tracker;
    uint64_t seen_index; /* The image of the two above. */

    uint64_t plan_due_ms;
    uint64_t input_ms; /* When the last plan began. */
    uint64_t request_count;
    uint64_t reports_until_ms; /* 0: no load report is requested. */
    bool answers_request;      /* A reader asked for a plan before these reports were requested. */
    uint32_t awaited_count;
    struct loads loads;

    /* Of the view's plan. */
    bool is_outdated;
    bool has_begun_moves;
    int32_t silent_id; /* A serving broker that has not reported; META_NOBODY: none. */
    uint32_t earlier_dir_moves;

    uint64_t review_due_ms;
    uint32_t waiting_count; /* Moves in progress that wait for a broker. */
};

static uint64_t sooner(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static struct input_sources sources_of(const struct controller *c)
{
    return (struct input_sources){.image = &c->tentative,
                                  .tracker = &c->balancer->tracker,
                                  .liveness = &c->liveness,
                                  .settings = &c->balancer->settings,
                                  .now_ms = env_now_ms(c->env),
                                  .wall_ms = env_wall_ms(c->env)};
}

/* Returns the time that is `ms` from now, or one interval if that is shorter. */
static uint64_t soon_ms(const struct controller *c, uint64_t ms)
{
    return env_now_ms(c->env) + sooner(ms, (uint64_t)c->balancer->settings.interval_ms);
}

static bool is_enabled(const struct balancer *b)
{
    return b->settings.mode != BALANCER_MODE_OFF || b->settings.is_applying;
}

static bool may_move(const struct balancer *b)
{
    bool is_on = b->settings.mode == BALANCER_MODE_ON || b->settings.is_applying;
    return is_on && !b->settings.is_paused;
}

static void drop_plan(struct balancer_view *v)
{
    planner_input_close(&v->input);
    planner_plan_close(&v->plan);
    v->input = (struct planner_input){0};
    v->plan = (struct planner_plan){0};
    v->planned_ms = 0;
    v->next_move = v->next_dir_move = 0;
}

/* ---- Changes. ---- */

/* No further move of the plan begins, nor of one that is being made. */
static void outdate_plan(struct balancer *b, uint64_t replan_ms)
{
    b->is_outdated = true;
    if (b->job != NULL) b->job->is_outdated = true;
    b->plan_due_ms = sooner(b->plan_due_ms, replan_ms);
}

static void notice_changes(struct controller *c)
{
    struct balancer *b = c->balancer;
    uint64_t now_ms = env_now_ms(c->env);
    if (b->seen_index == c->tentative.index && now_ms < b->tracker.due_ms) return;

    struct balancer_settings settings = balancer_settings_of(&c->tentative);
    bool has_new_settings = memcmp(&settings, &b->settings, sizeof settings) != 0;
    enum tracker_allows allowed = b->tracker.allows;
    b->settings = settings;
    b->seen_index = c->tentative.index;
    bool has_changed = tracker_update(&b->tracker, &c->tentative, &settings, now_ms);
    /* After a wait, the plan may not know of a user's moves. */
    if (!has_changed && !has_new_settings && b->tracker.allows <= allowed) return;

    outdate_plan(b, has_new_settings ? now_ms : soon_ms(c, REPLAN_MS));
    if (is_enabled(b) || !has_new_settings) return;
    drop_plan(&c->balancer_view);
    for (uint32_t i = 0; i < c->liveness.count; i++) c->liveness.brokers[i].is_disk_full = false;
}

/* ---- Plans. ---- */

uint64_t balancer_wanted_loads(const struct controller *c)
{
    const struct balancer *b = c->balancer;
    if (b == NULL || b->reports_until_ms == 0) return 0;
    return c->raft.vote.term << 32 | (uint32_t)b->request_count;
}

void balancer_on_loads(struct controller *c, const struct rpc_msg *msg)
{
    if (msg->loads.number == 0 || msg->loads.number != balancer_wanted_loads(c)) return;
    loads_add(&c->balancer->loads, msg, c->tentative.partition_count + RPC_LOADS_MAX);
}

void balancer_on_session_end(struct controller *c, int32_t id)
{
    if (c->balancer != NULL) loads_drop_incomplete(&c->balancer->loads, id);
}

static void maybe_request_reports(struct controller *c)
{
    struct balancer *b = c->balancer;
    uint64_t now_ms = env_now_ms(c->env);
    if (b->reports_until_ms != 0 || b->job != NULL) return;
    bool is_due = is_enabled(b) && now_ms >= b->plan_due_ms;
    if (!is_due && !c->balancer_view.is_plan_requested) return;

    b->request_count++;
    b->answers_request = c->balancer_view.is_plan_requested;
    b->reports_until_ms = now_ms + sooner(REPORTS_TIMEOUT_MS, c->options.broker_session_timeout_ms);
    b->awaited_count = 0;
    for (uint32_t i = 0; i < b->tracker.count; i++)
        b->awaited_count += !b->tracker.brokers[i].is_fenced;
}

/* Lost replicas get a plan of their own, so that a return cancels nothing else. */
static void run_job(struct fs *fs, struct job *job)
{
    (void)fs;
    struct plan_job *x = (struct plan_job *)(void *)job;
    loads_fill(&x->loads, &x->input);
    planner_run(&x->input, &x->plan);
    bool heals = x->plan.move_count > 0 && x->plan.moves[0].reason == META_MOVE_HEAL;
    heals |= x->plan.dir_move_count > 0 && x->plan.dir_moves[0].reason == META_MOVE_HEAL;
    if (!heals || x->input.is_repair_only) return;

    planner_plan_close(&x->plan);
    x->input.is_repair_only = true;
    planner_run(&x->input, &x->plan);
}

static void maybe_plan(struct controller *c)
{
    struct balancer *b = c->balancer;
    uint64_t now_ms = env_now_ms(c->env);
    if (b->reports_until_ms == 0) return;
    if (b->loads.complete_count < b->awaited_count && now_ms < b->reports_until_ms) return;
    if (!turn_has_time(c)) return;

    tracker_count_offline(&b->tracker, &c->tentative, &b->settings, now_ms);
    struct plan_job *x = b->job = zeroed(sizeof *x);
    struct input_sources from = sources_of(c);
    input_build(&from, &x->input);
    x->has_moves = c->tentative.totals.balancing > 0;
    loads_keep_rates(&b->loads, &c->balancer_view.input, now_ms - b->input_ms,
                     (uint64_t)b->settings.interval_ms * RATE_INTERVALS);
    b->input_ms = now_ms;
    x->loads = b->loads;
    b->loads = (struct loads){0};
    b->reports_until_ms = 0;
    b->plan_due_ms = now_ms + (uint64_t)b->settings.interval_ms;
    x->job = (struct job){.link.kind = JOB_PLAN, .run = run_job, .lane = ENV_LANE_BATCHES};
    env_submit(c->env, &x->job);
}

static bool are_disks_full(const struct load_report *r, int64_t percentage_max)
{
    bool has_open_dir = false;
    for (uint32_t i = 0; i < r->dir_count; i++) {
        const struct planner_dir *dir = &r->dirs[i];
        int64_t total = dir->used_bytes + dir->free_bytes;
        if (!dir->is_closed && dir->used_bytes * 100 <= total * percentage_max) return false;
        has_open_dir |= !dir->is_closed;
    }
    return has_open_dir;
}

static void take_plan(struct controller *c, struct plan_job *x)
{
    struct balancer *b = c->balancer;
    struct balancer_view *v = &c->balancer_view;
    drop_plan(v);
    v->input = x->input;
    v->plan = x->plan;
    x->input = (struct planner_input){0};
    x->plan = (struct planner_plan){0};
    v->planned_ms = env_wall_ms(c->env);
    if (b->answers_request) v->is_plan_requested = false;

    b->is_outdated = x->is_outdated;
    b->has_begun_moves = x->has_moves;
    b->silent_id = META_NOBODY;
    v->dir_moves_running = 0;
    for (uint32_t i = 0; i < b->tracker.count; i++) {
        const struct tracked_broker *broker = &b->tracker.brokers[i];
        const struct load_report *r = loads_find(&x->loads, broker->id);
        struct liveness_broker *live = liveness_find(&c->liveness, broker->id);
        if (r == NULL && !broker->is_fenced) b->silent_id = broker->id;
        if (r == NULL || live == NULL) continue;
        v->dir_moves_running += r->moving_count;
        live->is_disk_full = is_enabled(b) && are_disks_full(r, b->settings.disk_percentage_max);

        struct controller_conn *session = conn_of(c, CONN_SESSION, (uint32_t)broker->id);
        struct rpc_msg cancel = {.kind = RPC_DIR_MOVES, .dir_moves.cancels = true};
        if (b->settings.is_paused && r->moving_count > 0 && session != NULL && !x->is_outdated)
            send_msg(c, session->id, &cancel);
    }
    b->earlier_dir_moves = v->dir_moves_running;
}

static void free_job(struct balancer *b)
{
    if (b->job == NULL) return;
    loads_close(&b->job->loads);
    planner_input_close(&b->job->input);
    planner_plan_close(&b->job->plan);
    free(b->job);
    b->job = NULL;
}

void balancer_on_job(struct controller *c, struct job *job)
{
    struct balancer *b = c->balancer;
    CHECK(job == &b->job->job);
    if (!b->job->is_dropped && c->is_leading && c->phase == PHASE_UP) take_plan(c, b->job);
    free_job(b);
}

/* ---- Moves. ---- */

/* Writes why moves for balance may not begin. False: they may. */
static bool why_waiting(const struct balancer *b, char out[BALANCER_WHY_SIZE])
{
    if (b->tracker.allows != TRACKER_ALL)
        memcpy(out, b->tracker.why, BALANCER_WHY_SIZE);
    else if (b->silent_id != META_NOBODY)
        (void)snprintf(out, BALANCER_WHY_SIZE, "broker %d has not reported its load", b->silent_id);
    else if (b->earlier_dir_moves > 0)
        (void)snprintf(out, BALANCER_WHY_SIZE, "replicas move between log directories");
    else
        return false;
    return true;
}

/* Moves that wait for a broker copy nothing, so they do not hold up healing. */
static uint32_t room_for(const struct controller *c, bool heals)
{
    int64_t running = (int64_t)c->tentative.totals.balancing + c->balancer_view.dir_moves_running;
    if (heals) running -= c->balancer->waiting_count + c->balancer_view.dir_moves_running;
    int64_t room = c->balancer->settings.moves_max - (running < 0 ? 0 : running);
    return CANARY(balancer_unlimited) ? UINT32_MAX : room < 0 ? 0 : (uint32_t)room;
}

static bool may_begin(const struct balancer *b, bool heals)
{
    char why[BALANCER_WHY_SIZE];
    if (!may_move(b) || b->is_outdated) return false;
    return heals ? b->tracker.allows != TRACKER_NOTHING : !why_waiting(b, why);
}

static bool maybe_review(struct controller *c)
{
    struct balancer *b = c->balancer;
    if (c->tentative.totals.balancing == 0) b->waiting_count = 0;
    if (c->tentative.totals.balancing == 0 || env_now_ms(c->env) < b->review_due_ms) return true;
    if (!turn_has_time(c)) return true;

    const struct balancer_view *v = &c->balancer_view;
    bool heals_wait = v->next_move < v->plan.move_count &&
                      v->plan.moves[v->next_move].reason == META_MOVE_HEAL && may_begin(b, true) &&
                      room_for(c, true) == 0;
    struct decision d = decision_begin(c, 0);
    uint64_t index;
    b->waiting_count = moves_review(&c->tentative, &b->tracker, heals_wait, &d);
    int rc = d.count == 0 ? 0 : quorum_propose_bulk(c, &d, &index);
    if (d.count == 0 || rc != 0) b->review_due_ms = soon_ms(c, REVIEW_MS);
    if (rc == 0) c->balancer_view.cancelled_count += d.count;
    /* The plan's other moves may have the same target, whose disk has filled since its report. */
    if (rc == 0 && d.count > 0) outdate_plan(b, soon_ms(c, REPLAN_MS));
    decision_close(&d);
    return rc == 0;
}

static bool maybe_begin_moves(struct controller *c)
{
    struct balancer *b = c->balancer;
    struct balancer_view *v = &c->balancer_view;
    if (v->next_move == v->plan.move_count) return true;
    bool heals = v->plan.moves[v->next_move].reason == META_MOVE_HEAL;
    if (!may_begin(b, heals) || room_for(c, heals) == 0 || !turn_has_time(c)) return true;

    struct decision d = decision_begin(c, 0);
    struct input_sources from = sources_of(c);
    uint64_t index;
    struct moves_begun begun = moves_begin(&from, v, room_for(c, heals), &d);
    int rc = d.count == 0 ? 0 : quorum_propose_bulk(c, &d, &index);
    if (rc != -ERR_AGAIN) v->next_move = begun.next_move;
    if (rc == 0 && d.count > 0) {
        v->begun_counts[begun.reason] += d.count;
        v->begun_bytes += (uint64_t)begun.bytes;
        b->has_begun_moves = true;
        c->turn.is_cut = true; /* Moves with another cause may follow. */
    }
    decision_close(&d);
    return rc == 0;
}

static void explain_dir_moves(const struct balancer *b, const struct planner_dir_move *m,
                              uint32_t count, struct decision *d)
{
    char span[TRACKER_SPAN_SIZE];
    if (m->reason == META_MOVE_HEAL)
        decision_cause(d,
                       "balancer: %u %s rebuilt on another disk of broker %d, because a log "
                       "directory has been offline for %s",
                       count, count == 1 ? "replica is" : "replicas are", m->broker,
                       tracker_span(b->settings.heal_delay_ms, span));
    else
        decision_cause(d,
                       "balancer: %u %s between the directories of broker %d, because a disk is "
                       "more than %lld %% full",
                       count, count == 1 ? "replica moves" : "replicas move", m->broker,
                       (long long)b->settings.disk_percentage_max);
}

/* The partition may have changed since the plan. */
static bool is_dir_move_current(const struct controller *c, const struct planner_dir_move *m,
                                const struct rpc_dir_move *move)
{
    if (m->reason != META_MOVE_HEAL) return true;
    const struct meta_partition *p =
        meta_partition_find(&c->tentative, move->topic_id, move->partition);
    return p != NULL && meta_may_rebuild(p, m->broker);
}

/* Sends the next moves of one broker. The decision only records them. A plan that heals has no
 * other moves. */
static bool maybe_begin_dir_moves(struct controller *c)
{
    struct balancer *b = c->balancer;
    struct balancer_view *v = &c->balancer_view;
    if (v->next_dir_move == v->plan.dir_move_count) return true;
    const struct planner_dir_move *m = &v->plan.dir_moves[v->next_dir_move];
    bool heals = m->reason == META_MOVE_HEAL;
    uint32_t room = room_for(c, heals);
    if (heals) room -= (uint32_t)sooner(room, v->dir_moves_running);
    room = (uint32_t)sooner(room, DIR_MOVES_MAX);
    if (room == 0 || !may_begin(b, heals)) return true;

    struct decision d = decision_begin(c, (room + 1) * sizeof(struct rpc_dir_move));
    struct rpc_dir_move *moves = decision_alloc(&d, room, sizeof *moves);
    CHECK(moves != NULL);
    uint32_t count = 0, seen = 0;
    uint64_t bytes = 0, index;
    for (; count < room && v->next_dir_move + seen < v->plan.dir_move_count; seen++) {
        if (m[seen].broker != m->broker) break;
        const struct planner_partition *p = &v->input.partitions[m[seen].partition];
        moves[count] = (struct rpc_dir_move){v->input.topics[p->topic].id, p->number, m[seen].to};
        if (!is_dir_move_current(c, &m[seen], &moves[count])) continue;
        count++;
        bytes += (uint64_t)p->size_bytes;
    }
    explain_dir_moves(b, m, count, &d);
    (void)decision_add(&d, META_NOOP);

    struct controller_conn *session =
        count == 0 ? NULL : conn_of(c, CONN_SESSION, (uint32_t)m->broker);
    struct rpc_msg msg = {.kind = RPC_DIR_MOVES, .dir_moves = {.count = count, .moves = moves}};
    int rc = session == NULL ? 0 : quorum_propose(c, &d, &index);
    if (rc == 0) v->next_dir_move += seen;
    if (rc == 0 && session != NULL) {
        send_msg(c, session->id, &msg);
        v->dir_moves_running += count;
        v->begun_counts[m->reason] += count;
        v->begun_bytes += bytes;
        c->turn.is_cut = true;
    }
    decision_close(&d);
    return rc == 0;
}

/* A plan that was made while moves ran may have left work, so only a later one counts. */
static bool maybe_finish(struct controller *c)
{
    struct balancer *b = c->balancer;
    const struct balancer_view *v = &c->balancer_view;
    if (c->tentative.totals.balancing > 0 || v->next_move < v->plan.move_count) return true;
    if (b->has_begun_moves && b->job == NULL) b->plan_due_ms = 0;

    bool is_empty = v->planned_ms != 0 && v->plan.move_count + v->plan.dir_move_count == 0;
    if (!b->settings.is_applying || !is_empty || b->has_begun_moves || !may_begin(b, false))
        return true;

    struct decision d = decision_begin(c, 0);
    struct meta_record *r = decision_add(&d, META_CONFIG);
    r->config.type = CONFIG_RESOURCE_BROKER;
    r->config.name = slice_of("", 0);
    r->config.key = slice_of_text(BALANCER_APPLY);
    decision_cause(&d, "balancer: the plan is carried out");
    uint64_t index;
    int rc = quorum_propose(c, &d, &index);
    decision_close(&d);
    return rc == 0;
}

static void update_view(struct controller *c)
{
    const struct balancer *b = c->balancer;
    struct balancer_view *v = &c->balancer_view;
    bool has_plan = v->next_move < v->plan.move_count || v->next_dir_move < v->plan.dir_move_count;
    bool has_work = has_plan || b->tracker.is_incomplete || b->settings.is_applying;
    bool waits = is_enabled(b) && has_work && why_waiting(b, v->why);
    if (!waits) v->why[0] = 0;
    if (!waits && b->waiting_count > 0)
        (void)snprintf(v->why, sizeof v->why,
                       "%u of the moves in progress need%s a broker that is away, or whose log "
                       "directory is full or offline",
                       b->waiting_count, b->waiting_count == 1 ? "s" : "");

    if (b->settings.is_paused && is_enabled(b))
        v->state = BALANCER_STATE_PAUSED;
    else if (c->tentative.totals.balancing > 0)
        v->state = BALANCER_STATE_MOVING;
    else if (!is_enabled(b))
        v->state = BALANCER_STATE_OFF;
    else if (has_plan && !may_move(b))
        v->state = BALANCER_STATE_PROPOSING;
    else if (waits)
        v->state = BALANCER_STATE_WAITING;
    else if (has_plan || v->dir_moves_running > b->earlier_dir_moves)
        v->state = BALANCER_STATE_MOVING;
    else
        v->state = BALANCER_STATE_IDLE;
}

/* ---- The turn. ---- */

bool balancer_run(struct controller *c)
{
    if (!c->is_leading || is_halted(c)) return true;
    notice_changes(c);
    bool is_done =
        maybe_review(c) && maybe_begin_moves(c) && maybe_begin_dir_moves(c) && maybe_finish(c);
    if (!c->is_leading || is_halted(c)) return true;

    notice_changes(c);
    maybe_request_reports(c);
    maybe_plan(c);
    update_view(c);
    return is_done;
}

uint64_t balancer_deadline_ms(const struct controller *c)
{
    const struct balancer *b = c->balancer;
    if (b == NULL) return ENV_NEVER;

    uint64_t deadline = b->tracker.due_ms;
    if (c->tentative.totals.balancing > 0) deadline = sooner(deadline, b->review_due_ms);
    if (b->reports_until_ms != 0) return sooner(deadline, b->reports_until_ms);
    if (b->job != NULL) return deadline;
    if (c->balancer_view.is_plan_requested) return env_now_ms(c->env);
    return is_enabled(b) ? sooner(deadline, b->plan_due_ms) : deadline;
}

void balancer_begin(struct controller *c)
{
    if (c->balancer == NULL) c->balancer = zeroed(sizeof *c->balancer);
    struct balancer *b = c->balancer;
    *b = (struct balancer){.job = b->job, .input_ms = env_now_ms(c->env), .silent_id = META_NOBODY};
    b->settings = balancer_settings_of(&c->tentative);
    b->plan_due_ms = soon_ms(c, REPLAN_MS);
    b->tracker.due_ms = env_now_ms(c->env);
}

void balancer_end(struct controller *c)
{
    struct balancer *b = c->balancer;
    if (b == NULL) return;
    if (b->job != NULL) b->job->is_dropped = true;
    tracker_close(&b->tracker);
    loads_close(&b->loads);
    b->reports_until_ms = 0;
    drop_plan(&c->balancer_view);
    c->balancer_view = (struct balancer_view){0};
}

bool balancer_is_idle(const struct controller *c)
{
    return c->balancer == NULL || c->balancer->job == NULL;
}

void balancer_close(struct controller *c)
{
    if (c->balancer == NULL) return;
    balancer_end(c);
    free_job(c->balancer);
    free(c->balancer);
}
