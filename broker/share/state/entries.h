/* entries.h -- the share-partitions of a share coordinator, and their writes. They are
 * used on the shard's thread.
 *
 * A change takes effect in memory at once and is never undone. A failed write leaves the entry
 * unstored. The next write repairs that, because each record is complete. The coordinator repeats
 * the write itself, because its sender may be gone. Invariants:
 *   (1) A response reports a state only after that state is committed.
 *   (2) An entry exists as long as a write refers to it.
 */
#ifndef BROKER_SHARE_STATE_ENTRIES_H
#define BROKER_SHARE_STATE_ENTRIES_H

#include "broker/coordinator/types.h"
#include "broker/share/state/snapshot.h"

struct state_entry {
    struct state_coordinator *coordinator;
    struct share_key key; /* It points into record_key. */
    struct share_snapshot snapshot;
    bool is_deleted; /* The entry remains until its tombstone is committed. */
    bool is_stored;  /* The last committed record has this state. */
    uint32_t write_count;
    const struct state_write *newest; /* NULL: it has ended. */
    struct load_call *load_call;      /* NULL: no dead letters or retries wait. */
    size_t counted_bytes;
    UT_hash_handle hh;
    uint8_t record_key[];
};

/* One partition of __share_group_state that this broker leads. */
struct state_coordinator {
    struct coordinator base;
    struct share_states *host;
    struct state_entry *entries; /* uthash, by record_key. */
};

struct share_states {
    struct coordinators base;
    const struct meta_image *image;
    struct calls *calls;
    struct writer key;     /* For a lookup. */
    uint64_t sweep_due_ms; /* For failed writes, and for the states of deleted topics. */
    uint64_t bytes;
};

struct state_request;

struct state_write {
    struct coordinator_write base;
    struct state_entry *entry;
    struct state_request *request; /* NULL: nobody waits for it. */
    uint32_t index;                /* Of its result. */
};

/* Both may return a deleted entry. A new entry is deleted and stored. */
struct state_entry *state_entry_find(struct state_coordinator *c, const struct share_key *key);
struct state_entry *state_entry_find_or_add(struct state_coordinator *c,
                                            const struct share_key *key);

/* Queues a write of the entry's state. */
struct state_write *state_entry_store(struct state_entry *e);

/* Frees a write that has its final result, and maybe its entry. */
void state_write_end(struct state_write *w, enum write_result result);

void state_entry_delete(struct state_entry *e); /* In memory. */
void state_entry_count(struct state_entry *e);  /* After its size has changed. */
void state_entry_remove(struct state_entry *e);

#endif
