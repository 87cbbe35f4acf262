/* routes.h -- tells the requests of applications from those of the page. Only web/ includes it. */
#ifndef WEB_REST_ROUTES_H
#define WEB_REST_ROUTES_H

#include "web/state.h"

#define REGISTRY_TYPE "application/vnd.schemaregistry.v1+json"

/* Removes whole segments from the start of a path. */
static inline bool path_take(struct slice *path, const char *prefix)
{
    size_t size = strlen(prefix);
    if (path->size < size || memcmp(path->data, prefix, size) != 0) return false;
    if (path->size > size && path->data[size] != '/') return false;

    *path = slice_of(path->data + size, path->size - size);
    return true;
}

/* Removes the prefix of the route from `path`. */
static inline enum web_use rest_route_of(const struct web *w, const struct node_http_listener *l,
                                         struct slice *path)
{
    if (!w->options->is_broker) return USE_PAGE;
    if (web_is_registry_listener(w, l) || path_take(path, "/registry")) return USE_REGISTRY;
    (void)path_take(path, "/kafka");
    return path_take(path, "/v3") ? USE_PRODUCE : USE_PAGE;
}

#endif
