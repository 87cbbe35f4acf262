#include "tests/sim/world/sim_guest.h"

#include <string.h>

#include "common/base/check.h"
#include "tests/sim/world/sim_http.h"
#include "tests/sim/world/sim_internal.h"

static struct fs_ops waiting_ops;
static void (*wait_us)(uint64_t us);

struct sim_node *sim_guest(struct sim *sim, const char *name, const char *host)
{
    for (uint32_t i = 0; i < sim->node_count; i++) {
        struct sim_node *node = sim->nodes[i];
        if (node->is_guest && strcmp(node->name, name) == 0 && strcmp(node->host->name, host) == 0)
            return node;
    }
    struct sim_node *node = sim_node_add(sim, name, host);
    node->is_guest = true;
    return node;
}

bool sim_is_guest(const struct sim_node *node)
{
    return node->is_guest;
}

static int http_and_wait(struct fs *fs, const struct http_client_request *request,
                         struct http_client_response *response)
{
    struct sim_fs *own = (struct sim_fs *)fs;
    own->cost_us = 0;
    int rc = sim_http_op(fs, request, response);
    uint64_t cost_us = own->cost_us;
    own->cost_us = 0;
    wait_us(cost_us);
    return rc;
}

struct fs *sim_guest_fs(struct sim_node *node, void (*wait)(uint64_t us))
{
    CHECK(node->is_guest);
    CHECK(node->state != SIM_DOWN);

    waiting_ops = *node->outside.fs.ops;
    waiting_ops.http = http_and_wait;
    wait_us = wait;
    node->fs.fs.ops = &waiting_ops;
    node->fs.cost_us = 0;
    return &node->fs.fs;
}

bool sim_has_host(const struct sim *sim, const char *name)
{
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (strcmp(sim->hosts[i]->name, name) == 0) return true;
    }
    return false;
}
