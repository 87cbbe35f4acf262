/* confirmation.h -- tells up to which time a shard's image has all committed metadata.
 *
 * The reply to a heartbeat of an unfenced broker names the committed metadata. When the image has
 * reached them, it is confirmed for the time at which the heartbeat was sent.
 */
#ifndef BROKER_STATE_CONFIRMATION_H
#define BROKER_STATE_CONFIRMATION_H

#include <stdint.h>

/* At `sent_ms`, no committed metadata were newer than `index`. */
struct confirmation {
    uint64_t sent_ms;
    uint64_t index;
};

/* Zeroed at first. */
struct confirmations {
    struct confirmation awaited; /* The oldest one that the image has not reached. */
    struct confirmation newest;
    uint64_t confirmed_ms; /* It never decreases. */
};

/* Returns `confirmed_ms`. Call it after the image or `newest` has changed. */
uint64_t confirmations_advance(struct confirmations *c, uint64_t image_index);

#endif
