#include "cli/bench/run.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/wait_notice.h"
#include "cli/bench/report.h"
#include "cli/bench/topic.h"
#include "cli/client/stall.h"

#define TICK_US 20000
#define SAMPLE_NS (NS_PER_S / 5)

static volatile sig_atomic_t is_interrupted;

static void on_signal(int number)
{
    (void)number;
    is_interrupted = 1;
}

static struct worker *workers_new(struct run *run, uint32_t count)
{
    struct worker *workers = get_memory((count + 1) * sizeof *workers);
    memset(workers, 0, count * sizeof *workers);
    for (uint32_t i = 0; i < count; i++) {
        workers[i].run = run;
        workers[i].index = i;
    }
    return workers;
}

/* Fetches the metadata, so that the measurement does not begin with that. */
static bool workers_open(struct worker *workers, uint32_t count, bool (*open)(struct worker *))
{
    for (uint32_t i = 0; i < count; i++) {
        if (!open(&workers[i])) return false;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct run *run = workers[i].run;
        const struct rd_kafka_metadata *md =
            client_metadata(workers[i].rk, run->topic, (uint32_t)run->options->timeout_ms);
        if (md == NULL) return false;
        rd_kafka_metadata_destroy(md);
    }
    return true;
}

static bool workers_start(struct worker *workers, uint32_t count, void *(*function)(void *))
{
    for (uint32_t i = 0; i < count; i++) {
        int rc = pthread_create(&workers[i].thread, NULL, function, &workers[i]);
        workers[i].has_thread = rc == 0;
        if (rc == 0) continue;
        fail("cannot start a thread: %s", strerror(rc));
        return false;
    }
    return true;
}

static void workers_join(struct worker *workers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (workers[i].has_thread) pthread_join(workers[i].thread, NULL);
    }
}

static void workers_close(struct worker *workers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (workers[i].rk != NULL) rd_kafka_destroy(workers[i].rk);
        numbers_close(&workers[i].numbers);
        free(workers[i].acks);
    }
    free(workers);
}

static bool is_complete(const struct run *run, const struct reading *now)
{
    const struct bench_options *o = run->options;
    if (now->produced.running > 0) return false;
    if (now->consumed.running == 0) return true;
    if (run->producer_count > 0)
        return now->consumed.records >= now->produced.sent * (uint64_t)o->groups;
    if (is_interrupted) return true;
    if (o->records > 0) return now->consumed.records >= (uint64_t)(o->records * o->groups);
    return o->duration_ms > 0 &&
           now->at_ns >= run->measure_ns + (uint64_t)o->duration_ms * NS_PER_MS;
}

/* `moved` is the last reading at which the clients made progress or had nothing to wait for. */
static void check_stall(struct run *run, struct stall *stall, const struct reading *now,
                        struct reading *moved)
{
    bool is_unanswered = now->produced.sent > now->produced.records + now->produced.failed;
    bool is_unread = now->produced.running == 0 && now->consumed.running > 0;
    if (is_unanswered ? now->produced.records != moved->produced.records
                      : !is_unread || now->consumed.records != moved->consumed.records)
        *moved = *now;

    const char *what = !is_unanswered   ? "records"
                       : run->acks != 0 ? "acknowledgements"
                                        : "the brokers to take records";
    struct stall_needs needs = {.topics = &(struct strings){&run->topic, 1},
                                .needs_min_isr = run->acks < 0 && is_unanswered,
                                .needs_lease = is_unanswered};
    uint64_t since_ms = moved->at_ns / NS_PER_MS;
    if (!stall_report(stall, &needs, since_ms, what))
        wait_notice(since_ms, "%s (topic %s)", what, run->topic);
}

/* Returns false if the consumers have received nothing for the timeout. `first` is the reading at
 * the end of the warm-up. */
static bool watch(struct run *run, struct processes *processes, struct stall *stall,
                  struct reading *first)
{
    bool shows_progress = run->options->progress || isatty(STDERR_FILENO);
    struct reading shown = *first, active = *first, moved = *first;
    uint64_t sampled_ns = 0;
    for (;;) {
        struct reading now = reading_of(run);
        if (first->at_ns < run->measure_ns && now.at_ns >= run->measure_ns) {
            *first = now;
            processes_start(processes);
        }
        if (is_complete(run, &now)) return true;
        if (is_interrupted) count_set(&run->stop_producers, 1);
        if (now.produced.running > 0 || now.consumed.records != active.consumed.records)
            active = now;
        if (now.at_ns - active.at_ns > (uint64_t)run->options->timeout_ms * NS_PER_MS) return false;
        if (now.at_ns - sampled_ns >= SAMPLE_NS) {
            processes_sample(processes);
            sampled_ns = now.at_ns;
        }
        if (shows_progress && now.at_ns - shown.at_ns >= NS_PER_S) {
            bench_print_progress(run, &shown, &now);
            shown = now;
        }
        check_stall(run, stall, &now, &moved);
        pause_us(TICK_US);
    }
}

static int measure(struct run *run, struct processes *processes, struct stall *stall)
{
    if (!workers_open(run->producers, run->producer_count, producer_open) ||
        !workers_open(run->consumers, run->consumer_count, consumer_open))
        return EXIT_FAILED;

    struct reading first = reading_of(run);
    run->start_ns = first.at_ns;
    run->measure_ns = run->start_ns + (uint64_t)run->options->warm_up_ms * NS_PER_MS;
    processes_start(processes);
    bool is_started = workers_start(run->consumers, run->consumer_count, consumer_run) &&
                      workers_start(run->producers, run->producer_count, producer_run);
    bool has_ended = is_started && watch(run, processes, stall, &first);
    processes_sample(processes);
    count_set(&run->stop_producers, 1);
    count_set(&run->stop_consumers, 1);
    workers_join(run->producers, run->producer_count);
    workers_join(run->consumers, run->consumer_count);
    if (!is_started) return EXIT_FAILED;
    if (first.at_ns < run->measure_ns && reading_of(run).produced.failed == 0 &&
        run->producers[0].error[0] == '\0')
        return fail("the run ended during the warm-up; use more --records or less --warm-up");

    int status = bench_print_result(run, &first, processes);
    if (has_ended || status != EXIT_OK) return status;
    return fail("%s: no record has arrived within --timeout", run->topic);
}

static void report_cause(struct run *run, struct stall *stall)
{
    struct stall_needs needs = {.topics = &(struct strings){&run->topic, 1},
                                .needs_min_isr = run->acks < 0 && run->producer_count > 0,
                                .needs_lease = run->producer_count > 0};
    const char *cause = stall_search(stall, &needs);
    if (cause != NULL) fail("the cause: %s", cause);
}

int bench_run(const struct bench_options *o, const char *bootstrap)
{
    /* A wrong -X is refused before a topic is created. */
    rd_kafka_conf_t *conf =
        client_conf(bootstrap, (const char *const[]){"acks", o->acks, NULL}, &o->extra);
    if (conf == NULL) return EXIT_USAGE;

    char acks[16] = "";
    (void)rd_kafka_conf_get(conf, "acks", acks, &(size_t){sizeof acks});
    rd_kafka_conf_destroy(conf);

    /* The first signal ends the run with its report; a second one ends the process. */
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = (int)SA_RESETHAND};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    struct run run = {.options = o,
                      .bootstrap = bootstrap,
                      .acks = acks[0] == '0' || acks[0] == '1' ? acks[0] - '0' : -1,
                      .producer_count = (uint32_t)o->producers,
                      .consumer_count = (uint32_t)(o->consumers * o->groups)};
    fill_random(&run.id, sizeof run.id);
    run.producers = workers_new(&run, run.producer_count);
    run.consumers = workers_new(&run, run.consumer_count);
    struct processes processes = {0};
    bool is_ready =
        processes_open(&processes, &o->pids, o->where.dir, bootstrap) && bench_topic_open(&run);
    int status = is_ready ? EXIT_OK : EXIT_FAILED;
    struct stall stall;
    stall_init(&stall, bootstrap);
    if (is_ready && !o->dry_run) status = measure(&run, &processes, &stall);
    if (is_ready && status != EXIT_OK) report_cause(&run, &stall);
    stall_close(&stall);

    workers_close(run.producers, run.producer_count);
    workers_close(run.consumers, run.consumer_count);
    bench_topic_close(&run);
    processes_close(&processes);
    return status;
}
