#include "tests/sim/world/sim_http.h"

#include <string.h>
#include <strings.h>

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
        struct sim_http_route *route = sim->routes[i];
        size_t size = strlen(route->url) + (route->serve == NULL);
        if (strncmp(route->url, url, size) == 0) return route;
    }
    return NULL;
}

static void copy_header(const char *line, const struct http_client_request *q,
                        struct http_client_response *r)
{
    for (size_t i = 0; i < HTTP_CLIENT_WANTED_MAX && q->wanted[i] != NULL; i++) {
        size_t size = strlen(q->wanted[i]);
        if (strncasecmp(line, q->wanted[i], size) != 0 || line[size] != ':') continue;
        (void)snprintf(r->headers[i], sizeof r->headers[i], "%s", line + size + 2);
    }
}

int sim_http_op(struct fs *fs, const struct http_client_request *q, struct http_client_response *r)
{
    struct sim_fs *own = (struct sim_fs *)fs;
    struct sim_http_route *route = route_of(own->node->sim, q->url);
    *r = (struct http_client_response){0};
    if (q->cancel != NULL && count_get(q->cancel) != 0)
        return http_client_fail(r, -ERR_AGAIN, "the request is cancelled");
    if (route == NULL) return http_client_fail(r, -ERR_IO, "cannot connect: Connection refused");

    if (own->calls_left == 0) return http_client_fail(r, -ERR_IO, "the process is killed");

    own->calls_left -= own->calls_left > 0;
    route->request_count++;
    if (route->serve != NULL) route->serve(route->server, own->node, q);
    bool is_late = route->delay_ms >= q->timeout_ms;
    own->cost_us += (uint64_t)(is_late ? q->timeout_ms : route->delay_ms) * US_PER_MS;
    if (is_late)
        return http_client_fail(r, -ERR_AGAIN, "cannot receive the response: timeout after %u ms",
                                q->timeout_ms);
    if (route->status == 0)
        return http_client_fail(r, -ERR_MALFORMED, "the server closed the connection");

    r->status = route->status;
    for (size_t i = 0; i < SIM_HTTP_HEADERS_MAX; i++) copy_header(route->headers[i], q, r);
    if (q->needs_ok && r->status != 200) return http_client_fail_for_status(r);

    r->body = writer_with(q->size_max);
    return http_client_add_body(q, r, route->body);
}
