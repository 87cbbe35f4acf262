#include "broker/partition/storage/source_start.h"

#include "broker/partition/replica/verdict.h"
#include "broker/partition/steps/tier.h"
#include "common/base/canary.h"
#include "common/wall_clock.h"

bool mirrored_keeps_start(const struct partition *p)
{
    if (!partition_is_mirrored(p) || CANARY(reversal_follows_start)) return false;
    return p->mirror.keeps_retention || p->mirror.own_end > partition_log_start(p);
}

bool mirrored_keeps_keys(const struct partition *p, int64_t source_start)
{
    int64_t start = partition_log_start(p);
    return p->config.is_compacted && mirrored_keeps_start(p) && start < source_start &&
           start < journal_assigned(p->journal);
}

static int64_t trim_offset(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    return state != NULL ? state->trim : 0;
}

int64_t source_start_local_keep_from(const struct partition *p)
{
    if (CANARY(mirror_obeys_start)) return INT64_MAX;

    const struct partition_config *c = &p->config;
    bool by_size = c->has_retention && c->retention_bytes >= 0;
    struct journal_retention retention = {
        .wall_ms = wall_earliest_ms(p->host->env),
        .retention_ms = c->has_retention ? c->retention_ms : -1,
        .retention_bytes = by_size ? (uint64_t)c->retention_bytes : UINT64_MAX,
        .limit = INT64_MAX,
    };
    int64_t retained = journal_retained_from(p->journal, &retention), trim = trim_offset(p);
    return retained > trim ? retained : trim;
}

int64_t source_start_keep_from(const struct partition *p)
{
    int64_t start = partition_log_start(p), trim = trim_offset(p);
    if (!partition_is_remote(p, start) || CANARY(mirror_obeys_start))
        return source_start_local_keep_from(p);
    return start > trim ? start : trim;
}

struct kept_range source_start_range(int64_t from, int64_t end)
{
    return (struct kept_range){from, end, {verdict_reason_text(REASON_SOURCE_START), false, -1}};
}

/* A topic that is stopped or rewinds keeps all its records. */
bool own_retention_applies(const struct partition *p)
{
    if (!p->config.has_retention) return false;
    if (!p->config.is_mirrored) return true;

    return p->mirror.state == MIRROR_COPYING && mirrored_keeps_start(p);
}
