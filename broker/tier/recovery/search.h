/* search.h -- looks in a partition's directory for a manifest that the metadata do not have. Runs
 * on the thread of a shard, in several requests.
 *
 * An ordinary search reads the manifest with the highest name, if that is above the committed one.
 * Another cluster may have lower leader epochs than this one. So a *wide* search also reads the
 * last manifest of each other epoch, and prefers the foreign one with the highest generation.
 *
 *   (1) A search writes nothing, except in search_change_entries().
 *   (2) A manifest below the committed one counts only if it is surely foreign, and later than the
 *       partition's previous takeover.
 *   (3) A download needs every block of a compacted copy, so a check reads them all. The objects of
 *       a tiered partition are only listed.
 */
#ifndef BROKER_TIER_RECOVERY_SEARCH_H
#define BROKER_TIER_RECOVERY_SEARCH_H

#include "broker/tier/copy_reader.h"
#include "broker/tier/recovery/open_transactions.h"
#include "broker/tier/recovery/set_aside.h"
#include "broker/tier/request.h"
#include "journal/remote/inventory.h"

struct search_manifest {
    struct manifest manifest;
    struct meta_tier summary; /* Zeroed: there is none. */
    enum meta_relation relation;
    bool is_foreign;
};

struct tier_search {
    struct partition_host *host;
    LIST_ENTRY(tier_search) link;
    struct tier_request request;

    /* The owner sets these before search_start(). */
    struct tier_upload *upload; /* NULL: its result is not needed. */
    void (*on_ended)(struct tier_search *s, int rc);
    uint64_t truncation_count;
    uint64_t generation; /* The highest in the bucket. */
    bool was_owner;      /* The cluster owned the bucket at the start. */
    bool is_takeover;    /* One is pending, or an operator asks what one would do. */
    bool is_trial;       /* Only the operator asks. */
    bool checks_foreign; /* Rule 3: a foreign manifest may be adopted. */
    bool needs_transactions;

    /* ... and these before search_change_entries(). */
    bool sets_aside; /* The found manifest gets an entry. */
    bool takes_back; /* The other cluster's entries for the committed manifest's objects go. */

    /* A job has the rest while the request is active. */
    struct revision revision; /* The committed manifest. */
    struct stored_objects names;
    uint32_t unread_count; /* Of `names`. */
    struct search_manifest next;
    struct inventory inventory; /* Of the found manifest, if it is tiered. */
    struct copy_reader reader;  /* Otherwise. */
    int64_t checked_end;

    /* Results. */
    struct object_id highest; /* Of all manifests. */
    struct search_manifest found;
    int64_t shared_end;    /* Of the last object that it and the committed one list; 0: none. */
    bool has_entry;        /* The quarantine has it already. */
    int64_t missing_count; /* Its offsets that the check has not found. */
    bool is_last_corrupt;  /* The manifest with the highest name was passed over. */
    struct open_scan transactions;
    struct set_aside entry;
};

/* The partition must be READY. `on_ended` may close the search. */
void search_start(struct tier_search *s, struct partition *p);

/* After a search: changes the bucket's quarantine, and calls `on_ended` again. */
void search_change_entries(struct tier_search *s, void (*on_ended)(struct tier_search *s, int rc));

/* Its request must not be active, unless the shard closes. */
void search_close(struct tier_search *s);

#endif
