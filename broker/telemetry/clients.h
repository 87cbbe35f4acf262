/* clients.h -- the last values of all clients that push to this broker.
 *
 * The controller link creates the lists. A list never changes, so any thread may read it while it
 * holds a reference. NULL is the empty list. Pure except for memory.
 *
 *   (1) The clients are sorted by their instance ID, and none occurs twice.
 *   (2) A list is within its limits. Each client counts as one series beside its values. */
#ifndef BROKER_TELEMETRY_CLIENTS_H
#define BROKER_TELEMETRY_CLIENTS_H

#include "broker/telemetry/values.h"

/* The last values of a client stay this long, so that a scrape gets them. */
#define CLIENT_KEPT_MIN_MS 60000

struct client_list {
    struct count refs;
    uint32_t series_count;
    uint64_t size_bytes;
    uint64_t expires_ms;    /* The first expiry of a client, or of `full_until_ms`. */
    uint64_t full_until_ms; /* Not 0: a push has not fitted, and its client may push again. */
    uint32_t count;
    struct client_values *items[];
};

/* Replaces *list with one that has the pushes, and no clients that have expired. It sorts `pushes`,
 * whose references stay with the caller. A push that does not fit also removes the earlier values
 * of its client. Returns the number of series that it has dropped. */
uint64_t client_list_update(struct client_list **list, struct client_values **pushes, size_t count,
                            struct series_limits limits, uint64_t now_ms);

/* Appends the values in Prometheus's text format. */
void client_list_write(const struct client_list *list, struct writer *out);

/* Empties an array of pointers to values, and releases their references. */
void client_pushes_clear(struct writer *pushes);

struct client_list *client_list_ref(struct client_list *list); /* NULL is allowed. */
void client_list_unref(struct client_list *list);              /* NULL is allowed. */

#endif
