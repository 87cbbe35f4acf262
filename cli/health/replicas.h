/* replicas.h -- lost records, corrupt replicas and the states of disks. */
#ifndef CLI_HEALTH_REPLICAS_H
#define CLI_HEALTH_REPLICAS_H

#include "cli/health/copies.h"
#include "cli/health/health.h"
#include "cli/health/losses.h"

/* clang-format off */
/* `health` is that of log_dir_health(). */
#define DISK_HEALTH(T, F, A, P, S, N)     \
    F(T, I32,  broker,        0, ANY, 0)  \
    F(T, STR,  directory,     0, ANY, 0)  \
    F(T, STR,  health,        0, ANY, 0)  \
    F(T, I16,  error_code,    0, ANY, 0)  \
    F(T, BOOL, is_full,       0, ANY, 0)  \
    F(T, BOOL, is_cordoned,   0, ANY, 0)  \
    F(T, I64,  replica_count, 0, ANY, 0)  \
    F(T, I64,  size_bytes,    0, ANY, 0)  \
    F(T, I64,  total_bytes,   0, ANY, -1) \
    F(T, I64,  usable_bytes,  0, ANY, -1)

/* The replica lacks offsets between these two, and other replicas may have them. */
#define REPLICA_HOLES(T, F, A, P, S, N) \
    REPLICA_NAME(T, F, A, P, S, N)      \
    F(T, I64, first_offset, 0, ANY, 0)  \
    F(T, I64, last_offset,  0, ANY, 0)

/* The lists are ordered by partition and broker. `hides_topics`: there are topics that this user
 * may not describe. It and `disks` are only set for all topics. */
#define REPLICAS_HEALTH(T, F, A, P, S, N)       \
    A(T, record_loss,  losses,       0, ANY)    \
    A(T, replica_name, corrupt,      0, ANY)    \
    A(T, replica_holes, holes,       0, ANY)    \
    A(T, set_aside,    copies,       0, ANY)    \
    A(T, disk_health,  disks,        0, ANY)    \
    F(T, BOOL,         hides_topics, 0, ANY, 0) \
    F(T, NSTR,         error,        0, ANY, NIL)
/* clang-format on */

DECLARE(DISK_HEALTH, disk_health);
DECLARE(REPLICA_HOLES, replica_holes);
DECLARE(REPLICAS_HEALTH, replicas_health);

/* Like the checks of health.h. `topic` is the only topic of the metadata, or NULL if it has all.
 * `partition` is one of that topic, or -1 for all. Accepted losses are listed only for a topic. */
struct replicas_health replicas_examine(struct admin *admin, struct pool *pool,
                                        const struct metadata *m, const char *topic,
                                        int32_t partition);

#define HOLES_ADVICE                                                                              \
    "It fetches them from a replica that has them, and consumers wait for that. Start the other " \
    "replicas, and repair those that are corrupt. If none has them, they become a known loss."

/* The caller owns the row. It is the one of log_dir_json(), without its moves. */
json_t *disk_health_json(const struct disk_health *disk);

#endif
