#include "web/listeners.h"

#include <string.h>

#include "common/base/check.h"
#include "proto/config/node_config.h"

static const char LOOPBACK[] = "127.0.0.1";

static bool is_internal(const struct web_broker *b, const struct meta_image_listener *l)
{
    return strcmp(l->name, b->internal) == 0;
}

static enum web_access access_of(const struct web_rules *r, const struct meta_image_listener *l)
{
    if (strstr(l->protocol, "SASL") != NULL) return ACCESS_SASL;
    if (strstr(l->protocol, "SSL") == NULL) return ACCESS_OPEN;

    const struct listener_security *own = security_of_listener(r->security, l->name);
    if (own == NULL || !own->is_served || security_protocol_of(own) != SECURITY_SSL)
        return ACCESS_TLS;
    return security_authenticates(own) ? ACCESS_CERTIFICATE : ACCESS_OPEN;
}

/* A listener at a loopback address advertises no host by default. */
static bool is_local(const struct web_rules *r, const struct meta_image_listener *l)
{
    const struct listener_security *own = security_of_listener(r->security, l->name);
    bool is_bound_here = l->host[0] == '\0' && own != NULL && own->is_served;
    return node_host_is_loopback(is_bound_here ? own->host : l->host);
}

/* Clients use the inter-broker listener if no other one reaches as far. */
static bool serves_clients(const struct web_rules *r, const struct web_broker *b,
                           const struct meta_image_listener *l)
{
    for (uint32_t i = 0; is_internal(b, l) && i < b->listener_count; i++) {
        const struct meta_image_listener *other = &b->listeners[i];
        if (other != l && (is_local(r, l) || !is_local(r, other))) return false;
    }
    return true;
}

static enum web_access strictest(const struct web_rules *r, const struct web_broker *b)
{
    enum web_access most = ACCESS_OPEN;
    for (uint32_t i = 0; i < b->listener_count; i++) {
        enum web_access access = access_of(r, &b->listeners[i]);
        if (access > most && (access == ACCESS_SASL || serves_clients(r, b, &b->listeners[i])))
            most = access;
    }
    return most;
}

/* Returns the listener of http.broker.listener.name. The key does not choose an inter-broker
 * listener that asks less than those of the clients. */
static const struct meta_image_listener *chosen(const struct web_rules *r,
                                                const struct web_broker *b)
{
    for (uint32_t i = 0; r->only[0] != '\0' && i < b->listener_count; i++) {
        const struct meta_image_listener *l = &b->listeners[i];
        if (strcmp(l->name, r->only) != 0) continue;
        return is_internal(b, l) && access_of(r, l) < strictest(r, b) ? NULL : l;
    }
    return NULL;
}

static enum web_access access_of_broker(const struct web_rules *r, const struct web_broker *b)
{
    const struct meta_image_listener *l = chosen(r, b);
    return l != NULL ? access_of(r, l) : strictest(r, b);
}

enum web_access listeners_access(const struct web_rules *r, const struct web_broker *brokers,
                                 uint32_t count)
{
    enum web_access most = access_of_broker(r, &r->self);
    for (uint32_t i = 0; i < count; i++) {
        enum web_access access = access_of_broker(r, &brokers[i]);
        if (access > most) most = access;
    }
    return most;
}

/* A listener without an advertised host is reached like the broker's other listeners. */
static const char *host_of(const struct web_broker *b, const struct meta_image_listener *l)
{
    const char *host = l->host;
    for (uint32_t i = 0; l->host[0] == '\0' && i < b->listener_count; i++) {
        const struct meta_image_listener *other = &b->listeners[i];
        if (other->host[0] != '\0' && (host[0] == '\0' || is_internal(b, other)))
            host = other->host;
    }
    return host[0] != '\0' ? host : LOOPBACK;
}

/* Lower is better. Another broker's loopback address is usually meant for a container's host. With
 * mutual TLS the node shows its own certificate, which the inter-broker listener surely accepts. */
static uint32_t rank_of(const struct web_broker *b, const struct meta_image_listener *l,
                        enum web_access access)
{
    if (access == ACCESS_CERTIFICATE && is_internal(b, l)) return 0;
    return 1u + 2u * node_host_is_loopback(host_of(b, l)) + is_internal(b, l);
}

static struct web_address address_of(const struct web_broker *b,
                                     const struct meta_image_listener *l)
{
    return (struct web_address){.listener = l->name,
                                .host = host_of(b, l),
                                .port = l->port,
                                .has_tls = strstr(l->protocol, "SSL") != NULL,
                                .has_sasl = strstr(l->protocol, "SASL") != NULL};
}

/* This broker also reaches itself where it listens. With TLS, that comes last: the certificate
 * may have only the advertised name. */
static uint32_t add_own_address(const struct web_rules *r, struct web_address *out, uint32_t count)
{
    const struct listener_security *own = security_of_listener(r->security, out[0].listener);
    if (own == NULL || !own->is_served) return count;

    struct web_address bound = out[0];
    bound.port = own->port;
    if (!bound.has_tls || node_host_is_loopback(own->host))
        bound.host = node_host_is_any(own->host) ? LOOPBACK : own->host;
    if (bound.port == out[0].port && strcmp(bound.host, out[0].host) == 0) return count;

    if (bound.has_tls) {
        out[count] = bound;
    } else {
        memmove(out + 1, out, count * sizeof *out);
        out[0] = bound;
    }
    return count + 1;
}

static bool is_own_port(const struct web_rules *r, const struct web_address *a)
{
    if (r->security == NULL || !node_host_is_loopback(a->host)) return false;

    for (uint32_t i = 0; i < r->security->listener_count; i++) {
        const struct listener_security *l = &r->security->listeners[i];
        bool has_host =
            l->is_served && (node_host_is_any(l->host) || strcmp(l->host, a->host) == 0);
        if (has_host && l->port == a->port) return true;
    }
    return false;
}

/* In a container, another broker's address for the host may be a port of this node. It stays only
 * if there is no other, so that the failure names it. */
static uint32_t omit_own_ports(const struct web_rules *r, struct web_address *all, uint32_t count)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!is_own_port(r, &all[i])) all[kept++] = all[i];
    }
    return kept > 0 ? kept : count;
}

uint32_t listeners_addresses(const struct web_rules *r, enum web_access access,
                             const struct web_broker *b, struct web_address out[WEB_ADDRESSES_MAX])
{
    CHECK(b->listener_count <= META_LISTENERS_MAX);

    const struct meta_image_listener *only = chosen(r, b);
    uint32_t count = 0;
    for (uint32_t rank = 0; rank < 5; rank++) {
        for (uint32_t i = 0; i < b->listener_count; i++) {
            const struct meta_image_listener *l = &b->listeners[i];
            if (rank_of(b, l, access) != rank || access_of(r, l) != access) continue;
            if (only != NULL && only != l) continue;
            struct web_address a = out[count++] = address_of(b, l);
            if (!a.has_tls || a.host != LOOPBACK) continue;
            a.host = "localhost"; /* A certificate may have either name. */
            out[count++] = a;
        }
    }
    bool is_self = r->self.listener_count > 0 && b->id == r->self.id;
    return is_self && count > 0 ? add_own_address(r, out, count) : omit_own_ports(r, out, count);
}

bool listeners_client_address(const struct web_rules *r, enum web_access access,
                              const struct web_broker *b, bool is_on_host, struct web_address *out)
{
    CHECK(b->listener_count <= META_LISTENERS_MAX);

    uint32_t best = 0;
    for (uint32_t i = 0; i < b->listener_count; i++) {
        const struct meta_image_listener *l = &b->listeners[i];
        bool fits = node_host_is_loopback(host_of(b, l)) == is_on_host;
        uint32_t score = 1u + 2u * serves_clients(r, b, l) + fits;
        if (access_of(r, l) != access || score <= best) continue;
        best = score;
        *out = address_of(b, l);
    }
    return best > 0;
}
