/* watch.h -- observes the brokers of one partition. Only for the main thread.
 *
 * Each broker has a child process, so that a broker that hangs delays neither the producers nor the
 * news from the others. They are processes because wire.h is for one thread. */
#ifndef CLI_DEMO_WATCH_H
#define CLI_DEMO_WATCH_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/bytes.h"

#define WATCH_BROKERS_MAX 16

enum presence {
    PRESENCE_UP,
    PRESENCE_SILENT,  /* A request has had no response for a second. */
    PRESENCE_CLOSED,  /* It has closed the connection. The next observation says why. */
    PRESENCE_DIED,    /* According to the controller. */
    PRESENCE_STOPPED, /* According to the controller: a controlled shutdown. */
    PRESENCE_DOWN,    /* It cannot be reached, and the cause is unknown. */
};

/* What one broker says about the partition. */
struct view {
    int32_t leader; /* -1: none. */
    int32_t epoch;  /* -1: it does not know the partition. */
    int32_t isr_count;
    int32_t isr[WATCH_BROKERS_MAX]; /* Ascending. */
};

struct observation {
    uint32_t index; /* Of the broker in the watch. */
    enum presence presence;
    uint64_t at_ns; /* Unless it is up: since when it has not answered. */
    struct view view;
    uint64_t answered_ns; /* When the last request that it has answered was sent. */
    struct uuid topic_id; /* In that answer. Zero: none. */
};

struct watched_broker {
    int32_t id;
    const char *host, *address;
    pid_t child;
};

struct watch {
    struct watched_broker brokers[WATCH_BROKERS_MAX]; /* The caller fills these in. */
    uint32_t count;
    int fd;
};

/* No client of librdkafka may exist yet. False: an error has been printed. */
bool demo_watch_open(struct watch *w, const char *topic);

/* Takes the next observation, without waiting. False: there is none. A broker that answers is
 * reported ten times a second, also without a change. */
bool demo_watch_next(struct watch *w, struct observation *out);

void demo_watch_close(struct watch *w);

#endif
