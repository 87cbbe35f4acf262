#include "cli/mirror/promoted.h"

#include "cli/base/clock.h"
#include "cli/mirror/check/queries.h"
#include "proto/msg/data/offset_for_leader_epoch.h"

/* The source's leader epochs are at least half of the gap below those here (DESIGN 17.2). */
static int64_t ask_leader(struct admin *s, const struct partition_info *p)
{
    int32_t epoch = p->leader_epoch - MIRROR_EPOCH_GAP / 2;
    if (epoch < 0) return 0; /* The partition was added after the promotion. */

    struct offset_for_leader_epoch_request_partition asked = {
        .partition = p->number, .current_leader_epoch = p->leader_epoch, .leader_epoch = epoch};
    struct offset_for_leader_epoch_request_topic t = {slice_of_text(p->topic->name), {&asked, 1}};
    struct offset_for_leader_epoch_request request = {.replica_id = DEBUGGING_REPLICA,
                                                      .topics = {&t, 1}};
    struct offset_for_leader_epoch_response response;
    if (!ADMIN_CALL(s, p->leader, offset_for_leader_epoch, 3, &request, &response)) return -1;

    const struct offset_for_leader_epoch_response_topic *topics = response.topics.items;
    if (response.topics.count != 1 || topics->partitions.count != 1) {
        admin_fail(s, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "the leader has not responded for it");
        return -1;
    }
    const struct offset_for_leader_epoch_response_partition *r = topics->partitions.items;
    if (!admin_check(s, r->error_code, NO_MESSAGE, NULL)) return -1;
    return r->end_offset > 0 ? r->end_offset : 0;
}

int64_t promoted_offset(struct admin *here, const struct mirrors *m, const char *topic,
                        int32_t partition)
{
    const struct copied_topic *t = mirrors_topic(m, topic);
    if (t == NULL || t->state != MIRROR_PROMOTED) {
        admin_fail(here, KAFKA_INVALID_REQUEST,
                   t == NULL ? "no mirror has copied the topic" : "the topic is not promoted");
        return -1;
    }
    struct strings names = {0};
    struct metadata l = {0};
    int64_t offset = -1;
    uint64_t end_ms = clock_ms() + here->timeout_ms;
    strings_add(&names, topic);
    do {
        if (!metadata_read_brief(&l, here, &names)) continue;
        const struct partition_info *p = metadata_partition(&l, slice_of_text(topic), partition);
        if (p != NULL && p->leader >= 0)
            offset = ask_leader(here, p);
        else
            admin_fail(here, KAFKA_LEADER_NOT_AVAILABLE, "the partition has no leader");
    } while (offset < 0 && admin_may_retry(here, end_ms));
    metadata_close(&l);
    strings_close(&names);
    return offset;
}
