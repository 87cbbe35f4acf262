/* tier_state.h -- the data of tiered storage in a partition and in its shard (DESIGN 16). Each
 * pointer is NULL until its module needs it. */
#ifndef BROKER_PARTITION_STATE_TIER_STATE_H
#define BROKER_PARTITION_STATE_TIER_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/meta/meta_tier.h"

/* The settings of a topic. Kafka's -2 and -1 ("as the retention") are resolved. */
struct tier_config {
    bool is_enabled;            /* remote.storage.enable */
    bool is_copy_disabled;      /* remote.log.copy.disable */
    int64_t local_retention_ms; /* -1: no limit. */
    int64_t local_retention_bytes;
    int64_t copy_lag_ms; /* remote.copy.lag.ms; -1: this check does not apply. */
    int64_t copy_lag_bytes;
    int64_t upload_interval_ms; /* remote.upload.interval.ms; -1: only closed segments. */
    int64_t delete_delay_ms;    /* remote.delete.delay.ms, and at least file.delete.delay.ms. */
};

/* No record below `end` has a timestamp above max_timestamp_ms (steps/tier.h). */
struct tier_times {
    int64_t end;
    int64_t max_timestamp_ms;
};

/* Local retention asks broker/tier/recovery/verify.h whether the bucket has the records that it
 * removes. */
struct tier_removal {
    int64_t wanted_end;   /* It would remove those below this offset. */
    uint64_t wanted_ms;   /* Since when it has waited without a result. */
    int64_t verified_end; /* Their objects were found below this offset. */
    bool has_missing;
    int64_t missing_from; /* The first local record whose object is known to be missing. */
    int64_t reset_end;    /* A follower's reset waits for the check up to here; 0: none does. */
    uint64_t reset_ms;    /* Since when. */
};

/* The fork that the commit of a state also begins. Zeroed: none. */
struct tier_forking {
    enum tier_fork kind;
    int64_t offset;
    int32_t other_epoch; /* Its first leader epoch is above this one of the other cluster. */
};

/* What clients may do while the leader compares its log with the bucket (steps/tier.h). */
enum tier_access { TIER_ACCESS_UNDECIDED, TIER_ACCESS_READ, TIER_ACCESS_ALL };

struct partition_tier {
    struct tier_removal removal;
    struct tier_verify *verify; /* broker/tier/ */
    struct tier_times times;
    int64_t takeover; /* remote.log.storage.takeover.generation, if `committed` lacks it; else 0. */
    bool keeps_bucket; /* For that takeover, remote.log.storage.takeover.keep is "bucket". */
    bool may_lack_markers; /* Of transactions that it does not know. Counts while `access` does. */
    enum tier_access access;
    int32_t access_epoch;           /* In other leader epochs, the access is undecided. */
    struct meta_tier *committed;    /* A copy from the image (steps/tier.h). */
    struct tier_commit *commit;     /* steps/tier_commit.h */
    struct remote_reads *reads;     /* remote/ */
    struct tier_upload *upload;     /* broker/tier/ */
    struct tier_download *download; /* broker/tier/ */
    struct tier_follow *follow;     /* The start of a new replica. */
};

/* Of a shard. */
struct tier_counters {
    uint64_t uploaded_bytes;
    uint64_t uploaded_objects;
    uint64_t upload_errors;
    uint64_t deleted_objects;
    uint64_t delete_errors;
    uint64_t read_bytes; /* Returned to clients. */
    uint64_t read_errors;
    uint64_t corrupt_reads; /* An object is missing, or its checksum is wrong. */
    uint64_t cache_hits;
    uint64_t cache_misses;
    uint64_t cache_bytes;  /* A gauge. */
    uint64_t upload_bytes; /* A gauge: the buffers of running uploads. */
    int64_t backup_ms;     /* When this shard last saw a current backup; 0: it writes none. */
    uint64_t backup_errors;
};

struct host_tier {
    struct tier_commits *commits;
    struct remote_cache *cache;
    struct tier_uploads *uploads;
    struct tier_downloads *downloads;
    struct tier_follows *follows;
    struct tier_backup *backup;
    struct tier_verifies *verifies;
    struct tier_counters counters;
    bool is_store_down; /* Its requests keep failing (broker/tier/request.h). */
};

#endif
