#include <string.h>

#include "broker/controller_link/metrics.h"
#include "broker/controller_link/state.h"

static const char *not_serving(const struct link *l)
{
    if (l->is_stopping) return "stopping";
    if (l->epoch < 0) return "not registered with the controllers";
    if (link_applied(l) < l->registered_index) return "catching up with the metadata";
    if (l->is_fenced) return "fenced by the controllers";
    return NULL;
}

static void answer(struct link *l, uint64_t http_id, const char *type, struct writer *out)
{
    env_http_respond(l->env, http_id, 200, type, writer_slice(out));
    writer_close(out);
}

void link_on_http(struct link *l, const struct env_event *e)
{
    if (strcmp(e->address, "/metrics") == 0) {
        struct writer out = writer_with(LINK_METRICS_MAX_BYTES);
        link_write_metrics(l, true, &out);
        answer(l, e->http_id, "text/plain; version=0.0.4", &out);
    } else if (strcmp(e->address, "/status") == 0) {
        struct writer out = writer_with(LINK_METRICS_MAX_BYTES);
        link_write_status(l, &out);
        answer(l, e->http_id, "application/json", &out);
    } else if (strcmp(e->address, "/health") == 0) {
        const char *why = not_serving(l);
        env_http_respond(l->env, e->http_id, why == NULL ? 200 : 503, "text/plain",
                         slice_of_text(why == NULL ? "serving\n" : why));
    } else {
        env_http_respond(
            l->env, e->http_id, 404, "text/plain",
            slice_of_text("not found; the routes are /health, /metrics and /status\n"));
    }
}
