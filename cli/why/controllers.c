#include "cli/why/controllers.h"

#include <stdlib.h>

#include "cli/client/tcp.h"
#include "cli/client/where.h"

#define STEP_MS 1000

struct candidates {
    struct strings addresses;
    const char *cluster_id; /* NULL: any. */
};

static bool is_without_broker(struct why_report *r)
{
    r->admin.timeout_ms = r->o->timeout_ms / OPTIONAL_SHARE;
    (void)admin_connect(&r->admin, ADMIN_ANY);
    int rc = r->admin.connection_error;
    admin_forget(&r->admin);
    r->admin.timeout_ms = r->o->timeout_ms;
    return rc == -ERR_ABSENT || rc == -ERR_AGAIN;
}

/* ---- Their addresses. ---- */

/* With --dir, another option may have selected another cluster. */
static void add_local(const struct why_options *o, struct candidates *out)
{
    if (o->local->node_count == 0) return;

    char *brokers = cluster_bootstrap(o->local);
    for (size_t i = 0; i < o->local->node_count && where_overlap(brokers, o->bootstrap); i++) {
        if (!o->local->nodes[i].is_broker) strings_add(&out->addresses, o->local->nodes[i].address);
    }
    free(brokers);
}

/* These are the addresses by which the controllers reach each other. From here, they may lead to
 * another cluster, so its ID is compared. */
static void add_voters(struct pool *pool, const char *http, struct candidates *out)
{
    char *body = NULL;
    const char *id, *host;
    int port;
    json_t *voters = NULL;
    json_t *status =
        http_get(http, "/status", STEP_MS, &body) == 200 ? json_loads(body, 0, NULL) : NULL;
    if (json_unpack(status, "{ss so}", "cluster_id", &id, "voters", &voters) == 0 && *id != 0) {
        out->cluster_id = pool_format(pool, "%s", id);
        for (size_t i = 0; i < json_array_size(voters); i++) {
            if (json_unpack(json_array_get(voters, i), "{ss si}", "host", &host, "port", &port) !=
                0)
                continue;
            char *address = tcp_join_address(slice_of_text(host), port);
            strings_add(&out->addresses, address);
            free(address);
        }
    }
    json_decref(status);
    free(body);
}

static void find_candidates(struct why_report *r, struct candidates *out)
{
    struct strings nodes = {0};
    add_local(r->o, out);
    if (r->o->controllers != NULL) strings_list(&out->addresses, r->o->controllers);
    if (r->o->http != NULL) strings_list(&nodes, r->o->http);
    for (size_t i = 0; i < nodes.count && out->addresses.count == 0; i++)
        add_voters(&r->pool, nodes.items[i], out);
    strings_close(&nodes);
}

/* ---- The choice. ---- */

enum standing { UNUSABLE, STANDBY, ACTIVE };

/* A controller lists no broker before it has loaded the metadata, or if its release is older. */
static enum standing standing_of(const char *address, const char *cluster_id)
{
    struct admin admin;
    admin_init(&admin, address, STEP_MS);
    bool is_usable =
        admin_read_brokers(&admin) && admin.cluster.brokers.count > 0 &&
        (cluster_id == NULL || slice_equal(admin.cluster.cluster_id, slice_of_text(cluster_id)));
    enum standing standing = is_usable ? STANDBY : UNUSABLE;
    if (is_usable && why_request_quorum(&admin) != NULL) standing = ACTIVE;
    admin_close(&admin);
    return standing;
}

bool controllers_stand_in(struct why_report *r)
{
    const struct why_options *o = r->o;
    if (o->local->node_count == 0 && o->controllers == NULL && o->http == NULL) return true;
    if (!is_without_broker(r)) return true;

    struct candidates all = {0};
    enum standing best = UNUSABLE;
    find_candidates(r, &all);
    for (size_t i = 0; i < all.addresses.count && best != ACTIVE; i++) {
        enum standing standing = standing_of(all.addresses.items[i], all.cluster_id);
        if (standing <= best) continue;
        best = standing;
        admin_close(&r->admin);
        admin_init(&r->admin, all.addresses.items[i], o->timeout_ms);
    }
    bool are_known = all.addresses.count > 0;
    strings_close(&all.addresses);
    r->has_no_broker = best != UNUSABLE;
    if (best == STANDBY) {
        r->events_state = EVENTS_NO_CONTROLLER;
        r->events_error = NO_CONTROLLER;
    }
    return r->has_no_broker || !are_known;
}
