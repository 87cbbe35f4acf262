#include "broker/mirror/source/causes.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/text/escape.h"
#include "common/text/strbuf.h"
#include "common/tls/tls_context.h"
#include "proto/kafka/kafka_errors.h"

#define LOG_AGAIN_MS 300000
#define LOG_LINES_MAX 5 /* Per shard and window. */

static void print_peer(struct strbuf *w, const struct source_link *l)
{
    const struct mirror_address *a = &l->address;
    bool is_known = a->port != 0;
    if (l->broker_id != SOURCE_ANY)
        strbuf_printf(w, "the source's broker %d%s", l->broker_id, is_known ? " at " : "");
    else if (!is_known)
        strbuf_printf(w, "the source");
    if (is_known)
        strbuf_printf(w, strchr(a->host, ':') != NULL ? "[%s]:%u" : "%s:%u", a->host, a->port);
}

struct source_failure failure_of(const struct source_link *l, int16_t error, const char *format,
                                 ...)
{
    CHECK(error != KAFKA_NONE);

    char text[SOURCE_CAUSE_SIZE];
    struct strbuf w = {.to = text, .size = sizeof text};
    if (l != NULL) {
        print_peer(&w, l);
        strbuf_printf(&w, ": ");
    }
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text + w.used, sizeof text - w.used, format, args);
    va_end(args);
    struct source_failure f = {.error = error};
    (void)escape_text(slice_of_text(text), ESCAPE_LINE, f.cause, sizeof f.cause);
    return f;
}

/* ---- Closed connections ---- */

static struct source_failure of_handshake(const struct source_link *l)
{
    struct tls_context *context = l->source->credentials.tls;
    struct tls_failure f = {.cause = TLS_CAUSE_CLOSED, .text = "see the broker's log"};
    if (context != NULL) tls_context_last_failure(context, &f);
    int16_t error = f.cause == TLS_CAUSE_CLOSED    ? KAFKA_NETWORK_EXCEPTION
                    : f.cause == TLS_CAUSE_TIMEOUT ? KAFKA_REQUEST_TIMED_OUT
                                                   : KAFKA_SASL_AUTHENTICATION_FAILED;
    return failure_of(l, error, "the TLS handshake failed: %s", f.text);
}

/* A broker responds to the wrong protocol by closing the connection. */
static struct source_failure of_end(const struct source_link *l)
{
    const struct mirror_login *login = &l->source->login;
    const struct source_exchange *first = TAILQ_FIRST(&l->sent);
    const char *advice = "";
    if (l->state == LINK_VERIFYING && !login->has_sasl)
        advice = "; if its listener requires a login, set security.protocol to SASL_PLAINTEXT or "
                 "SASL_SSL";
    if (l->state == LINK_OPENING && l->login->session.versions.items == NULL)
        advice = login->has_tls ? "; its listener may require another client certificate"
                                : "; if its listener uses TLS, set security.protocol to SSL or "
                                  "SASL_SSL";
    if (first != NULL && !kafka_api_is_listed(first->pending.api))
        return failure_of(l, KAFKA_UNSUPPORTED_VERSION,
                          "it closed the connection at %s, which only Jackdaw has",
                          first->pending.api->name);
    return failure_of(l, KAFKA_NETWORK_EXCEPTION, "it closed the connection%s", advice);
}

struct source_failure failure_of_close(const struct source_link *l, enum env_reason reason)
{
    const char *text = "the connection is broken", *advice = "";
    if (l->broker_id != SOURCE_ANY && l->state == LINK_DIALING)
        advice = "; every broker here must reach the source's advertised.listeners";
    switch (reason) {
    case ENV_REASON_EOF:
    case ENV_REASON_RESET:
        if (l->state != LINK_DIALING) return of_end(l);
        text = "cannot connect";
        break;
    case ENV_REASON_HANDSHAKE:
    case ENV_REASON_UNTRUSTED: return of_handshake(l);
    case ENV_REASON_REFUSED: text = "the connection is refused"; break;
    case ENV_REASON_TIMEOUT:
        return failure_of(l, KAFKA_REQUEST_TIMED_OUT, "the connection has timed out%s", advice);
    case ENV_REASON_NAME: text = "the host name is unknown"; break;
    case ENV_REASON_LOCAL: text = "this broker is out of file descriptors or memory"; break;
    case ENV_REASON_TOO_LARGE:
    case ENV_REASON_HTTP:
    case ENV_REASON_TLS:
        text = l->state == LINK_READY ? "a response is larger than socket.request.max.bytes here"
                                      : "its response is not Kafka's; check the port, and set "
                                        "security.protocol to SSL or SASL_SSL if it uses TLS";
        break;
    case ENV_REASON_NONE: break;
    }
    return failure_of(l, KAFKA_NETWORK_EXCEPTION, "%s%s", text, advice);
}

/* ---- Logins ---- */

/* The source's own text, unless it repeats the start of the password or token. */
static const char *message_of(const struct source_link *l)
{
    const struct source *s = l->source;
    const struct kafka_session *c = &l->login->session;
    struct slice secret = s->login.sasl.mechanism == SASL_OAUTHBEARER
                              ? writer_slice(&s->credentials.token.text)
                              : s->login.sasl.password;
    size_t size = secret.size < 32 ? secret.size : 32;
    bool has_secret = size > 0 && memmem(c->cause, strlen(c->cause), secret.data, size) != NULL;
    if (s->login.is_msk) has_secret |= strcasestr(c->cause, "X-Amz-S") != NULL; /* Of the URL. */
    return c->cause[0] == '\0' || has_secret ? kafka_error_name(c->error) : c->cause;
}

static const char *advice_of(const struct source_link *l)
{
    const struct mirror_login *login = &l->source->login;
    if (login->is_msk) return "check the region, and the IAM policy of this broker's identity";
    if (login->sasl.mechanism != SASL_GSSAPI) return "check the credentials";
    if (l->login->session.error != KAFKA_NONE) return "the source's log has the cause";
    return "check the keytab, the service name, and krb5.conf of the brokers here";
}

struct source_failure failure_of_session(const struct source_link *l)
{
    const struct kafka_session *c = &l->login->session;
    const char *mechanism = mirror_login_mechanism(&l->source->login);
    int16_t key = c->step.api->key;
    if (c->is_malformed) return failure_of(l, KAFKA_NETWORK_EXCEPTION, "%s", c->cause);
    if (key == KAFKA_API_API_VERSIONS && c->error == KAFKA_REBOOTSTRAP_REQUIRED)
        return failure_of(l, KAFKA_BROKER_NOT_AVAILABLE,
                          "another broker, or one of another cluster, has this address");
    if (key == KAFKA_API_API_VERSIONS)
        return failure_of(l, KAFKA_UNSUPPORTED_VERSION, "ApiVersions fails with %s",
                          kafka_error_name(c->error));
    if (key == KAFKA_API_SASL_HANDSHAKE && c->error == KAFKA_ILLEGAL_SASL_STATE &&
        l->state == LINK_OPENING)
        return failure_of(l, KAFKA_UNSUPPORTED_SASL_MECHANISM,
                          "its listener has no login; set security.protocol to PLAINTEXT or SSL");
    if (c->error == KAFKA_UNSUPPORTED_SASL_MECHANISM && l->source->login.is_msk)
        return failure_of(l, c->error,
                          "it does not offer OAUTHBEARER, which a login with IAM uses here, but "
                          "only: %s; check the port",
                          c->cause);
    if (c->error == KAFKA_UNSUPPORTED_SASL_MECHANISM)
        return failure_of(l, c->error, "it does not offer %s; set sasl.mechanism to one of: %s",
                          mechanism, c->cause);
    return failure_of(l, KAFKA_SASL_AUTHENTICATION_FAILED, "the login with %s failed: %s; %s",
                      mechanism, message_of(l), advice_of(l));
}

/* ---- Timeouts ---- */

static bool waits_for_kdc(const struct source_link *l)
{
    return l->login != NULL && l->login->is_working &&
           l->source->login.sasl.mechanism == SASL_GSSAPI;
}

struct source_failure failure_of_step(const struct source_link *l)
{
    if (waits_for_kdc(l))
        return failure_of(l, KAFKA_REQUEST_TIMED_OUT,
                          "the KDC has not issued a ticket for it; every broker here must reach "
                          "the KDC");
    if (l->state == LINK_DIALING) return failure_of_close(l, ENV_REASON_TIMEOUT);
    return failure_of(l, KAFKA_REQUEST_TIMED_OUT, "it accepts connections, but does not respond");
}

struct source_failure failure_of_wait(const struct source_link *l, uint32_t timeout_ms)
{
    const struct source *s = l->source;
    if (l->failure.error != KAFKA_NONE) return l->failure;

    const char *why = "it has not responded";
    if (s->credentials.has_job && l->state == LINK_IDLE)
        why = s->login.endpoint.url != NULL ? "the token endpoint has not responded"
              : s->login.is_msk             ? "the AWS credentials were not loaded"
                                            : "the certificates or keys were not loaded";
    else if (waits_for_kdc(l))
        why = "the KDC has not issued a ticket for it";
    else if (l->state == LINK_IDLE && l->address.port == 0)
        why = "no broker has told its address";
    else if (l->state == LINK_DIALING)
        why = "it has not accepted the connection";
    else if (l->state == LINK_READY && l->resume_ms > env_now_ms(s->env))
        why = "its quota for this client has not allowed a request";
    return failure_of(l, KAFKA_REQUEST_TIMED_OUT, "%s within %u ms", why, timeout_ms);
}

/* ---- The log ---- */

static bool may_log(struct source *s)
{
    uint32_t count = log_limit_expire(&s->all->log_limit, env_now_ms(s->env));
    if (count > 0)
        log_warn(s->env, "%u more messages about the sources of mirrors were suppressed", count);
    return log_limit_allows(&s->all->log_limit, env_now_ms(s->env), LOG_LINES_MAX);
}

void causes_log(struct source_link *l)
{
    struct source *s = l->source;
    uint64_t now_ms = env_now_ms(s->env);
    int16_t error = l->failure.error;
    bool is_known =
        error == l->logged_error && (error == KAFKA_NONE || now_ms < l->logged_ms + LOG_AGAIN_MS);
    if (is_known || !s->logs || s->all->host->is_stopping) return;
    if (l->broker_id == SOURCE_BOOTSTRAP) return; /* The server may have been retired. */

    l->logged_error = error;
    l->logged_ms = now_ms;
    if (!may_log(s)) return;
    if (error != KAFKA_NONE) {
        log_warn(s->env, "%s: requests to the source fail: %s", s->label, l->failure.cause);
        return;
    }
    char peer[SOURCE_CAUSE_SIZE];
    print_peer(&(struct strbuf){.to = peer, .size = sizeof peer}, l);
    log_info(s->env, "%s: %s responds again", s->label, peer);
}
