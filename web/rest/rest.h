/* rest.h -- the routes for applications, and schemas for all routes. Only web/ includes it.
 *
 * The functions for all routes use x->session, x->call and x->deadline_ms, so the registry sees the
 * user of the exchange. They call `then` once, unless the exchange ends first.
 */
#ifndef WEB_REST_REST_H
#define WEB_REST_REST_H

#include "schemas/base/json_tree.h"
#include "schemas/resolved.h"
#include "web/rest/routes.h"

struct web_applications {
    exchange_fn *on_registry;
    exchange_fn *on_proxy;
    int (*open_schema)(struct resolved_schema *s, struct slice body, char why[SCHEMA_WHY_SIZE]);
    void (*close_schema)(struct resolved_schema *s);
};

/* ---- registry.c ---- */

/* `body` is valid during the call. Without an answer, it is an error in the registry's form. */
typedef void registry_response_fn(struct web *w, struct exchange *x, int status, struct slice body);

/* Sends a request to the registry, through failovers. It copies `target`, but not `body`. */
void web_registry_call(struct web *w, struct exchange *x, enum http_method method,
                       struct slice target, struct slice body, registry_response_fn *then);

void rest_on_registry(struct web *w, struct exchange *x);

/* ---- schemas.c ---- */

#define SCHEMA_LOOKUPS_MAX 64 /* Of one exchange. */

/* It is valid until the exchange is freed, and its jobs may read it. */
struct schema_lookup {
    const struct resolved_schema *schema; /* NULL: it has failed, with `code` and `why`. */
    const struct json_node *subjects;     /* As in resolved.h. */
    int code;                             /* As the registry's error_code. */
    char why[SCHEMA_WHY_SIZE];
};

/* Asks the registry for a target of resolved.h that web_schema_of() lacks so far. The registry
 * decides each time whether the user may read the schema; the cache only saves the parsing. */
void web_schema_look_up(struct web *w, struct exchange *x, struct slice target, exchange_fn *then);

/* NULL: the exchange has yet to look it up. Past the limits of an exchange, the result is a
 * failure. Its jobs may call this, too. */
const struct schema_lookup *web_schema_of(const struct exchange *x, struct slice target);

void rest_close_schemas(struct web *w); /* After the exchanges. */

/* ---- proxy.c and produce.c ---- */

void rest_on_proxy(struct web *w, struct exchange *x);
void rest_produce(struct web *w, struct exchange *x, struct slice topic); /* Of x->body. */

/* ---- gate.c ---- */

/* Refuses foreign sites, finds the user, waits for a slot, and calls `serve` with x->session. */
void rest_admit(struct web *w, struct exchange *x, exchange_fn *serve);

void rest_ask_for_login(const struct web *w, struct exchange *x); /* For a response with 401. */
void rest_fail_login(struct web *w, struct exchange *x, const char *why);

/* Calls `then` after a pause. False: the deadline is too near. */
bool rest_retry(struct web *w, struct exchange *x, uint32_t *retry_count, exchange_fn *then);

#endif
