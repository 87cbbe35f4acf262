/* cache.h -- a shard's answers from the schema registry, and its requests for them.
 *
 *   (1) The rate and the number of requests are limited, also with retries, and so is the memory.
 *   (2) An answer that has accepted a record is renewed in the background. It stays while the
 *       registry does not respond. Any other one is dropped after CACHE_RENEWAL_MS.
 *   (3) `sequence` rises when a request is sent, and when an answer is stored.
 */
#ifndef BROKER_VALIDATION_CACHE_H
#define BROKER_VALIDATION_CACHE_H

#include "broker/calls/calls.h"
#include "broker/partition/state/types.h"
#include "broker/validation/check.h"

#define CACHE_RENEWAL_MS 10000

struct schema_cache {
    const struct partition_host *host;
    struct calls *calls;
    uint64_t sequence;
    bool has_changed; /* A request has ended. The caller of schema_cache_ask() resets it. */
    struct schema_table *table;  /* The current one, followed by those that jobs still read. */
    struct cache_entry *entries; /* uthash, by key. */
    struct timers timers;        /* Of the entries without a request. */
    size_t size_bytes;
    uint32_t awaited_count; /* Requests for batches. */
    uint32_t job_count;
    uint64_t next_request_ms;
    uint64_t next_renewal_ms;
    uint64_t quiet_until_ms; /* A request has got no response. */
};

/* Returns the current answers, which do not change until they are released. NULL: the registry is
 * turned off. */
struct schema_table *schema_cache_hold(struct schema_cache *c);
void schema_cache_release(struct schema_cache *c, struct schema_table *table); /* Also NULL. */

/* Returns true if an answer was stored since the sequence number `checked`. Otherwise it requests
 * one, with retries until `until_ms`, unless there are too many requests. */
bool schema_cache_ask(struct schema_cache *c, const struct schema_miss *miss, const char *context,
                      uint64_t checked, uint64_t until_ms);

/* Renews and drops answers. Returns the time of the next turn. */
uint64_t schema_cache_turn(struct schema_cache *c);

/* Returns false if the job is another one. */
bool schema_cache_on_job(struct job *job);

struct schema_cache *schema_cache_open(const struct partition_host *host, struct calls *calls);
void schema_cache_close(struct schema_cache *c); /* NULL is allowed. */

#endif
