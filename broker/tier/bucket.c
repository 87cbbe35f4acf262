#include "broker/tier/bucket.h"

#include <inttypes.h>
#include <stdio.h>

#include "broker/partition/remote/cache.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/tier/generation.h"
#include "common/base/canary.h"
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
#define CONTACT_MS                                                                \
    2000 /* After heartbeats for this long, the image has all that was committed. \
          */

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

bool tier_bucket_is_behind(const struct partition_host *host)
{
    return is_behind(host);
}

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

    if (b->takeover != b->check.highest.number ||
        meta_generation_compare(b->check.highest, b->check.own) <= 0)
        b->takeover = 0;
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

static bool is_given_up(const struct partition_host *host)
{
    return is_behind(host) && host->tier.uploads->bucket.highest.number ==
                                  (uint64_t)cluster_config_number(host->image, REMOTE_TAKEOVER);
}

struct later_settings *tier_bucket_later_settings(struct partition_host *host)
{
    if (host->tier.uploads == NULL) return NULL;

    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (b->later_generation == 0 || b->later_generation != b->highest.number) return NULL;
    return is_given_up(host) ? &b->later : NULL;
}

/* Rule 4. */
static bool awaits_limits(struct partition_host *host)
{
    struct later_settings *later = tier_bucket_later_settings(host);
    return is_given_up(host) && (later == NULL || !later_settings_check(later, host->image));
}

/* Returns whether the bucket's generation is this cluster's, or the operator has given it up. */
static bool may_advance(const struct partition_host *host)
{
    const struct tier_bucket *b = &host->tier.uploads->bucket;
    return !is_behind(host) || meta_generation_compare(b->highest, b->file.highest) <= 0 ||
           is_given_up(host);
}

/* Returns whether all brokers have registered in this term, and have run on the same files since
 * the image's generation. Then none is left to another cluster. One broker is no proof: it may have
 * been started with the controllers of a copy. Nor is a restart: the run before it may have been
 * the first one of a copy. */
static bool have_original_files(const struct partition_host *host)
{
    const struct meta_image *image = host->image;
    if (CANARY(restart_ends_copy_wait)) {
        const struct meta_broker *self = meta_broker_find(image, host->options->id);
        return self != NULL && self->intact_since < self->epoch && self->reboot_epoch < self->epoch;
    }
    int64_t term_index = 0, later_index = INT64_MAX;
    for (uint32_t i = image->term_count; i > 0; i--) {
        const struct meta_term *t = &image->terms[i - 1];
        if (t->term <= image->generation.term) break;
        later_index = (int64_t)t->first_index;
        if (t->term == image->term) term_index = later_index;
    }
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        int64_t since = b->reboot_epoch > b->intact_since ? b->reboot_epoch : b->intact_since;
        if (b->epoch < term_index || since >= b->epoch || since >= later_index) return false;
    }
    return image->brokers != NULL; /* This one may have been removed while it was fenced. */
}

/* Rule 3. */
static bool waits_for_original(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (b->is_owner || b->highest.number == 0 || is_given_up(host)) return false;
    if (have_original_files(host)) return false;

    if (b->wait_end_ms == 0) {
        b->wait_end_ms = env_now_ms(host->env) + 2 * interval_ms(host);
        log_info(host->env,
                 "uploads wait for up to %" PRIu64 " s, in case this cluster is a copy of one "
                 "that still runs",
                 2 * interval_ms(host) / 1000);
    }
    return b->verified_ms < b->wait_end_ms;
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
    if (!may_advance(host) || waits_for_original(host)) return;
    b->awaits_limits = awaits_limits(host);
    if (b->awaits_limits) return;

    uint64_t number = is_behind(host) ? b->highest.number : image->generation.number;
    b->proposed = (struct meta_generation){.number = number + 1, .term = image->term};
    env_random(host->env, &b->proposed.random, sizeof b->proposed.random);
    tier_commit_generation(host, b->proposed);
}

static void follow_image(struct partition_host *host)
{
    struct tier_uploads *uploads = host->tier.uploads;
    struct tier_bucket *b = &uploads->bucket;
    remote_cache_set_behind(host->tier.cache, is_behind(host));
    if (b->seen_term != host->image->term || b->is_given_up != is_given_up(host))
        b->pause_end_ms = 0;
    if (b->wait_end_ms != 0 && !b->is_owner && have_original_files(host))
        b->wait_end_ms = b->pause_end_ms = 0;
    if (b->awaits_limits && !awaits_limits(host)) {
        b->awaits_limits = false;
        b->pause_end_ms = 0;
    }
    b->is_given_up = is_given_up(host);
    b->seen_term = host->image->term;
    if (b->advance_ms != 0 && b->seen.number == host->image->generation.number) return;

    b->seen = host->image->generation;
    b->behind_ms = b->pause_end_ms = 0;
    /* The first broker whose time has come advances it for all. */
    uint64_t most_ms = interval_ms(host);
    b->advance_ms = env_now_ms(host->env) + prng_range(&uploads->prng, most_ms * 3 / 4, most_ms);
    b->is_wanted |= b->proposed.number != 0 && meta_generation_compare(b->proposed, b->seen) == 0;
}

static void report_foreign(struct partition_host *host)
{
    struct tier_bucket *b = &host->tier.uploads->bucket;
    if (!is_behind(host)) {
        if (b->is_foreign) log_info(host->env, "this cluster owns its directory in the bucket now");
        b->is_foreign = false;
        b->behind_ms = 0;
        return;
    }
    if (b->behind_ms == 0) b->behind_ms = env_now_ms(host->env);
    if (b->is_missing || host->session_ms < b->behind_ms + CONTACT_MS || may_advance(host)) return;

    (void)snprintf(b->cause, sizeof b->cause,
                   "another cluster with the same ID has written generation %" PRIu64
                   " to %s in %.200s; one of the two was started from a copy of the other's files",
                   b->highest.number, tier_bucket_dir(host).text,
                   store_url(host->options->tier.store));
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
    if (b->takeover != 0) {
        later_settings_close(&b->later);
        b->later = b->read;
        b->read = (struct later_settings){0};
        b->later_generation = b->takeover;
    }
    b->check_count++;
    b->is_owner |= image->generation.term == image->term &&
                   meta_generation_compare(b->highest, image->generation) == 0;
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
    b->check = (struct generation_check){dir, host->image->generation, !b->is_owner, {0}};
    b->takeover = (uint64_t)cluster_config_number(host->image, REMOTE_TAKEOVER);
    if (host->env->actor != 1 || b->takeover == b->later_generation) b->takeover = 0;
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

    bool is_due = b->is_wanted || (host->env->actor == 1 && !b->is_owner);
    uint64_t due_ms = is_due ? 0 : advance_due_ms(host);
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
        generation_file_update(host, &b->file);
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
