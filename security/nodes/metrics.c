#include "security/nodes/metrics.h"

#include <inttypes.h>
#include <string.h>

/* clang-format off */
#define NUMBERS(X)                                                                                 \
    X(handshakes,          "tls_handshakes",        true,  "Completed TLS handshakes.")            \
    X(handshakes_open,     "tls_handshakes_open",   false, "Unfinished TLS handshakes.")           \
    X(kernel_tls,          "tls_kernel_handshakes", true,  "Handshakes that led to kernel TLS.")   \
    X(tls_untrusted,       "tls_untrusted",         true,  "Connections closed: trust changed.")   \
    X(tls_reloads,         "tls_reloads",           true,  "Changed stores that were loaded.")     \
    X(tls_reload_failures, "tls_reload_failures",   true,  "Changed stores that were invalid.")    \
    X(throttled,           "connections_throttled", true,  "Connections above an address's rate.") \
    X(accept_delays,       "accept_delays",         true,  "Pauses because of a connection rate.")
/* clang-format on */

struct node_metrics node_metrics_of(const struct node_auth *a)
{
    struct node_metrics m = {0};
    struct env_counters c;
    env_counters(a->env, &c);
    memcpy(m.refusals, a->refusals, sizeof m.refusals);
    memcpy(m.tls_failures, c.tls_failures, sizeof m.tls_failures);
#define X(field, name, is_counter, help) m.field = c.field;
    NUMBERS(X)
#undef X
    return m;
}

void node_metrics_add(struct node_metrics *sum, const struct node_metrics *m)
{
    for (int i = 0; i < NODE_REFUSAL_COUNT; i++) sum->refusals[i] += m->refusals[i];
    for (int i = 0; i < TLS_CAUSE_COUNT; i++) sum->tls_failures[i] += m->tls_failures[i];
#define X(field, name, is_counter, help) sum->field += m->field;
    NUMBERS(X)
#undef X
}

struct printer {
    struct strbuf *w;
    const char *prefix;
    const char *counter_suffix;
    char name[96]; /* Of the current metric. */
};

static void begin(struct printer *p, const char *name, bool is_counter, const char *help)
{
    strbuf_printf(&(struct strbuf){.to = p->name, .size = sizeof p->name}, "%s%s%s", p->prefix,
                  name, is_counter ? p->counter_suffix : "");
    strbuf_printf(p->w, "# HELP %s %s\n# TYPE %s %s\n", p->name, help, p->name,
                  is_counter ? "counter" : "gauge");
}

static void print_cause(struct printer *p, const char *cause, uint64_t value)
{
    strbuf_printf(p->w, "%s{cause=\"%s\"} %" PRIu64 "\n", p->name, cause, value);
}

static void print_expiries(struct printer *p, const struct security_options *o)
{
    begin(p, "tls_certificate_expiry_seconds", false, "When a certificate expires, in Unix time.");
    for (uint32_t i = 0; o != NULL && i < o->listener_count; i++) {
        const struct listener_security *l = &o->listeners[i];
        int64_t expiry_ms = l->tls_context != NULL ? tls_expiry_ms(l->tls_context) : 0;
        if (expiry_ms == 0) continue;
        strbuf_printf(p->w, "%s{listener=\"", p->name);
        for (const char *at = l->name; *at != '\0'; at++)
            strbuf_printf(p->w, "%c", *at < ' ' || *at == '"' || *at == '\\' ? '_' : *at);
        strbuf_printf(p->w, "\"} %" PRId64 "\n", expiry_ms / 1000);
    }
}

void node_metrics_print(struct strbuf *w, const char *prefix, const char *counter_suffix,
                        const struct node_metrics *m, const struct security_options *options)
{
    struct printer p = {.w = w, .prefix = prefix, .counter_suffix = counter_suffix};
    begin(&p, "node_refusals", true, "Refused connections between nodes.");
#define X(name, label) print_cause(&p, label, m->refusals[NODE_REFUSAL_##name]);
    NODE_REFUSALS(X)
#undef X
    begin(&p, "tls_failures", true, "Failed TLS handshakes and connections.");
#define X(name, label) print_cause(&p, label, m->tls_failures[TLS_CAUSE_##name]);
    TLS_CAUSES(X)
#undef X
#define X(field, text, is_counter, help) \
    begin(&p, text, is_counter, help);   \
    strbuf_printf(w, "%s %" PRIu64 "\n", p.name, m->field);
    NUMBERS(X)
#undef X
    print_expiries(&p, options);
}
