#include "common/world/actor.h"

#include <stdlib.h>
#include <unistd.h>

#include "common/base/bit_set.h"
#include "common/base/check.h"
#include "common/net/sock_handshake.h"
#include "common/net/sock_in.h"
#include "common/net/sock_memory.h"
#include "common/net/sock_open.h"
#include "common/net/sock_out.h"
#include "common/net/sock_tls.h"

#define FLUSH_MS 1000
#define RETRY_MS 1             /* The wait after a lane to another actor was full. */
#define HANDED_KIND UINT32_MAX /* Messages between the actors' worlds, not their shells. */

/* ---- Jobs for the disks. ---- */

void actor_submit_to(struct actor *s, uint32_t thread, struct job *job)
{
    disk_put(s->world->disk, s->env.actor, thread, job);
    s->wake_io_threads |= 1ull << thread;
}

void actor_submit_short_jobs(struct actor *s)
{
    while (s->short_next < s->short_count) {
        struct job *job = s->short_jobs[s->short_next++];
        actor_submit_to(s, disk_thread_of(s->world->disk, job->lane), job);
    }
    s->short_next = s->short_count = 0;
}

static bool has_short_job(const struct actor *s, uint32_t lane)
{
    for (uint32_t i = s->short_next; i < s->short_count; i++) {
        if (s->short_jobs[i]->lane == lane) return true;
    }
    return false;
}

/* A short job may only run here if no earlier job of its lane is in an I/O thread. */
void actor_submit(struct actor *s, struct job *job)
{
    uint32_t thread = disk_thread_of(s->world->disk, job->lane);
    bool may_stay = job->is_short && disk_is_idle(s->world->disk, s->env.actor, thread);
    if (may_stay && s->short_count < ACTOR_SHORT_JOBS_MAX) {
        s->short_jobs[s->short_count++] = job;
        return;
    }
    if (may_stay || has_short_job(s, job->lane)) actor_submit_short_jobs(s);
    actor_submit_to(s, thread, job);
}

/* ---- A turn. ---- */

struct closing_file {
    struct job job;
    struct file *file;
};

static void run_close(struct fs *fs, struct job *job)
{
    struct closing_file *c = (struct closing_file *)(void *)job;
    fs->ops->close(fs, c->file);
    c->file = NULL;
}

void actor_close_file(struct actor *s, struct file *file)
{
    struct closing_file *c = calloc(1, sizeof *c);
    CHECK(c != NULL);
    c->job.run = run_close;
    c->file = file;
    s->socks.hooks.submit_misc(s->socks.hooks.arg, &c->job);
}

static void take_jobs(struct actor *s)
{
    while (!inbox_is_full(&s->inbox)) {
        struct job *job = disk_get(s->world->disk, s->env.actor);
        if (job == NULL) return;
        job = standby_on_job(job);
        if (job->run == run_close) {
            free(job);
        } else {
            s->counters.jobs++;
            inbox_add(&s->inbox, ENV_JOB_DONE)->job = job;
        }
    }
    s->is_more = true;
}

void actor_hand_over(struct actor *s, uint32_t actor, struct handed *handed)
{
    handed->post.link.kind = HANDED_KIND;
    handed->post.home = s->env.actor;
    TAILQ_INSERT_TAIL(&s->handed, handed, link);
    lane_put(&actor_box(s->world, s->env.actor, actor)->there, &handed->post.link);
    s->wake_actors |= 1ull << actor;
}

static void on_handed(struct actor *s, struct handed *handed)
{
    uint32_t home = handed->post.home;
    if (home == s->env.actor) {
        TAILQ_REMOVE(&s->handed, handed, link);
        free(handed);
        return;
    }
    sock_take(&s->socks, handed);
    handed->is_taken = true;
    lane_put(&actor_box(s->world, home, s->env.actor)->back, &handed->post.link);
    s->wake_actors |= 1ull << home;
}

void actor_drop_handed(struct actor *s)
{
    struct handed *handed;
    while ((handed = TAILQ_FIRST(&s->handed)) != NULL) {
        TAILQ_REMOVE(&s->handed, handed, link);
        if (!handed->is_taken) (void)close(handed->fd);
        free(handed);
    }
}

static void take_posts(struct actor *s, struct lane *lane)
{
    while (!inbox_is_full(&s->inbox)) {
        struct message *m = lane_get(lane);
        if (m == NULL) return;
        if (m->kind == HANDED_KIND) {
            on_handed(s, (struct handed *)(void *)m);
            continue;
        }
        s->counters.posts++;
        inbox_add(&s->inbox, ENV_POSTED)->post = (struct post *)(void *)m;
    }
    s->is_more = true;
}

static void drain_mailboxes(struct actor *s)
{
    const struct world *w = s->world;
    uint32_t me = s->env.actor;
    s->is_more = false;
    if (s->diskless_count > 0) actor_take_diskless_jobs(s);
    take_jobs(s);
    s->undrained |= count_take_bits(&s->senders) & ~(1ull << me);
    BIT_SET_EACH (other, s->undrained) {
        take_posts(s, &actor_box(w, other, me)->there);
        take_posts(s, &actor_box(w, me, other)->back);
    }
    if (!s->is_more) s->undrained = 0;
}

void actor_finish_jobs(struct world *w)
{
    uint64_t moved = 0;
    do {
        disk_start(w->disk);
        disk_stop(w->disk);
        moved = 0;
        for (uint32_t i = 0; i < w->actor_count; i++) {
            struct job *job;
            while ((job = disk_get_stopped(w->disk, i)) != NULL) {
                if (job->run == run_close) free(job);
            }
            moved |= disk_flush(w->disk, i);
        }
    } while (moved != 0);
}

static bool flush_lane(struct lane *lane)
{
    return lane->waiting_first == NULL || lane_flush(lane);
}

void actor_wake_threads(struct actor *s)
{
    const struct world *w = s->world;
    uint32_t me = s->env.actor;
    uint64_t receivers = s->wake_actors;
    s->wake_actors = 0;
    BIT_SET_EACH (other, receivers) {
        if (!flush_lane(&actor_box(w, me, other)->there)) s->full_lanes |= 1ull << other;
        if (!flush_lane(&actor_box(w, other, me)->back)) s->full_lanes |= 1ull << other;
        if (count_add_bits(&w->actors[other].senders, 1ull << me) == 1ull << other)
            loop_wake(w->wake_fds[other], LOOP_WAKE_WORK);
    }
    BIT_SET_EACH (thread, s->wake_io_threads) disk_wake(w->disk, thread);
    s->wake_io_threads = 0;
}

/* Also sends the messages and jobs that did not fit into their lanes. */
static void flush_mailboxes(struct actor *s)
{
    s->wake_io_threads |= disk_flush(s->world->disk, s->env.actor);
    if (s->diskless_count > 0) actor_flush_diskless_jobs(s);
    s->wake_actors |= s->full_lanes;
    s->full_lanes = 0;
    actor_wake_threads(s);
}

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

uint64_t actor_prepare_wait(struct actor *s)
{
    uint64_t now_ms = s->env.now_ms;
    uint64_t until_ms = earlier(s->deadline_ms, sock_memory_turn(&s->socks, now_ms));
    flush_mailboxes(s);
    until_ms = earlier(until_ms, sock_on_time(&s->socks, now_ms));
    until_ms = earlier(until_ms, buf_cache_expire(&s->buffers, now_ms));
    if (s->socks.tls != NULL) {
        until_ms = earlier(until_ms, sock_tls_on_time(&s->socks, now_ms));
        until_ms = earlier(until_ms, sock_handshake_next_ms(&s->socks));
        if (s->socks.ready.count > 0) until_ms = 0;
    }
    /* The reader of a full lane does not signal when it has read it, so this actor retries. (I/O
     * threads signal, because they return the jobs.) */
    if (s->full_lanes != 0) until_ms = earlier(until_ms, now_ms + RETRY_MS);
    if (s->is_more || !inbox_is_empty(&s->inbox) || until_ms <= now_ms) return 0;

    /* Those that have sent something during the turn have not woken this actor. */
    return count_add_bits(&s->senders, 1ull << s->env.actor) != 0 ? 0 : until_ms;
}

static void deliver_events(struct actor *s)
{
    if (!inbox_is_empty(&s->inbox) || s->env.now_ms >= s->deadline_ms) {
        uint32_t count = 0;
        const struct env_event *events = inbox_take(&s->inbox, &count);
        CHECK(count <= ENV_EVENTS_MAX);
        s->counters.turns++;
        s->deadline_ms = s->turn(s->shell, events, count);
    }
    sock_out_flush(&s->socks); /* TLS can have a message of its own. */
}

void actor_take_turn(struct actor *s, uint64_t now_us)
{
    CHECK(!s->is_stopped);

    s->env.now_us = now_us;
    s->env.now_ms = now_us / 1000;
    if (loop_is_stop_requested(s->loop) && !s->is_stop_reported) {
        s->is_stop_reported = true;
        inbox_add(&s->inbox, ENV_STOP);
    }
    if (s->web_workers != NULL) actor_take_web_jobs(s);
    if (s->socks.tls != NULL) {
        sock_in_resume(&s->socks);
        actor_take_tls_jobs(s);
    }
    drain_mailboxes(s);
    (void)sock_on_time(&s->socks, s->env.now_ms);
    deliver_events(s);
}

void actor_flush_before_exit(struct actor *s)
{
    flush_mailboxes(s);
    uint64_t until_ms = loop_clock_ms() + FLUSH_MS;
    while (!sock_out_is_idle(&s->socks) && s->env.now_ms < until_ms) {
        sock_out_flush(&s->socks);
        uint32_t count = ENV_EVENTS_MAX;
        while (count > 0) { /* The shell has stopped: drop the events. */
            const struct env_event *events = inbox_take(&s->inbox, &count);
            for (uint32_t i = 0; i < count; i++) {
                if (events[i].kind == ENV_FRAME || events[i].kind == ENV_UNTRUSTED)
                    buf_unref(events[i].buf);
            }
        }
        if (sock_out_is_idle(&s->socks)) break;
        loop_wait(s->loop, until_ms);
        s->env.now_ms = loop_clock_ms();
    }
    flush_mailboxes(s);
}
