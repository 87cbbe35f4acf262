#include "security/nodes/rpc_login.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"

#define GSSAPI_FIRST_BYTE 0x60 /* RFC 2743, section 3.1. No message of SCRAM begins with it. */

static void send_sasl(struct env *env, uint64_t conn, const struct writer *output)
{
    struct rpc_msg msg = {.kind = RPC_AUTHENTICATE,
                          .authenticate.bytes = slice_or_empty(writer_slice(output))};
    struct buf *frame = rpc_encode(&msg);
    CHECK(frame != NULL);
    env_send(env, conn, &(struct env_piece){.buf = frame, .size = frame->size}, 1);
}

/* ---- The client. ---- */

static enum node_step maybe_send(struct node_auth *a, const struct node_dial *d,
                                 enum node_step step)
{
    if (step == NODE_CONTINUE && d->sasl != NULL) send_sasl(a->env, d->conn, &d->sasl->output);
    return step;
}

enum node_step rpc_login_on_connected(struct node_auth *a, struct node_dial *d)
{
    return maybe_send(a, d, node_dial_on_connected(a, d));
}

enum node_step rpc_login_on_response(struct node_auth *a, struct node_dial *d,
                                     const struct rpc_msg *msg)
{
    CHECK(d->is_pending);

    if (msg->kind == RPC_REFUSED) return node_dial_on_refused(a, d, msg->refused.text);
    if (msg->kind != RPC_AUTHENTICATE)
        return node_dial_fail(a, d, "it sent another message before it had authenticated");
    return maybe_send(a, d, node_dial_on_sasl(a, d, msg->authenticate.bytes));
}

bool rpc_login_is_refusal(const struct rpc_msg *msg)
{
    CHECK(msg->kind == RPC_REFUSED);
    return msg->refused.error == KAFKA_SASL_AUTHENTICATION_FAILED ||
           msg->refused.error == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

/* ---- The server. ---- */

struct user_search {
    const struct node_credentials *in;
};

static bool find_user(void *arg, enum sasl_mechanism m, struct slice name, bool is_token,
                      struct sasl_credential *out)
{
    CHECK(m == NODE_RPC_MECHANISM);

    const struct node_credentials *in = ((const struct user_search *)arg)->in;
    for (uint32_t i = 0; !is_token && i < in->user_count; i++) {
        const struct node_user *user = &in->users[i];
        if (!crypto_equal(name, slice_of_text(user->name))) continue;
        out->salt = slice_of(user->salt, user->salt_size);
        out->iterations = SCRAM_ITERATIONS_MIN;
        out->keys = user->keys;
        return true;
    }
    return false;
}

bool rpc_login_is_kerberos(struct slice first_input)
{
    return first_input.size > 0 && first_input.data[0] == GSSAPI_FIRST_BYTE;
}

struct sasl_server *rpc_login_new(const struct node_auth *a, const struct listener_security *l,
                                  bool is_kerberos)
{
    CHECK(l->has_sasl);
    CHECK(IMPLIES(is_kerberos, l->admits_kerberos_nodes));

    uint8_t nonce[SASL_RANDOM_SIZE];
    env_random(a->env, nonce, sizeof nonce);
    struct sasl_server *s = zeroed(sizeof *s);
    sasl_server_begin(s, is_kerberos ? SASL_GSSAPI : NODE_RPC_MECHANISM, l, false, nonce);
    return s;
}

enum sasl_state rpc_login_respond(struct node_auth *a, const struct sasl_server *s, uint64_t conn)
{
    if (s->state == SASL_CONTINUE || s->state == SASL_DONE) send_sasl(a->env, conn, &s->output);
    return s->state;
}

enum sasl_state rpc_login_on_request(struct node_auth *a, struct sasl_server *s, uint64_t conn,
                                     struct slice input)
{
    /* Without a salt key, unknown users get the salts of node_auth_salt(), as known ones do. */
    struct user_search search = {node_auth_credentials(a, s->listener)};
    struct sasl_server_context context = {.lookup = find_user, .arg = &search};
    enum sasl_state state = sasl_server_next(s, &context, input);
    CHECK(IMPLIES(state == SASL_NEEDS_JOB, s->mechanism == SASL_GSSAPI));
    return rpc_login_respond(a, s, conn);
}

void rpc_login_free(struct sasl_server *s)
{
    node_session_free((struct node_session){.server = s});
}
