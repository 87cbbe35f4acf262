#include "controller/decide/quorum_recovery.h"

#include "common/base/check.h"
#include "controller/decide/mirrors/states.h"
#include "controller/decide/partitions.h"
#include "proto/meta/meta_history.h"

#define PARTITIONS_MAX 10000 /* Per decision: a few MiB, and an entry can have 16. */

static void reset_partition(const struct meta_topic *topic, int32_t number, int32_t epoch_gap,
                            struct decision *d)
{
    struct meta_partition p = topic->partitions[number];
    p.leader = META_NOBODY;
    p.isr = p.elr = p.successor = (struct id_set){0};
    p.last_known_elr = p.replicas;
    p.offline = (struct id_set){0}; /* Brokers report their disks again until the metadata are
                                     * correct. */
    p.leader_epoch += epoch_gap;
    p.partition_epoch++;
    partition_write(d, topic->id, number, &p);
    const struct histories histories = meta_histories(&p);
    meta_record_fork(&d->records[d->count - 1], &histories, HISTORY_RECOVERY, 0);
}

static void fence_all_brokers(const struct meta_image *image, struct decision *d)
{
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        struct meta_record *r = decision_add(d, META_BROKER_STATE);
        r->broker_state.id = b->id;
        r->broker_state.epoch = b->epoch;
        r->broker_state.fenced = true;
        r->broker_state.stopping = b->stopping;
        r->broker_state.intact_since = (int64_t)image->index + 1;
    }
}

int32_t quorum_recovery_epoch_gap(const struct meta_image *image)
{
    if (image->mirrors == NULL) return RECOVERY_LEADER_EPOCH_GAP;
    return RECOVERY_LEADER_EPOCH_GAP + 2 * MIRROR_EPOCH_GAP;
}

bool decide_quorum_recovery(const struct meta_image *image, uint64_t since, struct decision *d)
{
    CHECK(d->count == 0);
    CHECK(since <= image->index);

    int32_t gap = quorum_recovery_epoch_gap(image);
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            if (t->partitions[i].changed_index > since) continue;
            if (d->count >= PARTITIONS_MAX) return false;
            reset_partition(t, (int32_t)i, gap, d);
        }
        mirror_stop_recovered(t, d);
    }
    /* After the partitions: a fenced broker must not be in an ISR. */
    fence_all_brokers(image, d);
    decision_add(d, META_PRODUCER_IDS)->producer_ids.next =
        image->next_producer_id + META_PRODUCER_IDS_GAP;
    return true;
}
