#include "tests/sim/world/sim_http.h"

#include <string.h>

#include "common/base/check.h"
#include "tests/sim/world/sim_internal.h"

void sim_http_serve(struct sim *sim, struct sim_http_route *route)
{
    CHECK(sim->route_count < SIM_HTTP_ROUTES_MAX);
    sim->routes[sim->route_count++] = route;
}

static struct sim_http_route *route_of(const struct sim *sim, const char *url)
{
    for (uint32_t i = 0; i < sim->route_count; i++) {
        if (strcmp(sim->routes[i]->url, url) == 0) return sim->routes[i];
    }
    return NULL;
}

int sim_http_op(struct fs *fs, const struct http_client_request *q, struct http_client_response *r)
{
    struct sim_fs *own = (struct sim_fs *)fs;
    struct sim_http_route *route = route_of(own->node->sim, q->url);
    *r = (struct http_client_response){0};
    if (q->cancel != NULL && count_get(q->cancel) != 0)
        return http_client_fail(r, -ERR_AGAIN, "the request is cancelled");
    if (route == NULL) return http_client_fail(r, -ERR_IO, "cannot connect: Connection refused");

    route->request_count++;
    bool is_late = route->delay_ms >= q->timeout_ms;
    own->cost_us += (uint64_t)(is_late ? q->timeout_ms : route->delay_ms) * US_PER_MS;
    if (is_late)
        return http_client_fail(r, -ERR_AGAIN, "cannot receive the response: timeout after %u ms",
                                q->timeout_ms);
    if (route->status == 0)
        return http_client_fail(r, -ERR_MALFORMED, "the server closed the connection");

    r->status = route->status;
    if (q->needs_ok && r->status != 200) return http_client_fail_for_status(r);

    r->body = writer_with(q->size_max);
    return http_client_add_body(q, r, route->body);
}
