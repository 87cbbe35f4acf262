/* sim_http.h -- the simulated HTTP server, which answers fs_ops.http for all nodes. It has no TLS
 * and no proxy. A URL without a route refuses the connection. */
#ifndef TESTS_SIM_WORLD_SIM_HTTP_H
#define TESTS_SIM_WORLD_SIM_HTTP_H

#include <stdint.h>

#include "common/http/http_client.h"

struct fs;
struct sim;
struct sim_node;

#define SIM_HTTP_HEADERS_MAX 2

/* The scenario owns a route. It may change it at any time, and keeps it until sim_close(). */
struct sim_http_route {
    const char *url;
    int status; /* 0: the server closes the connection without a response. */
    struct slice body;
    uint32_t delay_ms; /* The request fails if this reaches its timeout. */
    uint32_t request_count;
    char headers[SIM_HTTP_HEADERS_MAX][128]; /* Of the response: "Name: value", or empty. */
    /* Optional. The route then takes all URLs that begin with `url`, and this sets the response. */
    void (*serve)(void *server, const struct sim_node *from, const struct http_client_request *q);
    void *server;
};

void sim_http_serve(struct sim *sim, struct sim_http_route *route);

int sim_http_op(struct fs *fs, const struct http_client_request *request,
                struct http_client_response *response);

#endif
