#include "broker/tier/bucket.h"

#include <inttypes.h>
#include <stdio.h>

#include "broker/partition/remote/cache.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/tier/generation.h"
#include "broker/tier/times.h"
#include "common/base/check.h"
#include "common/store/store_status.h"
#include "common/text/strbuf.h"
#include "journal/remote/backup.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/node/describe_tiers.h"

/* Only the existence of the sentinel counts, so that an operator can create it again. */
#define MARKER_TEXT "This directory belongs to a Jackdaw cluster. Do not change its objects.\n"
#define MARKER_MAX_BYTES 4096
#define INTERVAL_MIN_MS 1000u
#define INTERVAL_MAX_MS 60000u
#define WITNESS_MS 5000 /* A running broker with a witness has advanced after this time. */

/* Between two generations, and between two checks of a shard that writes. */
static uint64_t interval_ms(const struct partition_host *host)
{
    uint32_t ms = host->options->tier.backup_interval_ms;
    return ms < INTERVAL_MIN_MS ? INTERVAL_MIN_MS : ms < INTERVAL_MAX_MS ? ms : INTERVAL_MAX_MS;
}

static bool is_behind(const struct partition_host *host)
{
    return meta_generation_compare(host->tier.uploads->bucket.highest, host->image->generation) > 0;
}

bool tier_image_is_later(const struct partition_host *host, uint64_t since_ms)
{
    return host->confirmed_ms > since_ms;
}

static bool is_of_current_term(const struct meta_image *image)
{
    return image->generation.number != 0 && image->generation.term == image->term;
}

/* Rule 3. */
static bool may_be_copy(const struct partition_host *host)
{
    if (host->image->generation.number == 0 || is_of_current_term(host->image)) return false;
    return host->log_dirs != NULL && count_get(&host->log_dirs->is_witness) == 0;
}

bool tier_bucket_is_behind(const struct partition_host *host)
{
    return is_behind(host) || may_be_copy(host);
}

/* A check can find the generation of another broker before this one has applied it. */
static bool may_lag(const struct partition_host *host)
{
    const struct tier_bucket *b = &host->tier.uploads->bucket;
    return (b->is_owner || is_of_current_term(host->image)) &&
           b->highest.number == host->image->generation.number + 1 &&
           (b->doubt_ms == 0 || !tier_image_is_later(host, b->doubt_ms));
}

enum bucket_role tier_bucket_role(const struct partition_host *host)
{
    if (host->tier.uploads == NULL || host->image->bucket_id == 0) return BUCKET_UNKNOWN;
    if (is_behind(host) && !may_lag(host)) return BUCKET_BEHIND;
    if (may_be_copy(host)) return BUCKET_COPY;

    return host->tier.uploads->bucket.is_owner ? BUCKET_OWNER : BUCKET_UNKNOWN;
}

uint64_t tier_bucket_generation(const struct partition_host *host)
{
    if (is_behind(host)) return host->tier.uploads->bucket.highest.number;
    return host->image->generation.number;
}

int64_t tier_bucket_generation_age_ms(const struct partition_host *host)
{
    int64_t stored_ms = host->tier.uploads->bucket.highest_wall_ms, now_ms = tier_wall_ms(host);
    if (stored_ms <= 0) return 0;
    return now_ms > stored_ms ? now_ms - stored_ms : 1;
}

void tier_bucket_refresh(struct partition_host *host)
{
    if (host->image->bucket_id != 0) host->tier.uploads->bucket.refresh_ms = env_now_ms(host->env);
}

bool tier_bucket_is_refreshing(const struct partition_host *host)
{
    return host->tier.uploads->bucket.refresh_ms != 0;
}

struct remote_dir tier_bucket_dir(const struct partition_host *host)
{
    CHECK(host->image->bucket_id != 0);
    return layout_cluster(host->image->cluster_id, host->image->bucket_id);
}

struct remote_dir tier_key_dir(const struct partition_host *host, struct partition_key key)
{
    const struct meta_topic *topic = meta_topic_by_id(host->image, key.topic_id);
    CHECK(topic != NULL);
    struct remote_dir cluster = tier_bucket_dir(host);
    struct remote_dir dir = layout_topic(&cluster, topic->id, topic->created_index);
    return layout_partition(&dir, key.partition);
}

struct remote_dir tier_partition_dir(const struct partition *p)
{
    return tier_key_dir(p->host, p->key);
}

bool tier_bucket_is_ready(struct partition_host *host)
{
    if (host->tier.uploads == NULL || host->image->bucket_id == 0) return false;

    struct tier_bucket *b = &host->tier.uploads->bucket;
    bool is_ready = b->verified_id == host->image->bucket_id && b->is_owner && !is_behind(host);
    uint64_t age_ms = env_now_ms(host->env) - b->verified_ms;
    b->is_wanted |= !is_ready || age_ms >= interval_ms(host);
    return is_ready && age_ms < interval_ms(host) + INTERVAL_MAX_MS;
}

bool tier_bucket_is_readable(struct partition_host *host)
{
    if (tier_bucket_is_ready(host)) return true;

    return host->image->bucket_id != 0 &&
           host->tier.uploads->bucket.verified_id == host->image->bucket_id;
}

void tier_bucket_recheck(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    b->verified_id = b->pause_end_ms = 0;
    b->is_wanted = true;
}

static struct remote_key marker_of(const struct remote_dir *dir)
{
    struct remote_key key;
    (void)snprintf(key.text, sizeof key.text, "%smarker", dir->text);
    return key;
}

static int put_marker(struct tier_request *r)
{
    const struct tier_bucket *b = (struct tier_bucket *)(void *)r;
    return store_put(&r->call, b->key.text, slice_of_text(MARKER_TEXT));
}

int tier_bucket_read_marker(struct store_call *call, const struct remote_dir *dir)
{
    struct writer text = writer_with(MARKER_MAX_BYTES);
    int rc = store_get(call, marker_of(dir).text, MARKER_MAX_BYTES, &text);
    writer_close(&text);
    return rc == -ERR_LIMIT ? 0 : rc;
}

static int read_backup(struct tier_bucket *b, struct backup_name name)
{
    struct writer bytes = writer_with(BACKUP_MAX_BYTES);
    struct backup backup = {0};
    int rc = store_get(&b->request.call, backup_key_of(b->check.cluster.text, name).text,
                       BACKUP_MAX_BYTES, &bytes);
    if (rc == 0) rc = backup_decode(writer_slice(&bytes), &backup);
    if (rc == 0) later_settings_read_backup(&b->read, &backup.cluster);
    backup_close(&backup);
    writer_close(&bytes);
    return rc;
}

/* Rule 4. As in a restore, a damaged backup is skipped. */
static int read_later_settings(struct tier_bucket *b)
{
    struct backup_names names;
    int rc = backup_names_load(&b->request.call, b->check.cluster.text, &names);
    for (uint32_t i = 0; rc == 0 && i < names.count; i++) {
        rc = read_backup(b, names.items[i]);
        if (rc == 0 || rc == -ERR_DENIED || tier_request_is_temporary(rc)) break;
        rc = 0;
    }
    backup_names_close(&names);
    return rc;
}

static int check(struct tier_request *r)
{
    struct tier_bucket *b = (struct tier_bucket *)(void *)r;
    int rc = tier_bucket_read_marker(&r->call, &b->check.cluster);
    if (rc == 0) rc = generation_check_run(&b->check, r);
    if (rc != 0) return rc;

    uint64_t own = b->check.own.number, highest = b->check.highest.number;
    if (b->takeover != (highest > own ? highest : own)) b->takeover = 0;
    return b->takeover != 0 ? read_later_settings(b) : 0;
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
    /* After an error the sentinel stays: it is small, and the uploads must not wait for this. */
    MAYBE(rc != 0);
    host->tier.uploads->bucket.own_id = 0;
}

/* ---- Generations ---- */

/* Rule 4. */
static bool is_taking_over(const struct partition_host *host)
{
    return tier_bucket_is_behind(host) &&
           tier_bucket_generation(host) ==
               (uint64_t)cluster_config_number(host->image, REMOTE_TAKEOVER);
}

static bool keeps_bucket(const struct meta_image *image)
{
    struct config_value keep;
    cluster_config_value(image, cluster_config_find(slice_of_text(REMOTE_TAKEOVER_KEEP)), &keep);
    return strcmp(keep.text, "cluster") != 0;
}

struct later_settings *tier_bucket_later_settings(struct partition_host *host)
{
    if (host->tier.uploads == NULL) return NULL;

    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (b->later_generation == 0 || b->later_generation != tier_bucket_generation(host))
        return NULL;
    return is_taking_over(host) && keeps_bucket(host->image) ? &b->later : NULL;
}

static bool awaits_limits(struct partition_host *host)
{
    if (!is_taking_over(host) || !keeps_bucket(host->image)) return false;

    struct later_settings *later = tier_bucket_later_settings(host);
    return later == NULL || !later_settings_check(later, host->image);
}

/* Rules 2 to 4. */
static bool may_advance(const struct partition_host *host)
{
    const struct tier_bucket *b = &host->tier.uploads->bucket;
    if (is_taking_over(host)) return true;
    if (may_be_copy(host)) return false;

    return !is_behind(host) || meta_generation_compare(b->highest, b->file.highest) <= 0;
}

static uint64_t advance_due_ms(const struct partition_host *host)
{
    const struct tier_bucket *b = &host->tier.uploads->bucket;
    const struct meta_image *image = host->image;
    if (host->env->actor != 1 || b->proposed.number > image->generation.number) return ENV_NEVER;
    return image->generation.term != image->term || is_behind(host) ? 0 : b->advance_ms;
}

/* It follows a check at once. */
static void maybe_advance(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    const struct meta_image *image = host->image;
    if (advance_due_ms(host) > env_now_ms(host->env) || host->is_stopping) return;
    if (!may_advance(host)) return;
    b->awaits_limits = awaits_limits(host);
    if (b->awaits_limits) return;

    /* Otherwise a power failure after the commit would leave the cluster without a witness. */
    b->file.wants_witness = true;
    b->awaits_witness = count_get(&host->log_dirs->is_witness) == 0;
    if (b->awaits_witness) return;

    b->proposed =
        (struct meta_generation){.number = tier_bucket_generation(host) + 1, .term = image->term};
    env_random(host->env, &b->proposed.random, sizeof b->proposed.random);
    tier_commit_generation(host, b->proposed);
}

static void follow_image(struct partition_host *host)
{
    struct tier_uploads *uploads = host->tier.uploads;
    struct tier_bucket *b = &uploads->bucket;
    bool is_doubted = tier_bucket_is_behind(host);
    remote_cache_set_behind(host->tier.cache, is_doubted);
    if (!is_doubted || b->seen.number != host->image->generation.number) b->doubt_ms = 0;
    if (is_doubted && b->doubt_ms == 0) b->doubt_ms = env_now_ms(host->env);
    if (b->seen_term != host->image->term || b->is_taking_over != is_taking_over(host))
        b->pause_end_ms = 0;
    if (b->awaits_limits && !awaits_limits(host)) {
        b->awaits_limits = false;
        b->pause_end_ms = 0;
    }
    b->is_taking_over = is_taking_over(host);
    b->seen_term = host->image->term;
    if (b->advance_ms != 0 && b->seen.number == host->image->generation.number) return;

    b->seen = host->image->generation;
    b->pause_end_ms = 0;
    /* The first broker whose time has come advances it for all. */
    uint64_t most_ms = interval_ms(host);
    b->advance_ms = env_now_ms(host->env) + prng_range(&uploads->prng, most_ms * 3 / 4, most_ms);
    b->is_wanted |= b->proposed.number != 0 && meta_generation_compare(b->proposed, b->seen) == 0;
}

/* Shard 1 does this. A failed write costs only the witness of the next run. */
static void follow_file(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    /* That needs no check, so a node can be replaced during an outage of the store. */
    b->file.wants_witness |= b->is_owner || is_of_current_term(host->image);
    generation_file_update(host, &b->file);
    if (!b->file.has_tried_witness) return;

    count_set(&host->log_dirs->is_witness, 1);
    if (b->awaits_witness) b->pause_end_ms = 0;
    b->awaits_witness = false;
}

/* A broker whose files have moved waits for another one, which may still be starting. */
static uint64_t patience_ms(const struct partition_host *host)
{
    if (is_behind(host)) return 0;

    for (const struct meta_broker *x = host->image->brokers; x != NULL; x = x->hh.next) {
        if (x->fenced) return INTERVAL_MAX_MS;
    }
    return HASH_COUNT(host->image->brokers) > 1 ? WITNESS_MS : 0;
}

static void explain_foreign(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    struct strbuf cause = {.to = b->cause, .size = sizeof b->cause};
    const char *url = store_url(host->options->tier.store);
    if (is_behind(host))
        strbuf_printf(&cause,
                      "another cluster with the same ID has written generation %" PRIu64
                      " to %s in %.200s; one of the two was started from a copy of the other's "
                      "files",
                      b->highest.number, tier_bucket_dir(host).text, url);
    else
        strbuf_printf(&cause,
                      "its files were copied or moved, and no broker with the original files has "
                      "shown that this cluster owns %s in %.200s",
                      tier_bucket_dir(host).text, url);
}

static void report_foreign(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (b->doubt_ms == 0) {
        if (b->is_foreign) log_info(host->env, "this cluster owns its directory in the bucket now");
        b->is_foreign = false;
        return;
    }
    if (b->is_missing || b->check_count == 0 || may_advance(host)) return;
    if (!b->is_foreign && !tier_image_is_later(host, b->doubt_ms + patience_ms(host))) return;

    explain_foreign(host);
    if (!b->is_foreign)
        log_error(host->env, "this cluster writes and deletes nothing in the bucket: %s. %s",
                  b->cause, TIER_FOREIGN_ADVICE);
    b->is_foreign = true;
}

/* ---- Checks ---- */

static void on_verified(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    const struct meta_image *image = host->image;
    b->verified_id = b->requested_id;
    b->verified_ms = b->requested_ms;
    b->highest = b->check.highest;
    b->highest_wall_ms = b->check.highest_wall_ms;
    if (b->requested_ms >= b->refresh_ms) b->refresh_ms = 0;
    if (b->takeover != 0) {
        later_settings_close(&b->later);
        b->later = b->read;
        b->read = (struct later_settings){0};
        b->later_generation = b->takeover;
    }
    b->check_count++;
    b->is_owner |=
        is_of_current_term(image) && meta_generation_compare(b->highest, image->generation) == 0;
    b->is_wanted = b->check.own.number != image->generation.number;
    b->pause_end_ms = b->is_wanted ? 0 : env_now_ms(host->env) + interval_ms(host) / 4;
    maybe_advance(host);
}

static void on_checked(struct tier_request *r, int rc)
{
    struct partition_host *host = r->owner;
    struct tier_bucket *b = &host->tier.uploads->bucket;
    const char *url = store_url(host->options->tier.store);
    if (note_result(host, rc)) {
        if (b->is_missing)
            log_info(host->env, "found the sentinel object %s in %s", b->key.text, url);
        b->is_missing = false;
        on_verified(host);
    }
    if (rc != -ERR_ABSENT || b->is_missing) return;

    b->verified_id = 0;
    b->is_missing = true;
    const char *note = store_note(host->options->tier.store);
    strbuf_printf(&(struct strbuf){.to = b->cause, .size = sizeof b->cause},
                  "%.200s has no object %s%s%s", url, b->key.text, note[0] == '\0' ? "" : "; ",
                  note);
    log_error(
        host->env,
        "the cluster's sentinel object is missing, so this broker uploads nothing: %s. All brokers "
        "need the same remote.log.storage.url, and a directory must be shared",
        b->cause);
}

static void start(struct partition_host *host, uint64_t id, int (*run)(struct tier_request *r),
                  void (*done)(struct tier_request *r, int rc))
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    struct remote_dir dir = layout_cluster(host->image->cluster_id, id);
    b->key = marker_of(&dir);
    b->requested_id = id;
    b->requested_ms = env_now_ms(host->env);
    b->check = (struct generation_check){.cluster = dir,
                                         .own = host->image->generation,
                                         .may_write = is_of_current_term(host->image),
                                         .lists_again = !b->is_owner};
    b->takeover = (uint64_t)cluster_config_number(host->image, REMOTE_TAKEOVER);
    if (host->env->actor != 1 || b->takeover == b->later_generation || !keeps_bucket(host->image))
        b->takeover = 0;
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

/* Returns the time of the next check. */
static uint64_t check_due_ms(const struct partition_host *host)
{
    const struct tier_bucket *b = &host->tier.uploads->bucket;
    /* Without another request, the store would count as down for ever. */
    const struct tier_requests *all = &host->tier.uploads->requests;
    if (all->is_down && !all->is_write_failing && LIST_EMPTY(&all->active)) return 0;

    if (b->refresh_ms != 0) return 0;

    bool seeks_role = !b->is_owner && (host->env->actor == 1 || b->seen.number != 0);
    uint64_t due_ms = b->is_wanted || seeks_role ? 0 : advance_due_ms(host);
    return due_ms > b->pause_end_ms ? due_ms : b->pause_end_ms;
}

void tier_bucket_close(struct tier_bucket *b)
{
    later_settings_close(&b->read);
    later_settings_close(&b->later);
}

uint64_t tier_bucket_turn(struct partition_host *host, bool is_current)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    uint64_t id = host->image->bucket_id, now_ms = env_now_ms(host->env);
    bool is_first = host->env->actor == 1;
    if (host->is_stopping || (id != 0 && !is_current)) return ENV_NEVER;

    if (id != 0) follow_image(host);
    if (id != 0 && is_first) {
        follow_file(host);
        if (!b->file.is_loaded) return ENV_NEVER;
        report_foreign(host);
    }
    if (b->request.is_active) return ENV_NEVER;
    if (b->retry_due_ms > now_ms) return b->retry_due_ms;
    if (id == 0) {
        if (is_first) maybe_create(host);
        return ENV_NEVER;
    }
    b->is_proposed = false;
    if (b->own_id == id) b->own_id = 0;
    uint64_t due_ms = check_due_ms(host);
    if (due_ms <= now_ms) {
        start(host, id, check, on_checked);
    } else if (b->own_id != 0) {
        start(host, b->own_id, delete_marker, on_deleted);
    }
    return b->request.is_active ? ENV_NEVER : due_ms;
}
