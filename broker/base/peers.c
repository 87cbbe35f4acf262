#include "broker/base/peers.h"

#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/cluster/replica_hello.h"

void peer_close(struct peer_conn *p)
{
    node_dial_close(&p->dial);
    kafka_session_close(&p->client);
    sasl_wipe(&p->hello_frame);
    *p = (struct peer_conn){0};
}

void peer_send(struct env *env, const struct peer_conn *p, const struct writer *frames)
{
    struct buf *bytes = buf_of(writer_slice(frames));
    env_send(env, p->dial.conn, &(struct env_piece){.buf = bytes, .size = bytes->size}, 1);
}

/* ---- Authentication. ---- */

static enum node_step on_sasl(struct node_auth *a, struct peer_conn *p, struct slice frame)
{
    struct kafka_session *c = &p->client;
    if (p->dial.sasl == NULL) return node_dial_fail(a, &p->dial, "it sent an unexpected frame");
    if (kafka_session_on_frame(c, frame) != SASL_FAILED)
        return node_dial_on_state(a, &p->dial, c->state);
    if (c->error == KAFKA_NONE) return node_dial_fail(a, &p->dial, c->cause);

    if (c->step.api->key == KAFKA_API_SASL_HANDSHAKE)
        (void)snprintf(c->cause, sizeof c->cause, "%s for the SASL mechanism %s",
                       kafka_error_name(c->error), sasl_name_of(c->sasl->mechanism));
    const char *why = c->cause[0] != '\0' ? c->cause : kafka_error_name(c->error);
    return node_dial_on_refused(a, &p->dial, slice_of_text(why));
}

static enum node_step on_hello(struct node_auth *a, struct peer_conn *p, struct slice frame)
{
    struct replica_hello_response r;
    int rc = kafka_session_decode(&p->hello, frame, &(struct arena){0}, &r);
    /* A name server may still have the old address of a host, which another one has now. */
    if (rc == 0 && r.broker_id >= 0 && r.broker_id != p->dial.id && !CANARY(any_peer)) {
        node_auth_refuse(a, NODE_REFUSAL_SERVER,
                         "cannot connect to %s: broker %d answers at that address; if this "
                         "continues, check the name server and advertised.listeners",
                         p->dial.name, r.broker_id);
        return NODE_FAILED;
    }
    p->is_ready = rc == 0 && r.error_code == KAFKA_NONE;
    if (p->is_ready) return NODE_DONE;

    log_debug(a->env, "%s has not accepted this broker yet: %s", p->dial.name,
              rc != 0 ? err_text(rc) : kafka_error_name(r.error_code));
    if (rc != 0 || r.error_code != KAFKA_CLUSTER_AUTHORIZATION_FAILED || p->dial.listener == NULL)
        return NODE_FAILED;

    char why[NODE_WHY_SIZE];
    (void)snprintf(why, sizeof why,
                   "its node.principals does not list %.500s for this broker, or its JAAS entry "
                   "does not have that user",
                   node_auth_credentials(a, p->dial.listener)->principal);
    return node_dial_on_refused(a, &p->dial, slice_of_text(why));
}

enum node_step peer_on_event(struct node_auth *a, struct peer_conn *p, const struct env_event *e)
{
    CHECK(!p->is_ready);
    if (e->kind == ENV_FRAME && !p->dial.is_pending) return on_hello(a, p, buf_slice(e->buf));
    if (e->kind != ENV_FRAME && e->kind != ENV_CONNECTED) return NODE_CONTINUE;

    enum node_step step = e->kind == ENV_FRAME ? on_sasl(a, p, buf_slice(e->buf))
                                               : node_dial_on_connected(a, &p->dial);
    if (step == NODE_CONTINUE && p->dial.sasl != NULL) {
        if (e->kind == ENV_CONNECTED) (void)kafka_session_begin(&p->client, false, p->dial.sasl);
        peer_send(a->env, p, &p->client.output);
    }
    if (step == NODE_DONE) peer_send(a->env, p, &p->hello_frame);
    return step == NODE_FAILED ? NODE_FAILED : NODE_CONTINUE;
}

/* ---- Connecting. ---- */

static bool fits(const struct listener_security *l, const char *protocol)
{
    return l != NULL && l->is_served &&
           strcmp(security_protocol_name(security_protocol_of(l)), protocol) == 0;
}

/* Finds this broker's settings for another broker's listener. Plaintext needs none. */
static bool find_settings(const struct security_options *o, const struct meta_image_listener *to,
                          const struct listener_security **out)
{
    *out = NULL;
    if (o == NULL || strcmp(to->protocol, "PLAINTEXT") == 0) return true;

    *out = security_of_listener(o, to->name);
    if (!fits(*out, to->protocol)) *out = o->inter_broker_listener;
    return fits(*out, to->protocol);
}

uint64_t peer_dial(struct node_auth *a, struct peer_conn *p, const struct broker_options *options,
                   const struct meta_broker *self, const struct meta_broker *broker, uint32_t tag)
{
    const struct meta_image_listener *listener =
        broker == NULL ? NULL : meta_listener_find(broker, broker->replication_listener);
    if (self == NULL || listener == NULL) return 0;

    const struct listener_security *settings;
    if (!find_settings(a->options, listener, &settings)) {
        node_auth_refuse(a, NODE_REFUSAL_SERVER,
                         "cannot connect to broker %d: its inter-broker listener %s uses %s, and "
                         "this broker has no such listener; add it to listeners",
                         broker->id, listener->name, listener->protocol);
        return 0;
    }
    struct replica_hello_request q = {
        .broker_id = self->id,
        .broker_epoch = self->epoch,
        .incarnation = self->incarnation,
        .secret = slice_of(self->secret.bytes, sizeof self->secret.bytes),
    };
    p->hello_frame = writer_with(INT32_MAX);
    int rc = kafka_session_encode(&p->client, KAFKA_API_REPLICA_HELLO, 0, &q, &p->hello_frame,
                                  &p->hello);
    CHECK(rc == 0);
    struct env_endpoint to = {
        .port = listener->port,
        .tag = tag,
        /* A leader with more memory accepts larger batches. */
        .frame_max_bytes = options->request_max_bytes > BROKER_REQUEST_MAX_BYTES
                               ? options->request_max_bytes
                               : BROKER_REQUEST_MAX_BYTES,
        .dial_timeout_ms = options->session_ms,
        /* If both brokers have the same number of shards, this index owns the same partitions. */
        .listener_count = options->shard_count,
        .listener_index = a->env->actor - 1,
    };
    /* A broker without an advertised host is on the same machine. */
    (void)snprintf(to.host, sizeof to.host, "%s",
                   listener->host[0] != '\0' ? listener->host : "127.0.0.1");
    return node_dial_open(a, &p->dial, settings, NODE_BROKER, broker->id, to);
}
