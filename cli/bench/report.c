#include "cli/bench/report.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/base/json.h"

static const struct {
    const char *name;
    uint32_t per_million;
} QUANTILES[] = {{"p50", 500000},   {"p90", 900000},    {"p99", 990000},
                 {"p99.9", 999000}, {"p99.99", 999900}, {"max", 1000000}};

#define QUANTILE_COUNT (sizeof QUANTILES / sizeof QUANTILES[0])

struct totals totals_of(const struct worker *workers, uint32_t count)
{
    struct totals t = {0};
    for (uint32_t i = 0; i < count; i++) {
        t.running += count_get(&workers[i].is_done) == 0; /* First: the rest is then final. */
        t.sent += count_get(&workers[i].sent);
        t.records += count_get(&workers[i].records);
        t.bytes += count_get(&workers[i].bytes);
        t.failed += count_get(&workers[i].failed);
    }
    return t;
}

struct reading reading_of(const struct run *run)
{
    return (struct reading){.at_ns = clock_ns(),
                            .produced = totals_of(run->producers, run->producer_count),
                            .consumed = totals_of(run->consumers, run->consumer_count)};
}

static double seconds_between(uint64_t from_ns, uint64_t to_ns)
{
    return to_ns > from_ns ? (double)(to_ns - from_ns) / 1e9 : 0;
}

static double per_second(uint64_t amount, double seconds)
{
    return seconds > 0 ? (double)amount / seconds : 0;
}

static void print_rates(const char *what, struct totals from, struct totals to, double seconds)
{
    fprintf(stderr, "  %s %9.0f records/s %8.1f MB/s", what,
            per_second(to.records - from.records, seconds),
            per_second(to.bytes - from.bytes, seconds) / 1e6);
}

void bench_print_progress(const struct run *run, const struct reading *from,
                          const struct reading *to)
{
    double seconds = seconds_between(from->at_ns, to->at_ns);
    fprintf(stderr, "%4.0f s", seconds_between(run->start_ns, to->at_ns));
    if (run->producer_count > 0) print_rates("produced", from->produced, to->produced, seconds);
    if (run->consumer_count > 0) print_rates("consumed", from->consumed, to->consumed, seconds);
    fputs(from->at_ns < run->measure_ns ? "  (warm-up)\n" : "\n", stderr);
}

/* ---- The result. ---- */

struct quantiles {
    uint64_t count; /* 0: there are no values. */
    double ms[QUANTILE_COUNT];
};

/* Of all producers, or of all consumers, after the warm-up. */
struct flow {
    uint64_t records, bytes;
    double seconds;
    struct quantiles latency;
};

struct result {
    struct flow produced, consumed;
    struct quantiles commits;
    uint64_t gap_ns, change_gap_ns, failed, missing, duplicates;
    double bytes; /* For CPU per GB: those produced; without producers, those consumed. */
    struct measured_process cluster; /* The sum of the nodes. */
};

static struct quantiles quantiles_of(const struct worker *workers, uint32_t count, bool of_commits)
{
    struct bench_latencies *all = get_memory(sizeof *all);
    memset(all, 0, sizeof *all);
    for (uint32_t i = 0; i < count; i++)
        latencies_merge(all, of_commits ? &workers[i].commits : &workers[i].latencies);

    struct quantiles q = {.count = all->count};
    for (size_t i = 0; i < QUANTILE_COUNT; i++)
        q.ms[i] = (double)latencies_quantile_us(all, QUANTILES[i].per_million) / 1000;
    free(all);
    return q;
}

static struct flow flow_of(const struct worker *workers, uint32_t count, struct totals first,
                           uint64_t first_ns)
{
    struct totals last = totals_of(workers, count);
    uint64_t last_ns = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (workers[i].last_ns > last_ns) last_ns = workers[i].last_ns;
    }
    return (struct flow){last.records - first.records, last.bytes - first.bytes,
                         seconds_between(first_ns, last_ns), quantiles_of(workers, count, false)};
}

/* Counts the acknowledged records that a group has not received, for the worst group. */
static uint64_t count_missing(const struct run *run)
{
    struct numbers acked = {0};
    uint64_t worst = 0;
    uint32_t per_group = (uint32_t)run->options->consumers;
    for (uint32_t i = 0; i < run->producer_count; i++)
        numbers_merge(&acked, &run->producers[i].numbers);
    for (uint32_t first = 0; first < run->consumer_count; first += per_group) {
        struct numbers received = {0};
        for (uint32_t i = 0; i < per_group; i++)
            numbers_merge(&received, &run->consumers[first + i].numbers);
        uint64_t missing = numbers_missing(&acked, &received);
        if (missing > worst) worst = missing;
        numbers_close(&received);
    }
    numbers_close(&acked);
    return worst;
}

static struct result result_of(const struct run *run, const struct reading *first,
                               const struct processes *p)
{
    struct result r = {
        .produced = flow_of(run->producers, run->producer_count, first->produced, first->at_ns),
        .consumed = flow_of(run->consumers, run->consumer_count, first->consumed, first->at_ns),
        .commits = quantiles_of(run->producers, run->producer_count, true),
        .failed = totals_of(run->producers, run->producer_count).failed,
        .missing = count_missing(run)};
    r.bytes = (double)(run->producer_count > 0 ? r.produced.bytes : r.consumed.bytes);
    for (uint32_t i = 0; i < run->producer_count; i++) {
        const struct worker *w = &run->producers[i];
        if (w->gap_ns > r.gap_ns) r.gap_ns = w->gap_ns;
        if (w->change_gap_ns > r.change_gap_ns) r.change_gap_ns = w->change_gap_ns;
    }
    for (uint32_t i = 0; i < run->consumer_count; i++) r.duplicates += run->consumers[i].duplicates;
    for (size_t i = 1; i < p->count; i++) {
        r.cluster.cpu_ns += p->items[i].cpu_ns;
        r.cluster.resident_max_bytes += p->items[i].resident_max_bytes;
    }
    return r;
}

/* ---- The result, as JSON. ---- */

static void set_count(json_t *o, const char *name, uint64_t value)
{
    json_object_set_new(o, name, json_integer((json_int_t)value));
}

static void set_real(json_t *o, const char *name, double value)
{
    json_object_set_new(o, name, json_real(value));
}

static void set_latencies(json_t *o, const char *name, const struct quantiles *q)
{
    if (q->count == 0) return;

    json_t *ms = json_object();
    set_count(ms, "count", q->count);
    for (size_t i = 0; i < QUANTILE_COUNT; i++) set_real(ms, QUANTILES[i].name, q->ms[i]);
    json_object_set_new(o, name, ms);
}

/* Returns the new member of `result`. */
static json_t *set_flow(json_t *result, const char *name, const struct flow *f)
{
    json_t *o = json_object();
    set_count(o, "records", f->records);
    set_count(o, "bytes", f->bytes);
    set_real(o, "seconds", f->seconds);
    set_real(o, "records_per_s", per_second(f->records, f->seconds));
    set_real(o, "mb_per_s", per_second(f->bytes, f->seconds) / 1e6);
    set_latencies(o, "latency_ms", &f->latency);
    json_object_set_new(result, name, o);
    return o;
}

static json_t *usage_json(const struct measured_process *m, double bytes)
{
    json_t *o = json_object();
    set_real(o, "cpu_s", (double)m->cpu_ns / 1e9);
    if (bytes > 0) set_real(o, "cpu_s_per_gb", (double)m->cpu_ns / bytes);
    set_count(o, "resident_max_bytes", m->resident_max_bytes);
    return o;
}

static void print_json(const struct run *run, const struct result *r, const struct processes *p)
{
    json_t *result = json_object(), *nodes = json_array();
    json_set_text(result, "topic", run->topic);
    set_count(result, "partitions", run->partition_count);
    if (run->producer_count > 0) {
        json_t *o = set_flow(result, "produce", &r->produced);
        set_latencies(o, "commit_ms", &r->commits);
        set_real(o, "longest_gap_ms", (double)r->gap_ns / 1e6);
        if (run->acks == 0) {
            json_object_set_new(o, "latency_ms", json_null());
            json_object_set_new(o, "longest_gap_ms", json_null());
        }
        if (r->change_gap_ns > 0)
            set_real(o, "leader_change_gap_ms", (double)r->change_gap_ns / 1e6);
        set_count(o, "failed", r->failed);
    }
    json_t *consume = run->consumer_count > 0 ? set_flow(result, "consume", &r->consumed) : NULL;
    if (consume != NULL && run->producer_count > 0) {
        set_count(consume, "missing", r->missing);
        set_count(consume, "duplicates", r->duplicates);
    }
    for (size_t i = 1; i < p->count; i++) {
        json_t *o = usage_json(&p->items[i], r->bytes);
        json_set_text(o, "name", p->items[i].name);
        set_count(o, "pid", (uint64_t)p->items[i].pid);
        json_array_append_new(nodes, o);
    }
    json_object_set_new(result, "client", usage_json(&p->items[0], r->bytes));
    if (p->count > 1) json_object_set_new(result, "cluster", usage_json(&r->cluster, r->bytes));
    json_object_set_new(result, "processes", nodes);
    json_print(result);
    json_decref(result);
}

/* ---- The result, as text. ---- */

static void print_flow(const char *what, const struct flow *f)
{
    printf("%s %" PRIu64 " records in %.2f s: %.0f records/s, %.1f MB/s\n", what, f->records,
           f->seconds, per_second(f->records, f->seconds), per_second(f->bytes, f->seconds) / 1e6);
}

static void print_latencies(const char *what, const struct quantiles *q)
{
    if (q->count == 0) return;
    printf("%-16s", what);
    for (size_t i = 0; i < QUANTILE_COUNT; i++) printf("%10.2f", q->ms[i]);
    putchar('\n');
}

static void print_usage(const char *name, const struct measured_process *m, double bytes)
{
    printf("%-16s%10.2f%14.2f%14.1f\n", name, (double)m->cpu_ns / 1e9,
           bytes > 0 ? (double)m->cpu_ns / bytes : 0, (double)m->resident_max_bytes / 1e6);
}

static void print_text(const struct run *run, const struct result *r, const struct processes *p)
{
    if (run->producer_count > 0) print_flow("produced", &r->produced);
    if (run->consumer_count > 0) print_flow("consumed", &r->consumed);
    if (run->producer_count > 0) {
        if (run->consumer_count > 0)
            printf("%" PRIu64 " missing, %" PRIu64 " duplicates\n", r->missing, r->duplicates);
        if (run->acks == 0)
            puts("the records were sent, not acknowledged (acks=0)");
        else
            printf("longest wait of a partition for an acknowledgement: %.1f ms\n",
                   (double)r->gap_ns / 1e6);
        if (r->change_gap_ns > 0)
            printf("longest such wait at a change of the leader: %.1f ms\n",
                   (double)r->change_gap_ns / 1e6);
    }
    if (run->producer_count > 0 && (run->acks != 0 || run->consumer_count > 0)) {
        printf("\n%-16s", "LATENCY-MS");
        for (size_t i = 0; i < QUANTILE_COUNT; i++) printf("%10s", QUANTILES[i].name);
        putchar('\n');
        print_latencies("acknowledgement", &r->produced.latency);
        print_latencies("commit", &r->commits);
        print_latencies("end to end", &r->consumed.latency);
    }
    printf("\n%-16s%10s%14s%14s\n", "PROCESS", "CPU-S", "CPU-S-PER-GB", "RESIDENT-MB");
    for (size_t i = 1; i < p->count; i++) print_usage(p->items[i].name, &p->items[i], r->bytes);
    if (p->count > 1) print_usage("cluster", &r->cluster, r->bytes);
    print_usage("client", &p->items[0], r->bytes);
}

static const char *first_error(const struct worker *workers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (workers[i].error[0] != '\0') return workers[i].error;
    }
    return NULL;
}

static int status_of(const struct run *run, uint64_t missing)
{
    const char *error = first_error(run->producers, run->producer_count);
    if (error != NULL) return fail("%s: cannot produce: %s", run->topic, error);
    error = first_error(run->consumers, run->consumer_count);
    if (error != NULL) return fail("%s: cannot consume: %s", run->topic, error);
    if (missing > 0)
        return fail("%s: %" PRIu64 " %s records were not consumed", run->topic, missing,
                    run->acks != 0 ? "acknowledged" : "sent");
    return EXIT_OK;
}

int bench_print_result(const struct run *run, const struct reading *first,
                       const struct processes *p)
{
    struct result r = result_of(run, first, p);
    if (run->options->json)
        print_json(run, &r, p);
    else
        print_text(run, &r, p);
    fflush(stdout);
    return status_of(run, r.missing);
}
