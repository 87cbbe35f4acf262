/* upload_rig.h -- a cluster_rig with the simulated S3 server and small objects. It reads the bucket
 * directly, without the store's client. */
#ifndef TESTS_SIM_SCENARIOS_UPLOADS_UPLOAD_RIG_H
#define TESTS_SIM_SCENARIOS_UPLOADS_UPLOAD_RIG_H

#include "journal/remote/kept.h"
#include "tests/sim/scenarios/cluster_rig.h"

#define UPLOAD_VALUE_BYTES 400
#define UPLOAD_SEGMENT_BYTES 5000 /* Ten records. */
#define UPLOAD_KEYS_MAX 64
#define UPLOAD_CHECK_MS 1000 /* Of retention. */
#define UPLOAD_DELETE_DELAY_MS 1000
#define UPLOAD_SWEEP_MS 60000
#define UPLOAD_BACKUP_NAME_SIZE 64

/* The records of a manifest. Each value begins with its offset. */
struct bucket_log {
    int64_t start;
    int64_t end;
    uint32_t record_count;           /* From `start` on. */
    uint32_t key_count;              /* Of the manifest, its pages and its objects. */
    int64_t latest[UPLOAD_KEYS_MAX]; /* By record key: the offset of its value; -1: none. */
};

struct cluster_options upload_rig_options(uint32_t broker_count);

/* Creates the topic, which uploads only closed segments once a test enables it. */
void upload_rig_open(struct cluster_rig *r, const struct cluster_options *o, uint32_t partitions);

/* Sets keys of the topic: "key=value key=value". */
void upload_rig_set(struct cluster_rig *r, const char *settings);

/* Sets the cluster's takeover generation. */
void upload_rig_take_over(struct cluster_rig *r);
/* The same, and whose records stay: "cluster" or "bucket". */
void upload_rig_take_over_keeping(struct cluster_rig *r, const char *keep);
/* The same with the number that a cluster needs if it is not the owner. */
void upload_rig_take_generation(struct cluster_rig *r, uint64_t generation, const char *keep);

/* Appends a record. A negative key is none. */
void upload_rig_put(struct cluster_rig *r, int32_t partition, int key, bool is_tombstone);
void upload_rig_fill(struct cluster_rig *r, int32_t partition, uint32_t count);
void upload_rig_delete_records(struct cluster_rig *r, int64_t offset);

const struct meta_tier *upload_rig_tier(struct cluster_rig *r, int32_t partition);
struct remote_dir upload_rig_dir(struct cluster_rig *r, int32_t partition);

/* Verifies and reads a manifest with all its objects. */
struct bucket_log upload_rig_read(struct cluster_rig *r, const char *dir, struct slice manifest);
struct bucket_log upload_rig_committed(struct cluster_rig *r, int32_t partition);

uint32_t upload_rig_count_keys(struct cluster_rig *r, const char *prefix);

void upload_rig_newest_backup(struct cluster_rig *r, char name[UPLOAD_BACKUP_NAME_SIZE]);

void upload_rig_lose_pages(struct cluster_rig *r); /* Of partition 0. */

/* Puts the objects and the manifest of partition 1 into the directory `to`.
 * Returns the number of data objects there. */
uint32_t upload_rig_plant_copy(struct cluster_rig *r, struct remote_dir to);

/* The same, but another cluster has written the manifest. */
uint32_t upload_rig_plant_foreign(struct cluster_rig *r, struct remote_dir to);

/* The sum of a partition's entries in the bucket's quarantine. */
struct bucket_entries {
    uint32_t count;
    uint32_t last_copy_count;
    uint32_t object_count;
    int64_t start;
    int64_t end;
    struct remote_key key; /* Of the last one. */
};

#define UPLOAD_ANY_REASON (-1)

/* `reason` is an enum kept_reason, or UPLOAD_ANY_REASON. */
struct bucket_entries upload_rig_entries(struct cluster_rig *r, int32_t partition, int reason);

/* Expects every record of [start, end) in the bucket, and after the sweeps nothing else. */
void upload_rig_expect(struct cluster_rig *r, int32_t partition, int64_t start, int64_t end);

/* These take the name of any topic, and use its partition 0. */
const struct meta_topic *upload_rig_topic(struct cluster_rig *r, const char *name);
struct remote_dir upload_rig_topic_dir(struct cluster_rig *r, const char *name);
uint32_t upload_rig_count_data(struct cluster_rig *r, const char *name);

/* `state` is what the command has read in the bucket. */
void upload_rig_restore(struct cluster_rig *r, const char *source, struct meta_tier state,
                        const char *name);
/* The same, but it returns the topic's error. */
int16_t upload_rig_try_restore(struct cluster_rig *r, const char *source, struct meta_tier state,
                               const char *name);

#endif
