/* bucket_verdict.h -- decides between a leader's log and a manifest that its metadata do not have.
 * Pure. The dry run of a takeover calls it for both choices. */
#ifndef BROKER_TIER_RECOVERY_BUCKET_VERDICT_H
#define BROKER_TIER_RECOVERY_BUCKET_VERDICT_H

#include "broker/tier/plan.h"
#include "journal/format/epochs.h"
#include "proto/meta/meta.h"

struct bucket_facts {
    const struct meta_tier *committed;
    const struct meta_tier *found; /* The summary of that manifest; NULL: there is none. */
    enum meta_relation relation;   /* Of the image to the manifest's position. */
    struct history_match match;    /* Of the manifest's histories and the log's. */
    const struct epochs *log_epochs;
    const struct epochs *found_epochs;
    int64_t local_start;
    int64_t local_end;
    int64_t high_watermark; /* A takeover forks here if no manifest is foreign. */
    int64_t found_watermark; /* The high watermark when the found manifest was written. */
    int64_t shared_end;     /* Of the last object that both manifests list; 0: none. */
    enum tier_mode mode;
    bool is_lost;      /* The bucket no longer has the committed manifest. */
    bool is_damaged;   /* Objects of the found manifest are missing or corrupt. */
    bool is_owner;     /* Of the bucket. */
    bool is_takeover;  /* One is pending for this partition. */
    bool keeps_bucket; /* REMOTE_TAKEOVER_KEEP is "bucket". */
    bool may_adopt;    /* The topic is not internal, and no cut of a rewind would be undone. */
    bool has_histories; /* The found manifest states them, so `match` is not derived. */
    bool is_from_files; /* The log is from copied files, and the manifest has its histories. */
    bool is_prefix;    /* The compacted log is empty, or a prefix of the found copy. */
};

enum bucket_action {
    BUCKET_CONTINUE,
    BUCKET_ADOPT,     /* The found manifest becomes the committed one. */
    BUCKET_SET_ASIDE, /* It gets an entry in the quarantine. */
};

struct bucket_verdict {
    enum bucket_action action;
    enum tier_fork fork;
    int64_t
        common_end; /* Without a foreign manifest, the high watermark. The offset of the fork. */
};

/* Returns how far the partition had come by the found manifest, which may have no objects. */
int64_t bucket_found_end(const struct bucket_facts *f);

struct bucket_verdict bucket_verdict_of(const struct bucket_facts *f);

/* Returns whether a manifest counts as another cluster's. */
bool bucket_is_foreign(enum meta_relation relation, bool is_owner, bool is_takeover);

#endif
