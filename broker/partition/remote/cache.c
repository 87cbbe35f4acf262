#include "broker/partition/remote/cache.h"

#include <stdlib.h>

#include "broker/partition/steps/tier.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

#define UNLIMITED_BYTES (256u << 20) /* The size of the cache if memory has no budget. */
#define PENDING_MIN 64               /* So many items may wait, however small the cache is. */
#define INDEXES_PER_THREAD 3         /* A manifest, a page and an index. */
#define PASSES_MAX 16                /* See (5) in cache.h. */
#define IDLE_MS 10000                /* Without use: a chunk counts as spent; a request ends. */
#define KEPT_MS 60000
#define COPIED_MAX_BYTES (16u << 20)
#define FAILED_RETRY_MS 1000
#define OUTAGE_LOGGED_MS 60000
#define PERIOD_MS 2000 /* Readers are counted in such periods. */

struct remote_cache {
    struct partition_host *host;
    struct partition *const *partitions;
    void (*wake)(struct partition *p);
    struct item_slot *names;

    /* Each item is in one list. */
    struct item_list needed; /* QUEUED */
    struct item_list ahead;  /* QUEUED */
    struct item_list loading;
    struct item_list backing_off;
    struct item_list indexes; /* READY, and no chunk. These three are in the order of use. */
    struct item_list unread;  /* READY chunks. */
    struct item_list spent;

    struct item_list arrivals; /* The items of `needed`, in the order in which they came. */
    uint32_t pass_count; /* Requests that have started since the last one that was the oldest. */

    struct timers retries; /* Of items. */
    struct timers wakes;   /* Of partitions. */
    struct count cancel;
    bool is_continuing; /* A partition is woken for an item that leads to further ones. */
    uint64_t needed_ms; /* When a reader last asked for a needed item that is queued. */
    uint64_t outage_logged_ms;
    bool is_behind;

    uint64_t limit_bytes;
    uint64_t chunk_bytes;  /* Of chunks that are LOADING or READY. */
    uint64_t active_bytes; /* Of all chunks that are not spent. */
    uint64_t spent_bytes;
    uint64_t index_bytes;
    uint32_t index_count;
    uint32_t loading_count;
    uint32_t pending_count; /* Of the items that are not READY. */

    uint64_t copied_ms;
    uint64_t copied_bytes;
    uint64_t period;
    uint32_t reader_counts[2]; /* In this period, and in the one before. */
};

static uint64_t now_ms(const struct remote_cache *c)
{
    return env_now_ms(c->host->env);
}

static uint64_t chunk_limit(const struct remote_cache *c)
{
    return c->limit_bytes / 4 * 3;
}

/* The rest is for chunks that readers wait for. */
static uint64_t ahead_limit(const struct remote_cache *c)
{
    return chunk_limit(c) / 4 * 3;
}

static uint32_t thread_count(const struct remote_cache *c)
{
    return c->host->options->tier.reader_threads;
}

/* ---- Lists ---- */

/* Adds the item to the totals of its list, or with `sign` -1, subtracts it. */
static void count_item(struct remote_cache *c, const struct item *item, int sign)
{
    const struct item_list *list = item->list;
    uint64_t bytes = (uint64_t)(int64_t)sign * item->bytes;
    if (item->state != ITEM_READY) c->pending_count += (uint32_t)sign;
    if (list == &c->loading) c->loading_count += (uint32_t)sign;
    if (list == &c->indexes) {
        c->index_count += (uint32_t)sign;
        c->index_bytes += bytes;
    }
    if (item->kind == ITEM_CHUNK) {
        if (item->records != NULL) c->chunk_bytes += bytes;
        *(list == &c->spent ? &c->spent_bytes : &c->active_bytes) += bytes;
    }
    c->host->tier.counters.cache_bytes =
        c->chunk_bytes + c->index_bytes + c->pending_count * sizeof *item;
}

static void unlist(struct item *item)
{
    count_item(item->cache, item, -1);
    TAILQ_REMOVE(item->list, item, link);
    if (item->list == &item->cache->needed) TAILQ_REMOVE(&item->cache->arrivals, item, arrival);
    item->list = NULL;
}

static bool is_same_partition(const struct item_name *a, const struct item_name *b)
{
    return a->partition == b->partition && uuid_equal(a->topic_id, b->topic_id);
}

/* The reader of the oldest unread chunk may have to load its metadata again. They must not wait
 * behind a chunk that waits for the memory of that one. */
static bool leads_to_unread(const struct item *item)
{
    const struct item *unread = TAILQ_FIRST(&item->cache->unread);
    if (item->kind == ITEM_CHUNK || unread == NULL) return false;
    if (!is_same_partition(&item->slots[0].name, &unread->slots[0].name)) return false;

    int64_t offset = unread->blocks[0].end_offset - 1;
    return item->kind == ITEM_MANIFEST ||
           (item->entry.base_offset <= offset && offset < item->entry.end_offset);
}

static void enlist(struct item *item, enum item_state state, struct item_list *list)
{
    struct remote_cache *c = item->cache;
    CHECK(item->list == NULL);

    item->state = state;
    item->list = list;
    /* A reader that has its manifest goes first, or that might be evicted before it is used. */
    if (list == &c->needed && (c->is_continuing || leads_to_unread(item))) {
        TAILQ_INSERT_HEAD(list, item, link);
    } else {
        TAILQ_INSERT_TAIL(list, item, link);
    }
    if (list == &c->needed) TAILQ_INSERT_TAIL(&c->arrivals, item, arrival);
    count_item(c, item, 1);
}

static void move(struct item *item, enum item_state state, struct item_list *list)
{
    unlist(item);
    enlist(item, state, list);
}

static struct item_list *queue_of(const struct item *item)
{
    return item->is_needed ? &item->cache->needed : &item->cache->ahead;
}

static struct item_list *ready_list_of(const struct item *item)
{
    return item->kind == ITEM_CHUNK ? &item->cache->unread : &item->cache->indexes;
}

static void insert(struct remote_cache *c, struct item *item, bool is_needed)
{
    item->cache = c;
    item->is_needed = is_needed;
    item->added_ms = item->used_ms = now_ms(c);
    item->bytes = item_memory(item);
    item->call.store = c->host->options->tier.store;
    item->call.cancel = &c->cancel;
    for (uint32_t i = 0; i < item->slot_count; i++) {
        struct item_slot *slot = &item->slots[i];
        HASH_ADD(hh, c->names, name, sizeof slot->name, slot);
    }
    if (is_needed) c->needed_ms = item->used_ms;
    enlist(item, ITEM_QUEUED, queue_of(item));
}

/* ---- For readers ---- */

struct item *remote_cache_find(struct remote_cache *c, const struct item_name *name)
{
    struct item_slot *slot;
    HASH_FIND(hh, c->names, name, sizeof *name, slot);
    return slot != NULL ? slot->item : NULL;
}

void remote_cache_use(struct item *item, bool is_needed)
{
    struct remote_cache *c = item->cache;
    CHECK(!item->is_forgotten);

    item->used_ms = now_ms(c);
    item->is_doubted = false;
    item->is_needed |= is_needed;
    if (item->state == ITEM_READY) move(item, ITEM_READY, ready_list_of(item));
    if (item->state != ITEM_QUEUED || !is_needed) return;

    c->needed_ms = item->used_ms;
    if (item->list != &c->needed) {
        move(item, ITEM_QUEUED, &c->needed);
    } else if (leads_to_unread(item)) { /* It keeps its place in `arrivals`. */
        TAILQ_REMOVE(&c->needed, item, link);
        TAILQ_INSERT_HEAD(&c->needed, item, link);
    }
}

struct item *remote_cache_add(struct remote_cache *c, struct item *item, bool is_needed)
{
    uint64_t pending_max = PENDING_MIN + c->limit_bytes / 8 / sizeof *item;
    bool fits = c->pending_count < (is_needed ? pending_max : pending_max / 2);
    if (!is_needed && c->active_bytes + item_memory(item) > ahead_limit(c)) fits = false;
    if (!fits) {
        item_free(item);
        return NULL;
    }
    insert(c, item, is_needed);
    return item;
}

void remote_cache_spend(struct item *chunk)
{
    CHECK(chunk->kind == ITEM_CHUNK);
    CHECK(chunk->state == ITEM_READY);

    chunk->used_ms = now_ms(chunk->cache);
    move(chunk, ITEM_READY, &chunk->cache->spent);
}

void remote_cache_forget(struct item *item)
{
    struct remote_cache *c = item->cache;
    CHECK(!item->is_forgotten);

    for (uint32_t i = 0; i < item->slot_count; i++) HASH_DEL(c->names, &item->slots[i]);
    item->is_forgotten = true;
    if (item->state == ITEM_LOADING) return;

    timers_cancel(&c->retries, &item->timer);
    unlist(item);
    item_free(item);
}

uint64_t remote_cache_share(struct remote_cache *c, uint64_t used_ms)
{
    uint32_t *counts = c->reader_counts;
    uint64_t period = now_ms(c) / PERIOD_MS;
    if (period != c->period) {
        counts[1] = period == c->period + 1 ? counts[0] : 0;
        counts[0] = 0;
        c->period = period;
    }
    if (used_ms == 0 || used_ms / PERIOD_MS != period) counts[0]++;
    CHECK(counts[0] > 0);
    return ahead_limit(c) / (counts[0] > counts[1] ? counts[0] : counts[1]);
}

bool remote_cache_is_overbooked(const struct remote_cache *c)
{
    return c->active_bytes > chunk_limit(c);
}

bool remote_cache_count_copy(struct remote_cache *c, uint64_t bytes)
{
    if (c->copied_ms != now_ms(c)) c->copied_bytes = 0;
    c->copied_ms = now_ms(c);
    c->copied_bytes += bytes;
    return c->copied_bytes <= COPIED_MAX_BYTES &&
           c->copied_bytes <= broker_shard_limit(c->host->options, MEMORY_RESPONSES) / 2;
}

void remote_cache_set_behind(struct remote_cache *c, bool is_behind)
{
    c->is_behind = is_behind;
}

bool remote_cache_is_behind(const struct remote_cache *c)
{
    return c->is_behind;
}

struct remote_reads *remote_reads_of(struct partition *p)
{
    if (p->tier.reads == NULL) {
        p->tier.reads = zeroed(sizeof *p->tier.reads);
        p->tier.reads->partition = p;
    }
    return p->tier.reads;
}

void remote_reads_wake_at(struct partition *p, uint64_t time_ms)
{
    CHECK(time_ms > env_now_ms(p->host->env));

    struct timer *timer = &remote_reads_of(p)->timer;
    if (timer->index == 0 || time_ms < timer->deadline_ms)
        timers_set(&p->host->tier.cache->wakes, timer, time_ms);
}

void remote_reads_close(struct partition *p)
{
    struct remote_cache *c = p->host->tier.cache;
    if (p->tier.reads != NULL && c != NULL) timers_cancel(&c->wakes, &p->tier.reads->timer);
    free(p->tier.reads);
    p->tier.reads = NULL;
}

/* ---- Requests ---- */

static struct partition *partition_of(const struct remote_cache *c, struct item_name name)
{
    struct partition_key key = {name.topic_id, name.partition};
    struct partition *p;
    HASH_FIND(hh, *c->partitions, &key, sizeof key, p);
    return p;
}

static void wake_readers(struct remote_cache *c, struct item_name name)
{
    struct partition *p = partition_of(c, name);
    if (p != NULL) c->wake(p);
}

/* No reader comes back for such a chunk. If each kept its turn for memory, a reader at the log
 * start would wait behind its own earlier requests until retention has deleted its records, too. */
static bool is_deleted(const struct remote_cache *c, const struct item *item)
{
    if (item->kind != ITEM_CHUNK) return false;

    const struct partition *p = partition_of(c, item->slots[0].name);
    if (p == NULL) return true;
    return p->state == PARTITION_READY &&
           item->blocks[item->slot_count - 1].end_offset <= partition_log_start(p);
}

/* The chunks of one consumer's partitions are used at the same time, so they do not evict each
 * other, however slow it is. A reader that stays within its chunk does not keep it for ever. */
static bool is_overtaken(const struct remote_cache *c, const struct item *chunk)
{
    return c->needed_ms >= chunk->used_ms + REMOTE_UNREAD_MS ||
           c->needed_ms >= chunk->loaded_ms + IDLE_MS;
}

static bool make_room(struct remote_cache *c, const struct item *item)
{
    if (item->kind != ITEM_CHUNK) return true;

    while (c->chunk_bytes > 0 && c->chunk_bytes + item->bytes > chunk_limit(c)) {
        struct item *victim = TAILQ_FIRST(&c->spent), *unread = TAILQ_FIRST(&c->unread);
        if (victim == NULL && unread != NULL &&
            (is_deleted(c, unread) || (item->is_needed && is_overtaken(c, unread))))
            victim = unread;
        if (victim == NULL) return false;
        remote_cache_forget(victim);
    }
    return true;
}

static void submit(struct remote_cache *c, struct item *item)
{
    CHECK(item->state == ITEM_QUEUED);
    CHECK(item->records == NULL);

    bool passes = item->is_needed && item != TAILQ_FIRST(&c->arrivals);
    c->pass_count = passes ? c->pass_count + 1 : 0;
    unlist(item);
    if (item->blocks != NULL) {
        item->records = buf_new(item_block_bytes(item));
        item->records->size = item->records->capacity;
    }
    enlist(item, ITEM_LOADING, &c->loading);
    env_submit(c->host->env, &item->job);
}

static struct item *next_request(const struct remote_cache *c)
{
    if (TAILQ_EMPTY(&c->needed)) return TAILQ_FIRST(&c->ahead);
    return TAILQ_FIRST(c->pass_count < PASSES_MAX ? &c->needed : &c->arrivals);
}

/* Returns whether it has woken a partition. */
static bool start_requests(struct remote_cache *c)
{
    bool has_woken = false;
    for (;;) {
        struct item *item = next_request(c);
        if (item == NULL) return has_woken;
        if (item->is_doubted) {
            remote_cache_forget(item);
        } else if (is_deleted(c, item)) {
            struct item_name name = item->slots[0].name;
            remote_cache_forget(item);
            wake_readers(c, name);
            has_woken = true;
        } else if (now_ms(c) - item->used_ms >= IDLE_MS) {
            item->is_doubted = has_woken = true; /* A fetch may wait for longer than that. */
            wake_readers(c, item->slots[0].name);
        } else {
            /* Read-ahead leaves some threads to readers that wait. */
            uint32_t count_max = thread_count(c) - (item->is_needed ? 0 : thread_count(c) / 5);
            if (c->loading_count >= count_max || !make_room(c, item)) return has_woken;
            submit(c, item);
        }
    }
}

static void expire(struct remote_cache *c)
{
    struct item *item;
    while ((item = TAILQ_FIRST(&c->unread)) != NULL && now_ms(c) - item->used_ms >= IDLE_MS)
        remote_cache_spend(item);
    /* Few readers follow each other closely, and a buffer that is used again has no page faults. */
    while ((item = TAILQ_FIRST(&c->spent)) != NULL &&
           (c->spent_bytes > c->limit_bytes / 8 || now_ms(c) - item->used_ms >= KEPT_MS))
        remote_cache_forget(item);
    while ((item = TAILQ_FIRST(&c->indexes)) != NULL && now_ms(c) - item->used_ms >= KEPT_MS)
        remote_cache_forget(item);
}

static uint64_t earlier_expiry(uint64_t time_ms, const struct item_list *list, uint64_t after_ms)
{
    const struct item *item = TAILQ_FIRST(list);
    return item != NULL && item->used_ms + after_ms < time_ms ? item->used_ms + after_ms : time_ms;
}

bool remote_cache_turn(struct partition_host *host, uint64_t *next_ms)
{
    struct remote_cache *c = host->tier.cache;
    *next_ms = ENV_NEVER;
    if (c == NULL) return false;
    if (host->is_stopping) {
        count_set(&c->cancel, 1);
        return false;
    }
    bool has_woken = false;
    struct timer *timer;
    while ((timer = timers_due(&c->retries, now_ms(c))) != NULL) {
        struct item *item = TIMER_OWNER(timer, struct item, timer);
        timers_cancel(&c->retries, timer);
        move(item, ITEM_QUEUED, queue_of(item));
    }
    while ((timer = timers_due(&c->wakes, now_ms(c))) != NULL) {
        timers_cancel(&c->wakes, timer);
        c->wake(TIMER_OWNER(timer, struct remote_reads, timer)->partition);
        has_woken = true;
    }
    expire(c);
    has_woken |= start_requests(c);

    uint64_t due_ms = timers_deadline(&c->retries);
    if (timers_deadline(&c->wakes) < due_ms) due_ms = timers_deadline(&c->wakes);
    due_ms = earlier_expiry(due_ms, &c->unread, IDLE_MS);
    due_ms = earlier_expiry(due_ms, &c->spent, KEPT_MS);
    *next_ms = earlier_expiry(due_ms, &c->indexes, KEPT_MS);
    return has_woken;
}

/* ---- Results ---- */

/* Requests each block alone, so that the valid ones can be read. */
static void split(struct remote_cache *c, struct item *chunk)
{
    for (uint32_t i = 0; i < chunk->slot_count; i++) {
        HASH_DEL(c->names, &chunk->slots[i]);
        struct item *part = item_new(&chunk->slots[i].name, &chunk->blocks[i], 1);
        part->key = chunk->key;
        insert(c, part, false);
    }
    item_free(chunk);
}

static void note_outage(struct remote_cache *c, const struct item *item)
{
    bool is_logged = c->outage_logged_ms != 0 && now_ms(c) - c->outage_logged_ms < OUTAGE_LOGGED_MS;
    if (item->failure_count < 3 || is_logged) return;

    c->outage_logged_ms = now_ms(c);
    log_warn(c->host->env, "reads from the bucket keep failing, and their clients wait: %s",
             item->call.cause);
}

static void back_off(struct remote_cache *c, struct item *item)
{
    uint32_t random;
    env_random(c->host->env, &random, sizeof random);
    uint64_t pause_ms = 1 + (uint64_t)store_backoff_ms(++item->failure_count, random);
    item->error = item->job.rc == -ERR_AGAIN ? 0 : item->job.rc;
    if (item->error != 0) pause_ms += FAILED_RETRY_MS;
    if (item->error == 0) note_outage(c, item);
    c->host->tier.counters.read_errors++;
    enlist(item, ITEM_BACKING_OFF, &c->backing_off);
    timers_set(&c->retries, &item->timer, now_ms(c) + pause_ms);
}

static bool has_running_request(const struct remote_cache *c, const struct item_name *name)
{
    for (const struct item *i = TAILQ_FIRST(&c->loading); i != NULL; i = TAILQ_NEXT(i, link)) {
        if (is_same_partition(&i->slots[0].name, name)) return true;
    }
    return false;
}

static bool has_too_many_indexes(const struct remote_cache *c)
{
    return c->index_bytes > c->limit_bytes / 8 &&
           c->index_count > INDEXES_PER_THREAD * (thread_count(c) + 1);
}

/* The waiting readers of the partition `woken` have used their metadata since `woken_ms`. They
 * would request an evicted item again before all other requests, and so for ever. Another partition
 * with a running request loses its unused metadata when that returns. */
static void evict_indexes(struct remote_cache *c, const struct item_name *woken, uint64_t woken_ms)
{
    struct item *item = TAILQ_FIRST(&c->indexes);
    while (item != NULL && item->used_ms < woken_ms && has_too_many_indexes(c)) {
        struct item *next = TAILQ_NEXT(item, link);
        const struct item_name *name = &item->slots[0].name;
        if (is_same_partition(name, woken) || !has_running_request(c, name))
            remote_cache_forget(item);
        item = next;
    }
}

void remote_cache_on_job(struct job *job)
{
    struct item *item = (struct item *)(void *)job;
    struct remote_cache *c = item->cache;
    struct item_name name = item->slots[0].name;
    CHECK(item->state == ITEM_LOADING);
    if (c->host->is_stopping && !item->is_forgotten) remote_cache_forget(item);

    unlist(item);
    if (job->rc != 0 || item->kind != ITEM_CHUNK) {
        buf_unref(item->records);
        item->records = NULL;
    }
    if (item->is_forgotten) {
        item_free(item);
        return;
    }
    uint64_t returned_ms = now_ms(c);
    if (job->rc == 0) {
        item->error = 0;
        item->bytes = item_memory(item);
        item->used_ms = item->loaded_ms = returned_ms;
        enlist(item, ITEM_READY, ready_list_of(item));
        c->is_continuing = item->kind != ITEM_CHUNK;
    } else if (job->rc == -ERR_CORRUPT && item->slot_count > 1) {
        split(c, item);
    } else {
        back_off(c, item);
    }
    wake_readers(c, name);
    c->is_continuing = false;
    evict_indexes(c, &name, returned_ms);
}

/* ---- The cache ---- */

bool remote_cache_is_idle(const struct partition_host *host)
{
    return host->tier.cache == NULL || host->tier.cache->loading_count == 0;
}

void remote_cache_close(struct partition_host *host)
{
    struct remote_cache *c = host->tier.cache;
    if (c == NULL) return;

    while (c->names != NULL) remote_cache_forget(c->names->item);
    struct item *item;
    while ((item = TAILQ_FIRST(&c->loading)) != NULL) {
        unlist(item);
        item_free(item);
    }
    CHECK(host->tier.counters.cache_bytes == 0);
    CHECK(c->active_bytes == 0);
    timers_close(&c->retries);
    timers_close(&c->wakes);
    free(c);
    host->tier.cache = NULL;
}

void remote_cache_open(struct partition_host *host, struct partition *const *partitions,
                       void (*wake)(struct partition *p))
{
    const struct broker_options *o = host->options;
    if (o->tier.store == NULL) return;
    CHECK(o->tier.reader_threads > 0);

    struct remote_cache *c = zeroed(sizeof *c);
    *c = (struct remote_cache){.host = host, .partitions = partitions, .wake = wake};
    bool has_budget = o->memory.limits[MEMORY_REMOTE_CACHE] != MEMORY_UNLIMITED;
    c->limit_bytes = has_budget ? broker_shard_limit(o, MEMORY_REMOTE_CACHE) : UNLIMITED_BYTES;
    struct item_list *lists[] = {&c->needed,  &c->ahead,  &c->loading, &c->backing_off,
                                 &c->indexes, &c->unread, &c->spent,   &c->arrivals};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) TAILQ_INIT(lists[i]);
    host->tier.cache = c;
}
