/* losses.h -- the losses of records that the metadata hold (proto/meta/known_loss.h), as `doctor`,
 * `why` and `partitions accept-loss` show them. Pure. */
#ifndef CLI_HEALTH_LOSSES_H
#define CLI_HEALTH_LOSSES_H

#include "cli/client/queries/metadata.h"

/* clang-format off */
/* `end_offset` is the first offset after the loss; -1: unknown. `reason` is a name for scripts, and
 * `cause` describes it. */
#define RECORD_LOSS(T, F, A, P, S, N)       \
    F(T, STR,  topic,           0, ANY, 0)  \
    F(T, I32,  partition,       0, ANY, 0)  \
    F(T, I64,  wall_ms,         0, ANY, 0)  \
    F(T, STR,  cause,           0, ANY, 0)  \
    F(T, I64,  from_offset,     0, ANY, 0)  \
    F(T, I64,  end_offset,      0, ANY, -1) \
    F(T, STR,  reason,          0, ANY, 0)  \
    F(T, BOOL, is_certain,      0, ANY, 0)  \
    F(T, BOOL, is_accepted,     0, ANY, 0)  \
    F(T, I32,  partition_epoch, 0, ANY, 0)
/* clang-format on */

DECLARE(RECORD_LOSS, record_loss);

/* Appends the partition's losses. Their texts point into its metadata. */
void losses_add(struct pool *pool, struct record_loss_array *losses, const struct partition_info *p,
                bool includes_accepted);

/* Orders them by partition and age. Lists may be cut short, so the users' topics come first. */
void losses_sort(struct record_loss_array losses);

bool loss_is_of_same_partition(const struct record_loss *a, const struct record_loss *b);

/* Returns "from offset 5 on", "at offset 5" or "at offsets 5 to 9". */
const char *loss_offsets_text(struct pool *pool, const struct record_loss *loss);

/* One loss, or the equal losses of whole logs in LOSS_GROUP_MIN or more partitions of a topic.
 * Such logs may have been empty, as most of __consumer_offsets is. */
#define LOSS_GROUP_MIN 4
struct loss_group {
    const struct record_loss *loss; /* The first. */
    int32_t partition_count;
};
struct loss_group_array {
    struct loss_group *items;
    int32_t count;
};

/* `losses` are sorted, and the result keeps their order. */
struct loss_group_array losses_group(struct pool *pool, struct record_loss_array losses);

/* Returns "orders-0" or "50 partitions of orders". */
const char *loss_group_name(struct pool *pool, const struct loss_group *group);

/* Returns the command that shows the pending losses for acceptance, or NULL if there is none. */
const char *losses_command(struct pool *pool, struct record_loss_array losses);

json_t *record_loss_json(const struct record_loss *loss); /* The caller owns it. */

#endif
