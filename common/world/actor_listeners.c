/* What the actors of a process share: the listening sockets, and the limits on connections. */
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/net/admission.h"
#include "common/net/admission_rate.h"
#include "common/net/sock_open.h"
#include "common/world/actor.h"

struct listening {
    struct listening *next;
    char host[ENV_HOST_MAX];
    uint16_t port;
    int fd;
    uint64_t actors; /* Bit i: actor i listens there. */
};

struct shared {
    pthread_mutex_t lock;
    struct listening *listening;
    struct admission admission;
    uint32_t ceiling;                     /* Of admission.count. */
    uint32_t connections[ENV_ACTORS_MAX]; /* Accepted connections of each actor. */
    struct admission_rates rates;
};

struct shared *shared_open(uint32_t connection_max, uint32_t connection_max_per_address,
                           const struct admission_rules *rules, uint64_t seed)
{
    struct shared *shared = calloc(1, sizeof *shared);
    CHECK(shared != NULL);
    CHECK(pthread_mutex_init(&shared->lock, NULL) == 0);
    shared->ceiling = UINT32_MAX;
    shared->admission.max = connection_max;
    shared->admission.max_per_address = connection_max_per_address;
    shared->admission.seed = seed;
    shared->rates.seed = seed;
    admission_set_rules(&shared->admission, rules, stderr);
    return shared;
}

void shared_close(struct shared *shared)
{
    while (shared->listening != NULL) {
        struct listening *l = shared->listening;
        shared->listening = l->next;
        (void)close(l->fd);
        free(l);
    }
    admission_close(&shared->admission);
    admission_rates_close(&shared->rates);
    (void)pthread_mutex_destroy(&shared->lock);
    free(shared);
}

void shared_lock(struct shared *shared)
{
    CHECK(pthread_mutex_lock(&shared->lock) == 0);
}

void shared_unlock(struct shared *shared)
{
    CHECK(pthread_mutex_unlock(&shared->lock) == 0);
}

static struct listening *find_listening(const struct shared *shared, const struct env_endpoint *at)
{
    struct listening *l = shared->listening;
    while (l != NULL && (l->port != at->port || strcmp(l->host, at->host) != 0)) l = l->next;
    return l;
}

static int share_listener(struct shared *shared, uint32_t actor, const struct env_endpoint *at,
                          int *fd, const struct listening **listening)
{
    struct listening *l = find_listening(shared, at);
    if (l != NULL && (l->actors & 1ull << actor) != 0) return -ERR_BUSY;
    if (l == NULL) {
        int bound = -1;
        int rc = sock_bind(at, &bound);
        if (rc != 0) return rc;
        l = calloc(1, sizeof *l);
        CHECK(l != NULL);
        memcpy(l->host, at->host, sizeof l->host);
        l->port = at->port;
        l->fd = bound;
        l->next = shared->listening;
        shared->listening = l;
    }
    *fd = fcntl(l->fd, F_DUPFD_CLOEXEC, 0);
    if (*fd < 0) return -ERR_LIMIT;
    l->actors |= 1ull << actor;
    *listening = l;
    return 0;
}

int shared_listener(struct shared *shared, uint32_t actor, const struct env_endpoint *at, int *fd,
                    const struct listening **listening)
{
    shared_lock(shared);
    int rc = share_listener(shared, actor, at, fd, listening);
    shared_unlock(shared);
    return rc;
}

static uint32_t least_busy(const struct shared *shared, const struct listening *listening)
{
    uint32_t least = ENV_ACTORS_MAX;
    for (uint64_t rest = listening->actors; rest != 0; rest &= rest - 1) {
        uint32_t actor = (uint32_t)__builtin_ctzll(rest);
        if (least == ENV_ACTORS_MAX || shared->connections[actor] < shared->connections[least]) {
            least = actor;
        }
    }
    CHECK(least < ENV_ACTORS_MAX);
    return least;
}

static uint32_t chosen(const struct listening *listening, int choice)
{
    uint64_t rest = listening->actors;
    for (int i = choice % __builtin_popcountll(rest); i > 0; i--) rest &= rest - 1;
    return (uint32_t)__builtin_ctzll(rest);
}

int shared_enter(struct shared *shared, const struct listening *listening, const uint8_t ip[16],
                 int choice)
{
    shared_lock(shared);
    int rc = -ERR_FULL;
    if (shared->admission.count < shared->ceiling)
        rc = admission_enter(&shared->admission, ip, listening->port);
    if (rc == 0) {
        rc = (int)(choice < 0 ? least_busy(shared, listening) : chosen(listening, choice));
        shared->connections[rc]++;
    } else if (admission_is_full(&shared->admission, ip, listening->port)) {
        rc = -ERR_FULL;
    }
    shared_unlock(shared);
    return rc;
}

void shared_leave(struct shared *shared, uint32_t actor, const uint8_t ip[16])
{
    shared_lock(shared);
    CHECK(shared->connections[actor] > 0);
    shared->connections[actor]--;
    admission_leave(&shared->admission, ip);
    shared_unlock(shared);
}

bool shared_set_ceiling(struct shared *shared, uint32_t count)
{
    shared_lock(shared);
    bool fits = shared->admission.count <= count;
    if (fits) shared->ceiling = count;
    shared_unlock(shared);
    return fits;
}

void shared_set_rates(struct shared *shared, const struct env_connection_rates *rates)
{
    shared_lock(shared);
    admission_rates_set(&shared->rates, rates);
    shared->admission.changed_max = rates->count_max;
    shared->admission.changed_max_per_address = rates->count_max_per_address;
    shared->admission.unchanged_port = rates->nodes_port;
    shared_unlock(shared);
}

uint32_t shared_accept_delay_ms(struct shared *shared)
{
    shared_lock(shared);
    uint32_t delay_ms = admission_rates_delay_ms(&shared->rates, loop_clock_ms());
    shared_unlock(shared);
    return delay_ms;
}

uint32_t shared_throttle_ms(struct shared *shared, const uint8_t ip[16])
{
    shared_lock(shared);
    uint32_t delay_ms = admission_rates_enter(&shared->rates, ip, loop_clock_ms());
    shared_unlock(shared);
    return delay_ms;
}
