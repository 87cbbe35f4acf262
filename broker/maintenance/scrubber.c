#include "broker/maintenance/scrubber.h"

#define PIECE_MS 1000
#define SLOW_MS 20
#define PIECE_MIN_BYTES 4096u
#define OPENING_WAITS_MAX 60u

static void begin_pass(struct shard *s, uint64_t now_ms)
{
    s->scrub_pass_ms = now_ms + s->options->scrub_interval_ms;
    s->scrubbing = s->partitions;
    for (struct partition *p = s->partitions; p != NULL; p = p->hh.next) {
        if (p->state == PARTITION_READY) journal_scrub_restart(p->journal);
    }
}

/* The first pass after a start waits until the logs are open. Otherwise their segments would wait
 * for the next pass a day later, and the broker may not run that long. The wait is limited; logs
 * that take longer to open are left to the next pass. */
static bool waits_for_logs(struct shard *s)
{
    if (s->scrub_pass_ms != 0 || s->scrub_waits == OPENING_WAITS_MAX) return false;
    s->scrub_waits++;
    return s->host.opening_count > 0;
}

uint64_t scrubber_turn(struct shard *s)
{
    uint64_t now_ms = env_now_ms(s->env);
    uint64_t rate = s->options->scrub_bytes_per_s / s->options->shard_count;
    if (s->options->scrub_bytes_per_s == 0 || s->host.is_stopping || !s->is_current)
        return ENV_NEVER;
    if (s->partition_count == 0) return ENV_NEVER;
    if (now_ms < s->next_scrub_ms) return s->next_scrub_ms;

    if (waits_for_logs(s)) {
        s->next_scrub_ms = now_ms + PIECE_MS;
        return s->next_scrub_ms;
    }
    if (s->scrubbing == NULL && now_ms >= s->scrub_pass_ms) begin_pass(s, now_ms);
    uint64_t size = 0;
    /* Most partitions have nothing to read; there may be thousands, and a pass checks each one
     * once. */
    uint64_t piece = rate < PIECE_MIN_BYTES ? PIECE_MIN_BYTES : rate;
    while (s->scrubbing != NULL) {
        struct partition *p = s->scrubbing;
        bool may = p->state == PARTITION_READY && !p->mover.is_swapping;
        if (may && journal_is_scrubbing(p->journal)) {
            /* The disk is slower than the configured rate. */
            s->next_scrub_ms = now_ms + SLOW_MS;
            return s->next_scrub_ms;
        }
        if (may && (size = journal_scrub(p->journal, piece)) > 0) break;
        s->scrubbing = p->hh.next;
    }
    /* At a low rate the pause is longer, and after a small segment it is shorter. */
    if (size == 0 || size > piece) size = piece;
    uint64_t pause_ms = rate == 0 ? PIECE_MS * PIECE_MIN_BYTES : size * PIECE_MS / rate + 1;
    s->next_scrub_ms = s->scrubbing == NULL ? s->scrub_pass_ms : now_ms + pause_ms;
    return s->next_scrub_ms;
}

void scrubber_forget(struct shard *s, const struct partition *p)
{
    if (s->scrubbing == p) s->scrubbing = p->hh.next;
}
