/* The routes of Confluent's REST Proxy v3 that a producer needs. */
#include <stdio.h>

#include "web/json_text.h"
#include "web/rest/rest.h"

static void put_url(const struct web *w, struct exchange *x, bool has_id, const char *end)
{
    bool has_prefix =
        path_take(&(struct slice){x->request.path.data, x->request.path.size}, "/kafka");
    char url[512];
    (void)snprintf(url, sizeof url, "%s://%.*s%s/v3/clusters%s%s%s",
                   x->listener->has_tls ? "https" : "http", SLICE_TEXT(x->request.host),
                   has_prefix ? "/kafka" : "", has_id ? "/" : "", has_id ? w->cluster_id : "", end);
    put_string(&x->out, slice_of_text(url));
}

static void put_cluster(const struct web *w, struct exchange *x)
{
    /* Generated clients require these links, though nothing is served there. */
    static const char *const links[][2] = {
        {"acls", "/acls"},
        {"brokers", "/brokers"},
        {"broker_configs", "/broker-configs"},
        {"consumer_groups", "/consumer-groups"},
        {"topics", "/topics"},
        {"partition_reassignments", "/topics/-/partitions/-/reassignment"}};
    put_text(&x->out, "{\"kind\":\"KafkaCluster\",\"metadata\":{\"self\":");
    put_url(w, x, true, "");
    put_format(&x->out, ",\"resource_name\":\"crn:///kafka=%s\"},\"cluster_id\":\"%s\"",
               w->cluster_id, w->cluster_id);
    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        put_format(&x->out, ",\"%s\":{\"related\":", links[i][0]);
        put_url(w, x, true, links[i][1]);
        put_text(&x->out, "}");
    }
    put_text(&x->out, "}");
}

static void list_clusters(struct web *w, struct exchange *x)
{
    put_text(&x->out, "{\"kind\":\"KafkaClusterList\",\"metadata\":{\"self\":");
    put_url(w, x, false, "");
    put_text(&x->out, ",\"next\":null},\"data\":[");
    put_cluster(w, x);
    put_text(&x->out, "]}");
    exchange_respond_json(w, x);
}

/* `path` is empty or begins with a slash. */
static struct slice take_segment(struct slice *path)
{
    if (path->size == 0) return *path;

    size_t end = 1;
    while (end < path->size && path->data[end] != '/') end++;
    struct slice segment = slice_of(path->data + 1, end - 1);
    *path = slice_of(path->data + end, path->size - end);
    return segment;
}

static void serve(struct web *w, struct exchange *x)
{
    const struct http_request *r = &x->request;
    struct slice path = r->path, topic = {0};
    (void)rest_route_of(w, x->listener, &path);
    bool is_known = path_take(&path, "/clusters");
    struct slice id = take_segment(&path);
    if (path_take(&path, "/topics")) {
        topic = take_segment(&path);
        is_known &= id.size > 0 && topic.size > 0 && path_take(&path, "/records");
    }
    bool is_get = r->method == HTTP_GET || r->method == HTTP_HEAD;
    if (!is_known || path.size > 1) {
        exchange_fail(w, x, 404, "HTTP 404 Not Found");
    } else if (topic.size > 0 ? r->method != HTTP_POST : !is_get) {
        (void)snprintf(x->header, sizeof x->header, "Allow: %s\r\n",
                       topic.size > 0 ? "POST" : "GET, HEAD");
        exchange_fail(w, x, 405, "HTTP 405 Method Not Allowed");
    } else if (w->cluster_id[0] == '\0') {
        exchange_fail(w, x, 503, "this broker does not know its cluster yet");
    } else if (id.size == 0) {
        list_clusters(w, x);
    } else if (!slice_equal(id, slice_of_text(w->cluster_id))) {
        exchange_fail(w, x, 404, "Cluster %.*s cannot be found.", SLICE_TEXT(id));
    } else if (is_get) {
        put_cluster(w, x);
        exchange_respond_json(w, x);
    } else if (!http_is_json(r->content_type)) {
        exchange_fail(w, x, 415, "HTTP 415 Unsupported Media Type");
    } else {
        rest_produce(w, x, topic);
    }
}

void rest_on_proxy(struct web *w, struct exchange *x)
{
    if (w->options->allows_produce) {
        rest_admit(w, x, serve);
    } else {
        exchange_fail(w, x, 404,
                      "this broker takes no records over HTTP; set http.produce.enable=true");
    }
}
