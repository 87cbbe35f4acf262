#include "broker/share/state/coordinator.h"

#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/writes.h"
#include "broker/share/state/load_calls.h"
#include "broker/share/state/requests.h"
#include "common/base/zeroed.h"

#define KEY_MAX_BYTES (64u * 1024)
#define SWEEP_RETRY_MS 1000

static struct state_coordinator *of_base(struct coordinator *base)
{
    return (struct state_coordinator *)(void *)base;
}

static struct coordinator *create(struct coordinators *cs)
{
    struct state_coordinator *c = zeroed(sizeof *c);
    c->host = (struct share_states *)(void *)cs;
    return &c->base;
}

static void destroy(struct coordinator *base, bool is_closing)
{
    (void)is_closing;
    struct state_coordinator *c = of_base(base);
    while (c->entries != NULL) state_entry_remove(c->entries);
    free(c);
}

static int on_record(struct coordinator *base, const struct record_batch_header *header,
                     const struct record *record)
{
    (void)header;
    enum share_log_type type;
    struct share_key key;
    int rc = snapshot_decode_key(record->key, &type, &key);
    if (rc != 0) return rc;

    struct state_entry *e = state_entry_find_or_add(of_base(base), &key);
    if (record->value.data == NULL) {
        e->is_deleted |= type == SHARE_LOG_SNAPSHOT;
    } else if (type == SHARE_LOG_SNAPSHOT || !e->is_deleted) {
        rc = snapshot_replay(&e->snapshot, type, record->value, base->host->arena);
        e->is_deleted &= rc != 0;
        e->is_stored = type == SHARE_LOG_SNAPSHOT; /* Compaction keeps only the last update. */
    }
    if (e->is_deleted) {
        state_entry_remove(e);
    } else {
        state_entry_count(e);
    }
    return rc;
}

/* Deletes the states of topics that are gone, and writes what is not stored. The image is not older
 * than any record: a coordinator with a newer one would not have led. */
static void sweep(struct state_coordinator *c)
{
    const struct meta_image *image = c->host->image;
    for (struct state_entry *e = c->entries; e != NULL; e = e->hh.next) {
        bool has_topic = meta_topic_by_id(image, e->key.topic_id) != NULL ||
                         meta_deleted_find(image, e->key.topic_id) != NULL;
        if (!has_topic && !e->is_deleted) state_entry_delete(e);
        if (!e->is_stored && (e->newest == NULL || !has_topic)) (void)state_entry_store(e);
    }
}

static void on_loaded(struct coordinator *base)
{
    struct state_coordinator *c = of_base(base);
    sweep(c);
    for (struct state_entry *e = c->entries; e != NULL; e = e->hh.next)
        load_call_update(&e->load_call, c->host->calls, &e->key, &e->snapshot);
    if (base->loaded_records == 0) return;

    struct env *env = base->host->env;
    log_info(env, "%s-%d: loaded %u share-partitions from %llu records in %llu ms",
             SHARE_STATE_TOPIC, base->key.partition, HASH_COUNT(c->entries),
             (unsigned long long)base->loaded_records,
             (unsigned long long)(env_now_ms(env) - base->load_began_ms));
}

static void on_write(struct coordinator *base, struct coordinator_write *write,
                     enum write_result result, int16_t error)
{
    struct share_states *ss = of_base(base)->host;
    struct state_write *w = (struct state_write *)(void *)write;
    if (result == WRITE_FAILED) coordinator_log_failure(base, "group", w->entry->key.group, error);
    state_request_on_write(ss, w, result, error);
    if (result == WRITE_FAILED && ss->sweep_due_ms == ENV_NEVER)
        ss->sweep_due_ms = env_now_ms(ss->base.env) + SWEEP_RETRY_MS;
    if (result != WRITE_LATE) state_write_end(w, result);
}

static void start(struct coordinators *cs, struct coordinator_request *req)
{
    state_request_start((struct share_states *)(void *)cs, req);
}

static const struct coordinator_ops OPS = {
    .topic = SHARE_STATE_TOPIC,
    .create = create,
    .on_record = on_record,
    .on_loaded = on_loaded,
    .on_write = on_write,
    .destroy = destroy,
    .start = start,
};

struct share_states *share_states_open(struct env *env, const struct broker_options *options,
                                       const struct meta_image *image, struct calls *calls)
{
    struct share_states *ss = zeroed(sizeof *ss);
    coordinators_init(&ss->base, &OPS, env, options);
    ss->image = image;
    ss->calls = calls;
    ss->key = writer_with(KEY_MAX_BYTES);
    ss->sweep_due_ms = ENV_NEVER;
    return ss;
}

void share_states_close(struct share_states *ss)
{
    if (ss == NULL) return;

    coordinators_close(&ss->base);
    CHECK(ss->bytes == 0);
    writer_close(&ss->key);
    free(ss);
}

struct coordinators *share_states_coordinators(struct share_states *ss)
{
    return &ss->base;
}

uint64_t share_states_bytes(const struct share_states *ss)
{
    return ss->bytes;
}

void share_states_visit(struct share_states *ss,
                        void (*visit)(void *arg, const struct share_stored *stored), void *arg)
{
    for (struct coordinator *c = ss != NULL ? ss->base.table : NULL; c != NULL; c = c->hh.next) {
        if (c->state != COORDINATOR_ACTIVE) continue;
        for (const struct state_entry *e = of_base(c)->entries; e != NULL; e = e->hh.next) {
            const struct share_snapshot *s = &e->snapshot;
            if (e->is_deleted) continue;
            visit(arg, &(struct share_stored){e->key, s->start_offset, s->delivery_complete_count,
                                              s->leader_data, s->state_batches});
        }
    }
}

void share_states_on_topic_deleted(struct share_states *ss)
{
    ss->sweep_due_ms = 0;
}

uint64_t share_states_turn(struct share_states *ss)
{
    if (ss->sweep_due_ms <= env_now_ms(ss->base.env)) {
        ss->sweep_due_ms = ENV_NEVER;
        for (struct coordinator *c = ss->base.table; c != NULL; c = c->hh.next) {
            if (c->state == COORDINATOR_ACTIVE) sweep(of_base(c));
        }
    }
    uint64_t next_ms = coordinators_turn(&ss->base);
    return ss->sweep_due_ms < next_ms ? ss->sweep_due_ms : next_ms;
}
