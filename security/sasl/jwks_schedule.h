/* jwks_schedule.h -- decides when a node loads a JWKS.
 *
 * Pure; times are monotonic milliseconds. Zeroed: the first load is due. The caller keeps the last
 * set that was loaded, also while loads fail.
 *
 * Invariants:
 *   (1) At most one load runs at a time.
 *   (2) A load is due `jwks_refresh_ms` after a success. After a failure, the delay begins with
 *       `jwks_backoff_ms` and doubles up to `jwks_backoff_max_ms`.
 *   (3) Anyone can send a token with an unknown key. Such tokens start at most one load in
 *       JWKS_UNKNOWN_KEY_INTERVAL_MS, and never shorten the delay after a failure.
 */
#ifndef SECURITY_SASL_JWKS_SCHEDULE_H
#define SECURITY_SASL_JWKS_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

#include "security/options.h"

#define JWKS_UNKNOWN_KEY_INTERVAL_MS 10000
#define JWKS_DELAY_MIN_MS 10 /* Also if the options say 0. */

struct jwks_schedule {
    uint64_t due_ms; /* Of the next load, unless one is running. */
    bool is_loading;
    bool is_key_missed; /* The running load may be older than the key of a token. */
    uint32_t failure_count;
    uint64_t unknown_key_allowed_ms;
};

/* Returns true if the caller must start a load now, and then call jwks_schedule_on_result(). */
bool jwks_schedule_maybe_start(struct jwks_schedule *s, uint64_t now_ms);

void jwks_schedule_on_result(struct jwks_schedule *s, const struct oauth_options *o, bool is_loaded,
                             uint64_t now_ms);

/* Moves the next load forward. Returns true if one is running or due, so that a session may wait
 * for it and call sasl_server_retry(). */
bool jwks_schedule_on_unknown_key(struct jwks_schedule *s, uint64_t now_ms);

#endif
