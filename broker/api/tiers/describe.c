/* DescribeTiers: every shard lists the objects and uploads of the partitions that it leads. */
#include <stdio.h>

#include "broker/api/coordinated.h"
#include "broker/api/handlers.h"
#include "broker/api/tiers/store_check.h"
#include "broker/coordinator/types.h"
#include "broker/metrics/tiers.h"
#include "broker/partition/remote/locate.h"
#include "broker/partition/steps/tier.h"
#include "broker/tier/backups.h"
#include "broker/tier/bucket.h"
#include "broker/tier/download.h"
#include "broker/tier/recovery/reconcile.h"
#include "broker/tier/recovery/verify.h"
#include "broker/tier/status.h"
#include "proto/config/config.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/node/describe_tiers.h"

/* Returns the text without the values of config.providers; absent if it is empty. */
static struct slice shown(struct shard *s, const char *text)
{
    if (text[0] == '\0') return (struct slice){0};

    char *masked = arena_take(&s->scratch, STORE_CAUSE_SIZE, 1);
    if (masked == NULL) return slice_of_text("");
    return slice_of_text(
        masks_text(config_masks(s->options->config), text, masked, STORE_CAUSE_SIZE));
}

/* An upload counts as failed only after its retries. The shard's cause may name another topic. */
static struct slice fault_of(struct shard *s, const struct tier_status *status)
{
    if (status->is_failing) return shown(s, status->cause);
    if (status->overdue_ms == 0) return (struct slice){0};

    struct tier_shard_status shard = tier_shard_status(&s->host);
    if (shard.is_marker_missing)
        return slice_of_text("the cluster's sentinel object is missing in the bucket");
    if (shard.is_foreign)
        return slice_of_text("the cluster does not own its directory in the bucket");
    return shard.is_store_down ? slice_of_text("requests to the object store fail")
                               : (struct slice){0};
}

static void add_missing(struct shard *s, const struct tier_missing *missing,
                        struct tier_partition *row)
{
    if (missing == NULL) return;

    row->missing_offsets = missing->offset_count;
    row->missing_end_offset = missing->end;
    row->missing_cause = shown(s, missing->cause);
}

static void add_partition(struct shard *s, const struct partition *p, bool only_problems,
                          struct writer *out)
{
    if (p == NULL || !partition_leads(p)) return;

    struct tier_status status = tier_status_of(p);
    struct tier_comparison other = tier_comparison_of(p);
    bool differs = other.other_end > 0 || other.is_manifest_lost || other.is_last_corrupt;
    if (p->tier.committed == NULL && !status.is_uploading && !differs) return;
    struct slice fault = fault_of(s, &status);
    const struct tier_missing *missing = tier_verify_missing(p);
    if (missing == NULL) missing = tier_download_loss(p);
    bool has_problem =
        fault.data != NULL || missing != NULL || status.overdue_ms >= TIER_OVERDUE_MS;
    if (only_problems && !has_problem && !partition_needs_download(p)) return;

    int64_t start = partition_log_start(p);
    struct meta_tier t = p->tier.committed != NULL
                             ? *p->tier.committed
                             : meta_tier_empty(start, -1, p->config.is_compacted);
    /* After remote.log.delete.on.disable, only the record is left. */
    if (t.is_copy && t.object_count == 0 && !status.is_uploading && !status.is_failing && !differs)
        return;

    int64_t local_start = journal_start(p->journal);
    struct tier_partition row = {
        .topic = slice_of_text(p->topic),
        .partition = p->key.partition,
        .is_copy = t.is_copy,
        .is_uploading = status.is_uploading,
        .needs_download = t.needs_download,
        .start_offset = start,
        .local_start_offset = local_start > start ? local_start : start,
        .remote_end_offset = t.end,
        .end_offset = p->replica.high_watermark,
        .local_bytes = (int64_t)journal_size_bytes(p->journal),
        .remote_bytes = (int64_t)t.bytes,
        .inherited_bytes = (int64_t)t.inherited_bytes,
        .object_count = (int64_t)t.object_count,
        .lag_bytes = (int64_t)status.lag_bytes,
        .lag_ms = (int64_t)status.lag_ms,
        .overdue_ms = (int64_t)status.overdue_ms,
        .fault = fault,
        .other_start = other.other_start,
        .other_end = other.other_end,
        .common_end = other.common_end,
        .would_adopt = other.would_adopt,
        .is_manifest_lost = other.is_manifest_lost,
        .other_missing = other.other_missing,
        .is_last_corrupt = other.is_last_corrupt,
    };
    add_missing(s, missing, &row);
    write_bytes(out, &row, sizeof row);
}

static int by_name(const void *a, const void *b)
{
    return slice_compare(((const struct tier_topic *)a)->name,
                         ((const struct tier_topic *)b)->name);
}

static void list_partitions(struct shard *s, const struct describe_tiers_request *q,
                            struct writer *out)
{
    if (q->topics.count < 0) {
        for (const struct partition *p = s->partitions; p != NULL; p = p->hh.next)
            add_partition(s, p, q->only_problems, out);
    }
    /* A name that is repeated must not repeat the work. */
    struct tier_topic *names = q->topics.items;
    if (q->topics.count > 1) qsort(names, (size_t)q->topics.count, sizeof *names, by_name);
    for (int32_t i = 0; i < q->topics.count; i++) {
        if (i > 0 && by_name(&names[i - 1], &names[i]) == 0) continue;
        const struct meta_topic *t = meta_topic_by_name(&s->image, names[i].name);
        for (uint32_t k = 0; t != NULL && k < t->partition_count; k++)
            add_partition(s, shard_partition(s, t->id, (int32_t)k), q->only_problems, out);
    }
}

/* The count is 0 again when the damage is gone, so that `doctor` does not advise a needless trim.
 */
static int64_t corrupt_reads_of(const struct shard *s)
{
    int64_t count = (int64_t)s->host.tier.counters.corrupt_reads;
    for (const struct partition *p = s->partitions; count > 0 && p != NULL; p = p->hh.next) {
        if (p->state != PARTITION_READY) continue;
        if (remote_has_damage(p) || partition_needs_download(p)) return count;
        if (tier_status_of(p).is_failing && p->tier.committed != NULL &&
            p->tier.committed->inherited_bytes > 0)
            return count;
    }
    return 0;
}

/* A leader compares only when its log is open, and it has taken its role. */
static int64_t count_uncompared(const struct shard *s)
{
    int64_t count = tier_uncompared_count(&s->host);
    count += tier_bucket_is_refreshing(&s->host) + backups_is_searching(&s->host);
    for (const struct partition *p = s->partitions; p != NULL; p = p->hh.next) {
        if (p->state == PARTITION_READY && partition_leads(p)) continue;
        const struct meta_partition *state =
            meta_partition_find(&s->image, p->key.topic_id, p->key.partition);
        count += state != NULL && state->leader == s->options->id;
    }
    return count;
}

static struct tier_shard_state state_of(struct shard *s)
{
    struct tier_shard_status status = tier_shard_status(&s->host);
    return (struct tier_shard_state){
        .is_store_down = status.is_store_down,
        .is_marker_missing = status.is_marker_missing,
        .is_foreign = status.is_foreign,
        .fault = shown(s, status.cause),
        .corrupt_reads = corrupt_reads_of(s),
        .backup_age_ms = tier_backup_age_ms(&s->host),
        .backup_overdue_ms = (int64_t)backups_overdue_ms(&s->host),
        .is_backup_pending = backups_is_pending(&s->host),
        .unverified_count = tier_verify_pending_count(&s->host),
        .role = (int8_t)tier_bucket_role(&s->host),
        .generation = (int64_t)tier_bucket_generation(&s->host),
        .generation_age_ms = tier_bucket_generation_age_ms(&s->host),
        .uncompared_count = count_uncompared(s),
    };
}

struct store_facts {
    struct tier_store store;
    struct remote_dir dir;
    struct tier_operation operations[STORE_VERB_COUNT];
};

static struct tier_store *describe_store(struct shard *s, struct store_facts *f)
{
    struct store_counters counters;
    store_counters(s->options->tier.store, &counters);
    for (uint32_t i = 0; i < STORE_VERB_COUNT; i++)
        f->operations[i] =
            (struct tier_operation){slice_of_text(TIER_OPERATIONS[i]),
                                    (int64_t)counters.requests[i], (int64_t)counters.errors[i]};
    f->store = (struct tier_store){.url = shown(s, store_url(s->options->tier.store)),
                                   .operations = {f->operations, STORE_VERB_COUNT}};
    f->store.omits_users =
        s->image.security.users != NULL && s->options->tier.backup_secret[0] == '\0';
    if (s->image.bucket_id != 0) {
        f->dir = tier_bucket_dir(&s->host);
        f->store.directory = slice_of_text(f->dir.text);
    }
    return &f->store;
}

static bool has_store(const struct meta_image *image)
{
    const struct meta_broker *b = image->brokers;
    while (b != NULL && !b->has_store) b = b->hh.next;
    return b != NULL;
}

static void respond(struct shard *s, struct coordinator_request *req)
{
    struct describe_tiers_request q;
    s->scratch.used = 0;
    if (kafka_decode(req->api->request, req->version, req->body, &s->scratch, &q) != 0) return;

    for (struct partition *p = s->partitions; q.verify_objects && p != NULL; p = p->hh.next)
        tier_verify_all(p);
    if (q.compare && s->options->tier.store != NULL) {
        tier_bucket_refresh(&s->host);
        tier_compare_all(&s->host);
    }

    struct writer rows = writer_with(s->scratch.size), out = writer_with(s->scratch.size);
    struct tier_shard shard = {0};
    struct tier_shard_state state;
    struct store_facts facts;
    struct describe_tiers_response response = {
        .has_store = s->options->tier.store != NULL || has_store(&s->image), .shards = {&shard, 1}};
    if (s->options->tier.store != NULL) list_partitions(s, &q, &rows);
    if (s->options->tier.store != NULL && q.include_store) {
        state = state_of(s);
        shard.status = &state;
        response.store = describe_store(s, &facts);
    }
    void *partitions = rows.base;
    if (writer_ok(&rows))
        shard.partitions = (struct tier_partition_array){
            partitions, (int32_t)(rows.size / sizeof(struct tier_partition))};
    else
        response.error_code = KAFKA_MESSAGE_TOO_LARGE;
    if (kafka_encode(req->api->response, req->version, &response, &out) == 0 && writer_ok(&out))
        req->response = buf_of(writer_slice(&out));
    writer_close(&out);
    writer_close(&rows);
}

static void start_here(struct shard *s, struct coordinator_request *req)
{
    respond(s, req);
    coordinated_on_back(s, req);
}

/* conn -> every shard */
void describe_tiers_on_post(struct shard *s, struct post *post)
{
    coordinated_respond_to_post(s, post, respond);
}

bool handle_describe_tiers(struct shard *s, struct request *r, struct slice body)
{
    static const struct coordinated_service service = {
        .topic = "",
        .request_size = sizeof(struct coordinator_request),
        .post_kind = POST_TIER_STATUS,
        .start = start_here,
    };
    struct describe_tiers_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    if (!q.check_store) {
        const struct coordinated_scope scope = {
            .is_all_shards = true,
            .joined = JOINED_LIST_WITH_ERROR(describe_tiers_response, shards, tier_shard)};
        coordinated_start(s, r, body, &service, &scope);
    } else if (s->options->tier.store != NULL && s->image.bucket_id != 0 && r->conn != NULL) {
        store_check_start(s, r);
    } else {
        request_answer(s, r, &(struct describe_tiers_response){.has_store = has_store(&s->image)});
    }
    return true;
}
