#include "broker/mirror/fetch/leaders.h"

#include <stdio.h>

#include "broker/mirror/fetch/progress.h"
#include "broker/mirror/fetch/proposals.h"
#include "broker/mirror/fetch/results.h"
#include "broker/mirror/fetch/retries.h"
#include "proto/kafka/kafka_errors.h"

#define PAUSE_MS 10 /* Between lookups, so that their topics are batched. */
#define FAILED_PAUSE_MS 100
/* A leader that is cut off from its cluster goes on responding, without records. */
#define REFRESH_MS 30000
#define TIMEOUT_MS 10000
#define PARTITIONS_MAX 20000 /* Of the topics in one request. */
#define TOPICS_MAX 2000

/* Copied records of a later epoch prove that the response is stale or for another topic, or
 * that the source was restored from an earlier state. */
static bool is_before_log(const struct mirror_fetch *f, int32_t epoch)
{
    if (fetch_is_rewinding(f) || f->partition->state != PARTITION_READY) return false;
    return epoch >= 0 && epoch < mirrored_position(f->partition).last_epoch;
}

/* Brokers that share a bit count as one. */
static uint64_t broker_bit(int32_t id)
{
    return id == SOURCE_ANY ? 0 : (uint64_t)1 << (id % 64);
}

/* Any broker may be stale, so all must report an earlier epoch, and none a later one in between. */
static bool do_all_agree(struct mirror_fetch *f)
{
    struct fetch_lookup *l = &f->topic->mirror->lookup;
    if (f->failure_count < RETRIES_LASTING) return false;

    f->earlier_at |= broker_bit(l->broker_id);
    l->needs_all = true;
    for (uint32_t i = 0; i < l->broker_count; i++) {
        if ((f->earlier_at & broker_bit(l->brokers[i])) == 0) return false;
    }
    return l->broker_count > 0;
}

static void stop_restored(struct mirror_fetch *f, int32_t epoch)
{
    char text[FETCH_TEXT_SIZE];
    (void)snprintf(text, sizeof text,
                   "partition %d has records of leader epoch %d, but the source is back at leader "
                   "epoch %d",
                   f->partition->key.partition, mirrored_position(f->partition).last_epoch, epoch);
    f->stop = MIRROR_STOP_TRUNCATED;
    progress_set_fault(&f->fault, text);
    proposals_add(f, FETCH_PROPOSAL_STOP, -1);
}

static void on_partition(struct mirror_fetch *f, const struct metadata_response_partition *found,
                         bool is_unconfirmed)
{
    const char *stale = "the source reports an earlier leader epoch than before";
    /* A broker of Redpanda that does not know the leader guesses one. Real epochs begin at 1. */
    bool is_guessed = f->topic->mirror->is_from_redpanda && found->leader_epoch <= 0;
    bool has_leader = found->leader_id >= 0 && !is_guessed;
    bool is_before = !is_guessed && is_before_log(f, found->leader_epoch);
    if (!is_before || f->failure_count < RETRIES_LASTING) f->earlier_at = 0;
    /* After failures, the epoch that is known may be the wrong one. */
    bool is_stale =
        is_before || (found->leader_epoch < f->source_epoch && f->failure_count < RETRIES_LASTING);
    if (has_leader && !is_stale) {
        results_on_leader(f, found->leader_id, found->leader_epoch);
    } else if (!f->awaits_lookup && f->fetcher != NULL && f->fetcher->fault == NULL) {
        return; /* Its leader decides. */
    } else if (!has_leader) {
        retries_on_error(f, KAFKA_LEADER_NOT_AVAILABLE);
    } else if (!is_before || is_unconfirmed || !do_all_agree(f)) {
        retries_add(f, stale);
    } else if (uuid_is_zero(f->topic->source_id)) {
        results_suspect(f, MIRROR_STOP_RECREATED, stale);
    } else {
        stop_restored(f, found->leader_epoch);
    }
}

/* The partitions that the response has not listed go on waiting. */
static void end_lookup(struct fetch_topic *t, const char *fault)
{
    struct fetch_lookup *l = &t->mirror->lookup;
    bool is_active = false;
    struct mirror_fetch *f;
    TAILQ_FOREACH(f, &t->partitions, topic_link)
    {
        is_active |= fetch_is_active(f);
        if (fetch_is_active(f) && f->awaits_lookup && f->lookup_number != l->number)
            retries_add(f, fault);
    }
    TAILQ_REMOVE(&l->asked, t, asked_link);
    l->asked_count--;
    t->is_asked = false;
    if (is_active) retries_look_up(t, REFRESH_MS);
}

static void on_topic(struct fetch_topic *t, const struct metadata_response_topic *found,
                     bool is_unconfirmed)
{
    char text[FETCH_TEXT_SIZE];
    const char *fault = retries_topic_fault(t, found, text);
    const struct metadata_response_partition *parts = found->partitions.items;
    for (int32_t i = 0; fault == NULL && i < found->partitions.count; i++) {
        struct mirror_fetch *f = fetch_partition_of(t, parts[i].partition_index);
        if (f == NULL || !fetch_is_active(f) || f->lookup_number == t->mirror->lookup.number)
            continue;
        f->lookup_number = t->mirror->lookup.number;
        on_partition(f, &parts[i], is_unconfirmed);
    }
    end_lookup(t,
               fault != NULL ? fault : retries_error_fault(KAFKA_UNKNOWN_TOPIC_OR_PARTITION, text));
}

static struct fetch_mirror *mirror_of(struct source_request *r)
{
    return FETCH_OWNER(r, struct fetch_mirror, lookup.request);
}

static void on_response(struct source_request *r, const void *response, struct buf *frame)
{
    (void)frame;
    struct fetch_mirror *m = mirror_of(r);
    struct fetch_lookup *l = &m->lookup;
    const struct metadata_response *a = response;
    l->is_busy = false;
    l->retry_ms = fetch_now_ms(m) + PAUSE_MS;
    progress_set_fault(&l->fault, NULL);

    const struct metadata_response_broker *brokers = a->brokers.items;
    l->broker_count = 0;
    for (int32_t i = 0; i < a->brokers.count && l->broker_count < FETCH_BROKERS_MAX; i++) {
        if (brokers[i].node_id >= 0) l->brokers[l->broker_count++] = brokers[i].node_id;
    }
    const struct metadata_response_topic *topics = a->topics.items;
    for (int32_t i = 0; i < a->topics.count; i++) {
        struct fetch_topic *t = fetch_topic_by_name(m, topics[i].name);
        if (t != NULL && t->is_asked) on_topic(t, &topics[i], a->is_unconfirmed);
    }
    while (!TAILQ_EMPTY(&l->asked))
        end_lookup(TAILQ_FIRST(&l->asked), "the source does not report the topic");
}

/* The next request has the same topics. */
static void on_failure(struct source_request *r, int16_t error, const char *cause)
{
    (void)error;
    struct fetch_mirror *m = mirror_of(r);
    m->lookup.is_busy = false;
    m->lookup.tries_another = false;
    m->lookup.retry_ms = fetch_now_ms(m) + FAILED_PAUSE_MS;
    progress_set_fault(&m->lookup.fault, cause);
}

static const void *build(struct source_request *r, int16_t version, struct arena *arena)
{
    (void)version;
    struct fetch_lookup *l = &mirror_of(r)->lookup;
    struct metadata_request *q = arena_take(arena, 1, sizeof *q);
    struct metadata_request_topic *topics = arena_take(arena, l->asked_count + 1, sizeof *topics);
    if (q == NULL || topics == NULL) return NULL;

    *q = (struct metadata_request){.topics = {topics, 0}, .allow_auto_topic_creation = false};
    const struct fetch_topic *t;
    TAILQ_FOREACH(t, &l->asked, asked_link)
    {
        topics[q->topics.count++] = (struct metadata_request_topic){.name = slice_of_text(t->name)};
    }
    return q;
}

static void take_due_topics(struct fetch_mirror *m)
{
    struct fetch_lookup *l = &m->lookup;
    uint64_t partition_count = 0;
    struct fetch_topic *t;
    TAILQ_FOREACH(t, &l->asked, asked_link) partition_count += t->partition_count;
    while (l->asked_count < TOPICS_MAX && partition_count < PARTITIONS_MAX) {
        struct timer *due = timers_due(&l->timers, fetch_now_ms(m));
        if (due == NULL) return;
        timers_cancel(&l->timers, due);
        t = TIMER_OWNER(due, struct fetch_topic, timer);
        if (t->is_asked) continue;
        t->is_asked = true;
        TAILQ_INSERT_TAIL(&l->asked, t, asked_link);
        l->asked_count++;
        partition_count += t->partition_count;
    }
}

/* The usual connection may lead to a broker with stale metadata. The others are shared with
 * fetches, and may lead to a dead broker. So they take turns with it. */
static int32_t choose_broker(struct fetch_mirror *m)
{
    struct fetch_lookup *l = &m->lookup;
    bool is_refresh = fetch_now_ms(m) > l->retry_ms + REFRESH_MS / 2;
    bool tries_another = (l->tries_another && l->number % 2 == 0) || is_refresh;
    bool needs_all = l->needs_all && l->broker_id == SOURCE_ANY && l->broker_count > 0;
    l->tries_another = l->needs_all = false;
    if (needs_all) return l->brokers[l->next_broker++ % l->broker_count];
    if (!tries_another || l->broker_count < 2) return SOURCE_ANY;

    int32_t id = l->brokers[l->next_broker++ % l->broker_count];
    struct source_fetcher *x = NULL;
    HASH_FIND(hh, m->fetchers, &id, sizeof id, x);
    bool is_failing =
        x != NULL && (x->fault != NULL || (x->is_busy && x->late_ms <= fetch_now_ms(m)));
    return is_failing ? SOURCE_ANY : id;
}

uint64_t leaders_turn(struct fetch_mirror *m)
{
    static const struct source_ops ops = {
        KAFKA_API_METADATA, FETCH_METADATA_MIN, FETCH_METADATA_MAX, build, on_response, on_failure};
    struct fetch_lookup *l = &m->lookup;
    if (l->is_busy || m->source == NULL) return ENV_NEVER;
    if (l->retry_ms > fetch_now_ms(m)) return l->retry_ms;

    take_due_topics(m);
    if (l->asked_count == 0) return timers_deadline(&l->timers);

    l->is_busy = true;
    l->number++;
    l->broker_id = choose_broker(m);
    source_send(m->source, &l->request, &ops, l->broker_id, TIMEOUT_MS);
    return ENV_NEVER;
}

void leaders_forget(struct fetch_topic *t)
{
    struct fetch_lookup *l = &t->mirror->lookup;
    timers_cancel(&l->timers, &t->timer);
    if (!t->is_asked) return;

    TAILQ_REMOVE(&l->asked, t, asked_link);
    l->asked_count--;
    t->is_asked = false;
}

void leaders_cancel(struct fetch_mirror *m)
{
    source_cancel(&m->lookup.request);
    m->lookup.is_busy = false;
    m->lookup.broker_count = 0;
    progress_set_fault(&m->lookup.fault, NULL);
}
