#include "cli/health/losses.h"

#include "cli/client/message_json.h"
#include "cli/health/health.h"
#include "proto/meta/topic_names.h"

DEFINE(RECORD_LOSS, record_loss);

void losses_add(struct pool *pool, struct record_loss_array *losses, const struct partition_info *p,
                bool includes_accepted)
{
    EACH (loss, p->losses) {
        if (loss->is_accepted && !includes_accepted) continue;
        *POOL_ADD(pool, *losses) = (struct record_loss){.topic = slice_of_text(p->topic->name),
                                                        .partition = p->number,
                                                        .wall_ms = loss->wall_ms,
                                                        .cause = loss->cause,
                                                        .from_offset = loss->from_offset,
                                                        .end_offset = loss->end_offset,
                                                        .reason = loss->reason,
                                                        .is_certain = loss->is_certain,
                                                        .is_accepted = loss->is_accepted,
                                                        .partition_epoch = loss->partition_epoch};
    }
}

static int compare_losses(const void *a, const void *b)
{
    const struct record_loss *x = a, *y = b;
    int order = ORDER(topic_name_is_internal(x->topic), topic_name_is_internal(y->topic));
    if (order == 0) order = slice_compare(x->topic, y->topic);
    if (order == 0) order = ORDER(x->partition, y->partition);
    if (order == 0) order = ORDER(x->partition_epoch, y->partition_epoch);
    if (order == 0) order = ORDER(x->from_offset, y->from_offset);
    return order != 0 ? order : slice_compare(x->reason, y->reason);
}

void losses_sort(struct record_loss_array losses)
{
    LIST_SORT(losses, compare_losses);
}

bool loss_is_of_same_partition(const struct record_loss *a, const struct record_loss *b)
{
    return a->partition == b->partition && slice_equal(a->topic, b->topic);
}

const char *loss_offsets_text(struct pool *pool, const struct record_loss *loss)
{
    long long from = loss->from_offset, end = loss->end_offset;
    if (end <= 0) return pool_format(pool, "from offset %lld on", from);
    if (end - 1 == from) return pool_format(pool, "at offset %lld", from);
    return pool_format(pool, "at offsets %lld to %lld", from, end - 1);
}

static bool is_of_whole_log(const struct record_loss *loss)
{
    return loss->from_offset == 0 && loss->end_offset <= 0;
}

/* Counts the partitions that have a loss like `first`, and marks those losses unless `is_taken` is
 * NULL. */
static int32_t count_alike(struct record_loss_array all, int32_t first, bool *is_taken)
{
    const struct record_loss *x = &all.items[first], *last = x;
    int32_t count = 1;
    for (int32_t i = first + 1; i < all.count && slice_equal(all.items[i].topic, x->topic); i++) {
        const struct record_loss *y = &all.items[i];
        if (!is_of_whole_log(y) || y->is_certain != x->is_certain ||
            y->is_accepted != x->is_accepted || !slice_equal(y->cause, x->cause))
            continue;
        count += y->partition != last->partition;
        last = y;
        if (is_taken != NULL) is_taken[i] = true;
    }
    return count;
}

struct loss_group_array losses_group(struct pool *pool, struct record_loss_array losses)
{
    struct loss_group_array groups = {0};
    bool *is_taken = pool_take(pool, ARRAY_LENGTH(losses), sizeof *is_taken);
    for (int32_t i = 0; i < losses.count; i++) {
        if (is_taken[i]) continue;

        struct loss_group group = {&losses.items[i], 1};
        if (is_of_whole_log(group.loss) && count_alike(losses, i, NULL) >= LOSS_GROUP_MIN)
            group.partition_count = count_alike(losses, i, is_taken);
        *POOL_ADD(pool, groups) = group;
    }
    return groups;
}

const char *loss_group_name(struct pool *pool, const struct loss_group *group)
{
    const char *topic = pool_text(pool, group->loss->topic);
    if (group->partition_count == 1)
        return pool_format(pool, "%s-%d", topic, group->loss->partition);
    return pool_format(pool, "%d partitions of %s", group->partition_count, topic);
}

const char *losses_command(struct pool *pool, struct record_loss_array losses)
{
    const struct record_loss *first = NULL;
    bool is_one_partition = true;
    EACH (loss, losses) {
        if (loss->is_accepted) continue;
        if (first == NULL) first = loss;
        if (!slice_equal(loss->topic, first->topic)) return "jackdaw partitions accept-loss --all";
        is_one_partition &= loss->partition == first->partition;
    }
    if (first == NULL) return NULL;

    const char *topic = pool_word(pool, first->topic);
    return pool_format(pool, "jackdaw partitions accept-loss %s%s%s", operand_prefix(topic), topic,
                       is_one_partition ? pool_format(pool, "-%d", first->partition) : "");
}

json_t *record_loss_json(const struct record_loss *loss)
{
    json_t *row = message_json(&schema_record_loss, loss);
    json_object_set_new(row, "end_offset", known_json(loss->end_offset));
    return row;
}
