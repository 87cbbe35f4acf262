#include "broker/validation/cache.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/node/call_registry.h"
#include "schemas/base/json_tree.h"
#include "schemas/resolved.h"

#define JOB_KIND 0x56530000u
#define CACHE_MAX_BYTES (32u << 20)
#define AWAITED_MAX 256
#define REQUEST_GAP_MS 4 /* Between requests for batches, ... */
#define REQUEST_BURST 64 /* ... after this many. */
#define RENEWAL_GAP_MS 10
#define RETRY_MS 20
#define QUIET_MS 500 /* After a lost connection, or each waiting entry would open another one. */
#define UNUSED_MAX_MS 3600000
#define TARGET_MAX_BYTES 1024

struct cache_entry {
    struct broker_call call;
    struct job job; /* Reads `body` into `read`. */
    struct schema_cache *cache;
    struct schema_key key;
    struct known_schema *known; /* In the current table; NULL: there is no answer yet. */
    uint64_t stored;            /* The sequence number at that time. */
    uint64_t used_ms;           /* When a use was last noticed; 0: never. */
    struct timer timer;
    bool is_scheduled; /* The timer has a place in the series of renewals. */
    /* A request lasts until its response is read. */
    bool is_asking;
    bool is_awaited;
    bool needs_text;
    bool is_unanswered; /* The last attempt was sent. */
    uint64_t until_ms;
    uint64_t asked;
    struct buf *body;
    struct known_schema *read;
    UT_hash_handle hh;
};

static uint64_t now_of(const struct schema_cache *c)
{
    return env_now_ms(c->calls->env);
}

/* The metadata may lack a new topic. This broker's handler then asks the controllers. */
static int32_t registry_broker(const struct schema_cache *c)
{
    const struct meta_topic *t = meta_topic_by_name(c->calls->image, slice_of_text(SCHEMAS_TOPIC));
    return t != NULL && t->partition_count > 0 ? t->partitions[0].leader : c->host->options->id;
}

/* ---- Tables ---- */

struct schema_table *schema_cache_hold(struct schema_cache *c)
{
    if (!c->host->options->has_registry) return NULL;

    c->table->refs++;
    return c->table;
}

void schema_cache_release(struct schema_cache *c, struct schema_table *table)
{
    if (table == NULL || --table->refs > 0 || table == c->table) return;

    struct schema_table *newer = c->table;
    while (newer->older != table) newer = newer->older;
    newer->older = table->older;
    schema_table_close(table);
    free(table);
}

static struct schema_table *table_to_change(struct schema_cache *c)
{
    if (c->table->refs == 0) return c->table;

    struct schema_table *copy = zeroed(sizeof *copy);
    schema_table_copy(c->table, copy);
    copy->older = c->table;
    return c->table = copy;
}

/* ---- Entries ---- */

static void note_uses(struct cache_entry *e)
{
    if (e->known != NULL && count_take_bits(&e->known->uses) > 0) e->used_ms = now_of(e->cache);
}

static void remove_entry(struct schema_cache *c, struct cache_entry *e)
{
    CHECK(!e->is_asking);

    if (e->known != NULL) {
        c->size_bytes -= sizeof *e + known_schema_bytes(e->known);
        schema_table_remove(table_to_change(c), &e->key);
    }
    timers_cancel(&c->timers, &e->timer);
    HASH_DEL(c->entries, e);
    free(e);
}

/* Answers that never accepted a record go first, so random IDs displace no others. The latest ones
 * stay, because their batches may not have seen them yet. */
static void make_room(struct schema_cache *c)
{
    while (c->size_bytes > CACHE_MAX_BYTES) {
        struct cache_entry *oldest = NULL;
        for (struct cache_entry *e = c->entries; e != NULL; e = e->hh.next) {
            note_uses(e);
            if (e->is_asking || e->stored + 2 * CHECK_MISSES_MAX > c->sequence) continue;
            if (oldest == NULL || e->used_ms < oldest->used_ms) oldest = e;
        }
        if (oldest == NULL) return;
        remove_entry(c, oldest);
    }
}

/* Takes the reference. */
static void store(struct cache_entry *e, struct known_schema *k)
{
    struct schema_cache *c = e->cache;
    const struct known_schema *old = e->known;
    k->asked = e->asked;
    if (old != NULL && old->text != NULL && k->text == NULL && uuid_equal(old->guid, k->guid)) {
        k->text = old->text;
        k->text->refs++;
    }
    if (old != NULL && !e->is_awaited && known_schema_equal(old, k)) {
        known_schema_unref(k);
        return;
    }
    note_uses(e);
    if (old != NULL) c->size_bytes -= sizeof *e + known_schema_bytes(old);
    c->size_bytes += sizeof *e + known_schema_bytes(k);
    schema_table_put(table_to_change(c), k);
    e->known = k;
    e->stored = ++c->sequence;
    make_room(c);
}

/* ---- Requests ---- */

/* Takes the reference; NULL: the request has failed. */
static void end_request(struct cache_entry *e, struct known_schema *k)
{
    struct schema_cache *c = e->cache;
    CHECK(e->is_asking);

    if (k != NULL) store(e, k);
    c->awaited_count -= e->is_awaited;
    c->has_changed = true;
    e->is_asking = e->is_awaited = e->needs_text = false;
    timers_set(&c->timers, &e->timer, now_of(c) + CACHE_RENEWAL_MS);
    if (e->known == NULL) remove_entry(c, e);
}

/* Reserves the next time for a request, and returns the wait until then. */
static uint64_t reserve_request(struct schema_cache *c)
{
    uint64_t now_ms = now_of(c), allowed_ms = now_ms + REQUEST_BURST * REQUEST_GAP_MS;
    if (c->next_request_ms < now_ms) c->next_request_ms = now_ms;
    c->next_request_ms += REQUEST_GAP_MS;
    return c->next_request_ms > allowed_ms ? c->next_request_ms - allowed_ms : 0;
}

static void retry(struct cache_entry *e)
{
    struct schema_cache *c = e->cache;
    uint64_t now_ms = now_of(c), wait_ms = RETRY_MS + reserve_request(c);
    if (now_ms + wait_ms < c->quiet_until_ms) wait_ms = c->quiet_until_ms - now_ms;
    call_start_after(c->calls, &e->call, e->call.ops, (uint32_t)wait_ms);
}

static void attempt(struct broker_call *call)
{
    struct cache_entry *e = (struct cache_entry *)(void *)call;
    struct schema_cache *c = e->cache;
    if (e->is_unanswered) c->quiet_until_ms = now_of(c) + QUIET_MS;
    e->is_unanswered = false;
    if (now_of(c) > e->until_ms || c->host->is_stopping) {
        end_request(e, NULL);
        return;
    }
    if (now_of(c) < c->quiet_until_ms) {
        retry(e);
        return;
    }
    bool has_text = e->known != NULL && e->known->text != NULL;
    struct writer target = writer_with(TARGET_MAX_BYTES);
    struct slice context = slice_of_text(e->key.context);
    resolved_target_of_id(&target, &e->key.id, context.size > 0 ? context : (struct slice){0});
    write_text(&target, "&aliases=true");
    if (!e->needs_text || has_text) write_text(&target, "&imports=false");
    CHECK(writer_ok(&target));

    struct call_registry_request q = {.method = slice_of_text("GET"),
                                      .target = writer_slice(&target),
                                      .body = slice_of_text(""),
                                      .timeout_ms = CALL_RESPONSE_MS};
    e->asked = ++c->sequence;
    call_send(call, registry_broker(c), &q);
    e->is_unanswered = call->is_sent;
    writer_close(&target);
}

static struct cache_entry *entry_of_job(struct job *job)
{
    return (struct cache_entry *)(void *)((char *)job - offsetof(struct cache_entry, job));
}

static void read_body(struct fs *fs, struct job *job)
{
    (void)fs;
    struct cache_entry *e = entry_of_job(job);
    e->read = known_schema_read(&e->key, buf_slice(e->body));
}

bool schema_cache_on_job(struct job *job)
{
    if (job->link.kind != JOB_KIND) return false;

    struct cache_entry *e = entry_of_job(job);
    struct known_schema *k = e->read;
    e->cache->job_count--;
    buf_unref(e->body);
    e->body = NULL;
    e->read = NULL;
    end_request(e, k);
    return true;
}

static void on_response(struct broker_call *call, const void *response)
{
    struct cache_entry *e = (struct cache_entry *)(void *)call;
    const struct call_registry_response *a = response;
    int status = a->error_code == KAFKA_NONE ? a->status : 0;
    e->is_unanswered = false;
    if (status == 200 && !e->cache->host->is_stopping) {
        e->body = buf_of(a->body);
        e->job = (struct job){.link.kind = JOB_KIND, .run = read_body, .lane = ENV_LANE_BATCHES};
        e->cache->job_count++;
        env_submit(call->calls->env, &e->job);
    } else if (status == 404 || status == 400 || status == 422) { /* No such ID or context. */
        end_request(e, known_schema_read(&e->key, (struct slice){0}));
    } else {
        retry(e);
    }
}

static void start_request(struct cache_entry *e, uint64_t delay_ms)
{
    static const struct call_ops ops = {KAFKA_API_CALL_REGISTRY, 0, attempt, on_response, 0};
    CHECK(!e->is_asking);

    e->is_asking = true;
    e->is_scheduled = false;
    timers_cancel(&e->cache->timers, &e->timer);
    call_start_after(e->cache->calls, &e->call, &ops, (uint32_t)delay_ms);
}

bool schema_cache_ask(struct schema_cache *c, const struct schema_miss *miss, const char *context,
                      uint64_t checked, uint64_t until_ms)
{
    CHECK(strlen(context) < SCHEMA_CONTEXT_SIZE);

    struct schema_key key = {.id = miss->id};
    memcpy(key.context, context, strlen(context));
    struct cache_entry *e = NULL;
    HASH_FIND(hh, c->entries, &key, sizeof key, e);
    if (e != NULL && e->stored > checked) return true;
    bool is_awaited = e != NULL && e->is_awaited;
    if (now_of(c) >= until_ms || (!is_awaited && c->awaited_count >= AWAITED_MAX)) return false;

    if (e == NULL) {
        e = zeroed(sizeof *e);
        e->cache = c;
        e->key = key;
        HASH_ADD(hh, c->entries, key, sizeof key, e);
    }
    c->awaited_count += !is_awaited;
    e->is_awaited = true;
    e->needs_text |= miss->needs_text;
    if (until_ms > e->until_ms) e->until_ms = until_ms;
    if (!e->is_asking) start_request(e, reserve_request(c));
    return false;
}

/* ---- Renewals ---- */

static void on_timer(struct schema_cache *c, struct cache_entry *e)
{
    uint64_t now_ms = now_of(c);
    note_uses(e);
    if (e->used_ms == 0 || now_ms - e->used_ms > UNUSED_MAX_MS || !e->known->exists) {
        remove_entry(c, e);
    } else if (e->is_scheduled) {
        e->until_ms = now_ms + CALL_RESPONSE_MS;
        start_request(e, 0);
    } else {
        if (c->next_renewal_ms < now_ms) c->next_renewal_ms = now_ms;
        e->is_scheduled = true;
        timers_set(&c->timers, &e->timer, c->next_renewal_ms);
        c->next_renewal_ms += RENEWAL_GAP_MS;
    }
}

uint64_t schema_cache_turn(struct schema_cache *c)
{
    if (c->entries == NULL || c->host->is_stopping) return ENV_NEVER;

    bool any = false;
    struct timer *timer;
    while ((timer = timers_due(&c->timers, now_of(c))) != NULL) {
        on_timer(c, TIMER_OWNER(timer, struct cache_entry, timer));
        any = true;
    }
    return any ? now_of(c) : timers_deadline(&c->timers);
}

struct schema_cache *schema_cache_open(const struct partition_host *host, struct calls *calls)
{
    struct schema_cache *c = zeroed(sizeof *c);
    c->host = host;
    c->calls = calls;
    c->table = zeroed(sizeof *c->table);
    return c;
}

void schema_cache_close(struct schema_cache *c)
{
    if (c == NULL) return;

    timers_close(&c->timers);
    struct cache_entry *e = c->entries;
    HASH_CLEAR(hh, c->entries);
    for (struct cache_entry *next; e != NULL; e = next) {
        next = e->hh.next;
        if (e->is_asking) call_end(&e->call);
        buf_unref(e->body);
        known_schema_unref(e->read);
        free(e);
    }
    for (struct schema_table *t = c->table, *older; t != NULL; t = older) {
        older = t->older;
        schema_table_close(t);
        free(t);
    }
    free(c);
}
