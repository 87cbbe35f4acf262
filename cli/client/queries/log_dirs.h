/* log_dirs.h -- the log directories of brokers, and the sizes of their replicas. */
#ifndef CLI_CLIENT_QUERIES_LOG_DIRS_H
#define CLI_CLIENT_QUERIES_LOG_DIRS_H

#include "cli/client/queries/metadata.h"
#include "proto/msg/cluster/describe_log_dirs.h"

enum log_dirs_detail {
    DIRS_ONLY,
    DIRS_WITH_REPLICAS,
    DIRS_WITH_COPIES, /* Also the quarantine. */
};

/* Asks one broker. *out is valid until the next request to it. False: a failure is recorded. */
bool log_dirs_read(struct admin *a, int32_t broker, enum log_dirs_detail detail,
                   struct describe_log_dirs_response_result_array *out);

/* The metadata knows only the cordons of `jackdaw brokers cordon`. This asks each other running
 * broker whether all its directories are cordoned, and waits little for one that hangs. */
void log_dirs_add_cordons(struct metadata *m, const struct admin *a);

struct log_dir_usage {
    int64_t replica_count; /* Without the copies that are moving to this directory. */
    int64_t size_bytes;    /* With them. */
};

struct log_dir_usage log_dir_usage(const struct describe_log_dirs_response_result *dir);

/* "healthy", "full" or "offline". */
const char *log_dir_health(const struct describe_log_dirs_response_result *dir);

/* Returns the row that `jackdaw disks --json` prints; the caller owns it. The keys "folder",
 * "state" and "waits_for_room" remain for existing scripts. */
json_t *log_dir_json(int32_t broker, const struct describe_log_dirs_response_result *dir);

/* Zeroed memory has no sizes. They do not depend on the metadata that they were read for. */
struct replica_sizes {
    struct replica_size *items;
    size_t count;
    struct i32_array brokers; /* Those that have answered. */
    struct pool pool;
};

/* Replaces *sizes with those on the disks of the metadata's running brokers. Brokers that do not
 * answer are omitted. A refusal is printed. */
void replica_sizes_read(struct replica_sizes *sizes, const struct admin *a,
                        const struct metadata *m, uint32_t timeout_ms);

/* Returns the size in bytes. -1: unknown. */
int64_t replica_size(const struct replica_sizes *sizes, int32_t broker,
                     const struct partition_info *p);

void replica_sizes_close(struct replica_sizes *sizes);

#endif
