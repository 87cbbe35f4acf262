#include "common/sock_tls.h"

#include "common/check.h"
#include "common/zeroed.h"

#define LOG_WINDOW_MS 10000
#define FAILURE_LINES_MAX 3    /* Per cause and window. */
#define UNTRUSTED_LINES_MAX 20 /* Per window. */

struct log_window {
    uint64_t until_ms;
    uint32_t logged;
    uint32_t suppressed;
};

struct suspect {
    uint64_t conn;
    struct tls_peer *peer;
    char *why; /* Set by the job if the peer is no longer trusted. */
};

/* A context in use. */
struct used {
    struct used *next;
    struct tls_context *context;
    uint64_t generation; /* The connections are checked against it; 0: some may not be. */

    struct poll_job {
        struct job job;
        struct used *used;
        bool is_running;
        uint32_t interval_ms;
        struct tls_reload reloads[TLS_PART_COUNT];
    } poll;

    struct check_job {
        struct job job;
        struct used *used;
        struct suspect *suspects; /* NULL unless the job is running. */
        uint32_t count;
    } check;
};

struct sock_tls {
    struct used *used;
    uint64_t poll_ms;
    struct log_window failures[TLS_CAUSE_COUNT];
    struct log_window untrusted;
};

/* ---- Log lines. ---- */

static void maybe_end_window(struct env *env, struct log_window *w, const char *label)
{
    if (env->now_ms < w->until_ms) return;
    if (w->suppressed > 0) {
        log_warn(env, "%u more messages about TLS connections (%s) were suppressed", w->suppressed,
                 label);
    }
    *w = (struct log_window){0};
}

static void maybe_end_windows(struct socks *s)
{
    static const char *const labels[] = {
#define X(name, label) label,
        TLS_CAUSES(X)
#undef X
    };
    for (int i = 0; i < TLS_CAUSE_COUNT; i++) {
        maybe_end_window(s->env, &s->tls->failures[i], labels[i]);
    }
    maybe_end_window(s->env, &s->tls->untrusted, "no longer trusted");
}

static bool may_log(const struct env *env, struct log_window *w, uint32_t line_count_max)
{
    if (w->logged == 0) w->until_ms = env->now_ms + LOG_WINDOW_MS;
    bool may = w->logged < line_count_max;
    w->logged += may;
    w->suppressed += !may;
    return may;
}

void sock_tls_report(const struct conn *c, const struct tls_context *context, bool is_handshake,
                     const struct tls_failure *failure)
{
    struct socks *s = c->socks;
    CHECK(failure->cause < TLS_CAUSE_COUNT);

    s->counters->tls_failures[failure->cause]++;
    if (!may_log(s->env, &s->tls->failures[failure->cause], FAILURE_LINES_MAX)) return;
    log_warn(s->env,
             is_handshake ? "%s: TLS handshake with %s failed: %s"
                          : "%s: TLS connection with %s failed: %s",
             tls_context_name(context), c->tls_address, failure->text);
}

/* ---- Peers that are no longer trusted. ---- */

static void run_check(struct fs *fs, struct job *job)
{
    (void)fs;
    struct check_job *check = (struct check_job *)(void *)job;
    for (uint32_t i = 0; i < check->count; i++) {
        struct suspect *suspect = &check->suspects[i];
        struct tls_failure failure;
        if (tls_peer_is_trusted(suspect->peer, check->used->context, &failure)) continue;
        suspect->why = strdup(failure.text);
        CHECK(suspect->why != NULL);
    }
}

static void maybe_check(struct socks *s, struct used *u)
{
    uint64_t generation = tls_context_generation(u->context);
    if (generation == u->generation || u->check.suspects != NULL || s->slot_count == 0) return;

    u->generation = generation;
    u->check = (struct check_job){.job.run = run_check, .used = u};
    u->check.suspects = zeroed(s->slot_count * sizeof *u->check.suspects);
    for (uint32_t i = 0; i < s->slot_count; i++) {
        const struct conn *c = s->slots[i].conn;
        if (c == NULL || c->tls == NULL || tls_session_context(c->tls) != u->context) continue;
        struct tls_peer *peer = tls_session_peer(c->tls);
        if (peer == NULL || peer->generation == generation) continue;
        u->check.suspects[u->check.count++] =
            (struct suspect){.conn = c->id, .peer = tls_peer_ref(peer)};
    }
    s->hooks.submit_tls(s->hooks.arg, &u->check.job, false);
}

static void on_checked(struct socks *s, struct check_job *check)
{
    for (uint32_t i = 0; i < check->count; i++) {
        struct suspect *suspect = &check->suspects[i];
        struct conn *c = conn_any(s, suspect->conn);
        if (c != NULL && suspect->why != NULL) {
            s->counters->tls_untrusted++;
            if (may_log(s->env, &s->tls->untrusted, UNTRUSTED_LINES_MAX)) {
                log_warn(s->env, "%s: TLS connection with %s is closed: %s",
                         tls_context_name(check->used->context), c->tls_address, suspect->why);
            }
            conn_fail(c, ENV_REASON_UNTRUSTED);
        }
        tls_peer_unref(suspect->peer);
        free(suspect->why);
    }
    free(check->suspects);
    check->suspects = NULL;
}

/* ---- Files. ---- */

static void run_poll(struct fs *fs, struct job *job)
{
    (void)fs;
    struct poll_job *poll = (struct poll_job *)(void *)job;
    tls_context_poll(poll->used->context, loop_clock_ms(), poll->interval_ms, poll->reloads);
}

static void maybe_poll(struct socks *s, struct used *u)
{
    if (u->poll.is_running) return;
    u->poll = (struct poll_job){
        .job.run = run_poll, .used = u, .is_running = true, .interval_ms = s->tls_poll_ms};
    s->hooks.submit_tls(s->hooks.arg, &u->poll.job, true);
}

static void on_polled(struct socks *s, struct poll_job *poll)
{
    static const char *const parts[] = {
        [TLS_PART_IDENTITY] = "key store", [TLS_PART_TRUST] = "trust store or CRL"};
    const char *name = tls_context_name(poll->used->context);
    poll->is_running = false;
    for (int part = 0; part < TLS_PART_COUNT; part++) {
        const struct tls_reload *reload = &poll->reloads[part];
        if (reload->result == TLS_RELOAD_DONE) {
            s->counters->tls_reloads++;
            log_info(s->env, "%s: the changed %s is loaded", name, parts[part]);
        } else if (reload->result == TLS_RELOAD_FAILED) {
            s->counters->tls_reload_failures++;
            log_warn(s->env,
                     "%s: the changed %s cannot be loaded, the previous one stays in use: %s", name,
                     parts[part], reload->error);
        }
    }
    maybe_check(s, poll->used);
}

/* ---- The contexts. ---- */

static struct used *find_used(const struct socks *s, const struct tls_context *context)
{
    struct used *u = s->tls->used;
    while (u != NULL && u->context != context) u = u->next;
    return u;
}

static void remove_used(struct used **link)
{
    struct used *u = *link;
    CHECK(!u->poll.is_running);
    CHECK(u->check.suspects == NULL);

    *link = u->next;
    tls_context_unref(u->context);
    free(u);
}

void sock_tls_use(struct socks *s, struct tls_context *context)
{
    if (s->tls == NULL) {
        s->tls = zeroed(sizeof *s->tls);
        s->encrypted = malloc(TLS_ENCRYPTED_MAX(SOCK_SCRATCH_BYTES));
        CHECK(s->encrypted != NULL);
    }
    if (find_used(s, context) != NULL) return;

    struct used *u = zeroed(sizeof *u);
    u->context = tls_context_ref(context);
    u->generation = tls_context_generation(context);
    u->next = s->tls->used;
    s->tls->used = u;
}

void sock_tls_on_open(struct conn *c)
{
    /* The trust may have changed, and the others been checked, during this handshake. */
    const struct tls_peer *peer = tls_session_peer(c->tls);
    struct used *u = find_used(c->socks, tls_session_context(c->tls));
    if (u != NULL && peer != NULL && peer->generation < u->generation) u->generation = 0;
}

bool sock_tls_on_job(struct socks *s, struct job *job)
{
    if (job->run == run_poll) {
        on_polled(s, (struct poll_job *)(void *)job);
    } else if (job->run == run_check) {
        on_checked(s, (struct check_job *)(void *)job);
    } else {
        return false;
    }
    return true;
}

void sock_tls_close(struct socks *s)
{
    if (s->tls == NULL) return;
    while (s->tls->used != NULL) remove_used(&s->tls->used);
    free(s->tls);
    s->tls = NULL;
}

uint64_t sock_tls_on_time(struct socks *s, uint64_t now_ms)
{
    struct sock_tls *t = s->tls;
    if (now_ms < t->poll_ms) return t->poll_ms;

    t->poll_ms = now_ms + s->tls_poll_ms;
    maybe_end_windows(s);
    for (struct used **link = &t->used; *link != NULL;) {
        struct used *u = *link;
        bool is_closed = tls_context_is_closed(u->context);
        if (is_closed && !u->poll.is_running && u->check.suspects == NULL) {
            remove_used(link);
            continue;
        }
        if (!is_closed) {
            maybe_check(s, u);
            maybe_poll(s, u);
        }
        link = &u->next;
    }
    return t->poll_ms;
}
