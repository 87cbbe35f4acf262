#include "security/nodes/metrics.h"

#include <string.h>

/* The ID is the field of struct node_metrics. Only brokers had the old names. */
/* clang-format off */
#define NODE_METRICS(X)                                                                            \
    X(refusals, COUNTER, "node_refusals_total", "cause", "node_refusals",                          \
      "Refused connections between nodes.")                                                        \
    X(tls_failures, COUNTER, "tls_failures_total", "cause", "tls_failures",                        \
      "Failed TLS handshakes and connections.")                                                    \
    X(handshakes, COUNTER, "tls_handshakes_total", "", "tls_handshakes",                           \
      "Completed TLS handshakes.")                                                                 \
    X(handshakes_open, GAUGE, "tls_handshakes_open", "", "", "Unfinished TLS handshakes.")         \
    X(kernel_tls, COUNTER, "tls_kernel_handshakes_total", "", "tls_kernel_handshakes",             \
      "Handshakes that led to kernel TLS.")                                                        \
    X(tls_untrusted, COUNTER, "tls_untrusted_total", "", "tls_untrusted",                          \
      "Connections closed because the trust changed.")                                             \
    X(tls_reloads, COUNTER, "tls_reloads_total", "", "tls_reloads",                                \
      "Changed stores that were loaded.")                                                          \
    X(tls_reload_failures, COUNTER, "tls_reload_failures_total", "", "tls_reload_failures",        \
      "Changed stores that were invalid.")                                                         \
    X(throttled, COUNTER, "connections_throttled_total", "", "connections_throttled",              \
      "Connections above the rate of their address.")                                              \
    X(accept_delays, COUNTER, "accept_delays_total", "", "accept_delays",                          \
      "Pauses because of a connection rate.")
/* clang-format on */

/* clang-format off */
#define EXPIRY_ROW                                                                         \
    {METRIC_GAUGE, "tls_certificate_expiry_timestamp_seconds", "listener",                 \
     "tls_certificate_expiry_seconds", "When a certificate expires, in Unix time."}

#define NUMBERS(X)                                                                         \
    X(handshakes) X(handshakes_open) X(kernel_tls) X(tls_untrusted) X(tls_reloads)         \
    X(tls_reload_failures) X(throttled) X(accept_delays)

enum {
#define X(id, ...) ROW_##id,
    NODE_METRICS(X)
#undef X
    ROW_EXPIRY,
    ROW_COUNT
};

#define X(id, type, name, labels, old_names, help) METRIC_ROW(id, type, name, labels, "", help)
static const struct metric CONTROLLER_ROWS[ROW_COUNT] = {NODE_METRICS(X) EXPIRY_ROW};
#undef X
static const struct metric BROKER_ROWS[ROW_COUNT] = {NODE_METRICS(METRIC_ROW) EXPIRY_ROW};
/* clang-format on */

const struct metric_table NODE_METRICS_OF_BROKER = {"jackdaw_broker_", BROKER_ROWS, ROW_COUNT};
const struct metric_table NODE_METRICS_OF_CONTROLLER = {"jackdaw_controller_", CONTROLLER_ROWS,
                                                        ROW_COUNT};

struct node_metrics node_metrics_of(const struct node_auth *a)
{
    struct node_metrics m = {0};
    struct env_counters c;
    env_counters(a->env, &c);
    memcpy(m.refusals, a->refusals, sizeof m.refusals);
    memcpy(m.tls_failures, c.tls_failures, sizeof m.tls_failures);
#define X(field) m.field = c.field;
    NUMBERS(X)
#undef X
    return m;
}

void node_metrics_add(struct node_metrics *sum, const struct node_metrics *m)
{
    for (int i = 0; i < NODE_REFUSAL_COUNT; i++) sum->refusals[i] += m->refusals[i];
    for (int i = 0; i < TLS_CAUSE_COUNT; i++) sum->tls_failures[i] += m->tls_failures[i];
#define X(field) sum->field += m->field;
    NUMBERS(X)
#undef X
}

static void write_expiries(struct writer *to, const struct metric_table *table,
                           const struct security_options *options)
{
    struct metric_out o = metric_begin(to, table, ROW_EXPIRY);
    const struct listener_security *l;
    for (uint32_t i = 0; (l = security_tls_listener_at(options, i)) != NULL; i++) {
        int64_t expiry_ms = security_expiry_ms(options, l);
        if (expiry_ms > 0) metric_put_named(&o, l->name, (uint64_t)expiry_ms * 1000);
    }
    metric_end(&o);
}

void node_metrics_write(struct writer *to, const struct metric_table *table,
                        const struct node_metrics *m, const struct security_options *options)
{
    struct metric_out o = metric_begin(to, table, ROW_refusals);
#define X(name, label) metric_put_named(&o, label, m->refusals[NODE_REFUSAL_##name]);
    NODE_REFUSALS(X)
#undef X
    metric_end(&o);
    o = metric_begin(to, table, ROW_tls_failures);
#define X(name, label) metric_put_named(&o, label, m->tls_failures[TLS_CAUSE_##name]);
    TLS_CAUSES(X)
#undef X
    metric_end(&o);
#define X(field) metric_write(to, table, ROW_##field, m->field);
    NUMBERS(X)
#undef X
    write_expiries(to, table, options);
}
