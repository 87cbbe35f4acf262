/* The keys of groups. */
#include <stdio.h>

#include "common/base/check.h"
#include "common/text/text.h"
#include "proto/config/topic_configs.h"

#define NO_SHARE "share groups are not supported yet"
#define NO_STREAMS "streams groups are not supported yet"
#define BY_DURATION "by_duration:P"

/* clang-format off */
/*    name, type, default, min, max, valid values, synonym, scale, has effect, text */
static const struct config_key keys[] = {
    {"consumer.assignment.interval.ms", CONFIG_INT, "0", 0, 1000, "0,1000",
     "group.consumer.assignment.interval.ms", 1, true,
     "partitions are assigned immediately; Kafka's default of 1000 is accepted without effect"},
    {"consumer.heartbeat.interval.ms", CONFIG_INT, "5000", 1, INT32_MAX, NULL,
     "group.consumer.heartbeat.interval.ms", 1, true,
     "heartbeat interval for members of the consumer protocol, within the broker's limits"},
    {"consumer.session.timeout.ms", CONFIG_INT, "45000", 1, INT32_MAX, NULL,
     "group.consumer.session.timeout.ms", 1, true,
     "session timeout for members of the consumer protocol, within the broker's limits"},
    {"errors.deadletterqueue.copy.record.enable", CONFIG_BOOLEAN, "false", 0, 0, NULL,
     NULL, 1, true, "whether a dead letter has the key, the value and the headers of its record"},
    {"errors.deadletterqueue.topic.name", CONFIG_STRING, "", 0, 0, NULL,
     NULL, 1, true, "the topic for the dead letters of a share group; empty: none"},
    {"share.assignment.interval.ms", CONFIG_INT, "1000", 0, 15000, NULL,
     "group.share.assignment.interval.ms", 1, false, NO_SHARE},
    {"share.auto.offset.reset", CONFIG_STRING, "latest", 0, 0, NULL,
     NULL, 1, false, NO_SHARE},
    {"share.delivery.count.limit", CONFIG_INT, "5", 2, 10, NULL,
     "group.share.delivery.count.limit", 1, false, NO_SHARE},
    {"share.heartbeat.interval.ms", CONFIG_INT, "5000", 5000, 15000, NULL,
     "group.share.heartbeat.interval.ms", 1, false, NO_SHARE},
    {"share.isolation.level", CONFIG_STRING, "read_uncommitted", 0, 0,
     "read_committed,read_uncommitted", NULL, 1, false, NO_SHARE},
    {"share.partition.max.record.locks", CONFIG_INT, "2000", 100, 4000, NULL,
     "group.share.partition.max.record.locks", 1, false, NO_SHARE},
    {"share.record.lock.duration.ms", CONFIG_INT, "30000", 15000, 60000, NULL,
     "group.share.record.lock.duration.ms", 1, false, NO_SHARE},
    {"share.renew.acknowledge.enable", CONFIG_BOOLEAN, "true", 0, 0, NULL,
     NULL, 1, false, NO_SHARE},
    {"share.session.timeout.ms", CONFIG_INT, "45000", 45000, 60000, NULL,
     "group.share.session.timeout.ms", 1, false, NO_SHARE},
    {"streams.assignment.interval.ms", CONFIG_INT, "1000", 0, 15000, NULL,
     "group.streams.assignment.interval.ms", 1, false, NO_STREAMS},
    {"streams.assignor.name", CONFIG_STRING, "sticky", 0, 0, "sticky",
     "group.streams.assignors", 1, false, NO_STREAMS},
    {"streams.heartbeat.interval.ms", CONFIG_INT, "5000", 5000, 15000, NULL,
     "group.streams.heartbeat.interval.ms", 1, false, NO_STREAMS},
    {"streams.initial.rebalance.delay.ms", CONFIG_INT, "3000", 0, INT32_MAX, NULL,
     "group.streams.initial.rebalance.delay.ms", 1, false, NO_STREAMS},
    {"streams.num.standby.replicas", CONFIG_INT, "0", 0, 2, NULL,
     "group.streams.num.standby.replicas", 1, false, NO_STREAMS},
    {"streams.rack.aware.assignment.tags", CONFIG_LIST, "", 0, 0, NULL,
     "group.streams.rack.aware.assignment.tags", 1, false, NO_STREAMS},
    {"streams.session.timeout.ms", CONFIG_INT, "45000", 45000, 60000, NULL,
     "group.streams.session.timeout.ms", 1, false, NO_STREAMS},
    /* The last INTERNAL_COUNT keys are internal in Kafka. */
    {"consumer.assignor.offload.enable", CONFIG_BOOLEAN, "true", 0, 0, NULL,
     "group.consumer.assignor.offload.enable", 1, false, "partitions are assigned immediately"},
    {"share.assignor.offload.enable", CONFIG_BOOLEAN, "true", 0, 0, NULL,
     "group.share.assignor.offload.enable", 1, false, NO_SHARE},
    {"streams.acceptable.recovery.lag", CONFIG_LONG, "10000", 0, INT64_MAX, NULL,
     "group.streams.acceptable.recovery.lag", 1, false, NO_STREAMS},
    {"streams.assignor.offload.enable", CONFIG_BOOLEAN, "true", 0, 0, NULL,
     "group.streams.assignor.offload.enable", 1, false, NO_STREAMS},
    {"streams.num.warmup.replicas", CONFIG_INT, "2", 0, INT32_MAX, NULL,
     "group.streams.num.warmup.replicas", 1, false, NO_STREAMS},
    {"streams.task.offset.interval.ms", CONFIG_INT, "60000", 1, INT32_MAX, NULL,
     "group.streams.task.offset.interval.ms", 1, false, NO_STREAMS},
};
/* clang-format on */

#define INTERNAL_COUNT 6
#define COUNT (uint32_t)(sizeof keys / sizeof keys[0])

uint32_t group_config_count(void)
{
    return COUNT;
}

const struct config_key *group_config_at(uint32_t index)
{
    CHECK(index < COUNT);
    return &keys[index];
}

bool group_config_is_internal(const struct config_key *key)
{
    return key >= &keys[COUNT - INTERNAL_COUNT];
}

const struct config_key *group_config_find(struct slice name)
{
    for (uint32_t i = 0; name.data != NULL && i < COUNT; i++) {
        if (slice_equal(name, slice_of_text(keys[i].name))) return &keys[i];
    }
    return NULL;
}

const struct group_limits group_limits_default = {45000, 60000, 5000, 15000};

static int check_reset(const struct config_key *key, struct slice value, char why[CONFIG_WHY_SIZE])
{
    struct slice prefix = slice_of_text(BY_DURATION);
    bool is_duration =
        value.size > prefix.size && memcmp(value.data, prefix.data, prefix.size) == 0;
    if (is_duration || slice_equal(value, slice_of_text("earliest")) ||
        slice_equal(value, slice_of_text("latest")))
        return 0;
    (void)snprintf(why, CONFIG_WHY_SIZE,
                   "Invalid value for configuration %s: must be earliest, latest or "
                   "by_duration:PnDTnHnMn.nS",
                   key->name);
    return -ERR_INVALID;
}

int group_config_check(const struct group_limits *limits, const struct config_key *key,
                       struct slice value, char why[CONFIG_WHY_SIZE])
{
    bool is_session = strcmp(key->name, "consumer.session.timeout.ms") == 0;
    bool is_heartbeat = strcmp(key->name, "consumer.heartbeat.interval.ms") == 0;
    if (strcmp(key->name, "share.auto.offset.reset") == 0) return check_reset(key, value, why);
    if (!is_session && !is_heartbeat) return 0;

    const char *what = is_session ? "session.timeout.ms" : "heartbeat.interval.ms";
    uint32_t min = is_session ? limits->session_min_ms : limits->heartbeat_min_ms;
    uint32_t max = is_session ? limits->session_max_ms : limits->heartbeat_max_ms;
    int64_t number = 0;
    bool is_number = text_to_i64(value, &number);
    CHECK(is_number);
    if (number >= min && number <= max) return 0;

    /* Kafka's message. */
    bool is_low = number < min;
    (void)snprintf(why, CONFIG_WHY_SIZE, "%s must be %s than or equal to group.consumer.%s.%s (%u)",
                   key->name, is_low ? "greater" : "less", is_low ? "min" : "max", what,
                   is_low ? min : max);
    return -ERR_INVALID;
}
