/* subscriptions.h -- the subscriptions to client metrics, and what they request from a client. Pure
 * except for memory. Zeroed: there are none. */
#ifndef BROKER_TELEMETRY_SUBSCRIPTIONS_H
#define BROKER_TELEMETRY_SUBSCRIPTIONS_H

#include "proto/config/subscription_configs.h"

struct subscriptions {
    struct subscription *by_name; /* uthash */
    uint32_t prefix_count;        /* Of all. */
};

/* Sorted, and none begins with another. So the empty prefix, for all metrics, is alone. */
struct prefixes {
    struct slice *items;
    uint32_t count;
};

/* The union of the subscriptions that match a client. */
struct selection {
    struct prefixes prefixes; /* None: the client does not push. */
    int32_t interval_ms;
    int32_t id; /* It changes with the two above. 0 exactly if there are no prefixes. */
};

/* The result points into the arena and the subscriptions. An absent attribute matches nothing.
 * Returns false if the arena is full. */
MUST_USE bool subscriptions_select(const struct subscriptions *all,
                                   const struct slice attributes[CLIENT_ATTRIBUTE_COUNT],
                                   struct arena *arena, struct selection *out);

bool prefixes_match(struct prefixes prefixes, struct slice name);

/* Reads one subscription from the image, which may no longer have it. Returns false if its `match`
 * is invalid, which an import can cause; it then matches no client. */
MUST_USE bool subscriptions_update(struct subscriptions *all, const struct meta_image *image,
                                   const char *name);

void subscriptions_close(struct subscriptions *all);

#endif
