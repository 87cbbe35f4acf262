#include "cli/topics/throttle.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/kafka/kafka_apis.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/admin/describe_configs.h"
#include "proto/msg/admin/incremental_alter_configs.h"

enum side { LEADER, FOLLOWER, SIDES };

static const char *const rate_keys[SIDES] = {"leader.replication.throttled.rate",
                                             "follower.replication.throttled.rate"};
static const char *const list_keys[SIDES] = {"leader.replication.throttled.replicas",
                                             "follower.replication.throttled.replicas"};

/* Changes both settings of a broker or a topic. An empty list is skipped. */
static int alter(struct wire *w, enum config_resource_type type, const char *name,
                 enum config_operation operation, const struct slice values[SIDES])
{
    const char *kind = type == CONFIG_RESOURCE_TOPIC ? "topic" : "broker";
    struct incremental_alter_configs_request_config configs[SIDES];
    int32_t count = 0;
    for (int side = 0; side < SIDES; side++) {
        if (operation != CONFIG_OP_DELETE && values[side].size == 0) continue;
        configs[count++] = (struct incremental_alter_configs_request_config){
            slice_of_text((type == CONFIG_RESOURCE_TOPIC ? list_keys : rate_keys)[side]),
            (int8_t)operation, operation == CONFIG_OP_DELETE ? (struct slice){0} : values[side]};
    }
    if (count == 0) return EXIT_OK;

    struct incremental_alter_configs_request_resource resource = {
        (int8_t)type, slice_of_text(name), {configs, count}};
    struct incremental_alter_configs_request request = {.resources = {&resource, 1}};
    struct incremental_alter_configs_response response;
    int rc = wire_call(w, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, 1, &request, &response);
    if (rc == 0 && response.responses.count != 1) rc = -ERR_MALFORMED;
    if (rc == -ERR_LIMIT)
        return fail("%s %s: too many replicas for one throttle; move fewer partitions", kind, name);
    if (rc != 0) return fail("the throttle of %s %s: %s", kind, name, wire_error_text(rc));

    const struct altered_resource *r = response.responses.items;
    bool is_gone = r->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (r->error_code == KAFKA_NONE || is_gone) return EXIT_OK;
    struct slice why = r->error_message.size > 0 ? r->error_message
                                                 : slice_of_text(kafka_error_text(r->error_code));
    return fail("the throttle of %s %s: %.*s (%s)", kind, name, SLICE_TEXT(why),
                kafka_error_name(r->error_code));
}

/* Apache Kafka accepts a broker's settings only from that broker. */
static int alter_rates(struct wire *w, const struct view *v, enum config_operation operation,
                       struct slice rate)
{
    json_t *brokers = NULL;
    int rc = view_brokers(v, w, &brokers), status = EXIT_OK;
    if (rc != 0) return fail("no broker answers: %s", wire_error_text(rc));

    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const json_t *broker = json_array_get(brokers, i);
        if (flag_in(broker, "fenced")) continue;
        struct wire own;
        char *id = format_text("%lld", number_in(broker, "id"));
        broker_wire_init(&own, broker, w->timeout_ms);
        if (alter(&own, CONFIG_RESOURCE_BROKER, id, operation, (struct slice[]){rate, rate}) != 0)
            status = EXIT_FAILED;
        wire_close(&own);
        free(id);
    }
    json_decref(brokers);
    return status;
}

/* Returns the rows of the plan by topic. */
static json_t *by_topic(const json_t *plan)
{
    json_t *topics = json_object();
    for (size_t i = 0; i < json_array_size(plan); i++) {
        json_t *row = json_array_get(plan, i);
        const char *topic = text_in(row, "topic");
        if (json_object_get(topics, topic) == NULL)
            json_object_set_new(topics, topic, json_array());
        json_array_append(json_object_get(topics, topic), row);
    }
    return topics;
}

/* Any present replica may be the leader that sends; only the new ones receive. */
static int alter_lists(struct wire *w, const char *topic, const json_t *rows,
                       enum config_operation operation)
{
    struct writer lists[SIDES] = {writer_with(INT32_MAX), writer_with(INT32_MAX)};
    for (size_t i = 0; i < json_array_size(rows) * SIDES; i++) {
        const json_t *row = json_array_get(rows, i / SIDES), *from = json_object_get(row, "from");
        const json_t *ids = i % SIDES == LEADER ? from : json_object_get(row, "to");
        struct writer *list = &lists[i % SIDES];
        for (size_t k = 0; k < json_array_size(ids); k++) {
            long long id = json_integer_value(json_array_get(ids, k));
            if (ids != from && ids_have(from, id)) continue;
            char *entry = format_text("%s%lld:%lld", writer_slice(list).size > 0 ? "," : "",
                                      number_in(row, "partition"), id);
            write_slice(list, slice_of_text(entry));
            free(entry);
        }
    }
    const struct slice values[SIDES] = {writer_slice(&lists[0]), writer_slice(&lists[1])};
    int status = alter(w, CONFIG_RESOURCE_TOPIC, topic, operation, values);
    for (int side = 0; side < SIDES; side++) writer_close(&lists[side]);
    return status;
}

int throttle_set(struct wire *w, const struct view *v, const json_t *plan, int64_t bytes_per_s)
{
    char *rate = format_text("%lld", (long long)bytes_per_s);
    int status = alter_rates(w, v, CONFIG_OP_SET, slice_of_text(rate));
    json_t *topics = by_topic(plan), *rows = NULL;
    const char *topic = NULL;
    json_object_foreach(topics, topic, rows)
    {
        if (status == EXIT_OK) status = alter_lists(w, topic, rows, CONFIG_OP_APPEND);
    }
    json_decref(topics);
    free(rate);
    return status;
}

int throttle_remove(struct wire *w, const struct view *v, const json_t *plan)
{
    json_t *topics = by_topic(plan), *busy = json_object(), *rows = NULL;
    for (size_t i = 0; i < json_array_size(v->partitions); i++) {
        const json_t *row = json_array_get(v->partitions, i);
        if (is_moving(row)) json_object_set_new(busy, text_in(row, "topic"), json_true());
    }
    int status = EXIT_OK;
    const char *topic = NULL;
    json_object_foreach(topics, topic, rows)
    {
        if (json_object_get(busy, topic) != NULL) continue;
        if (alter_lists(w, topic, rows, CONFIG_OP_DELETE) != EXIT_OK) status = EXIT_FAILED;
    }
    bool is_idle = json_object_size(busy) == 0;
    if (is_idle && alter_rates(w, v, CONFIG_OP_DELETE, (struct slice){0}) != EXIT_OK)
        status = EXIT_FAILED;
    if (is_idle && status == EXIT_OK) puts("the throttle is removed");
    if (!is_idle)
        puts("the throttle stays, because reassignments are in progress; to remove it, run this "
             "command again after them");
    json_decref(busy);
    json_decref(topics);
    return status;
}
