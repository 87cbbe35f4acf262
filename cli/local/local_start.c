#include "cli/local/local_start.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/display.h"
#include "cli/base/wait_notice.h"
#include "cli/client/admin.h"
#include "cli/client/command_config.h"
#include "cli/client/http_get.h"
#include "cli/client/queries/metadata.h"
#include "cli/local/local_process.h"
#include "cli/local/local_registry.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/msg/cluster/metadata.h"

#define LOG_TAIL_SIZE 4096
#define LOG_TAIL_LINES 12
#define HEALTH_TIMEOUT_MS 500
#define ELECTION_MS 2000 /* The time for an election after controllers start. */
#define POLL_US 2000
#define LEADERS_POLL_US 20000
#define LEADERS_TIMEOUT_MS 3000 /* Since the last election. */
#define METADATA_TIMEOUT_MS 1000
#define METADATA_VERSION 7

struct starting_node {
    const struct node *node;
    pid_t child; /* 0: it was already running. */
    off_t log_from;
    bool is_ready;
    char response[160]; /* The last response of /health. */
};

int ports_require_free(const struct cluster *c, const struct node *const *nodes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint16_t ports[3];
        if (process_inspect(nodes[i]).state != PROCESS_DOWN) continue;
        size_t port_count = node_ports(c, nodes[i], ports);
        for (size_t j = 0; j < port_count; j++) {
            if (local_port_is_free(ports[j])) continue;
            char path[LOCAL_PATH_SIZE];
            path_of(path, "%s/cluster.properties", c->dir);
            bool is_made = access(path, F_OK) == 0;
            return fail("port %u, which %s needs, is in use by another program (another cluster?); "
                        "%s",
                        ports[j], nodes[i]->name,
                        is_made ? "stop that program first: an existing cluster keeps its ports"
                                : "choose other ports with `up --port`");
        }
    }
    return EXIT_OK;
}

static off_t log_size(const struct node *n)
{
    char path[LOCAL_PATH_SIZE];
    struct stat st;
    path_of(path, "%s/log", n->home);
    return stat(path, &st) == 0 ? st.st_size : 0;
}

/* Prints the last lines that the node has logged since this start. */
static void print_log_tail(const struct starting_node *w)
{
    char path[LOCAL_PATH_SIZE], text[LOG_TAIL_SIZE + 1];
    path_of(path, "%s/log", w->node->home);
    off_t end = log_size(w->node);
    off_t from = end - w->log_from > LOG_TAIL_SIZE ? end - LOG_TAIL_SIZE : w->log_from;
    FILE *f = fopen(path, "re");
    if (f == NULL) return;

    size_t size = fseeko(f, from, SEEK_SET) == 0 ? fread(text, 1, LOG_TAIL_SIZE, f) : 0;
    fclose(f);
    while (size > 0 && text[size - 1] == '\n') size--;
    text[size] = 0;
    if (size == 0) {
        fprintf(stderr, "  (it logged nothing to %s)\n", path);
        return;
    }
    const char *at = text + size;
    for (int lines = 0; at > text && lines < LOG_TAIL_LINES; at--) {
        if (at[-1] == '\n' && ++lines == LOG_TAIL_LINES) break;
    }
    fprintf(stderr, "The last lines of %s:\n", path);
    struct strings lines = {0};
    strings_split(&lines, at, '\n');
    for (size_t i = 0; i < lines.count; i++) display_line(stderr, "  %s", lines.items[i]);
    strings_close(&lines);
}

/* The process was already running when this command began, and has exited since: starts it
 * again. */
static bool maybe_restart(struct starting_node *w)
{
    if (w->child != 0 || process_inspect(w->node).state != PROCESS_DOWN) return false;
    return process_launch(w->node, &w->child) == EXIT_OK;
}

/* Returns whether the node's process has exited, and prints how. */
static bool has_died(struct starting_node *w)
{
    int status = 0;
    if (maybe_restart(w)) return false;
    pid_t exited = w->child != 0 ? waitpid(w->child, &status, WNOHANG) : -1;
    if (exited == 0) return false; /* If it exits right now, the next call gets its status. */

    if (exited > 0) {
        if (WIFSIGNALED(status)) {
            fail("%s was killed by signal %d (%s)", w->node->name, WTERMSIG(status),
                 strsignal(WTERMSIG(status)));
        } else {
            fail("%s exited with status %d", w->node->name, WEXITSTATUS(status));
        }
    } else if (process_inspect(w->node).state == PROCESS_DOWN) {
        fail("%s is down", w->node->name);
    } else {
        return false;
    }
    print_log_tail(w);
    return true;
}

/* A broker is ready when it is registered and not fenced. A controller is ready when it answers: a
 * leader may need other controllers that are not started yet. */
static void check_health(struct starting_node *w, uint64_t since_ms)
{
    char *body = NULL;
    if (w->node->http_address[0] == 0) {
        w->is_ready = true;
        return;
    }
    wait_notice_begin(since_ms, "%s to become ready%s%s", w->node->name,
                      w->response[0] != 0 ? ": " : "", w->response);
    int status = http_get(w->node->http_address, "/health", HEALTH_TIMEOUT_MS, &body);
    wait_notice_end(false);
    w->is_ready = status == 200 || (!w->node->is_broker && status > 0);
    if (body != NULL) {
        body[strcspn(body, "\n")] = 0;
        snprintf(w->response, sizeof w->response, "%.*s", (int)sizeof w->response - 1, body);
    }
    free(body);
}

/* Counts the running controllers in `up`. True if they are a majority, or if one of them knows the
 * leader: the voters may have changed since the cluster was created. */
static bool have_quorum(const struct cluster *c, int64_t *up)
{
    *up = 0;
    for (size_t i = (size_t)c->layout.brokers; i < c->node_count; i++) {
        *up += process_inspect(&c->nodes[i]).state == PROCESS_UP;
    }
    bool any_leads = *up * 2 > c->layout.controllers;
    for (size_t i = (size_t)c->layout.brokers; i < c->node_count && !any_leads; i++) {
        const struct node *n = &c->nodes[i];
        bool is_reachable = n->http_address[0] != 0 && process_inspect(n).state == PROCESS_UP;
        any_leads =
            is_reachable && http_get(n->http_address, "/health", HEALTH_TIMEOUT_MS, NULL) == 200;
    }
    return any_leads;
}

/* Prints why a running node is not ready. */
static int report_not_ready(const struct cluster *c, const struct starting_node *w,
                            uint32_t timeout_ms)
{
    int64_t up = 0;
    if (!have_quorum(c, &up)) {
        return fail("%s is running but not ready: no quorum, %lld of %lld controllers are up",
                    w->node->name, (long long)up, (long long)c->layout.controllers);
    }
    fail("%s is running but not ready after %g s%s%s", w->node->name, timeout_ms / 1e3,
         w->response[0] ? ": " : "", w->response);
    print_log_tail(w);
    return EXIT_FAILED;
}

static int wait_ready(const struct cluster *c, struct starting_node *all, size_t count,
                      uint32_t timeout_ms)
{
    uint64_t began = clock_ms(), end = began + timeout_ms;
    int64_t ignored = 0;
    for (;;) {
        struct starting_node *late = NULL;
        for (size_t i = 0; i < count; i++) {
            if (has_died(&all[i])) return EXIT_FAILED;
            if (!all[i].is_ready) check_health(&all[i], began);
            if (!all[i].is_ready) late = &all[i];
        }
        if (late == NULL) return EXIT_OK;
        bool has_no_quorum =
            late->node->is_broker && clock_ms() >= began + ELECTION_MS && !have_quorum(c, &ignored);
        if (clock_ms() >= end || has_no_quorum) return report_not_ready(c, late, timeout_ms);
        pause_us(POLL_US);
    }
}

/* Returns 0 if the broker does not answer. */
static uint32_t count_leaderless(struct admin *admin)
{
    struct metadata_request request = {.topics.count = -1};
    struct metadata_response response;
    if (!ADMIN_CALL(admin, ADMIN_ANY, metadata, METADATA_VERSION, &request, &response)) return 0;

    uint32_t count = 0;
    const struct metadata_response_topic *topics = response.topics.items;
    for (int32_t i = 0; i < response.topics.count; i++) {
        const struct metadata_response_partition *p = topics[i].partitions.items;
        for (int32_t k = 0; k < topics[i].partitions.count; k++) count += p[k].leader_id < 0;
    }
    return count;
}

/* Returns the number of partitions that are still leaderless. */
static uint32_t wait_for_leaders_at(const struct node *broker, uint64_t end_ms)
{
    struct admin admin;
    uint32_t count, count_min = UINT32_MAX;
    uint64_t began_ms = clock_ms(), elected_ms = 0;
    admin_init(&admin, broker->address, METADATA_TIMEOUT_MS);
    while ((count = count_leaderless(&admin)) > 0) {
        uint64_t now_ms = clock_ms();
        if (count < count_min) {
            count_min = count;
            elected_ms = now_ms;
        }
        if (now_ms >= end_ms || now_ms - elected_ms >= LEADERS_TIMEOUT_MS) break;
        wait_notice(began_ms, "all partitions to have leaders");
        pause_us(LEADERS_POLL_US);
    }
    admin_close(&admin);
    return count;
}

static bool load_login(const struct cluster *c)
{
    char path[LOCAL_PATH_SIZE];
    path_of(path, "%s/" LOCAL_CLIENT_FILE, c->dir);
    return !c->layout.is_secure || command_config_load(path, NULL) == EXIT_OK;
}

void cordons_report(const struct cluster *c, const char *given_dir)
{
    if (!load_login(c)) return;

    struct admin admin;
    struct metadata m = {0};
    admin_init(&admin, c->nodes[0].address, METADATA_TIMEOUT_MS);
    (void)metadata_read_brokers(&m, &admin);
    const char *dir = "";
    char *word = shell_word(slice_of_text(given_dir));
    if (strcmp(given_dir, LOCAL_DIR_DEFAULT) != 0) dir = pool_format(&m.pool, " --dir %s", word);
    /* --shrink removes only the last brokers. */
    for (int64_t i = c->layout.brokers, kept = i; i-- > 0;) {
        const struct broker_info *b = metadata_broker(&m, c->nodes[i].id);
        if (b == NULL || !b->is_cordoned) continue;
        if (kept == i + 1 && i > 0) kept = i;
        const char *removal =
            kept == i ? pool_format(&m.pool, "up%s --brokers %lld --shrink", dir, (long long)i)
                      : pool_format(&m.pool, "brokers%s remove %d", dir, b->id);
        fail("warning: %s is cordoned, and gets no new replicas; remove it with `jackdaw %s`, or "
             "keep it with `jackdaw brokers%s uncordon %d`%s",
             c->nodes[i].name, removal, dir, b->id,
             b->is_drained ? pool_format(&m.pool, " and `jackdaw brokers%s undrain %d`", dir, b->id)
                           : "");
    }
    free(word);
    metadata_close(&m);
    admin_close(&admin);
}

void leaders_wait(const struct cluster *c, uint64_t end_ms)
{
    if (!load_login(c)) return;

    uint32_t count = 0;
    for (int64_t i = 0; i < c->layout.brokers && count == 0; i++)
        count = wait_for_leaders_at(&c->nodes[i], end_ms);
    if (count > 0)
        fail("%u %s no leader yet; see `jackdaw why`", count,
             count == 1 ? "partition has" : "partitions have");
}

int nodes_start(const struct cluster *c, const struct node *const *nodes, size_t count,
                uint32_t timeout_ms, int lock_fd)
{
    struct starting_node *all = get_memory(count * sizeof *all);
    int status = EXIT_OK;
    /* Controllers follow the brokers in the list, but start first. */
    for (size_t i = count; i-- > 0 && status == EXIT_OK;) {
        struct process p = process_inspect(nodes[i]);
        all[i] = (struct starting_node){.node = nodes[i], .log_from = log_size(nodes[i])};
        if (p.state == PROCESS_DOWN) status = process_launch(nodes[i], &all[i].child);
        if (p.state == PROCESS_STOPPED) (void)!process_signal(nodes[i], SIGCONT);
    }
    close(lock_fd);
    if (status == EXIT_OK) status = wait_ready(c, all, count, timeout_ms);
    free(all);
    return status;
}
