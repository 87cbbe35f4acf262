#include "broker/partition/state/checkpoint_state.h"

#include <stddef.h>

void checkpoint_state_set(struct checkpoint_state *c, struct partition_checkpoint stored)
{
    c->stored = stored;
}

void checkpoint_state_on_opened(struct checkpoint_state *c, int64_t log_start)
{
    /* Without a reliable log start offset in the files, no segment counts as missing. */
    c->written_start = c->stored.knows_start ? c->stored.log_start : log_start;
}

void checkpoint_state_on_moved(struct checkpoint_state *c)
{
    struct partition_checkpoint before = c->stored;
    c->stored = PARTITION_CHECKPOINT_NONE;
    c->stored.watermark = before.watermark;
    c->stored.log_start = before.log_start;
    c->is_writing = false;
}

void checkpoint_state_expect(struct checkpoint_state *c, int64_t watermark)
{
    if (watermark > c->stored.watermark) c->stored.watermark = watermark;
    if (watermark > c->writing.watermark) c->writing.watermark = watermark;
}

bool checkpoint_state_compare(struct checkpoint_state *c, int64_t start, int64_t end)
{
    /* Recovery would trust an offset past the log end once the log has grown again. A log start
     * offset from before a reset would make it report missing segments. */
    const struct partition_checkpoint *s = &c->stored;
    c->is_stale = s->recovery_point > end || s->watermark > end || s->log_start > start ||
                  s->cleaned > end || c->written_start < start;
    return c->is_stale;
}

bool checkpoint_state_begin_write(struct checkpoint_state *c,
                                  const struct partition_checkpoint *now)
{
    c->is_writing = now != NULL;
    if (now == NULL) return false;

    c->writing = *now;
    struct partition_checkpoint *s = &c->stored;
    bool corrects = now->watermark < s->watermark || now->recovery_point < s->recovery_point ||
                    now->cleaned < s->cleaned || now->log_start != s->log_start;
    /* Until the write completes, the file may hold either value. */
    if (now->watermark > s->watermark) s->watermark = now->watermark;
    if (now->recovery_point > s->recovery_point) s->recovery_point = now->recovery_point;
    if (now->log_start > s->log_start) s->log_start = now->log_start;
    if (now->cleaned > s->cleaned) s->cleaned = now->cleaned;
    return corrects;
}

bool checkpoint_state_end_write(struct checkpoint_state *c)
{
    if (!c->is_writing) return false;

    c->is_writing = false;
    c->writing.closed = c->stored.closed; /* It ends when the log is used, and not with a write. */
    c->stored = c->writing;
    c->written_start = c->stored.log_start;
    return true;
}
