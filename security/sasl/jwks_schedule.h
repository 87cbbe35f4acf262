/* jwks_schedule.h -- decides when a node loads a JWKS, and which logins wait for that.
 *
 * Pure; times are monotonic milliseconds. Zeroed: the first load is due. The caller keeps the last
 * set that was loaded, also while loads fail.
 *
 * Invariants:
 *   (1) At most one load runs at a time.
 *   (2) A load is due `jwks_refresh_ms` after a success. After a failure, the delay begins with
 *       `jwks_backoff_ms` and doubles up to `jwks_backoff_max_ms`.
 *   (3) Anyone can send a token with an unknown key. Such tokens start at most one load in an
 *       interval, and never shorten the delay after a failure.
 *   (4) Such a token is refused only with the keys of a load that began after it had arrived.
 */
#ifndef SECURITY_SASL_JWKS_SCHEDULE_H
#define SECURITY_SASL_JWKS_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "security/options.h"

/* The interval is half of the time for a login, within these bounds. Clients allow about 10 s. */
#define JWKS_INTERVAL_MIN_MS 1000
#define JWKS_INTERVAL_MAX_MS 5000
#define JWKS_DELAY_MIN_MS 10 /* Also if the options say 0. */

/* Causes for the log. */
#define JWKS_UNAVAILABLE_TEXT "the signing keys cannot be loaded"
#define JWKS_TIMEOUT_TEXT "the signing keys were not loaded within connection.handshake.timeout.ms"

enum jwks_advice {
    JWKS_WAIT,        /* Until a load ends. Then call jwks_schedule_on_retry(), and check again. */
    JWKS_REFUSE,      /* The issuer does not publish the key. */
    JWKS_UNAVAILABLE, /* Nothing is known. Close the connection, so that the client tries again. */
};

/* Of one login. Zeroed: it has not waited. */
struct jwks_wait {
    uint64_t load_number;    /* From 1: the first load that began after the token had arrived. */
    enum jwks_advice advice; /* If the key is still unknown. */
};

struct jwks_schedule {
    uint64_t due_ms; /* Of the next load, unless one is running. */
    bool is_loading;
    uint64_t load_count; /* Those that have ended. */
    uint32_t failure_count;
    uint64_t unknown_key_allowed_ms;
};

/* Returns true if the caller must start a load now, and then call jwks_schedule_on_result(). */
bool jwks_schedule_maybe_start(struct jwks_schedule *s, uint64_t now_ms);

void jwks_schedule_on_result(struct jwks_schedule *s, const struct oauth_options *o, bool is_loaded,
                             uint64_t now_ms);

/* Decides about a token whose key is unknown, and may move the next load forward. `timeout_ms` is
 * connection.handshake.timeout.ms. */
enum jwks_advice jwks_schedule_on_unknown_key(struct jwks_schedule *s, struct jwks_wait *wait,
                                              uint32_t timeout_ms, uint64_t now_ms);

/* A load has ended, and the login checks its token with the current keys. */
void jwks_schedule_on_retry(const struct jwks_schedule *s, struct jwks_wait *wait);

#endif
