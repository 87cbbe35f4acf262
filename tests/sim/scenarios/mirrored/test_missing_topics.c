/* The search for deleted and re-created topics. The test plays the source's only listed broker. */
#include <criterion/criterion.h>

#include "broker/mirror/sync/steps.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/cluster/metadata.h"
#include "tests/sim/scenarios/broker_rig.h"

static struct source_request *sent;

/* The linker's --wrap gives it every call. */
__typeof__(source_send) __wrap_source_send;
void __wrap_source_send(struct source *source, struct source_request *r,
                        const struct source_ops *ops, int32_t broker_id, uint32_t timeout_ms)
{
    (void)source;
    (void)broker_id;
    (void)timeout_ms;
    cr_assert_geq(ops->version_max, 9, "earlier versions have no tags");
    sent = r;
}

/* Returns whether one round with this response begins the wait that ends in a stop. */
static bool counts_as_gone(struct metadata_response_topic found, bool is_unconfirmed)
{
    struct rig r;
    rig_open(&r, 1, 1);
    struct meta_mirror_topic mirror = {.state = MIRROR_COPYING};
    memset(&mirror.source_topic_id, 1, sizeof mirror.source_topic_id);
    struct meta_topic here = {.name = "t", .partition_count = 2, .mirror = &mirror};
    struct meta_image image = {0};
    HASH_ADD(by_id, image.topics_by_id, id, sizeof here.id, &here);
    HASH_ADD(by_name, image.topics_by_name, name, 1, &here);
    struct partition_host host = r.shards[0]->host;
    host.image = &image;
    struct sync sync = {.host = &host, .round = 1, .broker_count = 1};

    cr_assert_eq(sync_find_missing(&sync), SYNC_STOP_MISSING);
    struct metadata_response_broker broker = {0};
    found.name = slice_of_text("t");
    struct metadata_response response = {
        .brokers = {&broker, 1}, .topics = {&found, 1}, .is_unconfirmed = is_unconfirmed};
    sync_request_on_response(sent, &response, NULL);
    (void)sync_stop_missing(&sync);
    bool is_gone = sync.topics->missing_since_ms != 0;

    sync_topics_close(&sync);
    sync_pool_close(&sync.pool);
    sync_pool_close(&sync.report.pool);
    HASH_CLEAR(by_id, image.topics_by_id);
    HASH_CLEAR(by_name, image.topics_by_name);
    rig_close(&r);
    return is_gone;
}

static void expect_only_if_confirmed(struct metadata_response_topic found)
{
    cr_expect(counts_as_gone(found, false));
    cr_expect_not(counts_as_gone(found, true));
}

Test(missing_topics, unconfirmed_metadata_do_not_show_a_deletion)
{
    struct metadata_response_topic found = {.error_code = KAFKA_UNKNOWN_TOPIC_OR_PARTITION};
    expect_only_if_confirmed(found);
}

Test(missing_topics, unconfirmed_metadata_do_not_show_another_topic)
{
    struct metadata_response_topic found = {0};
    memset(&found.topic_id, 2, sizeof found.topic_id);
    expect_only_if_confirmed(found);
}

Test(missing_topics, unconfirmed_metadata_do_not_show_fewer_partitions)
{
    struct metadata_response_partition partition = {0};
    expect_only_if_confirmed((struct metadata_response_topic){.partitions = {&partition, 1}});
}
