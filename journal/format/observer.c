#include "journal/format/observer.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "proto/records/txn_marker.h"

/* A delete horizon lengthens the record's timestamp delta by up to nine bytes. */
#define MARKER_SIZE_MAX (TXN_MARKER_SIZE + 9)

bool observer_must_validate(const struct observer *o, const struct record_batch_header *header)
{
    if (o->open_since == NULL) return false;
    if (batch_is_control(header)) return true;
    if (batch_is_transactional(header) && batch_size(header) <= MARKER_SIZE_MAX) return true;
    return !o->confirms(o->self, header);
}

enum observer_restored observer_restore(const struct observer *o, struct slice stored,
                                        int64_t offset, struct restore_target *target)
{
    CHECK(observer_is_saved(o));
    struct ended_parts parts = ended_split(stored);
    bool is_valid = o->restore(o->self, parts.snapshot);
    free(parts.copy);
    if (!is_valid) return OBSERVER_CORRUPT;

    /* The marker may have been in a deleted segment. */
    if (offset < target->log_base && observer_first_open(o) < offset) return OBSERVER_UNSUITABLE;
    if (target->verifies_aborted &&
        !aborted_matches(&o->ended->aborted, parts.summary, target->log_base, offset)) {
        target->had_mismatch = true;
        return OBSERVER_UNSUITABLE;
    }
    ended_restore(o->ended, &parts, offset);
    return OBSERVER_RESTORED;
}

void observer_note(const struct observer *o, int64_t segment_base,
                   const struct record_batch_header *header, struct slice batch)
{
    struct txn_marker marker = {0};
    bool is_marker =
        batch_is_control(header) && o->open_since != NULL && txn_marker_read(batch, &marker);
    int64_t first = is_marker ? o->open_since(o->self, header->producer_id) : -1;
    o->observe(o->self, header, batch);
    if (first < 0) return;

    int64_t last = header->base_offset;
    ended_add(o->ended, (struct ended_txn){.first_offset = first, .last_offset = last});
    if (marker.is_commit) return;

    int64_t open = observer_first_open(o);
    aborted_add(&o->ended->aborted, segment_base,
                (struct aborted_txn){.producer_id = header->producer_id,
                                     .first_offset = first,
                                     .last_offset = last,
                                     .stable_offset = open < last ? open : last + 1});
}
