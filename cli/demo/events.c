#include "cli/demo/events.h"

#include <string.h>

#include "cli/base/clock.h"
#include "cli/demo/screen.h"

#define CAUSE_NS (2500 * MS)      /* The wait for the cause of a closed connection. */
#define LEADERLESS_NS (1000 * MS) /* Longer than the wait of a usual election. */
#define LONG_PAUSE_NS (1000 * MS) /* Shorter ones are reported only beside a new leader. */
#define AGREE_NS (1200 * MS)      /* A broker that hangs is known as silent by then. */
#define RECENT_NS (1500 * MS)
#define GATHER_NS (250 * MS) /* Pauses that end within this time share a line. */

/* ---- Brokers. ---- */

struct replica_state *events_replica(struct demo *d, int32_t broker)
{
    for (uint32_t i = 0; i < d->watch.count; i++) {
        if (d->watch.brokers[i].id == broker) return &d->replicas[i];
    }
    return NULL;
}

bool events_has_running_replica(const struct demo *d)
{
    for (uint32_t i = 0; i < d->watch.count; i++) {
        if (d->replicas[i].presence == PRESENCE_UP) return true;
    }
    return false;
}

static void set_presence(struct demo *d, uint32_t index, enum presence presence, uint64_t at_ns)
{
    static const struct {
        const char *kind, *text;
    } words[] = {
        [PRESENCE_UP] = {"back", "is back"},
        [PRESENCE_SILENT] = {"silent", "does not respond"},
        [PRESENCE_CLOSED] = {"down", NULL},
        [PRESENCE_DIED] = {"died", "died"},
        [PRESENCE_STOPPED] = {"stopped", "has shut down"},
        [PRESENCE_DOWN] = {"down", "is down"},
    };
    struct replica_state *r = &d->replicas[index];
    enum presence old = r->presence;
    if (presence == old) return;

    r->presence = presence;
    if (presence == PRESENCE_UP)
        r->gone_ns = 0;
    else if (r->gone_ns == 0)
        r->gone_ns = at_ns;
    int32_t id = d->watch.brokers[index].id;
    if (id == d->view.leader && d->lost_ns == 0) d->lost_ns = r->gone_ns;
    if (old > PRESENCE_CLOSED && presence != PRESENCE_UP) return;

    if (old != PRESENCE_CLOSED) {
        screen_event(d, presence == PRESENCE_SILENT ? clock_ns() : at_ns, NULL, id, NULL);
        r->event = d->events.count - 1;
    }
    struct event *e = &d->events.items[r->event];
    e->kind = old == PRESENCE_CLOSED && presence == PRESENCE_UP ? NULL : words[presence].kind;
    if (words[presence].text != NULL)
        e->text = pool_format(&d->pool, "broker %d %s", id, words[presence].text);
}

bool events_have_answers(const struct demo *d, uint64_t since_ns)
{
    for (const struct replica_state *r = d->replicas; r < d->replicas + d->watch.count; r++) {
        if (r->presence == PRESENCE_UP && r->alive_ns < since_ns) return false;
    }
    return true;
}

static void end_wait_for_causes(struct demo *d, uint64_t before_ns)
{
    for (uint32_t i = 0; i < d->watch.count; i++) {
        const struct replica_state *r = &d->replicas[i];
        if (r->presence == PRESENCE_CLOSED && r->seen_ns <= before_ns)
            set_presence(d, i, PRESENCE_DOWN, r->gone_ns);
    }
}

/* ---- The partition. ---- */

/* The brokers learn of a change at different times. The leader of the highest epoch knows best. */
static const struct replica_state *best_source(const struct demo *d)
{
    const struct replica_state *best = NULL;
    for (uint32_t i = 0; i < d->watch.count; i++) {
        const struct replica_state *r = &d->replicas[i];
        if (r->presence != PRESENCE_UP || r->view.epoch < d->view.epoch) continue;
        if (best == NULL || r->view.epoch > best->view.epoch ||
            (r->view.epoch == best->view.epoch && r->view.leader == d->watch.brokers[i].id))
            best = r;
    }
    return best;
}

static bool have_same_isr(const struct view *a, const struct view *b)
{
    return a->isr_count == b->isr_count && memcmp(a->isr, b->isr, sizeof a->isr) == 0;
}

/* A broker that has not confirmed a change may be its cause, which is to be reported first. */
static bool is_confirmed(const struct demo *d, const struct view *v)
{
    for (const struct replica_state *r = d->replicas; r < d->replicas + d->watch.count; r++) {
        bool agrees =
            r->view.epoch < 0 || (r->view.epoch == v->epoch && have_same_isr(&r->view, v));
        if (r->presence == PRESENCE_CLOSED || (r->presence == PRESENCE_UP && !agrees)) return false;
    }
    return true;
}

/* On a busy machine, the news of a leader's death may come after that of its successor. */
static bool awaits_old_leader(struct demo *d, const struct view *v, uint64_t at_ns)
{
    const struct replica_state *old = events_replica(d, d->view.leader);
    return v->leader != d->view.leader && old != NULL && old->presence == PRESENCE_UP &&
           old->view.leader == d->view.leader && old->alive_ns < at_ns;
}

static void set_leader(struct demo *d, int32_t leader, uint64_t at_ns)
{
    const struct replica_state *old = events_replica(d, d->view.leader);
    uint64_t since_ns = d->leaderless_ns;
    bool is_gone = old != NULL && old->gone_ns != 0;
    if (d->lost_ns != 0 && (since_ns == 0 || d->lost_ns < since_ns)) since_ns = d->lost_ns;

    const char *text = pool_format(&d->pool, "broker %d is the %s", leader,
                                   leader == d->view.leader ? "leader again" : "new leader");
    /* Only a leader that has handed over can have answered after the election. */
    if ((d->lost_ns != 0 || d->has_reported_leaderless) && since_ns < at_ns)
        text = pool_format(&d->pool, "%s, after %s", text, screen_span(d, at_ns - since_ns));
    screen_event(d, at_ns, "leader", leader, text);
    d->failover_count += is_gone && old->presence != PRESENCE_STOPPED;
    d->view.leader = leader;
    d->leader_ns = at_ns;
    EACH_LEVEL (d, l) l->owes_pause = true;
}

static bool is_in_sync(const struct view *v, int32_t broker)
{
    for (int32_t i = 0; i < v->isr_count; i++) {
        if (v->isr[i] == broker) return true;
    }
    return false;
}

/* The lookup of a missing container's name can take seconds, so the ISR may show a return first. */
static void note_returns(struct demo *d, const struct view *v, uint64_t at_ns)
{
    for (uint32_t i = 0; i < d->watch.count; i++) {
        const struct replica_state *r = &d->replicas[i];
        int32_t id = d->watch.brokers[i].id;
        bool has_joined = is_in_sync(v, id) && !is_in_sync(&d->view, id);
        if (has_joined && r->presence != PRESENCE_UP && at_ns > r->gone_ns + AGREE_NS)
            set_presence(d, i, PRESENCE_UP, at_ns);
    }
}

static void maybe_set_isr(struct demo *d, const struct view *v, uint64_t at_ns)
{
    if (have_same_isr(v, &d->view)) return;

    d->view.isr_count = v->isr_count;
    memcpy(d->view.isr, v->isr, sizeof v->isr);
    screen_event(d, at_ns, "isr", -1,
                 pool_format(&d->pool, "in sync: %s%s",
                             v->isr_count == 1 && d->watch.count > 1 ? "only " : "",
                             screen_brokers(d, v->isr, v->isr_count)));
}

static void update_partition(struct demo *d, uint64_t now_ns)
{
    if (d->is_replaced) return;

    const struct replica_state *source = best_source(d);
    const struct view *v = source != NULL ? &source->view : NULL;
    if (v != NULL) note_returns(d, v, source->seen_ns);
    const struct replica_state *leader = v != NULL ? events_replica(d, v->leader) : NULL;
    bool is_gone = leader != NULL && leader->presence != PRESENCE_UP;
    if (v == NULL || v->leader < 0 || is_gone) {
        if (d->leaderless_ns == 0) d->leaderless_ns = now_ns;
        if (d->has_reported_leaderless || now_ns - d->leaderless_ns < LEADERLESS_NS) return;
        d->has_reported_leaderless = true;
        screen_event(d, now_ns, "leaderless", -1,
                     events_has_running_replica(d) ? "the partition has no leader"
                                                   : "no broker of the partition responds");
        return;
    }
    uint64_t at_ns = source->seen_ns;
    if (!is_confirmed(d, v) && now_ns - at_ns < AGREE_NS) return;
    if (awaits_old_leader(d, v, at_ns)) return;

    if (leader != NULL && leader->seen_ns > at_ns) at_ns = leader->seen_ns;
    if (v->leader != d->view.leader || d->has_reported_leaderless) set_leader(d, v->leader, at_ns);
    d->view.epoch = v->epoch;
    d->lost_ns = d->leaderless_ns = 0;
    d->has_reported_leaderless = false;
    maybe_set_isr(d, v, at_ns);
}

/* ---- Producers. ---- */

static void on_failure(struct level *l, const struct delivery *result)
{
    struct demo *d = l->demo;
    /* These are temporary, and a retry would have met another error. */
    bool is_moving = result->error == RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION ||
                     result->error == RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
    bool is_refusal = result->error > 0;
    if (!is_refusal || result->error == l->refusal || (is_moving && l->refusal != 0)) return;

    l->refusal = result->error;
    screen_event(
        d, result->now_ns, "refused", -1,
        pool_format(&d->pool, "acks=%s is refused: %s", l->name, rd_kafka_err2name(result->error)));
}

void events_on_delivery(void *level, const struct delivery *result)
{
    struct level *l = level;
    struct demo *d = l->demo;
    if (result->error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        on_failure(l, result);
        return;
    }
    uint64_t now_ns = result->now_ns, pause_ns = l->waiting_ns != 0 ? now_ns - l->waiting_ns : 0;
    bool is_kept = l->owes_pause || now_ns - l->recent_end_ns < RECENT_NS;
    if (pause_ns > l->longest_pause_ns) l->longest_pause_ns = pause_ns;
    if (pause_ns > l->recent_pause_ns || !is_kept) {
        l->recent_pause_ns = pause_ns;
        l->recent_end_ns = now_ns;
    }
    l->waiting_ns = numbered_pending(&l->producer) > 0 ? now_ns : 0;
    l->last_sent_ns = result->sent_ns;
    l->owes_pause |= l->refusal != 0 || pause_ns >= LONG_PAUSE_NS;
    l->refusal = RD_KAFKA_RESP_ERR_NO_ERROR;
    if (result->number >= l->next_number) l->next_number = result->number + 1;
    if (l->acks != ACKS_0 && result->offset >= 0 && result->offset < d->start_offset)
        d->start_offset = result->offset;
}

static bool has_resumed(const struct level *l)
{
    return l->owes_pause && l->last_sent_ns > l->demo->leader_ns;
}

/* Reports the pauses that have ended, if one did so before that time. */
static void maybe_report_pauses(struct demo *d, uint64_t before_ns)
{
    const char *list = "";
    size_t count = 0;
    bool is_due = false;
    EACH_LEVEL (d, l) is_due |= has_resumed(l) && l->recent_end_ns <= before_ns;
    if (!is_due || d->leader_ns > before_ns) return;

    EACH_LEVEL (d, l) {
        if (!has_resumed(l)) continue;
        list = pool_format(&d->pool, "%s%sacks=%s %sfor %s", list, count > 0 ? ", " : "", l->name,
                           count > 0 ? "" : "paused ", screen_span(d, l->recent_pause_ns));
        count++;
        l->owes_pause = false;
        l->recent_pause_ns = 0;
    }
    screen_event(d, clock_ns(), "paused", -1, list);
}

void events_finish(struct demo *d)
{
    end_wait_for_causes(d, UINT64_MAX);
    maybe_report_pauses(d, UINT64_MAX);
}

static void take_observation(struct demo *d, struct observation *o)
{
    struct replica_state *r = &d->replicas[o->index];
    if (uuid_equal(o->topic_id, d->topic_id)) {
        r->knows_topic = true;
    } else if (!uuid_is_zero(o->topic_id)) {
        if (r->knows_topic && !d->is_replaced)
            screen_event(d, o->at_ns, "replaced", -1, "the topic was deleted and created again");
        d->is_replaced |= r->knows_topic;
        o->view = (struct view){.leader = -1, .epoch = -1};
    }
    if (o->answered_ns > r->alive_ns) r->alive_ns = o->answered_ns;
    if (o->presence == r->presence && memcmp(&o->view, &r->view, sizeof r->view) == 0) return;

    r->view = o->view;
    r->seen_ns = o->at_ns;
    bool has_gone = r->presence == PRESENCE_UP && o->presence != PRESENCE_UP;
    set_presence(d, o->index, o->presence, has_gone ? r->alive_ns : o->at_ns);
}

void events_update(struct demo *d)
{
    struct observation o;
    while (demo_watch_next(&d->watch, &o)) {
        take_observation(d, &o);
        update_partition(d, clock_ns());
    }
    uint64_t now_ns = clock_ns();
    end_wait_for_causes(d, now_ns - CAUSE_NS);
    update_partition(d, now_ns);
    maybe_report_pauses(d, now_ns - GATHER_NS);
}
