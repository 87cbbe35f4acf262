/* The sockets of many clients that leave at once are closed in steps (common/sock.h). */
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/world_rig.h"

#define LEAVING 100

struct clients {
    int fds[2 * LEAVING];
    uint64_t conns[2 * LEAVING];
    int left[LEAVING]; /* Their descriptors, in the order of ENV_CLOSED. */
    bool has_reconnected;
};

static void connect_clients(const struct shell *s, int first)
{
    struct clients *all = s->own;
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons(s->port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    for (int i = first; i < first + LEAVING; i++) {
        all->fds[i] = socket(AF_INET, SOCK_STREAM, 0);
        cr_assert_eq(connect(all->fds[i], (const void *)&to, sizeof to), 0);
    }
}

/* The first clients close their side at once. count: accepted connections. count2: closed ones. */
static void on_leaving(struct shell *s, const struct env_event *e)
{
    struct clients *all = s->own;
    for (int i = 0; e->kind == ENV_CLOSED && i < LEAVING; i++) {
        if (all->conns[i] == e->conn) all->left[s->count2++] = all->fds[i];
    }
    if (e->kind != ENV_ACCEPTED) return;
    all->conns[s->count++] = e->conn;
    for (int i = 0; s->count == LEAVING && i < LEAVING; i++)
        cr_assert_eq(shutdown(all->fds[i], SHUT_WR), 0);
}

static bool is_closed(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT) == 0;
}

static uint32_t count_closed(const struct shell *s)
{
    const struct clients *all = s->own;
    uint32_t closed = 0;
    for (uint32_t i = 0; i < s->count2; i++) closed += is_closed(all->left[i]);
    return closed;
}

/* The actor closes nothing during its turn, but the kernel may tell the client later. */
static void expect_closed(const struct shell *s, uint32_t count)
{
    uint64_t until_ms = env_clock_ms(s->env) + WATCHDOG_MS / 3;
    while (count_closed(s) < count) cr_assert_lt(env_clock_ms(s->env), until_ms);
}

static void run_clients(struct shell *s)
{
    struct clients all = {0};
    struct env_endpoint at;
    struct world *w = open_listening(s, &at);
    s->own = &all;
    s->port = at.port;
    s->on = on_leaving;
    connect_clients(s, 0);
    run(w, s, 1);
    for (uint32_t i = 0; i < s->count; i++) close(all.fds[i]);
    world_close(w);
    s->own = NULL;
}

static void wait_until_closed(struct shell *s)
{
    if (s->count2 == 0) return;

    const struct clients *all = s->own;
    uint32_t closed = count_closed(s);
    if (s->wake_ms == 0) s->sum = closed;
    if (s->count2 == LEAVING && is_closed(all->left[LEAVING - 1])) expect_closed(s, LEAVING);
    s->wake_ms = env_now_ms(s->env) + 1;
    if (closed == LEAVING) env_stop(s->env);
}

Test(closing, sockets_are_closed_in_steps_and_in_order)
{
    struct shell s = {.each_turn = wait_until_closed};
    run_clients(&s);
    cr_expect_leq(s.sum, 16, "in the first turn");
}

static void reconnect(struct shell *s)
{
    struct clients *all = s->own;
    if (s->count2 < LEAVING) return;

    if (!all->has_reconnected) connect_clients(s, LEAVING);
    all->has_reconnected = true;
    expect_closed(s, s->count - LEAVING);
    if (s->count == 2 * LEAVING) env_stop(s->env);
}

Test(closing, new_connections_need_no_more_descriptors_than_those_that_have_left)
{
    struct shell s = {.each_turn = reconnect};
    run_clients(&s);
    cr_expect_eq(s.count, 2 * LEAVING);
}
