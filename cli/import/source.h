/* source.h -- reads one directory of Apache Kafka's log.dirs: its node, its partitions and its
 * checkpoints. It never changes a file there. The planner calls it on the main thread and owns each
 * source. */
#ifndef CLI_IMPORT_SOURCE_H
#define CLI_IMPORT_SOURCE_H

#include "cli/base/text.h"
#include "common/base/hash_table.h"
#include "common/fs.h"
#include "proto/meta/meta.h"

#define SOURCE_WHY_SIZE 1024
#define SOURCE_NONE (-1)

/* The offsets of a partition in the checkpoint files; SOURCE_NONE: not in the file. */
struct source_offsets {
    int64_t watermark;
    int64_t log_start;
    int64_t cleaned;
    UT_hash_handle hh;
    char key[META_NAME_MAX + 16]; /* "topic partition" */
};

struct source_directory {
    char name[META_NAME_MAX + 16]; /* "orders-0" */
    char topic[META_NAME_MAX + 1];
    int32_t number;
    struct uuid id; /* Of the topic; zero: unknown. */
};

struct source {
    char path[FS_PATH_MAX / 2];
    char to[FS_PATH_MAX / 2]; /* The target directory of its partitions. */
    int32_t node_id;
    char cluster_id[META_CLUSTER_ID_SIZE + 1];
    struct uuid id; /* directory.id; zero: unknown. */
    bool has_metadata;
    bool has_clean_shutdown; /* Kafka's clean shutdown file exists. */
    bool is_jackdaws;        /* The directory is Jackdaw's, not Kafka's. */
    bool is_broker;          /* The metadata has its node as a broker. */
    struct source_directory *directories;
    uint32_t directory_count;
    struct strings others; /* Names of directories that are not active replicas. */
    struct source_offsets *checkpoints;
};

/* *s must be zeroed. Returns 0, or an error with a description in `why`. */
MUST_USE int source_open(struct source *s, struct fs *fs, const char *path,
                         char why[SOURCE_WHY_SIZE]);
void source_close(struct source *s);

/* Never NULL: all offsets are SOURCE_NONE if no file has the partition. */
const struct source_offsets *source_offsets_of(const struct source *s, const char *topic,
                                               int32_t number);
const struct source_directory *source_directory_of(const struct source *s, const char *topic,
                                                   int32_t number);

#endif
