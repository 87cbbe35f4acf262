#include "broker/controller_link/metrics.h"

#include <inttypes.h>
#include <string.h>

#include "broker/controller_link/state.h"
#include "common/strbuf.h"
#include "proto/voter_ids.h"
#include "security/nodes/metrics.h"

#define TEXT_MAX (32 * 1024 + NODE_METRICS_TEXT_MAX)

static struct shard_metrics sum(const struct link *l)
{
    struct shard_metrics all = {0};
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {
        const struct shard_metrics *s = &l->shards[n].numbers;
        all.partitions += s->partitions;
        all.leaders += s->leaders;
        all.under_replicated += s->under_replicated;
        all.under_min_isr += s->under_min_isr;
        all.offline += s->offline;
        all.connections += s->connections;
        all.memory_frames_bytes += s->memory_frames_bytes;
        all.requests += s->requests;
        all.requests_refused += s->requests_refused;
        all.connections_closed_invalid += s->connections_closed_invalid;
        all.logins += s->logins;
        all.login_failures += s->login_failures;
        all.access_denials += s->access_denials;
        all.audit_events_dropped += s->audit_events_dropped;
        all.throttled_requests += s->throttled_requests;
        all.throttled_ms += s->throttled_ms;
        all.records_in += s->records_in;
        all.bytes_in += s->bytes_in;
        all.bytes_out += s->bytes_out;
        all.produce_requests += s->produce_requests;
        all.fetch_requests += s->fetch_requests;
        all.duplicate_batches += s->duplicate_batches;
        all.transactions_committed += s->transactions_committed;
        all.transactions_aborted += s->transactions_aborted;
        all.transactions_timed_out += s->transactions_timed_out;
        all.producers += s->producers;
        all.producer_lookups += s->producer_lookups;
        all.isr_shrinks += s->isr_shrinks;
        all.corrupt += s->corrupt;
        all.corruption_found += s->corruption_found;
        all.corruption_gone += s->corruption_gone;
        all.scrubbed_bytes += s->scrubbed_bytes;
        all.isr_expands += s->isr_expands;
    }
    return all;
}

/* clang-format off */
#define METRICS(X)                                                                        \
    X(partitions, "gauge", "Replicas on this broker.")                                    \
    X(leaders, "gauge", "Partitions that this broker leads.")                             \
    X(under_replicated, "gauge", "Led partitions with replicas out of sync.")             \
    X(under_min_isr, "gauge", "Led partitions below min.insync.replicas.")                \
    X(offline, "gauge", "Offline replicas on this broker.")                               \
    X(connections, "gauge", "Open client and replica connections.")                       \
    X(memory_frames_bytes, "gauge", "Bytes of requests that are not answered yet.")       \
    X(requests, "counter", "Requests admitted.")                                          \
    X(requests_refused, "counter", "Requests that were malformed, unknown, not allowed.") \
    X(connections_closed_invalid, "counter", "Connections closed: TLS, HTTP, too large.") \
    X(logins, "counter", "Logins with SASL or a certificate.")                            \
    X(login_failures, "counter", "Failed or unfinished logins.")                          \
    X(access_denials, "counter", "Resources that the authorizer has denied.")             \
    X(audit_events_dropped, "counter", "Events missing in audit.log.file.")               \
    X(throttled_requests, "counter", "Requests of clients over a quota.")                 \
    X(throttled_ms, "counter", "Time for which quotas have paused clients.")              \
    X(records_in, "counter", "Records written by producers.")                             \
    X(bytes_in, "counter", "Bytes of record batches written by producers.")               \
    X(bytes_out, "counter", "Bytes of responses.")                                        \
    X(produce_requests, "counter", "Produce requests.")                                   \
    X(fetch_requests, "counter", "Fetch requests of consumers and followers.")            \
    X(duplicate_batches, "counter", "Batches of idempotent producers seen again.")        \
    X(producers, "gauge", "Producer states in memory, in all replicas here.") \
    X(producer_lookups, "counter", "Reads of a log for the state of a producer.") \
    X(corrupt, "gauge", "Replicas here that have a corrupt batch.")                       \
    X(corruption_found, "counter", "Corrupt batches found, by the scrub or by a reader.") \
    X(corruption_gone, "counter", "Corrupt batches repaired from a replica, or deleted.") \
    X(scrubbed_bytes, "gauge", "Bytes that the scrub has read, of replicas here.")        \
    X(transactions_committed, "counter", "Commits by this coordinator.")                  \
    X(transactions_aborted, "counter", "Aborts by this coordinator, for any reason.")     \
    X(transactions_timed_out, "counter", "Aborts after transaction.timeout.ms.")          \
    X(isr_shrinks, "counter", "Times that an ISR became smaller.")                        \
    X(isr_expands, "counter", "Times that an ISR became larger.")

/* Names that monitoring configurations may still use. */
#define OLD_METRICS(X)                                                   \
    X(connections_closed_hostile, connections_closed_invalid, "counter") \
    X(rotten, corrupt, "gauge")                                          \
    X(rot_found, corruption_found, "counter")                            \
    X(rot_gone, corruption_gone, "counter")
/* clang-format on */

/* Metrics per shard. They show how evenly the load is distributed. */
static void add_by_shard(struct strbuf *w, const struct link *l)
{
#define X(name, type)                                                                     \
    strbuf_printf(w, "# TYPE jackdaw_broker_shard_" #name " " type "\n");                 \
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {                             \
        strbuf_printf(w, "jackdaw_broker_shard_" #name "{shard=\"%u\"} %" PRIu64 "\n", n, \
                      l->shards[n].numbers.name);                                         \
    }
    X(partitions, "gauge")
    X(connections, "gauge")
    X(requests, "counter")
#undef X
}

static void add_security(struct strbuf *w, const struct link *l)
{
    struct node_metrics all = node_metrics_of(&l->auth);
    for (uint32_t n = 1; n <= l->options->shard_count; n++)
        node_metrics_add(&all, &l->shards[n].numbers.nodes);
    node_metrics_print(w, "jackdaw_broker_", "", &all, l->options->node.security);
}

void link_write_metrics(struct link *l, bool with_names, struct writer *out)
{
    (void)with_names;
    struct shard_metrics all = sum(l);
    char text[TEXT_MAX];
    struct strbuf w = {.to = text, .size = sizeof text};
#define X(name, type, text)                                                                \
    strbuf_printf(&w,                                                                      \
                  "# HELP jackdaw_broker_" #name " " text "\n# TYPE jackdaw_broker_" #name \
                  " " type "\njackdaw_broker_" #name " %" PRIu64 "\n",                     \
                  all.name);
    METRICS(X)
#undef X
#define X(name, now, type)                                                                         \
    strbuf_printf(&w,                                                                              \
                  "# HELP jackdaw_broker_" #name " Old name of jackdaw_broker_" #now               \
                  ".\n# TYPE jackdaw_broker_" #name " " type "\njackdaw_broker_" #name " %" PRIu64 \
                  "\n",                                                                            \
                  all.now);
    OLD_METRICS(X)
#undef X
    add_by_shard(&w, l);
    add_security(&w, l);
    strbuf_printf(&w, "# TYPE jackdaw_broker_fenced gauge\njackdaw_broker_fenced %d\n",
                  l->is_fenced);
    strbuf_printf(
        &w, "# TYPE jackdaw_broker_applied_index gauge\njackdaw_broker_applied_index %" PRIu64 "\n",
        link_applied(l));
    struct env_counters c;
    env_counters(l->env, &c);
    strbuf_printf(&w, "# TYPE jackdaw_link_turns counter\njackdaw_link_turns %" PRIu64 "\n",
                  c.turns);
    strbuf_printf(
        &w,
        "# TYPE jackdaw_broker_http_connections counter\njackdaw_broker_http_connections %" PRIu64
        "\n# TYPE jackdaw_broker_http_requests counter\njackdaw_broker_http_requests %" PRIu64 "\n",
        c.http_connections, c.http_requests);
    write_bytes(out, text, w.used);
}

/* The text holds only numbers and fixed words, so nothing needs escaping. */
void link_write_status(struct link *l, struct writer *out)
{
    struct shard_metrics all = sum(l);
    uint32_t id = l->voters[l->voter].id; /* 0: only its address is known. */
    char text[TEXT_MAX];
    struct strbuf w = {.to = text, .size = sizeof text};
    strbuf_printf(
        &w, "{\"node_id\": %d, \"epoch\": %" PRId64 ", \"fenced\": %s, \"applied_index\": %" PRIu64,
        l->options->id, l->epoch, l->is_fenced ? "true" : "false", link_applied(l));
    strbuf_printf(&w, ", \"controller_id\": %" PRId64,
                  l->phase == LINK_SERVING && id != 0 ? (int64_t)node_of_voter(id) : -1);
#define X(name, type, text) strbuf_printf(&w, ", \"" #name "\": %" PRIu64, all.name);
    METRICS(X)
#undef X
#define X(name, now, type) strbuf_printf(&w, ", \"" #name "\": %" PRIu64, all.now);
    OLD_METRICS(X)
#undef X
    strbuf_printf(&w, "}\n");
    write_bytes(out, text, w.used);
}
