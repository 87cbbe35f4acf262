#include "cli/demo/run.h"

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/table.h"
#include "cli/client/reach.h"
#include "cli/demo/events.h"
#include "cli/demo/faults.h"
#include "cli/demo/reader.h"
#include "cli/demo/report.h"
#include "cli/demo/screen.h"
#include "cli/demo/topic.h"

#define TURN_US 1000
#define SAMPLE_NS (10 * MS)
#define CONNECT_MS 1000
#define FLUSH_NS (1000 * MS)
#define NOTICE_NS (1500 * MS)
#define MARKER_NS (200 * MS)
#define QUIET_NS (2000 * MS)
#define INPUT_NS (1000 * MS)
#define REPEAT_NS (100 * MS)
#define READS_MAX 10000 /* In one turn. */

/* ---- Requests to stop. The first one ends the sending, the next one the reading. ---- */

static volatile sig_atomic_t stop_count;

static void on_signal(int signal_number)
{
    /* `timeout` signals both its child and its process group. That is one request. */
    static uint64_t last_ns;
    uint64_t now_ns = clock_ns();
    if (signal_number == SIGPIPE || now_ns - last_ns >= REPEAT_NS) stop_count++;
    last_ns = now_ns;
}

static void handle_signals(void (*handler)(int))
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE};
    struct sigaction action = {.sa_handler = handler, .sa_flags = SA_RESTART}, old;
    sigfillset(&action.sa_mask);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        sigaction(numbers[i], &action, &old);
        if (numbers[i] == SIGHUP && old.sa_handler == SIG_IGN) sigaction(SIGHUP, &old, NULL);
    }
}

/* `docker exec` without a terminal passes no signal on, but closes standard input when it ends. An
 * input that is closed from the start means nothing. */
static bool has_input_ended(const struct demo *d, bool *was_open)
{
    struct pollfd input = {.fd = STDIN_FILENO};
    bool is_closed = poll(&input, 1, 0) > 0 && (input.revents & POLLHUP);
    *was_open |= !is_closed && clock_ns() - d->start_ns >= INPUT_NS;
    return is_closed && *was_open;
}

/* ---- Sending. ---- */

static bool open_producer(struct demo *d, struct numbered_producer *p, const char *acks,
                          struct level *l)
{
    /* librdkafka shows a broker's refusal only after the last retry. */
    char retries[] = "retries=10", no_creation[] = "allow.auto.create.topics=false";
    const struct numbered_options options = {
        .bootstrap = d->bootstrap,
        .topic = d->options->topic,
        .partition_count = 1,
        .acks = acks,
        .filler =
            l != NULL ? pool_format(&d->pool, DEMO_MARK ", acks=%s", acks) : DEMO_MARK ", end",
        .is_quiet = true,
        .properties = &(struct strings){(char *[]){retries, no_creation}, 2},
        .on_delivery = l != NULL ? events_on_delivery : NULL,
        .context = l};
    return numbered_open(p, &options);
}

static bool open_levels(struct demo *d)
{
    static const char *const names[] = {"0", "1", "all"};
    for (enum acks acks = ACKS_0; acks < ACKS_COUNT; acks++) {
        if (!d->options->uses[acks]) continue;
        struct level *l = &d->levels[d->level_count++];
        *l = (struct level){.demo = d, .acks = acks, .name = names[acks]};
        if (!open_producer(d, &l->producer, l->name, l)) return false;
    }
    /* The first connection shall not count as a pause. */
    EACH_LEVEL (d, l) {
        const struct rd_kafka_metadata *m = NULL;
        if (rd_kafka_metadata(l->producer.client, 0, l->producer.topic, &m, CONNECT_MS) == 0)
            rd_kafka_metadata_destroy(m);
    }
    return true;
}

static void maybe_sample(struct demo *d, uint64_t now_ns)
{
    if (now_ns - d->start_ns < d->sample_count * d->sample_interval_ns) return;

    if (d->sample_count == SAMPLES_MAX) {
        d->sample_count /= 2;
        d->sample_interval_ns *= 2;
        for (size_t i = 0; i < d->sample_count; i++) d->samples[i] = d->samples[2 * i];
    }
    struct sample *s = &d->samples[d->sample_count++];
    s->at_ns = now_ns;
    EACH_LEVEL (d, l) s->delivered[l - d->levels] = l->producer.delivered;
}

static void take_turn(struct demo *d)
{
    EACH_LEVEL (d, l) numbered_poll(&l->producer);
    events_update(d);
    screen_update(d);
}

/* False: the faults have failed. */
static bool send_records(struct demo *d)
{
    const struct demo_options *o = d->options;
    bool was_input_open = false;
    while (stop_count == 0 && !d->is_replaced) {
        uint64_t now_ns = clock_ns(), age_ms = (now_ns - d->start_ns) / MS;
        bool is_endless = !o->kills && o->duration_ms == 0;
        bool is_over = age_ms >= (uint64_t)o->duration_ms && (!o->kills || d->stage == STAGE_DONE);
        if (is_endless ? has_input_ended(d, &was_input_open) : is_over) break;

        uint64_t due_count = age_ms * (uint64_t)o->rate / 1000 + 1;
        EACH_LEVEL (d, l) {
            while (l->producer.sent < due_count && numbered_send(&l->producer)) {
                if (l->waiting_ns == 0) l->waiting_ns = now_ns;
            }
        }
        pause_us(TURN_US);
        take_turn(d);
        maybe_sample(d, clock_ns());
        if (o->kills && !faults_update(d)) return false;
    }
    return true;
}

/* Waits briefly for the last results. The other records count as failed. */
static void finish_sending(struct demo *d)
{
    for (uint64_t pending = 1;
         pending > 0 && !d->is_replaced && clock_ns() - d->end_ns < FLUSH_NS;) {
        pause_us(TURN_US);
        take_turn(d);
        pending = 0;
        EACH_LEVEL (d, l) pending += numbered_pending(&l->producer);
    }
    EACH_LEVEL (d, l) {
        uint64_t pause_ns = l->waiting_ns != 0 ? clock_ns() - l->waiting_ns : 0;
        if (pause_ns > l->longest_pause_ns) l->longest_pause_ns = pause_ns;
        numbered_give_up(&l->producer);
    }
}

/* ---- Reading back. ----
 *
 * The end of a partition proves no loss: consumers see only committed records, and a leader without
 * enough followers commits none. So the run ends with a marker. When that has been read, every
 * record that was acknowledged before it has been read or is lost. */

static const char LAST_RECORDS[] = "the last records";

struct reading {
    struct topic_reader reader;
    struct numbered_producer marker;
    uint64_t marker_ns; /* When the last one was sent. */
    uint64_t read_ns;   /* When a record last arrived. */
    const char *reason; /* Of the wait, as reported. */
    const char *error;
    bool is_start_gone;
};

static void read_from_start(struct demo *d, struct reading *r)
{
    topic_reader_close(&r->reader);
    numbered_forget_reads(&r->marker);
    EACH_LEVEL (d, l) numbered_forget_reads(&l->producer);
    if (!topic_reader_open(&r->reader, d->bootstrap, d->options->topic, 1, d->start_offset))
        r->error = "the client cannot be created";
}

static void take_records(struct demo *d, struct reading *r)
{
    const rd_kafka_message_t *m = NULL;
    for (int i = 0; i < READS_MAX && (m = topic_reader_next(&r->reader, i == 0)) != NULL; i++) {
        if (topic_reader_sees_truncation(m)) {
            read_from_start(d, r);
            return;
        }
        r->is_start_gone |= m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET;
        if (r->is_start_gone)
            r->error = "the first records of this run have been deleted from the topic";
        if (m->err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
            r->error = "this user may not read the topic";
        if (m->err != RD_KAFKA_RESP_ERR_NO_ERROR) continue;

        struct slice value = slice_of(m->payload, m->len);
        bool is_ours = numbered_on_read(&r->marker, value) >= 0;
        EACH_LEVEL (d, l) is_ours = is_ours || numbered_on_read(&l->producer, value) >= 0;
        if (is_ours) r->read_ns = clock_ns();
    }
}

static bool has_read_all(const struct demo *d, const struct reading *r)
{
    if (r->marker.read == 0) return false;

    /* The marker may be in another topic of the same name. The brokers' next answers show that. */
    uint64_t missing = 0;
    EACH_LEVEL (d, l) missing += numbered_missing(&l->producer);
    if (missing > 0 && !events_have_answers(d, r->read_ns)) return false;

    /* The marker can overtake the last records with acks=0, which use another connection. */
    const struct level *l = &d->levels[0];
    bool may_follow = l->acks == ACKS_0 && l->next_number > 0 &&
                      numbered_misses(&l->producer, l->next_number - 1);
    return !may_follow || clock_ns() - r->read_ns >= QUIET_NS;
}

static const char *reason_to_wait(const struct demo *d, const struct reading *r)
{
    if (!events_has_running_replica(d)) return "a broker of the partition; start one";
    if (d->leaderless_ns != 0) return "a leader; start the brokers that are down";
    if (r->marker.last_error == RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS && r->marker.delivered == 0)
        return "more in-sync replicas; start a broker that is down";
    return LAST_RECORDS;
}

static void maybe_report_wait(struct demo *d, struct reading *r, uint64_t now_ns)
{
    const char *reason = reason_to_wait(d, r);
    if (now_ns - d->end_ns < NOTICE_NS || reason == r->reason) return;
    if (reason == LAST_RECORDS && r->reason != NULL) return;

    r->reason = reason;
    screen_event(d, now_ns, "waiting", -1,
                 pool_format(&d->pool, "reading back waits for %s (Ctrl-C gives up)", reason));
}

static void read_back(struct demo *d, struct reading *r, sig_atomic_t stops_before)
{
    r->read_ns = clock_ns();
    if (open_producer(d, &r->marker, "all", NULL))
        read_from_start(d, r);
    else
        r->error = "the client cannot be created";

    while (r->error == NULL && !d->is_replaced && !(d->is_read = has_read_all(d, r))) {
        uint64_t now_ns = clock_ns();
        bool needs_marker = r->marker.delivered + numbered_pending(&r->marker) == 0;
        if (needs_marker && now_ns - r->marker_ns >= MARKER_NS && numbered_send(&r->marker))
            r->marker_ns = now_ns;
        numbered_poll(&r->marker);
        maybe_report_wait(d, r, now_ns);
        take_turn(d);
        if (stop_count > stops_before) r->error = "interrupted";
        if (r->marker.last_error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
            r->error = "this user may not write to the topic";
        if (now_ns - r->read_ns >= (uint64_t)d->options->timeout_ms * MS)
            r->error = "no record has arrived within --timeout";
        take_records(d, r);
    }
    /* A new topic also lacks the first offset of the run. */
    for (uint64_t end_ns = clock_ns(); r->is_start_gone && !events_have_answers(d, end_ns);) {
        pause_us(TURN_US);
        take_turn(d);
    }
    if (d->is_replaced) r->error = "the topic was replaced by a new one of the same name";
}

/* ---- The run. ---- */

static int send_and_read(struct demo *d)
{
    struct reading reading = {0};
    d->start_ns = clock_ns();
    bool is_good = send_records(d);
    sig_atomic_t stops_before = stop_count > 0;
    d->end_ns = clock_ns();
    screen_clear(d);
    is_good &= faults_undo(d) == EXIT_OK;
    finish_sending(d);
    read_back(d, &reading, stops_before);
    events_finish(d);
    screen_update(d);
    demo_report(d);
    if (!d->is_read) fail("cannot read everything back: %s", reading.error);

    handle_signals(SIG_DFL);
    topic_reader_close(&reading.reader);
    numbered_close(&reading.marker);
    EACH_LEVEL (d, l) is_good &= l->acks != ACKS_ALL || numbered_missing(&l->producer) == 0;
    return is_good && d->is_read ? EXIT_OK : EXIT_FAILED;
}

static bool select_cluster(struct demo *d)
{
    d->bootstrap = where_open(&d->options->where, &d->local);
    if (d->bootstrap == NULL) return false;

    char *own = d->local.node_count > 0 ? cluster_bootstrap(&d->local) : NULL;
    if (own == NULL || !where_overlap(own, d->bootstrap)) cluster_close(&d->local);
    free(own);
    if (d->options->kills && d->local.node_count == 0) {
        fail("--kill needs a local cluster (`jackdaw up`); on another cluster, omit it and kill a "
             "broker yourself");
        return false;
    }
    return reach_wait(d->bootstrap, d->options->timeout_ms / 1000, REACH_RUNNING);
}

static int start(struct demo *d)
{
    const struct demo_options *o = d->options;
    bool is_created = false;
    if (!select_cluster(d) || !demo_topic_open(d, &is_created)) return EXIT_FAILED;
    if (o->dry_run) {
        table_printf("Dry run: would %s the topic %s%s\n",
                     is_created ? "create and write to" : "write to", o->topic,
                     o->kills ? ", pause its followers, and kill and start its leader" : "");
        return EXIT_OK;
    }
    if (!demo_watch_open(&d->watch, o->topic) || !open_levels(d)) return EXIT_FAILED;

    handle_signals(on_signal);
    if (o->kills) (void)signal(SIGTSTP, SIG_IGN); /* The followers would stay paused. */
    screen_introduce(d, is_created);
    return send_and_read(d);
}

int demo_run(const struct demo_options *o)
{
    struct demo *d = get_memory(sizeof *d);
    d->options = o;
    d->sample_interval_ns = SAMPLE_NS;
    int status = start(d);
    demo_watch_close(&d->watch);
    EACH_LEVEL (d, l) numbered_close(&l->producer);
    cluster_close(&d->local);
    pool_close(&d->pool);
    free(d->bootstrap);
    free(d);
    return status;
}
