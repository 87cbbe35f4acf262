#include "tests/sim/oracles/balancer.h"

#include <string.h>

#include "broker/partition/partition.h"
#include "common/base/grow.h"
#include "proto/config/topic_configs.h"

#define CLOCK_SLACK_MS 50 /* The balancer may note a change in a later turn. */

static bool is_away(const struct meta_broker *b)
{
    return b->fenced || b->is_being_fenced;
}

static bool has_prefix(struct slice text, const char *prefix)
{
    return text.size >= strlen(prefix) && memcmp(text.data, prefix, strlen(prefix)) == 0;
}

/* ---- Decisions. Times count within one term. ---- */

static const struct proposal_time *find_proposal(const struct balancer_facts *f, uint64_t term,
                                                 uint64_t index)
{
    for (uint32_t i = f->proposal_count; i > 0; i--) {
        const struct proposal_time *p = &f->proposals[i - 1];
        if (p->term == term && p->index == index) return p;
    }
    return NULL;
}

void balancer_note_proposals(struct oracles *o, const struct cluster_node *n)
{
    const struct meta_image *image = controller_tentative(n->controller);
    if (o->cluster->options.first_broker_count == 0 || image == NULL) return;

    struct balancer_facts *f = &o->balancer;
    uint64_t term = controller_term(n->controller);
    int64_t now_ms = (int64_t)(sim_now_us(o->cluster->sim) / 1000);
    for (uint64_t index = image->index; index > o->committed_image.index; index--) {
        if (find_proposal(f, term, index) != NULL) return;
        f->proposals = grow_to(f->proposals, &f->proposal_capacity, f->proposal_count + 1,
                               sizeof *f->proposals);
        f->proposals[f->proposal_count++] = (struct proposal_time){term, index, now_ms};
    }
}

/* Returns when a committed decision was made, and forgets the proposals up to it. The time in a
 * decision is that of a wall clock, which may jump. */
static int64_t take_proposed_ms(struct oracles *o, uint64_t term, uint64_t index)
{
    struct balancer_facts *f = &o->balancer;
    const struct proposal_time *p = find_proposal(f, term, index);
    int64_t at_ms = p != NULL ? p->at_ms : (int64_t)(sim_now_us(o->cluster->sim) / 1000);

    uint32_t count = 0;
    for (uint32_t i = 0; i < f->proposal_count; i++) {
        if (f->proposals[i].index > index) f->proposals[count++] = f->proposals[i];
    }
    f->proposal_count = count;
    return at_ms;
}

static void check_heal(struct oracles *o, const struct meta_partition *from,
                       const struct meta_record *to, int64_t at_ms)
{
    const struct meta_image *image = &o->committed_image;
    for (uint32_t i = 0; i < to->partition.removing.count; i++) {
        int32_t id = to->partition.removing.ids[i];
        const struct meta_broker *b = meta_broker_find(image, id);
        int64_t away_ms = is_away(b) ? at_ms - o->balancer.away_ms[id - 1] : 0;
        if (broker_is_drained(image, id))
            sim_violation(o->cluster->sim, "[heal] drained broker %d loses a replica", id);
        if (id_set_has(&from->offline, id)) continue;
        if (away_ms + CLOCK_SLACK_MS < cluster_config_number(image, BALANCER_HEAL_DELAY))
            sim_violation(o->cluster->sim, "[heal] a replica of broker %d is rebuilt after %lld ms",
                          id, (long long)away_ms);
    }
}

static bool is_unplanned(const struct oracles *o, const struct meta_broker *b)
{
    return is_away(b) && b->replica_count > 0 && !o->balancer.was_drained[b->id - 1];
}

/* Counts the brokers that left within one healing delay of the last, less than ten delays ago. */
static void check_outage(struct oracles *o, int64_t at_ms)
{
    const struct meta_image *image = &o->committed_image;
    int64_t delay_ms = cluster_config_number(image, BALANCER_HEAL_DELAY), last_ms = 0;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        int64_t since_ms = o->balancer.away_ms[b->id - 1];
        if (is_unplanned(o, b) && since_ms > last_ms) last_ms = since_ms;
    }
    uint32_t away = 0, all = 0;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        int64_t since_ms = o->balancer.away_ms[b->id - 1] - CLOCK_SLACK_MS;
        away +=
            is_unplanned(o, b) && last_ms - since_ms < delay_ms && at_ms - since_ms < 10 * delay_ms;
        all += !is_away(b) || b->replica_count > 0;
    }
    if (away > 1 && away * 3 >= all)
        sim_violation(o->cluster->sim, "[outage] a move begins while %u of %u brokers are away",
                      away, all);
}

static void check_cluster(struct oracles *o, int64_t at_ms)
{
    const struct meta_image *image = &o->committed_image;
    check_outage(o, at_ms);

    int64_t least_ms = cluster_config_number(image, BALANCER_INTERVAL) * 10;
    int64_t delay_ms = cluster_config_number(image, BALANCER_HEAL_DELAY);
    if (delay_ms < least_ms) least_ms = delay_ms;
    int64_t since_ms = at_ms - o->balancer.stop_ms;
    if (o->balancer.stop_ms != 0 && since_ms + CLOCK_SLACK_MS < least_ms)
        sim_violation(o->cluster->sim, "[restart] a move begins %lld ms after a broker's shutdown",
                      (long long)since_ms);
}

/* Returns whether the leader's pending proposal keeps an in-sync replica that `to` removes. The
 * proposal that adds one replica may also drop another, which has timed out. */
static bool removes_kept_replica(const struct oracles *o, const struct meta_partition *from,
                                 const struct meta_record *to)
{
    if (from->leader == META_NOBODY) return false;
    const struct partition *p = cluster_replica(&o->cluster->brokers[from->leader - 1],
                                                to->partition.topic_id, to->partition.partition);
    if (p == NULL || !p->replica.is_proposing) return false;

    return !id_set_within(&p->replica.proposed, &to->partition.replicas);
}

/* A replica joins, which completes the move. */
static void check_completion(struct oracles *o, const struct meta_partition *from,
                             const struct meta_record *to, const char *topic)
{
    const struct id_set *isr = &to->partition.isr, *replicas = &to->partition.replicas;
    if (id_set_within(isr, &from->isr) || id_set_within(&from->isr, replicas)) return;
    if (isr->count == replicas->count || !removes_kept_replica(o, from, to)) return;
    sim_violation(o->cluster->sim,
                  "[lowered] a move of %s-%d removes an in-sync replica, and leaves %u of %u",
                  topic, to->partition.partition, isr->count, replicas->count);
}

static void note_broker(struct oracles *o, const struct meta_record *r, int64_t at_ms)
{
    int32_t id = r->kind == META_BROKER ? r->broker.id : r->broker_state.id;
    const struct meta_broker *b = meta_broker_find(&o->committed_image, id);
    if (b == NULL || !is_away(b)) o->balancer.away_ms[id - 1] = at_ms;

    bool stops = r->kind == META_BROKER_STATE && r->broker_state.stopping && !b->stopping;
    if (b == NULL || b->replica_count == 0 || (!stops && r->kind != META_BROKER)) return;
    if (stops && id != o->balancer.restarted_id) o->balancer.stop_ms = at_ms;
    o->balancer.restarted_id = id;
}

void balancer_check_decision(struct oracles *o, uint64_t term, const struct meta_batch *batch)
{
    if (o->cluster->options.first_broker_count == 0) return;

    const struct meta_image *image = &o->committed_image;
    int64_t at_ms = take_proposed_ms(o, term, image->index + 1);
    if (term != image->term) {
        for (uint32_t i = 0; i < CLUSTER_BROKERS_MAX; i++) o->balancer.away_ms[i] = at_ms;
        o->balancer.stop_ms = 0;
    }
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        bool *was_drained = &o->balancer.was_drained[b->id - 1];
        /* One that has left without replicas is no part of an outage, even if it gets some. */
        bool is_drained = broker_is_drained(image, b->id) || b->replica_count == 0;
        *was_drained = is_away(b) && (*was_drained || is_drained);
    }
    bool is_own = has_prefix(batch->cause, "balancer: ");
    o->balancer.decision_count += is_own;
    uint32_t begun = 0;
    for (const struct meta_record *r = batch->records; r < batch->records + batch->count; r++) {
        if (r->kind == META_BROKER || r->kind == META_BROKER_STATE) note_broker(o, r, at_ms);
        const struct meta_topic *t =
            r->kind == META_PARTITION ? meta_topic_by_id(image, r->partition.topic_id) : NULL;
        if (t == NULL || (uint32_t)r->partition.partition >= t->partition_count) continue;

        const struct meta_partition *from = &t->partitions[r->partition.partition];
        if (from->move_reason != META_MOVE_NONE) check_completion(o, from, r, t->name);
        if (!is_own || from->move_reason != META_MOVE_NONE) continue;
        check_cluster(o, at_ms);
        if (r->partition.move_reason == META_MOVE_HEAL)
            check_heal(o, from, r, at_ms);
        else
            begun += r->partition.move_reason != META_MOVE_NONE;
    }
    uint32_t running = image->totals.balancing + begun;
    if (begun > 0 && running > cluster_config_number(image, BALANCER_MOVES_MAX))
        sim_violation(o->cluster->sim, "[moves] %u moves are in progress", running);
}

/* ---- Balance. ---- */

static bool is_serving(const struct meta_image *image, const struct meta_broker *b)
{
    return !is_away(b) && !broker_is_drained(image, b->id);
}

/* Counts the racks of the serving brokers that are in the set; NULL: of all. */
static uint32_t count_racks(const struct meta_image *image, const struct id_set *set)
{
    uint32_t count = 0;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        bool is_first = is_serving(image, b) && (set == NULL || id_set_has(set, b->id));
        for (const struct meta_broker *a = image->brokers; a != b && b->rack[0] != 0;
             a = a->hh.next) {
            bool counts = is_serving(image, a) && (set == NULL || id_set_has(set, a->id));
            is_first = is_first && !(counts && strcmp(a->rack, b->rack) == 0);
        }
        count += is_first;
    }
    return count;
}

static bool is_within_tolerance(uint32_t value, uint32_t sum, uint32_t count)
{
    return (value + 1) * count * 10 > sum * 9 && value * count * 10 < sum * 11 + count * 10;
}

/* Racks decide how many replicas each of them has, so only their own brokers are compared. */
static const char *what_is_uneven(const struct meta_image *image, char *text, size_t size)
{
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        uint32_t peers = 0, replicas = 0, all = 0, leaders = 0;
        for (const struct meta_broker *a = image->brokers; a != NULL; a = a->hh.next) {
            bool is_peer = !is_away(a) && strcmp(a->rack, b->rack) == 0;
            peers += is_peer;
            replicas += is_peer ? a->replica_count : 0;
            all += !is_away(a);
            leaders += a->preferred_count;
        }
        if (is_away(b)) continue;
        bool has_racks = b->rack[0] != 0;
        uint32_t slack = has_racks ? b->replica_count / 10 + 1 : 0;
        bool is_even = false;
        for (uint32_t n = b->replica_count < slack ? 0 : b->replica_count - slack;
             n <= b->replica_count + slack; n++)
            is_even = is_even || is_within_tolerance(n, replicas, peers);
        if (is_even && is_within_tolerance(b->preferred_count, leaders, all)) continue;
        (void)snprintf(text, size,
                       "broker %d has %u of the %u replicas of %u brokers, and %u of %u leaders",
                       b->id, b->replica_count, replicas, peers, b->preferred_count, leaders);
        return text;
    }
    return NULL;
}

const char *balancer_what_is_left(const struct meta_image *image, char *text, size_t size)
{
    bool has_drained = false;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next)
        has_drained = has_drained || broker_is_drained(image, b->id);

    uint32_t racks = count_racks(image, NULL);
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            uint32_t wanted = p->replicas.count < racks ? p->replicas.count : racks;
            const char *wrong = NULL;
            if (!has_drained && count_racks(image, &p->replicas) < wanted) wrong = "shares a rack";
            if (p->isr.count < p->replicas.count) wrong = "has a replica that is not in sync";
            if (p->adding.count + p->removing.count + p->successor.count > 0) wrong = "moves";
            if (wrong == NULL) continue;
            (void)snprintf(text, size, "%s-%u %s", t->name, i, wrong);
            return text;
        }
    }
    return has_drained ? NULL : what_is_uneven(image, text, size);
}
