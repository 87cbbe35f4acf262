#include "broker/tier/status.h"

#include "broker/partition/steps/tier.h"
#include "broker/tier/bucket.h"
#include "broker/tier/download.h"
#include "broker/tier/plan.h"

struct tier_status tier_status_of(const struct partition *p)
{
    const struct tier_upload *u = p->tier.upload;
    struct tier_status status = {.cause = ""};
    if (u == NULL || p->state != PARTITION_READY) return status;

    status.is_failing = u->cause != NULL;
    if (status.is_failing) status.cause = u->cause;
    status.is_uploading = plan_uploads(p);
    int64_t from = plan_upload_start(p), to = plan_upload_limit(p);
    if (!status.is_uploading || from >= to) return status;

    uint64_t now_ms = env_now_ms(p->host->env), since_ms = upload_lag_since_ms(&u->lag);
    status.lag_bytes = journal_bytes_between(p->journal, from, to);
    if (since_ms < now_ms) status.lag_ms = now_ms - since_ms;
    if (u->due_since_ms != 0) status.overdue_ms = now_ms - u->due_since_ms;
    return status;
}

const char *tier_rewind_fault(const struct partition *p)
{
    const struct tier_upload *u = p->tier.upload;
    if (u == NULL || p->state != PARTITION_READY || !partition_is_rewinding(p)) return NULL;
    if (partition_needs_download(p)) return "the download of the log has not ended";
    if (!partition_has_tail_in_bucket(p) && partition_access(p) == TIER_ACCESS_ALL) return NULL;
    if (u->cause != NULL) return u->cause;

    const struct tier_uploads *uploads = p->host->tier.uploads;
    if (uploads->bucket.is_missing) return "the cluster's sentinel object is missing";
    if (tier_bucket_is_behind(p->host)) return "another cluster may own the directory";
    return uploads->requests.is_down ? "requests to the object store fail" : NULL;
}

struct tier_comparison tier_comparison_of(const struct partition *p)
{
    const struct tier_upload *u = p->tier.upload;
    return u != NULL ? u->reconcile.comparison : (struct tier_comparison){0};
}

uint32_t tier_uncompared_count(const struct partition_host *host)
{
    if (host->tier.uploads == NULL) return 0;

    /* Only the owner can commit a verdict. */
    bool may_commit = !tier_bucket_is_behind(host);
    uint32_t count = 0;
    const struct tier_upload *u;
    TAILQ_FOREACH(u, &host->tier.uploads->all, link)
    {
        const struct partition *p = u->partition;
        bool will_commit = may_commit && p->tier.takeover != 0 && tier_download_loss(p) == NULL;
        count += u->reconcile.wants_trial || will_commit;
    }
    return count;
}

struct tier_shard_status tier_shard_status(const struct partition_host *host)
{
    const struct tier_uploads *uploads = host->tier.uploads;
    if (uploads == NULL) return (struct tier_shard_status){.cause = ""};

    const struct tier_bucket *bucket = &uploads->bucket;
    return (struct tier_shard_status){
        .is_marker_missing = bucket->is_missing,
        .is_foreign = bucket->is_foreign,
        .is_store_down = uploads->requests.is_down,
        .cause = bucket->is_missing || bucket->is_foreign ? bucket->cause : uploads->requests.cause,
        .failing_count = uploads->failing_count,
        .garbage_count = uploads->garbage_count,
    };
}
