/* recover_copy.h -- a partition in `jackdaw partitions recover`, and the part of that command for
 * logs that are set aside. */
#ifndef CLI_TOPICS_RECOVER_COPY_H
#define CLI_TOPICS_RECOVER_COPY_H

#include "cli/client/queries/metadata.h"
#include "cli/health/copies.h"
#include "proto/meta/best_log.h"

struct replica_log {
    int32_t broker;
    int32_t epoch; /* The last one. */
    int64_t start;
    int64_t end;
    /* The rest is not known of a copy. */
    int64_t high_watermark;
    struct hole holes; /* From the first to the last one. */
    uint32_t epoch_count;
    struct log_epoch epochs[LOG_EPOCHS_MAX];
    struct histories histories; /* Empty from an earlier release. */
};

struct recovery_copy {
    struct replica_log log;
    const char *id; /* For --copy. */
    struct set_aside found;
};

struct recovery {
    const struct partition_info *partition;
    bool is_named;    /* By itself, not by its topic. */
    bool is_mirrored; /* The plan uses no copy, unless the operator names one. */
    struct {
        struct replica_log *items; /* Of the brokers that have answered. */
        size_t count;
    } online;
    bool lacks_histories;         /* A broker has sent none for its log. */
    struct meta_partition *state; /* What best_log() needs; NULL: no broker has sent it. */
    struct i32_array offline;     /* The brokers that are running, but whose replica is offline. */
    struct {
        struct recovery_copy *items;
        size_t count;
    } copies;
    struct set_aside_array kept;        /* The last copies that cannot be taken back. */
    const struct replica_log *log;      /* It leads, or would without a copy. NULL: none answers. */
    const struct recovery_copy *chosen; /* The copy that the plan uses, or NULL. */
};

/* Returns the name of a copy for --copy. */
const char *recover_copy_id(struct pool *pool, const struct set_aside *copy);
/* Returns whether --copy names it: by the ID of its entry, or as BROKER:EPOCH:END. */
bool recover_copy_has_name(const struct set_aside *copy, const char *name);

/* Sets `chosen`: the copy with this ID, or with NULL the longest one, if it ends above `log`.
 * A copy that may have trimmed records is chosen only by its ID. */
void recover_copy_choose(struct recovery *r, const char *id);

/* Prints each copy, and what the chosen one gains and risks. */
void recover_copy_print(struct pool *pool, const struct recovery *r);

/* Has the broker take the chosen copy back, and waits until it leads. Returns an exit status. */
int recover_copy_use(struct admin *admin, const struct recovery *r);

#endif
