#include "cli/demo/faults.h"

#include <signal.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/demo/events.h"
#include "cli/demo/screen.h"
#include "cli/local/local_process.h"
#include "cli/local/local_start.h"

#define CALM_NS (1000 * MS)
#define PAUSE_MIN_NS (300 * MS)
#define PAUSE_MAX_NS (700 * MS)
#define PAUSE_COUNT_MAX 5   /* The last one ends with the kill in any case. */
#define AHEAD_NS (150 * MS) /* Records sent this long after answered_ns are in no response. */
#define DEAD_NS (1000 * MS)
#define LAST_NS (500 * MS)
#define START_TIMEOUT_MS 60000
#define NEEDS_REPLICA "--kill needs a second replica, which can take over; "

static const struct node *node_of(const struct demo *d, int32_t broker)
{
    for (size_t i = 0; i < d->local.node_count; i++) {
        if (d->local.nodes[i].is_broker && d->local.nodes[i].id == broker)
            return &d->local.nodes[i];
    }
    return NULL;
}

static bool enter(struct demo *d, enum stage stage)
{
    d->stage = stage;
    d->stage_ns = clock_ns();
    return true;
}

/* Returns the followers as text. NULL: one of them did not get the signal. */
static const char *signal_followers(struct demo *d, int signal_number)
{
    int32_t ids[WATCH_BROKERS_MAX], count = 0;
    bool has_failed = false;
    for (uint32_t i = 0; i < d->watch.count; i++) {
        int32_t id = d->watch.brokers[i].id;
        if (id == d->victim) continue;
        ids[count++] = id;
        has_failed |= process_signal(node_of(d, id), signal_number) != 0;
    }
    return has_failed ? NULL : screen_brokers(d, ids, count);
}

static bool give_up(struct demo *d, const char *why)
{
    screen_clear(d);
    fail("--kill: %s; see `jackdaw ps` and `jackdaw why`", why);
    return false;
}

static bool pause_followers(struct demo *d)
{
    d->victim = d->view.leader;
    d->pause_count++;
    d->stopped_ns = d->answered_ns = 0;
    enter(d, STAGE_PAUSED);
    const char *followers = signal_followers(d, SIGSTOP);
    if (followers == NULL) return give_up(d, "cannot pause the followers");

    screen_event(
        d, d->stage_ns, "pause", -1,
        pool_format(&d->pool, "the demo pauses %s, so that the leader gets ahead", followers));
    return true;
}

static bool kill_leader(struct demo *d)
{
    d->staged_pause_ns = clock_ns() - d->stage_ns;
    enter(d, STAGE_KILLED);
    if (process_signal(node_of(d, d->victim), SIGKILL) != 0)
        return give_up(d, "cannot kill the leader");

    events_replica(d, d->victim)->alive_ns = d->stage_ns;
    screen_event(d, d->stage_ns, "kill", d->victim,
                 pool_format(&d->pool, "the demo kills broker %d, and resumes the %s", d->victim,
                             d->watch.count > 2 ? "others" : "other one"));
    return true;
}

static bool resume_followers(struct demo *d, enum stage next)
{
    enter(d, next); /* First, because they report the election at once. */
    return signal_followers(d, SIGCONT) != NULL || give_up(d, "cannot resume the followers");
}

static bool start_over(struct demo *d)
{
    screen_event(d, clock_ns(), "resume", d->victim,
                 "the demo resumes the followers and tries again: the leader has not got ahead");
    return resume_followers(d, STAGE_CALM);
}

static bool start_victim(struct demo *d)
{
    const struct node *n = node_of(d, d->victim);
    pid_t pid = 0;
    screen_clear(d);
    int lock_fd = cluster_lock(d->local.dir);
    if (lock_fd < 0) return false;

    enter(d, STAGE_STARTED);
    bool runs = process_inspect(n).state != PROCESS_DOWN || process_launch(n, &pid) == EXIT_OK;
    close(lock_fd);
    if (runs)
        screen_event(d, d->stage_ns, "start", d->victim,
                     pool_format(&d->pool, "the demo starts broker %d again", d->victim));
    return runs;
}

/* Has each level, except perhaps acks=all, delivered a record that was sent after that time? */
static bool have_delivered(const struct demo *d, uint64_t after_ns, bool with_all)
{
    EACH_LEVEL (d, l) {
        if ((with_all || l->acks != ACKS_ALL) && l->last_sent_ns <= after_ns) return false;
    }
    return true;
}

static bool have_followers_stopped(const struct demo *d)
{
    for (uint32_t i = 0; i < d->watch.count; i++) {
        int32_t id = d->watch.brokers[i].id;
        if (id != d->victim && process_inspect(node_of(d, id)).state != PROCESS_STOPPED)
            return false;
    }
    return true;
}

/* On a busy machine, the followers may stop late, and the leader may answer their last fetches
 * late. It does so with the first record that it takes after they have stopped. */
static void follow_pause(struct demo *d)
{
    if (d->stopped_ns == 0 && have_followers_stopped(d)) d->stopped_ns = clock_ns();
    if (d->answered_ns == 0 && d->stopped_ns != 0 && have_delivered(d, d->stopped_ns, false))
        d->answered_ns = clock_ns();
}

static bool is_leader_ahead(const struct demo *d)
{
    return d->answered_ns != 0 && have_delivered(d, d->answered_ns + AHEAD_NS, false);
}

static bool is_healthy(struct demo *d)
{
    return d->leaderless_ns == 0 && d->view.isr_count == (int32_t)d->watch.count &&
           events_replica(d, d->view.leader) != NULL;
}

bool faults_are_possible(const struct demo *d, bool is_new)
{
    for (uint32_t i = 0; i < d->watch.count; i++) {
        int32_t id = d->watch.brokers[i].id;
        const struct node *n = node_of(d, id);
        if (n != NULL && process_inspect(n).state == PROCESS_UP) continue;
        fail("--kill needs all brokers of the topic; run `jackdaw start broker-%d`", id);
        return false;
    }
    if (d->watch.count >= 2) return true;

    const char *topic = d->options->topic;
    int count = 0;
    for (size_t i = 0; i < d->local.node_count; i++) count += d->local.nodes[i].is_broker;
    if (count < 2)
        fail(NEEDS_REPLICA "the cluster has only one broker: run `jackdaw up --brokers 3`");
    else if (is_new)
        fail(NEEDS_REPLICA "only one broker takes new replicas: see `jackdaw brokers`");
    else
        fail(NEEDS_REPLICA "%s has only one: run `jackdaw topics replicas %s -r %d --wait`, or "
                           "choose another name with --topic",
             topic, topic, count < DEMO_REPLICAS ? count : DEMO_REPLICAS);
    return false;
}

int faults_undo(struct demo *d)
{
    if (d->stage == STAGE_CALM || d->stage == STAGE_DONE) return EXIT_OK;

    const struct node *victim = node_of(d, d->victim);
    if (d->stage == STAGE_KILLED) (void)process_wait_exit(victim, START_TIMEOUT_MS);
    if (d->stage <= STAGE_KILLED) (void)signal_followers(d, SIGCONT);
    const char *text = d->stage == STAGE_PAUSED
                           ? "the demo resumes the followers"
                           : pool_format(&d->pool, "the demo starts broker %d again", d->victim);
    if (d->stage < STAGE_STARTED)
        screen_event(d, clock_ns(), d->stage == STAGE_PAUSED ? "resume" : "start", d->victim, text);

    int lock_fd = cluster_lock(d->local.dir);
    if (lock_fd < 0) return -lock_fd;
    return nodes_start(&d->local, &victim, 1, START_TIMEOUT_MS, lock_fd);
}

bool faults_update(struct demo *d)
{
    uint64_t now_ns = clock_ns(), since_ns = d->stage_ns != 0 ? d->stage_ns : d->start_ns;
    uint64_t age_ns = now_ns - since_ns, calm_ns = (uint64_t)d->options->duration_ms * MS / 3;
    if (calm_ns == 0 || d->pause_count > 0) calm_ns = CALM_NS;
    const char *missing = NULL;
    switch (d->stage) {
    case STAGE_CALM:
        if (age_ns < calm_ns) return true;
        if (is_healthy(d) && have_delivered(d, since_ns, true)) return pause_followers(d);
        age_ns -= calm_ns;
        missing = "not all replicas are in sync, or a producer cannot write";
        break;
    case STAGE_PAUSED:
        follow_pause(d);
        if (age_ns < (is_leader_ahead(d) ? PAUSE_MIN_NS : PAUSE_MAX_NS)) return true;
        if (!is_leader_ahead(d) && d->pause_count < PAUSE_COUNT_MAX) return start_over(d);
        return kill_leader(d);
    case STAGE_KILLED:
        if (process_inspect(node_of(d, d->victim)).state == PROCESS_DOWN)
            return resume_followers(d, STAGE_RESUMED);
        missing = "the leader's process does not end";
        break;
    case STAGE_RESUMED:
        if (d->leader_ns > since_ns - PAUSE_MIN_NS && now_ns - d->leader_ns >= DEAD_NS)
            return start_victim(d);
        missing = "no follower was elected";
        break;
    case STAGE_STARTED:
        if (age_ns >= LAST_NS && is_healthy(d) && have_delivered(d, since_ns, true) &&
            events_replica(d, d->victim)->presence == PRESENCE_UP)
            return enter(d, STAGE_DONE);
        missing = "the killed broker is not in sync again";
        break;
    case STAGE_DONE: return true;
    }
    return age_ns < (uint64_t)d->options->timeout_ms * MS || give_up(d, missing);
}
