#include "broker/tier/bucket.h"

#include <stdio.h>

#include "broker/partition/steps/tier_commit.h"
#include "common/base/check.h"

/* Only the existence of the marker counts, so that an operator can create it again. */
#define MARKER_TEXT "This directory belongs to a Jackdaw cluster. Do not change its objects.\n"
#define MARKER_MAX_BYTES 4096
#define VERIFIED_MS 60000

struct remote_dir tier_bucket_dir(const struct partition_host *host)
{
    CHECK(host->image->bucket_id != 0);
    return layout_cluster(host->image->cluster_id, host->image->bucket_id);
}

struct remote_dir tier_partition_dir(const struct partition *p)
{
    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    CHECK(topic != NULL);
    struct remote_dir cluster = tier_bucket_dir(p->host);
    struct remote_dir dir = layout_topic(&cluster, topic->id, topic->created_index);
    return layout_partition(&dir, p->key.partition);
}

bool tier_bucket_is_ready(struct partition_host *host)
{
    if (host->tier.uploads == NULL || host->image->bucket_id == 0) return false;

    struct tier_bucket *b = &host->tier.uploads->bucket;
    bool is_ready = b->verified_id == host->image->bucket_id;
    b->is_wanted |= !is_ready || env_now_ms(host->env) - b->verified_ms >= VERIFIED_MS;
    return is_ready;
}

static int put_marker(struct tier_request *r)
{
    const struct tier_bucket *b = (struct tier_bucket *)(void *)r;
    return store_put(&r->call, b->key.text, slice_of_text(MARKER_TEXT));
}

static int get_marker(struct tier_request *r)
{
    const struct tier_bucket *b = (struct tier_bucket *)(void *)r;
    struct writer text = writer_with(MARKER_MAX_BYTES);
    int rc = store_get(&r->call, b->key.text, MARKER_MAX_BYTES, &text);
    writer_close(&text);
    return rc == -ERR_LIMIT ? 0 : rc;
}

static int delete_marker(struct tier_request *r)
{
    const char *key = ((struct tier_bucket *)(void *)r)->key.text;
    return store_delete(&r->call, &key, 1);
}

/* Returns whether the request has succeeded. */
static bool note_result(struct partition_host *host, int rc)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    b->failure_count = rc == 0 ? 0 : b->failure_count + 1;
    if (rc != 0)
        b->retry_due_ms =
            env_now_ms(host->env) + tier_backoff_ms(host->tier.uploads, b->failure_count);
    return rc == 0;
}

static void on_put(struct tier_request *r, int rc)
{
    struct partition_host *host = r->owner;
    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (!note_result(host, rc) || host->image->bucket_id != 0 || host->is_stopping) return;

    b->is_proposed = true;
    tier_commit_bucket(host, b->own_id);
}

static void on_deleted(struct tier_request *r, int rc)
{
    struct partition_host *host = r->owner;
    /* After an error the marker stays: it is small, and the uploads must not wait for this. */
    MAYBE(rc != 0);
    host->tier.uploads->bucket.own_id = 0;
}

static void on_got(struct tier_request *r, int rc)
{
    struct partition_host *host = r->owner;
    struct tier_bucket *b = &host->tier.uploads->bucket;
    const char *url = store_url(host->options->tier.store);
    if (note_result(host, rc)) {
        if (b->is_missing) log_info(host->env, "found the marker %s in %s", b->key.text, url);
        b->verified_id = b->requested_id;
        b->verified_ms = env_now_ms(host->env);
        b->is_wanted = b->is_missing = false;
    }
    if (rc != -ERR_ABSENT || b->is_missing) return;

    b->verified_id = 0;
    b->is_missing = true;
    (void)snprintf(b->cause, sizeof b->cause, "%.200s has no object %s", url, b->key.text);
    log_error(host->env,
              "the cluster's marker is missing, so this broker uploads nothing: %s. All brokers "
              "need the same remote.log.storage.url, and a directory must be shared",
              b->cause);
}

static void start(struct partition_host *host, uint64_t id, int (*run)(struct tier_request *r),
                  void (*done)(struct tier_request *r, int rc))
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    struct remote_dir dir = layout_cluster(host->image->cluster_id, id);
    (void)snprintf(b->key.text, sizeof b->key.text, "%smarker", dir.text);
    b->requested_id = id;
    b->request.kind = run == put_marker ? TIER_WRITE : TIER_READ;
    tier_request_start(host, &b->request, host, run, done);
}

/* Shard 1 of each broker does this. */
static void maybe_create(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (b->is_proposed || host->image->cluster_id[0] == '\0') return;
    if (meta_feature_level(host->image, META_FEATURE_METADATA) < META_LEVEL_TIER) return;

    while (b->own_id == 0) env_random(host->env, &b->own_id, sizeof b->own_id);
    start(host, b->own_id, put_marker, on_put);
}

uint64_t tier_bucket_turn(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (b->request.is_active || host->is_stopping) return ENV_NEVER;
    if (b->retry_due_ms > env_now_ms(host->env)) return b->retry_due_ms;

    uint64_t id = host->image->bucket_id;
    bool is_first = host->env->actor == 1;
    if (id == 0) {
        if (is_first) maybe_create(host);
        return ENV_NEVER;
    }
    b->is_proposed = false;
    if (b->own_id == id) b->own_id = 0;
    /* Without another request, the store would count as down for ever. */
    const struct tier_requests *all = &host->tier.uploads->requests;
    bool probes = all->is_down && !all->is_write_failing && LIST_EMPTY(&all->active);
    if (b->is_wanted || probes || (is_first && b->verified_id != id)) {
        start(host, id, get_marker, on_got);
    } else if (b->own_id != 0) {
        start(host, b->own_id, delete_marker, on_deleted);
    }
    return ENV_NEVER;
}
