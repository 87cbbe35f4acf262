#include "broker/net/authentication/exchange.h"

#include "broker/net/authentication/failures.h"
#include "broker/net/authentication/pending.h"
#include "broker/net/authorization/audit.h"
#include "broker/net/authorization/staleness.h"
#include "common/base/check.h"
#include "common/crypto/crypto.h"

#define CLOSE_DELAY_MS 300

/* With an authorizer, the credentials of the image expire with the ACLs: otherwise a login with a
 * replaced password would outlast the fencing of this broker. */
static struct sasl_view view_of(const struct shard *s)
{
    bool has_authorizer = s->options->node.security->authorizer.is_enabled;
    bool is_current = has_authorizer ? staleness_allows_acls(s) : s->is_current;
    return (struct sasl_view){.image = &s->image,
                              .index = s->authentication->sessions_index,
                              .outdated = is_current ? NULL : "this broker has no current metadata",
                              .may_hold = shard_is_starting(s)};
}

/* ---- Results. ---- */

static void send_bytes(struct shard *s, const struct conn *c, struct buf *bytes)
{
    s->numbers.bytes_out += bytes->size;
    env_send(s->env, c->id, &(struct env_piece){.buf = bytes, .size = bytes->size}, 1);
}

static void on_accepted(struct shard *s, struct conn *c, const struct sasl_result *r)
{
    if (c->principal != NULL) {
        s->authentication->counters.reauthentications++;
    } else {
        s->authentication->counters.logins++;
        c->principal = c->login->sasl.principal;
        env_frame_max(s->env, c->id, s->options->request_max_bytes);
    }
    c->origin = r->is_token ? RPC_ORIGIN_TOKEN : RPC_ORIGIN_AUTHENTICATED;
    c->has_local_credential = r->is_local;
    audit_login(s, c, true, sasl_conn_mechanism(&c->login->sasl), r->text);
    pending_end(s, c);
}

static void carry_out(struct shard *s, struct conn *c, const struct sasl_result *r)
{
    struct authentication *a = s->authentication;
    CHECK((c->pauses & CONN_PAUSE_LOGIN) != 0);

    if (r->has_failed) failure_report(s, c, r->failure, "%s", r->text);
    if (r->action == SASL_ACCEPT) on_accepted(s, c, r);
    if (r->action == SASL_REFUSE) {
        sasl_conn_abort(&a->sasl, &c->login->sasl);
        c->login->refusal = r->response;
        timers_set(&a->timers, &c->login->timer, env_now_ms(s->env) + r->delay_ms);
    } else if (r->response != NULL || r->action == SASL_ACCEPT) {
        if (r->response != NULL) send_bytes(s, c, r->response);
        conn_resume(s, c, CONN_PAUSE_LOGIN);
    }
}

void exchange_on_job(struct shard *s, struct job *job)
{
    CHECK(s->jobs_out > 0);

    s->jobs_out--;
    struct sasl_view view = view_of(s);
    struct sasl_result result;
    struct conn *c = sasl_shell_on_job(&s->authentication->sasl, &view, job, &result);
    if (c != NULL) carry_out(s, c, &result);
}

/* ---- Frames. ---- */

/* Returns false if the frame must wait. */
static bool try_frame(struct shard *s, struct conn *c, struct slice frame)
{
    if (c->in_flight > 0) return false;
    if (c->login->timer.index == 0) pending_start_timer(s, c);

    struct sasl_view view = view_of(s);
    struct sasl_result result;
    s->scratch.used = 0;
    sasl_conn_on_frame(&s->authentication->sasl, &c->login->sasl, &view, frame, &s->scratch,
                       &result);
    c->login->needs_image = result.action == SASL_HOLD;
    carry_out(s, c, &result);
    return result.action != SASL_HOLD;
}

static void handle_or_hold(struct shard *s, struct conn *c, struct buf *frame)
{
    CHECK(c->login->held == NULL);

    if (try_frame(s, c, buf_slice(frame))) {
        crypto_wipe(frame->data, frame->size);
        buf_unref(frame);
        return;
    }
    c->login->held = frame;
    TAILQ_INSERT_TAIL(&s->authentication->holding, c->login, hold_link);
}

bool exchange_on_frame(struct shard *s, struct conn *c, struct buf *frame)
{
    enum sasl_screening screening = sasl_conn_screen(
        &c->login->sasl, buf_slice(frame), (uint64_t)c->response_count, env_now_ms(s->env));
    if (screening == SASL_EXPIRED) {
        /* A broker's credential cannot change while this process runs. */
        if (c->replica_id >= 0 && c->has_local_credential) return false;

        failure_report(s, c, LOGIN_EXPIRED, SASL_EXPIRED_TEXT);
        buf_unref(frame);
        conn_close(s, c, NULL);
        return true;
    }
    if (c->login->sasl.phase == SASL_PHASE_OPEN) return false;

    /* The environment has paused too, and conn_resume() ends both pauses. */
    conn_pause(s, c, CONN_PAUSE_LOGIN);
    if (screening == SASL_PASS) {
        conn_resume(s, c, CONN_PAUSE_LOGIN);
        return false;
    }
    conn_recall_fetches(s, c);
    handle_or_hold(s, c, frame);
    return true;
}

/* ---- Waiting. ---- */

static void retry_held(struct shard *s)
{
    struct conn_login *login, *next;
    for (login = TAILQ_FIRST(&s->authentication->holding); login != NULL; login = next) {
        next = TAILQ_NEXT(login, hold_link);
        struct conn *c = login->sasl.owner;
        struct sasl_view view = view_of(s);
        bool needs_image = login->needs_image && view.outdated != NULL && view.may_hold;
        if (c->in_flight == 0 && !needs_image) handle_or_hold(s, c, pending_take_held(s, c));
    }
}

static void on_timer(struct shard *s, struct conn_login *login)
{
    struct conn *c = login->sasl.owner;
    if (login->sasl.phase != SASL_PHASE_REFUSED) {
        if (sasl_conn_awaits_keys(&s->authentication->sasl, &login->sasl))
            failure_report(s, c, LOGIN_UNAVAILABLE, JWKS_TIMEOUT_TEXT);
        else
            failure_report(s, c, LOGIN_TIMEOUT,
                           "SASL did not end within connection.handshake.timeout.ms");
        pending_drop(s, c);
        return;
    }
    if (login->refusal == NULL) {
        conn_close(s, c, NULL);
        return;
    }
    /* kafka-python discards a response that it reads together with the end of the stream. */
    send_bytes(s, c, login->refusal);
    login->refusal = NULL;
    timers_set(&s->authentication->timers, &login->timer, env_now_ms(s->env) + CLOSE_DELAY_MS);
}

uint64_t exchanges_turn(struct shard *s)
{
    struct authentication *a = s->authentication;
    retry_held(s);
    struct timer *due;
    while ((due = timers_due(&a->timers, env_now_ms(s->env))) != NULL)
        on_timer(s, TIMER_OWNER(due, struct conn_login, timer));
    if (s->host.is_stopping) (void)signing_keys_cancel(&a->sasl.jobs.keys);
    s->jobs_out += sasl_jobs_run(&a->sasl.jobs);

    uint64_t next_ms = timers_deadline(&a->timers);
    uint64_t started_ms = s->waits_since_ms + SHARD_BEHIND_MS + 1;
    bool is_waiting = !TAILQ_EMPTY(&a->holding) && shard_is_starting(s);
    return is_waiting && started_ms < next_ms ? started_ms : next_ms;
}
