#include "broker/tier/quarantine/leftovers.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/tier/bucket.h"
#include "broker/tier/inheritance.h"
#include "broker/tier/quarantine/directories.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/remote/load.h"
#include "proto/config/topic_configs.h"

#define GATHER_MS 1000             /* Deletions in this time share a listing. */
#define AGAIN_MS (10u * 60 * 1000) /* Until the listing that finds late uploads. */
#define INHERITED_MS 15000         /* Until the next one, while a directory is inherited. */
#define POLL_MS 250                /* While the bucket or the image is awaited. */
#define UPLOADS_MAX 64             /* Unfinished uploads that one request aborts. */
#define SEARCHES_PER_LIFETIME 8    /* Entries that expire close together share one. */

/* A topic whose final deletion this broker has applied. */
struct deletion {
    struct uuid id;
    uint64_t since_ms;
    int64_t takeover; /* REMOTE_TAKEOVER at that time. */
    UT_hash_handle hh;
};

/* The data of one search. An active request owns them. */
struct search {
    bool is_full;
    int64_t takeover;
    struct directories found;
    uint32_t next; /* Counts the topics, and then the partitions. */
    uint64_t listed_ms;
    void (*resume)(struct leftovers *l); /* It waits for rule 6; NULL: nothing does. */

    /* The directory that is being handled. */
    struct directory dir;
    struct remote_dir path;
    bool is_inherited;
    struct entry_clock clock;
    int64_t expires_in_ms; /* 0: it can be erased; -1: never. */
    bool has_new_last_copy;
    struct store_listing listing; /* Of the objects to erase. */
    uint32_t key_count;
    struct remote_key keys[STORE_DELETE_KEYS_MAX];
};

struct leftovers {
    struct partition_host *host;
    struct tier_request request;
    bool is_active;
    struct deletion *deletions; /* uthash */
    struct search *search;      /* NULL: none is running. */
    uint64_t due_ms;
    uint64_t full_due_ms;
    uint64_t partitions_due_ms; /* Of the next listing of the partitions of all topics. */
    int64_t searched_takeover;  /* REMOTE_TAKEOVER in the last full search; -1: none has ended. */
    uint64_t dropped_count;     /* Of log_dirs, in the last turn. */
    uint32_t failure_count;
    uint64_t retry_due_ms;
};

/* ---- In jobs ---- */

static struct search *search_of(const struct tier_request *r)
{
    return ((struct leftovers *)r->owner)->search;
}

static int run_list_topics(struct tier_request *r)
{
    return directories_list_topics(&r->call, &search_of(r)->found);
}

static int run_list_partitions(struct tier_request *r)
{
    return directories_list_partitions(&r->call, &search_of(r)->found);
}

static int run_label(struct tier_request *r)
{
    struct search *s = search_of(r);
    s->expires_in_ms = s->clock.deleted_lifetime_ms > 0 ? s->clock.deleted_lifetime_ms : 1;
    return kept_put_deleted(&r->call, &s->path, s->clock.latest_ms);
}

static int run_unlabel(struct tier_request *r)
{
    struct search *s = search_of(r);
    return kept_erase(&r->call, layout_deleted(s->path.text).text);
}

/* Raises s->expires_in_ms to that of the entry. One that cannot be read stays until it is dropped.
 */
static int judge(struct store_call *c, struct search *s, const struct kept_name *name,
                 bool *is_unclaimed)
{
    struct kept_entry entry;
    int rc = kept_load(c, name->key.text, &entry);
    int64_t left_ms = rc == 0 ? entry_expires_in_ms(&s->clock, &entry) : -1;
    if (name->is_dropped) left_ms = 0;
    if (s->expires_in_ms >= 0 && (left_ms < 0 || left_ms > s->expires_in_ms))
        s->expires_in_ms = left_ms;
    *is_unclaimed |= rc == 0 && entry.reason == KEPT_UNCLAIMED;
    kept_entry_close(&entry);
    return tier_request_is_temporary(rc) ? rc : 0;
}

static int run_judge_deleted(struct tier_request *r)
{
    struct search *s = search_of(r);
    bool is_unclaimed = false;
    s->expires_in_ms = 0;
    return judge(&r->call, s, directory_deletion(&s->found, s->dir), &is_unclaimed);
}

struct contents {
    const char *dir;
    bool has_objects;
    bool has_records; /* A restore can leave a directory that only lists objects of others. */
};

static void visit_content(void *contents, const struct store_entry *entry)
{
    struct contents *c = contents;
    c->has_objects = true;
    c->has_records |= strcmp(entry->key, layout_objects(c->dir, OBJECT_MANIFEST).text) != 0 &&
                      strcmp(entry->key, layout_objects(c->dir, OBJECT_PAGE).text) != 0;
}

/* Rule 1. Without a readable manifest, the entry only stands for the directory. */
static int put_unclaimed(struct store_call *c, struct search *s)
{
    struct contents contents = {.dir = s->path.text};
    struct store_listing listing = {.prefix = s->path.text, .is_shallow = true};
    int rc = 0;
    while (rc == 0 && !listing.is_complete) rc = store_list(c, &listing, visit_content, &contents);
    if (rc != 0) return rc;
    if (!contents.has_objects) {
        s->listing.is_complete = true; /* Rule 7. */
        return 0;
    }
    s->expires_in_ms = INHERITED_MS;
    if (s->is_inherited && !contents.has_records) return 0;

    struct kept_entry entry = {.reason = KEPT_UNCLAIMED,
                               .is_last_copy = contents.has_records,
                               .created_ms = s->clock.latest_ms};
    struct meta_tier summary;
    rc = remote_load_newest(c, s->path.text, &entry.manifest, &summary);
    struct object_id id = rc == 0 ? summary.manifest : (struct object_id){.nonce = 1};
    if (rc != 0) manifest_close(&entry.manifest);
    if (!tier_request_is_temporary(rc)) rc = kept_put(c, &s->path, id, &entry);
    s->has_new_last_copy = entry.is_last_copy;
    s->expires_in_ms = entry.is_last_copy ? -1 : s->clock.lifetime_ms;
    kept_entry_close(&entry);
    return rc;
}

static int run_judge_unclaimed(struct tier_request *r)
{
    struct search *s = search_of(r);
    struct kept_names names = directory_entries(&s->found, s->dir);
    bool has_entry = false;
    int rc = 0;
    s->expires_in_ms = 0;
    for (uint32_t i = 0; rc == 0 && i < names.count; i++)
        rc = judge(&r->call, s, &names.items[i], &has_entry);
    return rc != 0 || has_entry ? rc : put_unclaimed(&r->call, s);
}

static bool is_below(const char *key, const struct remote_dir *dir)
{
    return strncmp(key, dir->text, strlen(dir->text)) == 0;
}

static void visit_object(void *search, const struct store_entry *entry)
{
    struct search *s = search;
    if (s->key_count < STORE_DELETE_KEYS_MAX && is_below(entry->key, &s->path))
        (void)snprintf(s->keys[s->key_count++].text, STORE_KEY_SIZE, "%s", entry->key);
}

static int run_list_page(struct tier_request *r)
{
    struct search *s = search_of(r);
    struct store_listing listing = s->listing;
    s->key_count = 0;
    int rc = store_list(&r->call, &listing, visit_object, s);
    if (rc == 0) s->listing = listing;
    return rc;
}

struct unfinished {
    const struct remote_dir *dir;
    uint32_t count;
    struct store_upload uploads[UPLOADS_MAX];
};

static void visit_upload(void *unfinished, const struct store_upload *upload)
{
    struct unfinished *u = unfinished;
    if (u->count < UPLOADS_MAX && is_below(upload->key, u->dir)) u->uploads[u->count++] = *upload;
}

/* Returns whether more may be left. The right to list uploads is optional. */
static bool abort_uploads(struct store_call *c, const struct remote_dir *dir)
{
    struct unfinished *u = zeroed(sizeof *u);
    struct store_listing listing = {.prefix = dir->text};
    u->dir = dir;
    int rc = store_list_uploads(c, &listing, visit_upload, u);
    for (uint32_t i = 0; i < u->count && (rc == 0 || rc == -ERR_ABSENT); i++)
        rc = store_upload_abort(c, &u->uploads[i]);
    bool has_more = rc == -ERR_AGAIN || u->count == UPLOADS_MAX;
    free(u);
    return has_more;
}

/* The label of a deletion has the highest name of its topic, so it goes last. */
static int run_erase_page(struct tier_request *r)
{
    struct search *s = search_of(r);
    const char *keys[STORE_DELETE_KEYS_MAX];
    for (uint32_t i = 0; i < s->key_count; i++) keys[i] = s->keys[i].text;
    int rc = s->key_count > 0 ? store_delete(&r->call, keys, s->key_count) : 0;
    if (rc != 0 || !s->listing.is_complete || abort_uploads(&r->call, &s->path)) return rc;

    struct kept_names names = directory_entries(&s->found, s->dir);
    for (uint32_t i = 0; rc == 0 && i < names.count; i++)
        rc = kept_erase(&r->call, names.items[i].key.text);
    return rc;
}

/* ---- When to search ---- */

static void lower_due(const struct leftovers *l, uint64_t *due_ms, uint64_t delay_ms)
{
    uint32_t interval_ms = l->host->options->tier.sweep_interval_ms;
    uint64_t at_ms = env_now_ms(l->host->env) + (delay_ms < interval_ms ? delay_ms : interval_ms);
    if (at_ms < *due_ms) *due_ms = at_ms;
}

static void await_expiry(struct leftovers *l, int64_t left_ms)
{
    int64_t gap_ms = l->search->clock.lifetime_ms / SEARCHES_PER_LIFETIME;
    if (gap_ms < GATHER_MS || CANARY(deletion_erases_at_once)) gap_ms = GATHER_MS;
    if (left_ms > 0) lower_due(l, &l->full_due_ms, (uint64_t)(left_ms > gap_ms ? left_ms : gap_ms));
}

static struct deletion *find_deletion(const struct leftovers *l, struct uuid id)
{
    struct deletion *d;
    HASH_FIND(hh, l->deletions, &id, sizeof id, d);
    return d;
}

/* Rule 2. A broker may not know its role yet when it applies a deletion, and a restart applies old
 * ones again. */
static bool has_deleted(const struct leftovers *l, struct uuid id)
{
    const struct deletion *d = find_deletion(l, id);
    return d != NULL && d->takeover == cluster_config_number(l->host->image, REMOTE_TAKEOVER);
}

static void forget(struct leftovers *l, struct deletion *d)
{
    CHECK(l->deletions != NULL);
    HASH_DEL(l->deletions, d);
    free(d);
}

/* No late upload is expected any more. */
static void forget_old_deletions(struct leftovers *l)
{
    uint64_t age_ms = 2 * (uint64_t)l->host->options->tier.sweep_interval_ms + AGAIN_MS;
    while (l->deletions != NULL && l->deletions->since_ms + age_ms <= env_now_ms(l->host->env))
        forget(l, l->deletions);
}

/* ---- A search ---- */

static void end_search(struct leftovers *l)
{
    if (l->search != NULL) directories_close(&l->search->found);
    free(l->search);
    l->search = NULL;
}

/* Returns whether the search continues after a request. */
static bool continues(struct leftovers *l, int rc)
{
    if (rc == 0 && !l->host->is_stopping && tier_bucket_is_ready(l->host)) return true;

    if (rc != 0) l->host->tier.counters.delete_errors++;
    l->retry_due_ms = env_now_ms(l->host->env) + GATHER_MS +
                      tier_backoff_ms(l->host->tier.uploads, ++l->failure_count);
    l->due_ms = 0;
    if (l->search->is_full) l->full_due_ms = l->partitions_due_ms = 0;
    end_search(l);
    return false;
}

static void start(struct leftovers *l, int (*run)(struct tier_request *r),
                  void (*done)(struct tier_request *r, int rc))
{
    l->search->clock = entry_clock_of(l->host);
    tier_request_start(l->host, &l->request, l, run, done);
}

/* Rule 6. */
static void await_image(struct leftovers *l, void (*resume)(struct leftovers *l))
{
    l->search->listed_ms = env_now_ms(l->host->env);
    l->search->resume = resume;
}

/* Rule 5. The directory's index may be of other metadata, so any topic may have been restored from
 * it. */
static bool may_be_inherited(const struct leftovers *l)
{
    return inheritance_find(l->host->image, l->search->path.text, 0, INHERITANCE_ANY_PARTITION) !=
           NULL;
}

static void handle_next(struct leftovers *l);
static void on_page_listed(struct tier_request *r, int rc);

static void on_page_erased(struct tier_request *r, int rc)
{
    struct leftovers *l = r->owner;
    if (!continues(l, rc)) return;

    l->host->tier.counters.deleted_objects += l->search->key_count;
    if (l->search->listing.is_complete)
        handle_next(l);
    else
        start(l, run_list_page, on_page_listed);
}

static void erase_page(struct leftovers *l)
{
    const struct search *s = l->search;
    const struct meta_image *image = l->host->image;
    bool is_inherited = may_be_inherited(l);
    if (is_inherited) lower_due(l, &l->full_due_ms, INHERITED_MS);
    if (is_inherited || directory_is_claimed(image, s->dir))
        handle_next(l);
    else
        start(l, run_erase_page, on_page_erased);
}

/* A topic that exists can claim a partition's directory again, and upload into it. */
static void on_page_listed(struct tier_request *r, int rc)
{
    struct leftovers *l = r->owner;
    if (!continues(l, rc)) return;

    if (meta_topic_by_id(l->host->image, l->search->dir.topic_id) != NULL)
        await_image(l, erase_page);
    else
        erase_page(l);
}

static void on_judged(struct tier_request *r, int rc)
{
    struct leftovers *l = r->owner;
    if (!continues(l, rc)) return;

    struct search *s = l->search;
    if (s->has_new_last_copy)
        log_warn(l->host->env,
                 "the bucket has objects of a partition that the metadata lack, in %s; they are in "
                 "the quarantine, see `jackdaw quarantine list`",
                 s->path.text);
    if (s->expires_in_ms != 0) {
        await_expiry(l, s->expires_in_ms);
        handle_next(l);
    } else if (s->listing.is_complete) {
        on_page_listed(r, 0);
    } else {
        start(l, run_list_page, on_page_listed);
    }
}

static void on_unlabelled(struct tier_request *r, int rc)
{
    struct leftovers *l = r->owner;
    if (!continues(l, rc)) return;

    log_info(l->host->env, "the objects in %s stay, although another cluster has deleted the topic",
             l->search->path.text);
    handle_next(l);
}

/* Returns whether it has started a request for s->dir. */
static bool maybe_handle(struct leftovers *l)
{
    struct search *s = l->search;
    bool is_claimed = directory_is_claimed(l->host->image, s->dir);
    bool is_deleted = has_deleted(l, s->dir.topic_id);
    bool has_label = directory_deletion(&s->found, s->dir) != NULL;
    if (s->dir.partition != WHOLE_TOPIC) {
        if (is_claimed || is_deleted) return false;
        s->is_inherited = may_be_inherited(l);
        start(l, run_judge_unclaimed, on_judged);
    } else if (!has_label) {
        if (!is_claimed && is_deleted) start(l, run_label, on_judged);
    } else if (s->is_full && is_claimed) {
        start(l, run_unlabel, on_unlabelled);
    } else if (s->is_full) {
        start(l, run_judge_deleted, on_judged);
    }
    return l->request.is_active;
}

static void handle_next(struct leftovers *l)
{
    struct search *s = l->search;
    const struct directory_list *topics = &s->found.topics, *partitions = &s->found.partitions;
    while (s->next < topics->count + partitions->count) {
        uint32_t i = s->next++;
        s->dir = i < topics->count ? topics->items[i] : partitions->items[i - topics->count];
        s->path = bucket_directory_path(&s->found.cluster, s->dir);
        s->has_new_last_copy = false;
        s->listing = (struct store_listing){.prefix = s->path.text};
        s->key_count = 0;
        if (maybe_handle(l)) return;
    }
    if (s->is_full) l->searched_takeover = s->takeover;
    l->failure_count = 0;
    forget_old_deletions(l);
    end_search(l);
}

static void on_partitions_listed(struct tier_request *r, int rc)
{
    struct leftovers *l = r->owner;
    if (!continues(l, rc)) return;

    if (l->search->found.unlisted.count > 0)
        start(l, run_list_partitions, on_partitions_listed);
    else
        await_image(l, handle_next);
}

/* Only a takeover or a recovery of the quorum can lose a partition of a topic that stays. */
static bool lists_all_partitions(struct leftovers *l)
{
    const struct search *s = l->search;
    if (s->takeover == 0 && meta_last_recovery(l->host->image) == NULL) return false;
    if (s->takeover == l->searched_takeover && env_now_ms(l->host->env) < l->partitions_due_ms)
        return false;

    l->partitions_due_ms = ENV_NEVER;
    lower_due(l, &l->partitions_due_ms, ENV_NEVER);
    return true;
}

static void on_topics_listed(struct tier_request *r, int rc)
{
    struct leftovers *l = r->owner;
    if (!continues(l, rc)) return;

    if (l->search->is_full) {
        directories_choose(&l->search->found, l->host->image, lists_all_partitions(l));
        directories_add_unfinished(&l->search->found);
        on_partitions_listed(r, 0);
    } else {
        handle_next(l);
    }
}

static void start_search(struct leftovers *l, bool is_full)
{
    struct search *s = l->search = zeroed(sizeof *s);
    s->is_full = is_full;
    s->takeover = cluster_config_number(l->host->image, REMOTE_TAKEOVER);
    s->found.cluster = tier_bucket_dir(l->host);
    l->due_ms = ENV_NEVER;
    if (is_full) {
        l->full_due_ms = ENV_NEVER;
        lower_due(l, &l->full_due_ms, ENV_NEVER);
    }
    for (const struct deletion *d = l->deletions; d != NULL; d = d->hh.next) {
        if (d->since_ms + AGAIN_MS > env_now_ms(l->host->env)) lower_due(l, &l->due_ms, AGAIN_MS);
    }
    start(l, run_list_topics, on_topics_listed);
}

bool leftovers_are_unknown(const struct leftovers *l)
{
    return l->is_active &&
           l->searched_takeover != cluster_config_number(l->host->image, REMOTE_TAKEOVER);
}

static uint64_t maybe_resume(struct leftovers *l)
{
    struct search *s = l->search;
    void (*resume)(struct leftovers *) = s->resume;
    if (resume == NULL) return ENV_NEVER;

    if (tier_image_is_later(l->host, s->listed_ms)) {
        s->resume = NULL;
        if (continues(l, 0)) resume(l);
    }
    return env_now_ms(l->host->env) + POLL_MS;
}

uint64_t leftovers_turn(struct leftovers *l)
{
    if (l->search != NULL) return maybe_resume(l);

    uint64_t now_ms = env_now_ms(l->host->env);
    uint64_t dropped_count = count_get(&l->host->log_dirs->dropped);
    if (dropped_count != l->dropped_count) l->full_due_ms = l->partitions_due_ms = 0;
    l->dropped_count = dropped_count;
    if (leftovers_are_unknown(l)) l->full_due_ms = 0;

    uint64_t full_ms = l->is_active ? l->full_due_ms : ENV_NEVER;
    uint64_t due_ms = full_ms < l->due_ms ? full_ms : l->due_ms;
    if (due_ms < l->retry_due_ms) due_ms = l->retry_due_ms;
    if (due_ms > now_ms) return due_ms;
    if (!tier_bucket_is_ready(l->host)) return now_ms + POLL_MS;

    start_search(l, full_ms <= now_ms);
    return ENV_NEVER;
}

void leftovers_set_active(struct leftovers *l, bool is_active)
{
    if (is_active && !l->is_active) l->searched_takeover = -1;
    l->is_active = is_active;
}

void leftovers_on_deleted(struct leftovers *l, struct uuid topic_id)
{
    enum bucket_role role = tier_bucket_role(l->host);
    if (role == BUCKET_COPY || role == BUCKET_BEHIND) return; /* Rule 2. */
    if (find_deletion(l, topic_id) != NULL) return;

    struct deletion *d = zeroed(sizeof *d);
    d->id = topic_id;
    d->since_ms = env_now_ms(l->host->env);
    d->takeover = cluster_config_number(l->host->image, REMOTE_TAKEOVER);
    HASH_ADD(hh, l->deletions, id, sizeof d->id, d);
    lower_due(l, &l->due_ms, l->is_active ? GATHER_MS : AGAIN_MS);
}

struct leftovers *leftovers_open(struct partition_host *host)
{
    struct leftovers *l = zeroed(sizeof *l);
    l->host = host;
    l->due_ms = l->full_due_ms = ENV_NEVER;
    return l;
}

void leftovers_close(struct leftovers *l)
{
    while (l->deletions != NULL) forget(l, l->deletions);
    end_search(l);
    free(l);
}
