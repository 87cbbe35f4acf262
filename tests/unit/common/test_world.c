/* The real world: actors, sockets over the loopback, I/O threads. Every test waits for conditions;
 * a test that hangs is ended by its watchdog. */
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <fcntl.h>
#include <malloc.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/base/prng.h"
#include "common/world/world.h"
#include "tests/unit/common/free_port.h"
#include "tests/unit/common/world_rig.h"

/* ---- Frames. ---- */

#define FRAMES 3000

static uint32_t frame_size_of(uint32_t number)
{
    if (number % 500 == 250) return 700000 + number;
    return number % 10 == 3 ? 20000 + number : number % 97;
}

static void on_ordered(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_CLOSED) cr_assert_fail("closed for %d", e->reason);
    if (e->kind != ENV_FRAME) return;
    if (e->tag == LISTENER) { /* Sent back as it came. */
        cr_assert_eq(e->conn, s->server);
        send_frame(s, s->server, s->count, e->buf->size);
        s->count++;
        return;
    }
    cr_assert_eq(e->conn, s->client);
    check_frame(e->buf, s->count2, frame_size_of(s->count2));
    if (++s->count2 == FRAMES) env_stop(s->env);
}

Test(world, frames_arrive_complete_and_in_order)
{
    struct shell s = {.on = on_ordered};
    struct world *w = open_pair(&s);
    for (uint32_t i = 0; i < FRAMES; i++) send_frame(&s, s.client, i, frame_size_of(i));
    cr_assert_gt(env_queued_bytes(s.env, s.client), 0, "sending may begin at once");
    run(w, &s, 1);
    cr_assert_eq(s.count, FRAMES);
    cr_assert_eq(s.count2, FRAMES);
    struct env_counters c;
    env_counters(s.env, &c);
    cr_assert_eq(c.frames_in, 2 * FRAMES);
    cr_assert_eq(c.bytes_in, c.bytes_out);
    cr_assert_eq(c.accepted, 1);
    cr_assert_lt(c.sends, FRAMES, "many frames share a call");
    world_close(w);
}

static void on_reason(struct shell *s, const struct env_event *e)
{
    cr_assert_neq(e->kind, ENV_FRAME);
    if (e->kind != ENV_CLOSED || e->tag != LISTENER) return;
    s->reason = e->reason;
    env_stop(s->env);
}

static enum env_reason reason_of(const void *bytes, size_t size)
{
    struct shell s = {.on = on_reason};
    struct world *w = open_pair(&s);
    send_bytes(&s, s.client, bytes, size);
    run(w, &s, 1);
    world_close(w);
    return s.reason;
}

Test(world, foreign_protocols_are_closed_with_a_reason)
{
    cr_expect_eq(reason_of("\x7f\xff\xff\xff....", 8), ENV_REASON_TOO_LARGE);
    cr_expect_eq(reason_of("\x80\x00\x00\x00", 4), ENV_REASON_TOO_LARGE);
    cr_expect_eq(reason_of("GET /metrics HTTP/1.1\r\n\r\n", 25), ENV_REASON_HTTP);
    cr_expect_eq(reason_of("\x16\x03\x01\x02\x00\x01", 6), ENV_REASON_TLS);
    static uint8_t noise[1 << 20];
    struct prng prng = prng_from_seed(1);
    for (size_t i = 0; i < sizeof noise; i++) noise[i] = (uint8_t)prng_next(&prng);
    noise[0] = 0xee;
    cr_expect_eq(reason_of(noise, sizeof noise), ENV_REASON_TOO_LARGE);
}

#define HELLO_MAX_BYTES 100u
#define BEHIND_BYTES 50000u

/* Frames after the first are read only once their size limit is set. */
static void on_first_alone(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_CLOSED) cr_assert_fail("closed for %d", e->reason);
    if (e->kind != ENV_FRAME) return;
    cr_assert_eq(e->buf->size, s->count++ == 0 ? HELLO_MAX_BYTES : BEHIND_BYTES);
    if (s->count == 3) env_stop(s->env);
    if (s->count > 1) return;
    env_frame_max(s->env, e->conn, BEHIND_BYTES);
    env_pause(s->env, e->conn, false);
}

Test(world, the_first_frame_is_delivered_before_the_next_is_validated)
{
    struct shell s = {.on = on_first_alone, .port = free_port()};
    struct world *w = open_world(&s, 1);
    struct env_endpoint at = endpoint("127.0.0.1", s.port, LISTENER);
    at.frame_max_bytes = HELLO_MAX_BYTES;
    at.pause_after_first = true;
    cr_assert_eq(env_listen(s.env, &at), 0);
    struct env_endpoint to = endpoint("127.0.0.1", s.port, DIALER);
    s.client = env_dial(s.env, &to);
    for (uint32_t i = 0; i < 3; i++) /* They are sent together after connecting. */
        send_frame(&s, s.client, i, i == 0 ? HELLO_MAX_BYTES : BEHIND_BYTES);
    run(w, &s, 1);
    cr_assert_eq(s.count, 3);
    world_close(w);
}

/* ---- Dials. ---- */

static void on_dial_end(struct shell *s, const struct env_event *e)
{
    if (e->tag != DIALER) return;
    cr_assert_eq(e->conn, s->client);
    if (e->kind == ENV_CONNECTED) s->count++;
    if (e->kind == ENV_CLOSED) s->reason = e->reason;
    env_stop(s->env);
}

Test(world, a_dial_reports_how_it_ended)
{
    static const struct {
        const char *host;
        enum env_reason reason;
    } cases[] = {
        {"127.0.0.1", ENV_REASON_REFUSED},          {"localhost", ENV_REASON_REFUSED},
        {"Broker-1.LocalHost", ENV_REASON_REFUSED}, {"notlocalhost", ENV_REASON_NAME},
        {"no-such-host.invalid", ENV_REASON_NAME},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct shell s = {.on = on_dial_end};
        struct world *w = open_world(&s, 1);
        struct env_endpoint to = endpoint(cases[i].host, free_port(), DIALER);
        to.dial_timeout_ms = WATCHDOG_MS;
        s.client = env_dial(s.env, &to);
        cr_assert_neq(s.client, 0);
        send_frame(&s, s.client, 1, 10);
        run(w, &s, 1);
        cr_expect_eq(s.reason, cases[i].reason, "%s: %d", cases[i].host, s.reason);
        cr_expect_eq(env_queued_bytes(s.env, s.client), 0);
        world_close(w);
    }
}

static void on_first(struct shell *s, const struct env_event *e)
{
    if (e->tag != DIALER) return;
    s->reason = e->reason;
    s->count += e->kind == ENV_CONNECTED;
    env_stop(s->env);
}

Test(world, a_response_counts_however_late_it_is_checked)
{
    struct shell s = {.on = on_first};
    struct env_endpoint at;
    struct world *w = open_listening(&s, &at);
    at.tag = DIALER;
    at.dial_timeout_ms = 1;
    (void)env_dial(s.env, &at);
    uint64_t began_ms = env_clock_ms(s.env);
    while (env_clock_ms(s.env) < began_ms + 5) continue; /* The kernel has connected them. */
    run(w, &s, 1);
    cr_assert_eq(s.count, 1, "closed for %d", s.reason);
    world_close(w);
}

Test(world, a_dial_without_a_response_times_out)
{
    /* A listener with a full backlog drops new connections. */
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    int full = socket(AF_INET, SOCK_STREAM, 0);
    cr_assert_eq(bind(full, (void *)&at, sizeof at), 0);
    cr_assert_eq(listen(full, 0), 0);
    cr_assert_eq(getsockname(full, (void *)&at, &size), 0);
    for (int i = 0; i < 4; i++) {
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
        (void)!connect(fd, (void *)&at, sizeof at);
    }
    struct shell s = {.on = on_dial_end};
    struct world *w = open_world(&s, 1);
    struct env_endpoint to = endpoint("127.0.0.1", ntohs(at.sin_port), DIALER);
    to.dial_timeout_ms = 30;
    uint64_t began_ms = env_clock_ms(s.env);
    s.client = env_dial(s.env, &to);
    run(w, &s, 1);
    cr_assert_eq(s.reason, ENV_REASON_TIMEOUT);
    cr_assert_geq(env_clock_ms(s.env) - began_ms, 29);
    world_close(w);
}

Test(world, a_name_is_resolved_and_dialed)
{
    struct shell s = {.on = on_dial_end};
    struct world *w = open_world(&s, 1);
    struct env_endpoint at = endpoint("localhost", free_port(), LISTENER);
    cr_assert_eq(env_listen(s.env, &at), 0);
    at.tag = DIALER;
    s.client = env_dial(s.env, &at);
    run(w, &s, 1);
    cr_assert_eq(s.count, 1);
    char host[64];
    env_local_address(s.env, s.client, host, sizeof host);
    cr_assert_str_eq(host, "127.0.0.1");
    world_close(w);
}

Test(world, a_killed_peer_is_noticed)
{
    struct shell s = {.on = on_reason};
    struct env_endpoint at;
    struct world *w = open_listening(&s, &at);
    pid_t child = fork();
    if (child == 0) {
        struct sockaddr_in to = {.sin_family = AF_INET,
                                 .sin_port = htons(at.port),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        (void)!connect(fd, (void *)&to, sizeof to);
        raise(SIGKILL);
    }
    run(w, &s, 1);
    cr_assert(s.reason == ENV_REASON_EOF || s.reason == ENV_REASON_RESET);
    waitpid(child, NULL, 0);
    world_close(w);
}

/* ---- Listeners and limits. ---- */

Test(world, a_port_is_listened_on_by_one_process_and_all_of_its_actors)
{
    struct shell a[2] = {0};
    struct shell b = {0};
    struct world *wa = open_world(a, 2);
    struct world *wb = open_world(&b, 1);
    struct env_endpoint at = endpoint("127.0.0.1", free_port(), LISTENER);
    cr_expect_eq(env_listen(a[0].env, &at), 0);
    cr_expect_eq(env_listen(a[1].env, &at), 0);
    cr_expect_eq(env_listen(a[1].env, &at), -ERR_BUSY, "the same actor twice");
    cr_expect_eq(env_listen(b.env, &at), -ERR_BUSY, "another process");
    struct env_endpoint elsewhere = endpoint("192.0.2.1", at.port, LISTENER);
    cr_expect_eq(env_listen(b.env, &elsewhere), -ERR_ABSENT);
    world_close(wa);
    cr_expect_eq(env_listen(b.env, &at), 0, "it is free again");
    world_close(wb);
}

static void on_spread(struct shell *s, const struct env_event *e)
{
    struct shell *first = s->own;
    if (e->kind == ENV_POSTED) { /* The other actor is done, or our message has returned. */
        env_stop(s->env);
        return;
    }
    if (e->kind == ENV_FRAME && e->tag == LISTENER) send_frame(s, e->conn, 0, e->buf->size);
    if (e->kind != ENV_FRAME || e->tag != DIALER) return;
    CHECK(s == first);
    if (++s->count < 200) return;
    static struct post done;
    env_post(s->env, 1, &done);
    env_stop(s->env);
}

Test(world, actors_share_a_listener)
{
    struct shell s[2] = {{.on = on_spread, .own = s}, {.on = on_spread, .own = s}};
    struct world *w = open_world(s, 2);
    struct env_endpoint at = endpoint("127.0.0.1", free_port(), LISTENER);
    cr_assert_eq(env_listen(s[0].env, &at), 0);
    cr_assert_eq(env_listen(s[1].env, &at), 0);
    at.tag = DIALER;
    for (int i = 0; i < 200; i++) send_frame(&s[0], env_dial(s[0].env, &at), 0, 10);
    run(w, s, 2);
    struct env_counters a;
    struct env_counters b;
    env_counters(s[0].env, &a);
    env_counters(s[1].env, &b);
    cr_assert_eq(a.accepted + b.accepted, 200);
    world_close(w);
}

static void on_limited(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_ACCEPTED) s->count++;
    if (e->kind != ENV_CLOSED) return;
    cr_assert_eq(e->tag, DIALER);
    if (++s->count2 == 3) env_stop(s->env);
}

Test(world, limits_of_connections_hold)
{
    for (uint32_t per_address = 0; per_address < 2; per_address++) {
        struct shell s = {.on = on_limited};
        struct world_options options = {.log_min = LOG_ERROR};
        if (per_address) options.connection_max_per_address = 2;
        if (!per_address) options.connection_max = 2;
        struct world *w = world_open(&options);
        s.env = world_env(w, 0);
        struct env_endpoint at = endpoint("127.0.0.1", free_port(), LISTENER);
        cr_assert_eq(env_listen(s.env, &at), 0);
        at.tag = DIALER;
        for (int i = 0; i < 5; i++) (void)env_dial(s.env, &at);
        run(w, &s, 1);
        struct env_counters c;
        env_counters(s.env, &c);
        cr_expect_eq(c.accepted, 2);
        cr_expect_eq(c.rejected, 3);
        world_close(w);
    }
}

static void on_partial_frames(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_CLOSED && e->tag == LISTENER) {
        s->reason = e->reason;
        env_stop(s->env);
    }
}

Test(world, incomplete_frames_cannot_fill_the_memory)
{
    struct shell s = {.on = on_partial_frames};
    struct world_options options = {.log_min = LOG_ERROR, .inbound_bytes_max = 1024 * 1024};
    struct world *w = world_open(&options);
    s.env = world_env(w, 0);
    struct env_endpoint at = endpoint("127.0.0.1", free_port(), LISTENER);
    cr_assert_eq(env_listen(s.env, &at), 0);
    at.tag = DIALER;
    for (int i = 0; i < 4; i++) { /* Each announces 8 MiB and sends 300 KiB of them. */
        struct buf *b = pattern_frame(0, 8 * 1024 * 1024);
        struct env_piece piece = {.buf = b, .size = 300 * 1024};
        env_send(s.env, env_dial(s.env, &at), &piece, 1);
    }
    run(w, &s, 1);
    cr_assert_eq(s.reason, ENV_REASON_LOCAL);
    world_close(w);
}

#define IDLE 500

static void on_idle(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_ACCEPTED || e->kind == ENV_CONNECTED) s->count++;
    if (s->count == 2 * IDLE) env_stop(s->env);
}

Test(world, an_idle_connection_is_small)
{
    struct shell s = {.on = on_idle};
    struct env_endpoint at;
    struct world *w = open_listening(&s, &at);
    at.tag = DIALER;
    struct mallinfo2 before = mallinfo2(); /* A sanitizer's allocator reports 0 for both. */
    for (int i = 0; i < IDLE; i++) (void)env_dial(s.env, &at);
    run(w, &s, 1);
    struct mallinfo2 after = mallinfo2();
    cr_assert_lt((after.uordblks - before.uordblks) / (2 * IDLE), 2048);
    world_close(w);
}

/* ---- Jobs and files. ---- */

#define JOBS 3000u
#define LANES 5u

static uint32_t lane_next[LANES]; /* Touched by the lane's thread, and at the end by the test. */

struct numbered {
    struct job job;
    uint32_t number;
};

static void run_numbered(struct fs *fs, struct job *job)
{
    struct numbered *n = (void *)job;
    CHECK(fs != NULL);
    job->rc = lane_next[job->lane] == n->number ? 0 : -ERR_INVALID;
    lane_next[job->lane]++;
}

static void on_job(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_JOB_DONE) return;
    cr_assert_eq(e->job->rc, 0);
    free(e->job);
    if (++s->count == JOBS) env_stop(s->env);
}

Test(world, jobs_of_a_lane_run_in_order)
{
    struct shell s = {.on = on_job};
    struct world *w = open_world(&s, 1);
    for (uint32_t i = 0; i < JOBS; i++) {
        struct numbered *n = calloc(1, sizeof *n);
        n->job.run = run_numbered;
        n->job.lane = i % LANES;
        n->job.priority = i % 7 == 0 ? JOB_OPENING : i % 11 == 0 ? JOB_CLOSING : JOB_NORMAL;
        n->number = i / LANES;
        env_submit(s.env, &n->job);
    }
    run(w, &s, 1);
    for (uint32_t i = 0; i < LANES; i++) cr_assert_eq(lane_next[i], JOBS / LANES);
    world_close(w);
}

#define LOW_PRIORITY_JOBS 100u
#define ALL_THREADS 840u /* Lanes at this distance share a thread. */

static void on_low_priority(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_JOB_DONE) return;
    if (e->job->lane == LOW_PRIORITY_JOBS * ALL_THREADS) s->count2 = s->count;
    free(e->job);
    if (++s->count == LOW_PRIORITY_JOBS + 1) env_stop(s->env);
}

static void run_nothing(struct fs *fs, struct job *job)
{
    CHECK(fs != NULL);
    job->rc = 0;
}

static void expect_overtaken(enum job_priority many, enum job_priority last)
{
    struct shell s = {.on = on_low_priority, .count2 = UINT32_MAX};
    struct world *w = open_world(&s, 1);
    for (uint32_t i = 0; i <= LOW_PRIORITY_JOBS; i++) {
        struct job *job = calloc(1, sizeof *job);
        job->run = run_nothing;
        job->lane = i * ALL_THREADS;
        job->priority = i < LOW_PRIORITY_JOBS ? many : last;
        env_submit(s.env, job);
    }
    run(w, &s, 1);
    cr_assert_leq(s.count2, LOW_PRIORITY_JOBS / 10, "%u went first", s.count2);
    world_close(w);
}

Test(world, low_priority_jobs_let_others_go_first)
{
    expect_overtaken(JOB_OPENING, JOB_NORMAL);
    expect_overtaken(JOB_CLOSING, JOB_NORMAL);
}

Test(world, opening_and_closing_jobs_take_turns)
{
    expect_overtaken(JOB_CLOSING, JOB_OPENING);
    expect_overtaken(JOB_OPENING, JOB_CLOSING);
}

struct opening {
    struct job job;
    char path[64];
    struct file *file;
};

static void run_opening(struct fs *fs, struct job *job)
{
    struct opening *o = (void *)job;
    job->rc = fs->ops->open(fs, o->path, FS_READ | FS_WRITE | FS_CREATE, &o->file);
    static char digits[] = "0123456789";
    struct iovec iov = {digits, 10};
    if (job->rc == 0) job->rc = fs->ops->pwritev(fs, o->file, &iov, 1, 0);
}

/* Linux 5.9 and 5.10 report end of file for data that is not in the page cache. */
static bool names_an_end;

ssize_t __real_preadv64v2(int fd, const struct iovec *iov, int count, off_t at, int flags);
ssize_t __wrap_preadv64v2(int fd, const struct iovec *iov, int count, off_t at, int flags);

ssize_t __wrap_preadv64v2(int fd, const struct iovec *iov, int count, off_t at, int flags)
{
    return names_an_end ? 0 : __real_preadv64v2(fd, iov, count, at, flags);
}

static void on_opened(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_JOB_DONE) return;
    struct opening *o = (void *)e->job;
    cr_assert_eq(o->job.rc, 0);
    char back[11] = "";
    names_an_end = true;
    cr_assert_eq(env_read_now(s->env, o->file, back, 6, 4), -ERR_AGAIN,
                 "the file does not end there");
    cr_assert_eq(env_read_now(s->env, o->file, back, 1, 10), -ERR_IO, "the file ends there");
    names_an_end = false;
    int rc = env_read_now(s->env, o->file, back, 6, 4);
    cr_assert(rc == 0 || rc == -ERR_AGAIN);
    if (rc == 0) cr_assert_str_eq(back, "456789");
    cr_assert_eq(env_read_now(s->env, o->file, back, 7, 4), -ERR_IO, "the file ends before");
    s->sum = (uint64_t)o->file->fd;
    env_file_unref(s->env, o->file);
    env_stop(s->env);
}

Test(world, a_file_is_returned_and_its_last_reference_closes_it)
{
    struct shell s = {.on = on_opened};
    struct world *w = open_world(&s, 1);
    struct opening o = {.job.run = run_opening, .path = "/tmp/test_world.XXXXXX"};
    close(mkstemp(o.path));
    env_submit(s.env, &o.job);
    run(w, &s, 1);
    world_close(w);
    unlink(o.path);
    cr_assert_gt(s.sum, 2);
    cr_assert_eq(fcntl((int)s.sum, F_GETFD), -1, "it is closed");
}

/* ---- Actors. ---- */

#define POSTS 2000u

struct ping {
    struct post post;
    uint32_t number;
};

static void on_ping(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_POSTED) return;
    struct ping *ping = (void *)e->post;
    if (!e->post->is_back) {
        if (e->post->link.kind == 1) { /* All is done. */
            env_give_back(s->env, e->post);
            env_stop(s->env);
            return;
        }
        cr_assert_eq(e->post->home, 0);
        ping->number += 1000000 * s->env->actor;
        env_give_back(s->env, e->post);
        return;
    }
    cr_assert_eq(s->env->actor, 0);
    if (e->post->link.kind == 1) {
        free(ping);
        if (++s->count2 == 2) env_stop(s->env);
        return;
    }
    s->sum += ping->number / 1000000;
    free(ping);
    if (++s->count < 3 * POSTS) return;
    for (uint32_t to = 1; to < 3; to++) {
        struct ping *last = calloc(1, sizeof *last);
        last->post.link.kind = 1;
        env_post(s->env, to, &last->post);
    }
}

Test(world, posts_return_from_every_actor)
{
    struct shell s[3] = {{.on = on_ping}, {.on = on_ping}, {.on = on_ping}};
    struct world *w = open_world(s, 3);
    for (uint32_t i = 0; i < POSTS; i++) {
        for (uint32_t to = 0; to < 3; to++) { /* To itself too. */
            struct ping *ping = calloc(1, sizeof *ping);
            ping->number = i;
            env_post(s[0].env, to, &ping->post);
        }
    }
    run(w, s, 3);
    cr_assert_eq(s[0].count, 3 * POSTS);
    cr_assert_eq(s[0].sum, POSTS * (1 + 2));
    world_close(w);
}

/* Two posts go back and forth, so they arrive at every moment of a turn. After a lost wake-up,
 * an actor sleeps until the watchdog fails the test. */
static void on_rally(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_POSTED) return;
    struct ping *ping = (void *)e->post;
    if (!e->post->is_back) {
        if (++ping->number == 10 * POSTS) env_stop(s->env);
        env_give_back(s->env, e->post);
    } else if (ping->number < 10 * POSTS) {
        env_post(s->env, e->post->link.kind, e->post);
    } else if (++s->count == 2) {
        env_stop(s->env);
    }
}

Test(world, a_post_wakes_an_actor_that_is_about_to_sleep)
{
    struct shell s[3] = {{.on = on_rally}, {.on = on_rally}, {.on = on_rally}};
    struct ping pings[2] = {{.post.link.kind = 1}, {.post.link.kind = 2}};
    struct world *w = open_world(s, 3);
    for (uint32_t i = 0; i < 2; i++) env_post(s[0].env, i + 1, &pings[i].post);
    run(w, s, 3);
    cr_assert_eq(pings[0].number + pings[1].number, 20 * POSTS);
    world_close(w);
}

static void tick(struct shell *s)
{
    uint64_t now_ms = env_now_ms(s->env);
    if (s->wake_ms != 0) {
        cr_assert_geq(now_ms, s->wake_ms, "never early without an event");
        cr_assert_lt(now_ms, s->wake_ms + 5000);
        s->count++;
    }
    s->wake_ms = now_ms + s->count % 4;
    if (s->count == 40) env_stop(s->env);
}

Test(world, a_deadline_is_kept)
{
    struct shell s = {.each_turn = tick};
    struct world *w = open_world(&s, 1);
    uint64_t began_ms = env_clock_ms(s.env);
    run(w, &s, 1);
    cr_assert_geq(env_clock_ms(s.env) - began_ms, 40 * 6 / 4 - 2);
    struct env_counters c;
    env_counters(s.env, &c);
    cr_assert_eq(c.turns, 41, "no turn without a reason");
    world_close(w);
}

static void on_stop(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_STOP) return;
    cr_assert_eq(s->count, 0, "only once");
    s->count++;
    raise(SIGINT); /* A second one while stopping. */
    s->wake_ms = env_now_ms(s->env) + 20;
}

static void stop_later(struct shell *s)
{
    if (s->count == 0 && s->env->actor == 0 && s->count2++ == 0) raise(SIGTERM);
    if (s->wake_ms != 0 && env_now_ms(s->env) >= s->wake_ms) env_stop(s->env);
}

Test(world, a_signal_asks_every_actor_to_stop)
{
    struct shell s[3];
    for (int i = 0; i < 3; i++) s[i] = (struct shell){.on = on_stop, .each_turn = stop_later};
    struct world *w = open_world(s, 3);
    run(w, s, 3);
    for (int i = 0; i < 3; i++) cr_assert_eq(s[i].count, 1);
    world_close(w);
}

static uint64_t ring;
static atomic_bool ring_is_changed; /* Relaxed, so that nothing orders the halt after the change. */

/* A halt writes the rings of running actors. ThreadSanitizer must not report that. */
static void change_ring(struct shell *s)
{
    (void)s;
    ring++;
    atomic_store_explicit(&ring_is_changed, true, memory_order_relaxed);
}

static void halt_now(struct shell *s)
{
    while (!atomic_load_explicit(&ring_is_changed, memory_order_relaxed)) sched_yield();
    log_error(s->env, "the line before, of a %s", "client\nwith lines");
    env_halt(s->env, "the disk is gone");
}

Test(world, a_halt_ends_the_process_and_reports_why)
{
    int out[2];
    cr_assert_eq(pipe(out), 0);
    pid_t child = fork();
    if (child == 0) {
        dup2(out[1], STDERR_FILENO);
        struct shell s[2] = {{.each_turn = change_ring}, {.each_turn = halt_now}};
        struct world *w = open_world(s, 2);
        env_dump_on_crash(s[0].env, "/dev/null", &ring, sizeof ring);
        run(w, s, 2);
        _exit(0);
    }
    close(out[1]);
    char text[1000] = "";
    size_t size = 0;
    ssize_t n;
    while ((n = read(out[0], text + size, sizeof text - 1 - size)) > 0) size += (size_t)n;
    int status = 0;
    waitpid(child, &status, 0);
    cr_assert(WIFEXITED(status));
    cr_assert_eq(WEXITSTATUS(status), WORLD_HALT_STATUS);
    const char *line = strstr(text, "ERROR [test] the line before, of a client\\nwith lines\n");
    cr_assert_not_null(line, "%s", text);
    cr_assert_eq(text[10], 'T');
    cr_assert_eq(text[23], 'Z');
    cr_assert_str_eq(strchr(line, '\n') + 1, "FATAL: the disk is gone\n");
}

/* Linux makes a thread wait for milliseconds when the table of a process with threads grows. */
Test(world, the_table_of_descriptors_has_space_for_a_burst_of_connections)
{
    struct world *w = world_open(&(struct world_options){.actor_count = 1});
    FILE *status = fopen("/proc/self/status", "re");
    cr_assert_not_null(status);
    char line[256];
    long size = 0;
    while (fgets(line, sizeof line, status) != NULL) {
        if (strncmp(line, "FDSize:", 7) == 0) size = strtol(line + 7, NULL, 10);
    }
    (void)fclose(status);
    uint32_t limit = world_descriptors_max();
    cr_expect_geq(size, limit < 20000 ? limit : 20000);
    world_close(w);
}

static void note_thread(struct fs *fs, struct job *job)
{
    (void)fs;
    job->rc = gettid();
}

/* The first job is submitted when no descriptor is left for the thread of its lane. */
static void submit_batch_jobs(struct shell *s)
{
    struct job *jobs = s->own;
    if (s->count2 > s->count || s->count == 2) return;

    struct rlimit limit;
    cr_assert_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
    if (s->count == 0) setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max});
    jobs[s->count2] = (struct job){.run = note_thread, .lane = ENV_LANE_BATCHES};
    env_submit(s->env, &jobs[s->count2++]);
    cr_assert_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

static void on_batch_job(struct shell *s, const struct env_event *e)
{
    if (e->kind == ENV_JOB_DONE && ++s->count == 2) env_stop(s->env);
}

Test(world, an_actor_runs_the_job_itself_if_it_cannot_start_a_thread_for_batches)
{
    struct job jobs[2];
    struct shell s = {.on = on_batch_job, .each_turn = submit_batch_jobs, .own = jobs};
    struct world *w = open_world(&s, 1);
    run(w, &s, 1);
    cr_expect_eq(jobs[0].rc, gettid());
    cr_expect_neq(jobs[1].rc, gettid());
    world_close(w);
}

#define POOL_THREADS 3
#define POOL_JOBS 300 /* Per actor and lane: more than a mailbox holds. */

struct pool_job {
    struct job job;
    uint32_t actor;
};

static struct count reads_begun, writes_done;

/* The reads end only if POOL_THREADS of them run at once, and if the writes do not wait for them.
 */
static void run_read(struct fs *fs, struct job *job)
{
    (void)count_add(&reads_begun, 1);
    while (count_get(&reads_begun) < POOL_THREADS || count_get(&writes_done) < 2 * POOL_JOBS)
        (void)sched_yield();
    note_thread(fs, job);
}

static void run_write(struct fs *fs, struct job *job)
{
    (void)count_add(&writes_done, 1);
    note_thread(fs, job);
}

static void on_pool_job(struct shell *s, const struct env_event *e)
{
    if (e->kind != ENV_JOB_DONE) return;
    CHECK(((struct pool_job *)e->job)->actor == s->env->actor);
    if (++s->count == 2 * POOL_JOBS) env_stop(s->env);
}

Test(world, the_lanes_of_the_store_are_separate_pools_of_limited_size)
{
    static struct pool_job jobs[2][2 * POOL_JOBS]; /* Reads, writes. */
    struct world *w = world_open(&(struct world_options){
        .actor_count = 2, .store_reader_count = POOL_THREADS, .store_writer_count = 1});
    struct shell shells[2] = {{.env = world_env(w, 0), .on = on_pool_job},
                              {.env = world_env(w, 1), .on = on_pool_job}};
    for (uint32_t lane = 0; lane < 2; lane++) {
        for (uint32_t i = 0; i < 2 * POOL_JOBS; i++) {
            jobs[lane][i] = (struct pool_job){
                {.run = lane == 0 ? run_read : run_write, .lane = ENV_LANE_STORE_READS - lane},
                i % 2};
            env_submit(shells[i % 2].env, &jobs[lane][i].job);
        }
    }
    run(w, shells, 2);
    for (uint32_t lane = 0; lane < 2; lane++) {
        uint32_t thread_count = 0;
        for (uint32_t i = 0, earlier; i < 2 * POOL_JOBS; i++) {
            for (earlier = 0; jobs[lane][earlier].job.rc != jobs[lane][i].job.rc;) earlier++;
            thread_count += earlier == i;
        }
        cr_expect_eq(thread_count, lane == 0 ? POOL_THREADS : 1);
    }
    world_close(w);
}
