/* Look-ups by time and by leader epoch. They keep no state: a call repeats the steps of the last
 * one from the cache, and goes one further. */
#include "broker/partition/remote/locate.h"
#include "broker/partition/steps/tier.h"
#include "common/base/check.h"

/* The last block that is searched may reach into the local log, and so may the result. */
static enum remote_result find_time(struct partition *p, int64_t timestamp_ms,
                                    struct time_search *out)
{
    int64_t offset = partition_log_start(p);
    struct locator l = {.partition = p, .mode = LOCATE_NEEDED};
    for (;;) {
        enum remote_result result = locate_block(&l, &offset, timestamp_ms);
        if (result == REMOTE_OK) result = locate_search(&l, offset, timestamp_ms, out);
        if (result != REMOTE_OK || out->offset >= 0) return result;
        offset = l.block->end_offset; /* The record is deleted. */
    }
}

enum remote_result remote_find_time(struct partition *p, int64_t timestamp_ms,
                                    struct time_search *out)
{
    CHECK(timestamp_ms >= 0);
    if (!partition_is_remote(p, partition_log_start(p))) return REMOTE_END;
    const struct meta_tier *t = p->tier.committed;
    if (partition_remote_max_timestamp(p) < timestamp_ms && t->end >= journal_start(p->journal))
        return REMOTE_END;

    enum remote_result result = find_time(p, timestamp_ms, out);
    return result == REMOTE_OK && out->offset >= journal_start(p->journal) ? REMOTE_END : result;
}

/* An entry that reaches into the local log may have a newer record than the search of that log has
 * seen. find_time() would not find it. */
static void note_entries(const struct partition *p, const struct object_entries *list,
                         int64_t *newest_ms)
{
    int64_t start = partition_log_start(p), end = journal_start(p->journal);
    for (uint32_t i = 0; i < list->count && list->items[i].end_offset <= end; i++) {
        const struct object_entry *entry = &list->items[i];
        if (entry->base_offset >= start && entry->max_timestamp_ms > *newest_ms)
            *newest_ms = entry->max_timestamp_ms;
    }
}

/* The first page, object and block may have deleted records, so their summaries are only upper
 * bounds. Each is opened if it can raise the result. */
static enum remote_result measure_newest(struct partition *p, int64_t *newest_ms)
{
    struct locator l = {.partition = p, .mode = LOCATE_NEEDED};
    int64_t start = partition_log_start(p), offset = start;
    enum remote_result result = locate_manifest(&l, journal_start(p->journal) - 1);
    if (result != REMOTE_OK) return result;

    note_entries(p, &l.manifest->manifest.pages, newest_ms);
    note_entries(p, &l.manifest->manifest.objects, newest_ms);
    while (*newest_ms < INT64_MAX &&
           (result = locate_block(&l, &offset, *newest_ms + 1)) == REMOTE_OK) {
        note_entries(p, &l.list->objects, newest_ms);
        struct time_search found = {.timestamp_ms = l.block->max_timestamp_ms};
        if (found.timestamp_ms > *newest_ms && offset == start)
            result = locate_search(&l, offset, ITEM_NEWEST, &found);
        if (result != REMOTE_OK) return result;
        if (found.timestamp_ms > *newest_ms) *newest_ms = found.timestamp_ms;
        offset = l.block->end_offset;
    }
    return result == REMOTE_END ? REMOTE_OK : result;
}

enum remote_result remote_find_newest(struct partition *p, int64_t known_ms,
                                      struct time_search *out)
{
    CHECK(known_ms >= -1);
    if (!partition_is_remote(p, partition_log_start(p))) return REMOTE_END;
    if (partition_remote_max_timestamp(p) <= known_ms) return REMOTE_END;

    int64_t newest_ms = known_ms;
    enum remote_result result = measure_newest(p, &newest_ms);
    if (result != REMOTE_OK) return result;
    return newest_ms > known_ms ? find_time(p, newest_ms, out) : REMOTE_END;
}

enum remote_result remote_note_epochs(struct partition *p, int32_t requested, int32_t first_local,
                                      struct epochs *out)
{
    const struct meta_tier *t = p->tier.committed;
    int64_t start = partition_log_start(p), local_start = journal_start(p->journal);
    CHECK(partition_is_remote(p, start));
    CHECK(out->count == 0);

    /* The metadata suffice for the first epoch and the last one. */
    if (requested < t->start_epoch) {
        epochs_note(out, t->start_epoch, start);
        return REMOTE_OK;
    }
    if (t->end == local_start && t->end_epoch >= 0 && requested >= t->end_epoch) {
        epochs_note(out, t->end_epoch, local_start - 1);
        return REMOTE_OK;
    }
    struct locator l = {.partition = p, .mode = LOCATE_NEEDED};
    enum remote_result result = locate_manifest(&l, start);
    if (result == REMOTE_OK && epochs_last(&l.manifest->manifest.epochs) <= requested)
        result = locate_manifest(&l, local_start - 1);
    if (result != REMOTE_OK) return result;

    const struct epochs *all = &l.manifest->manifest.epochs;
    for (uint32_t i = 0; i < all->count && all->items[i].start_offset < local_start; i++) {
        if (all->items[i].epoch <= first_local)
            epochs_note(out, all->items[i].epoch, all->items[i].start_offset);
    }
    epochs_truncate_start(out, start);
    return REMOTE_OK;
}
