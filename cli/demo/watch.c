#include "cli/demo/watch.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/client/admin.h"
#include "common/base/check.h"
#include "proto/msg/cluster/metadata.h"
#include "proto/msg/node/describe_events.h"

#define INTERVAL_MS 10
#define SILENT_MS 1000
#define RECONNECT_MS 5000 /* The broker of a silent connection may have a new host. */
#define RETRY_US 20000
#define REPEAT_NS UINT64_C(100000000)
#define CAUSE_MS 2000
#define EVENTS_LIMIT 8

_Static_assert(sizeof(struct observation) <= PIPE_BUF, "the children's writes must be atomic");

struct watcher {
    const struct watch *watch;
    const char *topic;
    int fd;
    struct wire wire;
    uint64_t asked_ns;    /* Of the last request. */
    uint64_t answered_ns; /* These two are for the next observation. */
    struct uuid topic_id;
    struct observation last;
};

static void report(struct watcher *w, enum presence presence, uint64_t at_ns, struct view view)
{
    bool is_same = presence == w->last.presence && memcmp(&view, &w->last.view, sizeof view) == 0;
    if (is_same && w->answered_ns < w->last.answered_ns + REPEAT_NS) return;

    w->last =
        (struct observation){w->last.index, presence, at_ns, view, w->answered_ns, w->topic_id};
    if (write(w->fd, &w->last, sizeof w->last) < 0) _exit(EXIT_FAILED);
}

static void report_absence(struct watcher *w, enum presence presence, uint64_t since_ns)
{
    report(w, presence, since_ns, (struct view){.leader = -1, .epoch = -1});
}

static int compare_ids(const void *a, const void *b)
{
    return ORDER(*(const int32_t *)a, *(const int32_t *)b);
}

static struct view view_of(const struct metadata_response *r)
{
    struct view v = {.leader = -1, .epoch = -1};
    if (r->topics.count != 1) return v;

    EACH (p, r->topics.items[0].partitions) {
        if (p->partition_index != 0) continue;
        v.leader = p->leader_id;
        v.epoch = p->leader_epoch;
        for (v.isr_count = 0; v.isr_count < p->isr_nodes.count && v.isr_count < WATCH_BROKERS_MAX;
             v.isr_count++)
            v.isr[v.isr_count] = p->isr_nodes.items[v.isr_count];
    }
    qsort(v.isr, (size_t)v.isr_count, sizeof *v.isr, compare_ids);
    return v;
}

static bool is_readable(const struct wire *wire, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = wire->fd - 1, .events = POLLIN}, 1, timeout_ms) > 0;
}

/* Returns 0, -ERR_AGAIN if the broker stays silent, or another error if the connection ends. */
static int ask(struct watcher *w)
{
    struct metadata_request_topic topic = {.name = slice_of_text(w->topic)};
    struct metadata_request request = {.topics = {&topic, 1}};
    struct metadata_response response;
    struct kafka_pending pending;
    int16_t version = kafka_session_version(&w->wire.client, API_KEY_metadata, 7, 12);
    w->asked_ns = clock_ns();
    int rc = wire_send(&w->wire, API_KEY_metadata, version, &request, &pending);
    if (rc != 0) return rc;

    if (!is_readable(&w->wire, SILENT_MS)) {
        report_absence(w, PRESENCE_SILENT, w->asked_ns);
        (void)is_readable(&w->wire, RECONNECT_MS);
    }
    rc = wire_receive(&w->wire, &pending, &response);
    if (rc != 0) return rc;

    w->answered_ns = w->asked_ns;
    w->topic_id = response.topics.count == 1 ? response.topics.items->topic_id : (struct uuid){0};
    report(w, PRESENCE_UP, clock_ns(), view_of(&response));
    return 0;
}

static bool has_text(struct slice in, const char *text)
{
    return in.size > 0 && memmem(in.data, in.size, text, strlen(text)) != NULL;
}

/* PRESENCE_CLOSED: not known yet. The texts are those of history_print_fencing(). */
static enum presence cause_in(struct cluster_event_array events, int32_t id)
{
    EACH (e, events) {
        if (e->node_id != id || e->node_state.size == 0) continue;
        if (slice_equal(e->node_state, slice_of_text("stopping"))) return PRESENCE_STOPPED;
        if (!slice_equal(e->node_state, slice_of_text("fenced"))) break;
        if (has_text(e->summary, " died: ")) return PRESENCE_DIED;
        return has_text(e->summary, " stopped after ") ? PRESENCE_STOPPED : PRESENCE_DOWN;
    }
    return PRESENCE_CLOSED;
}

/* Asks the controller, through the other brokers. PRESENCE_CLOSED: it does not say. */
static enum presence find_cause(const struct watcher *w)
{
    int32_t id = w->watch->brokers[w->last.index].id;
    struct describe_events_request request = {
        .limit = EVENTS_LIMIT, .partition = -1, .node_id = id, .kind = slice_of_text("broker")};
    struct describe_events_response response;
    struct admin admin;
    enum presence cause = PRESENCE_CLOSED;
    admin_init(&admin, "", CAUSE_MS);
    for (uint32_t i = 0; i < w->watch->count; i++) {
        if (i != w->last.index) admin_add_server(&admin, w->watch->brokers[i].address);
    }
    while (w->watch->count > 1 && clock_ms() < admin.end_ms &&
           ADMIN_CALL(&admin, ADMIN_ANY, describe_events, 0, &request, &response) &&
           response.error_code == KAFKA_NONE &&
           (cause = cause_in(response.events, id)) == PRESENCE_CLOSED)
        pause_us(RETRY_US);
    admin_close(&admin);
    return cause;
}

static _Noreturn void keep_watching(struct watcher *w)
{
    wire_init(&w->wire, w->watch->brokers[w->last.index].address, SILENT_MS);
    for (;;) {
        uint64_t began_ns = clock_ns();
        int rc = wire_connect(&w->wire);
        if (rc != 0) {
            if (w->last.presence <= PRESENCE_CLOSED)
                report_absence(w, rc == -ERR_AGAIN ? PRESENCE_SILENT : PRESENCE_DOWN, began_ns);
            pause_us(RETRY_US);
            continue;
        }
        /* The end of the connection also ends the wait. */
        while ((rc = ask(w)) == 0) (void)is_readable(&w->wire, INTERVAL_MS);
        if (rc == -ERR_AGAIN || w->last.presence > PRESENCE_SILENT) {
            pause_us(RETRY_US);
            continue;
        }
        /* A dying process closes its connections one by one, and this may be the last. */
        uint64_t gone_ns = clock_ns();
        report_absence(w, PRESENCE_CLOSED, gone_ns);
        report_absence(w, find_cause(w), gone_ns);
    }
}

bool demo_watch_next(struct watch *w, struct observation *out)
{
    if (read(w->fd, out, sizeof *out) != (ssize_t)sizeof *out) return false;

    CHECK(out->index < w->count);
    return true;
}

void demo_watch_close(struct watch *w)
{
    for (uint32_t i = 0; i < w->count; i++) {
        if (w->brokers[i].child <= 0) continue;
        (void)kill(w->brokers[i].child, SIGKILL);
        (void)waitpid(w->brokers[i].child, NULL, 0);
    }
    if (w->fd > 0) close(w->fd);
    *w = (struct watch){0};
}

bool demo_watch_open(struct watch *w, const char *topic)
{
    int ends[2];
    pid_t parent = getpid(), child = 0;
    if (pipe2(ends, O_CLOEXEC) != 0) {
        fail("cannot create a pipe: %s", strerror(errno));
        return false;
    }
    w->fd = ends[0];
    (void)fcntl(w->fd, F_SETFL, O_NONBLOCK);
    for (uint32_t i = 0; i < w->count && child >= 0; i++) {
        child = w->brokers[i].child = fork();
        if (child != 0) continue;

        /* The terminal's signals are for the parent, which still needs its children. */
        if (setpgid(0, 0) != 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
            _exit(EXIT_FAILED);
        keep_watching(&(struct watcher){w, topic, ends[1], .last.index = i});
    }
    if (child < 0) fail("cannot fork: %s", strerror(errno));
    close(ends[1]);
    return child >= 0;
}
