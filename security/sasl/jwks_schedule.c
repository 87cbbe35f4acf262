#include "security/sasl/jwks_schedule.h"

#include "common/check.h"

static void advance_for_unknown_key(struct jwks_schedule *s, uint64_t now_ms)
{
    uint64_t at_ms = now_ms > s->unknown_key_allowed_ms ? now_ms : s->unknown_key_allowed_ms;
    if (s->failure_count > 0 || at_ms >= s->due_ms) return;

    s->due_ms = at_ms;
    s->unknown_key_allowed_ms = at_ms + JWKS_UNKNOWN_KEY_INTERVAL_MS;
}

bool jwks_schedule_on_unknown_key(struct jwks_schedule *s, uint64_t now_ms)
{
    if (s->is_loading)
        s->is_key_missed = true;
    else
        advance_for_unknown_key(s, now_ms);
    return s->is_loading || s->due_ms <= now_ms;
}

void jwks_schedule_on_result(struct jwks_schedule *s, const struct oauth_options *o, bool is_loaded,
                             uint64_t now_ms)
{
    CHECK(s->is_loading);

    uint64_t delay_ms = o->jwks_refresh_ms;
    if (!is_loaded) {
        delay_ms = o->jwks_backoff_ms < JWKS_DELAY_MIN_MS ? JWKS_DELAY_MIN_MS : o->jwks_backoff_ms;
        delay_ms <<= s->failure_count < 31 ? s->failure_count : 31;
        if (delay_ms > o->jwks_backoff_max_ms) delay_ms = o->jwks_backoff_max_ms;
    }
    s->is_loading = false;
    s->failure_count = is_loaded ? 0 : s->failure_count + (s->failure_count < UINT32_MAX);
    s->due_ms = now_ms + (delay_ms < JWKS_DELAY_MIN_MS ? JWKS_DELAY_MIN_MS : delay_ms);
    if (s->is_key_missed) advance_for_unknown_key(s, now_ms);
    s->is_key_missed = false;
    CHECK(s->due_ms >= now_ms);
}

bool jwks_schedule_maybe_start(struct jwks_schedule *s, uint64_t now_ms)
{
    if (s->is_loading || now_ms < s->due_ms) return false;

    s->is_loading = true;
    return true;
}
