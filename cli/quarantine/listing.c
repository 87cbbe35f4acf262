#include "cli/quarantine/listing.h"

#include "cli/base/text.h"
#include "cli/client/queries/log_dirs.h"

#define PRINTED_MAX 20

bool quarantine_read(struct admin *a, struct pool *pool, int32_t broker,
                     struct quarantine_listing *out)
{
    struct describe_log_dirs_response_result_array dirs;
    if (!log_dirs_read(a, broker, DIRS_WITH_COPIES, &dirs)) return false;

    for (int32_t i = 0; i < dirs.count; i++) {
        const struct describe_log_dirs_response_result *dir = &dirs.items[i];
        struct set_aside_array found = set_aside_of(pool, broker, dir);
        for (int32_t k = 0; k < found.count; k++) *POOL_ADD(pool, out->entries) = found.items[k];
        out->log_count += dir->leaving_count + (int32_t)log_dir_usage(dir).replica_count;
        if (dir->error_code != KAFKA_NONE) out->offline_dir = pool_word(pool, dir->log_dir);
        if (dir->is_quarantine_stale) out->stale_dir = pool_word(pool, dir->log_dir);
    }
    return true;
}

int32_t quarantine_print_last_copies(struct pool *pool, const struct quarantine_listing *l,
                                     const char *kind)
{
    int32_t count = 0;
    for (int32_t i = 0; i < l->entries.count; i++) {
        const struct set_aside *e = &l->entries.items[i];
        if (e->is_last_copy && count++ < PRINTED_MAX)
            fail("%s%.*s-%d: %s", kind, SLICE_TEXT(e->topic), e->partition,
                 set_aside_text(pool, e));
    }
    if (count > PRINTED_MAX) fail("... and %d more", count - PRINTED_MAX);
    return count;
}
