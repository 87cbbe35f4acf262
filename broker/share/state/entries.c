#include "broker/share/state/entries.h"

#include "broker/calls/calls.h"
#include "broker/coordinator/writes.h"
#include "broker/share/state/load_calls.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

struct state_entry *state_entry_find(struct state_coordinator *c, const struct share_key *key)
{
    struct writer *bytes = &c->host->key;
    writer_reset(bytes);
    snapshot_encode_key(key, bytes);
    struct state_entry *e = NULL;
    HASH_FIND(hh, c->entries, bytes->base, (unsigned)bytes->size, e);
    return e;
}

struct state_entry *state_entry_find_or_add(struct state_coordinator *c,
                                            const struct share_key *key)
{
    struct state_entry *e = state_entry_find(c, key);
    if (e != NULL) return e;

    size_t size = c->host->key.size;
    e = zeroed(sizeof *e + size);
    memcpy(e->record_key, c->host->key.base, size);
    enum share_log_type type;
    int rc = snapshot_decode_key(slice_of(e->record_key, size), &type, &e->key);
    CHECK(rc == 0);
    e->coordinator = c;
    e->is_deleted = e->is_stored = true;
    HASH_ADD_KEYPTR(hh, c->entries, e->record_key, (unsigned)size, e);
    return e;
}

void state_entry_count(struct state_entry *e)
{
    struct share_states *ss = e->coordinator->host;
    ss->bytes -= e->counted_bytes;
    e->counted_bytes = sizeof *e + e->hh.keylen + snapshot_bytes(&e->snapshot);
    ss->bytes += e->counted_bytes;
}

void state_entry_delete(struct state_entry *e)
{
    share_snapshot_close(&e->snapshot);
    e->is_deleted = true;
    e->is_stored = false;
}

void state_entry_remove(struct state_entry *e)
{
    CHECK(e->write_count == 0);

    e->coordinator->host->bytes -= e->counted_bytes;
    load_call_end(&e->load_call);
    HASH_DEL(e->coordinator->entries, e);
    share_snapshot_close(&e->snapshot);
    free(e);
}

struct state_write *state_entry_store(struct state_entry *e)
{
    struct coordinator *c = &e->coordinator->base;
    struct state_write *w = zeroed(sizeof *w);
    coordinator_write_init(&w->base);
    w->entry = e;
    write_bytes(&w->base.bytes, e->record_key, e->hh.keylen);
    if (!e->is_deleted) {
        e->snapshot.write_timestamp = env_wall_ms(c->host->env);
        snapshot_encode(&e->snapshot, &w->base.bytes);
    }
    coordinator_write_add(&w->base, 0, e->hh.keylen);
    coordinator_write_queue(c, &w->base, CALL_RESPONSE_MS);
    e->is_stored = false;
    e->newest = w;
    e->write_count++;
    state_entry_count(e);
    load_call_update(&e->load_call, e->coordinator->host->calls, &e->key, &e->snapshot);
    return w;
}

void state_write_end(struct state_write *w, enum write_result result)
{
    struct state_entry *e = w->entry;
    CHECK(result != WRITE_LATE);
    CHECK(e->write_count > 0);

    e->write_count--;
    if (e->newest == w) {
        e->newest = NULL;
        e->is_stored = result == WRITE_COMMITTED;
    }
    coordinator_write_close(&w->base);
    free(w);
    if (e->is_deleted && e->is_stored && e->write_count == 0) state_entry_remove(e);
}
