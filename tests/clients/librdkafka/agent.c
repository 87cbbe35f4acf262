/* agent.c -- the system's librdkafka: the transactional requests of lib/agent.py, and those
 * with a login.
 *
 * A request is a line of JSON on standard input. Its first error becomes the response's "error". */
#include <jansson.h>
#include <librdkafka/rdkafka.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { QUIET_MS = 200, TIMEOUT_MS = 50000, TEXT_SIZE = 512 };

struct agent {
    const char *bootstrap;
    rd_kafka_t *producer;
    json_t *request;
    json_t *answer;
    json_t *values; /* Part of the response. */
};

static const char *field(const struct agent *a, const char *name)
{
    return json_string_value(json_object_get(a->request, name));
}

static void fail(struct agent *a, const char *reason)
{
    if (!json_object_get(a->answer, "error"))
        json_object_set_new(a->answer, "error", json_string(reason));
}

static void note_code(struct agent *a, rd_kafka_resp_err_t code)
{
    if (code) fail(a, rd_kafka_err2str(code));
}

static void note_error(struct agent *a, rd_kafka_error_t *error)
{
    if (!error) return;

    fail(a, rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
}

static void on_delivery(rd_kafka_t *producer, const rd_kafka_message_t *message, void *agent)
{
    char reason[TEXT_SIZE];

    if (rd_kafka_fatal_error(producer, reason, sizeof reason)) fail(agent, reason);
    note_code(agent, message->err);
}

static _Noreturn void die(const char *reason)
{
    fprintf(stderr, "%s\n", reason);
    exit(1);
}

static void set(rd_kafka_conf_t *conf, const char *key, const char *value)
{
    char reason[TEXT_SIZE];

    if (rd_kafka_conf_set(conf, key, value, reason, sizeof reason) != RD_KAFKA_CONF_OK) die(reason);
}

static const char *login_field(const struct agent *a, const char *name)
{
    return json_string_value(json_object_get(json_object_get(a->request, "login"), name));
}

static bool has_failed(const struct agent *a)
{
    return json_object_get(a->answer, "error") != NULL;
}

static void on_error(rd_kafka_t *client, int code, const char *reason, void *agent)
{
    (void)client;
    if (code == RD_KAFKA_RESP_ERR__AUTHENTICATION) fail(agent, reason);
}

static void set_login(struct agent *a, rd_kafka_conf_t *conf)
{
    const char *mechanism = login_field(a, "mechanism");

    rd_kafka_conf_set_error_cb(conf, on_error);
    set(conf, "bootstrap.servers", login_field(a, "bootstrap"));
    set(conf, "ssl.ca.location", login_field(a, "ca"));
    set(conf, "security.protocol", *mechanism ? "SASL_SSL" : "SSL");
    if (*mechanism) {
        set(conf, "sasl.mechanism", mechanism);
        set(conf, "sasl.username", login_field(a, "user"));
        set(conf, "sasl.password", login_field(a, "password"));
    } else {
        set(conf, "ssl.key.location", login_field(a, "identity"));
        set(conf, "ssl.certificate.location", login_field(a, "identity"));
    }
}

static void set_token(struct agent *a, rd_kafka_t *client)
{
    const char *token = login_field(a, "token");
    json_t *login = json_object_get(a->request, "login");
    int64_t end_ms = json_integer_value(json_object_get(login, "token_end_ms"));
    char reason[TEXT_SIZE];

    if (!token || !*token) return;

    if (rd_kafka_oauthbearer_set_token(client, token, end_ms, login_field(a, "user"), NULL, 0,
                                       reason, sizeof reason))
        die(reason);
}

static rd_kafka_t *open_client(struct agent *a, rd_kafka_type_t type, rd_kafka_conf_t *conf)
{
    char reason[TEXT_SIZE];

    set(conf, "bootstrap.servers", a->bootstrap);
    if (login_field(a, "bootstrap")) set_login(a, conf);
    rd_kafka_conf_set_opaque(conf, a);
    rd_kafka_t *client = rd_kafka_new(type, conf, reason, sizeof reason);
    if (!client) die(reason);
    set_token(a, client);
    return client;
}

static void on_init(struct agent *a)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();

    if (a->producer) rd_kafka_destroy(a->producer);
    set(conf, "transactional.id", field(a, "id"));
    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    a->producer = open_client(a, RD_KAFKA_PRODUCER, conf);
    note_error(a, rd_kafka_init_transactions(a->producer, TIMEOUT_MS));
}

static void on_begin(struct agent *a)
{
    note_error(a, rd_kafka_begin_transaction(a->producer));
}

static void send_value(struct agent *a, const char *topic, const char *value)
{
    note_code(a, rd_kafka_producev(a->producer, RD_KAFKA_V_TOPIC(topic),
                                   RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                   RD_KAFKA_V_VALUE((void *)value, strlen(value)), RD_KAFKA_V_END));
    note_code(a, rd_kafka_flush(a->producer, TIMEOUT_MS));
}

static void on_send(struct agent *a)
{
    send_value(a, field(a, "topic"), field(a, "value"));
}

static void on_commit(struct agent *a)
{
    note_error(a, rd_kafka_commit_transaction(a->producer, TIMEOUT_MS));
}

static void on_abort(struct agent *a)
{
    note_error(a, rd_kafka_abort_transaction(a->producer, TIMEOUT_MS));
}

/* Joins the group and reads the request's records into a->values. */
static rd_kafka_t *consume(struct agent *a, const char *group, const char *isolation)
{
    size_t count = (size_t)json_integer_value(json_object_get(a->request, "count"));
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_conf_t *conf = rd_kafka_conf_new();

    set(conf, "group.id", group);
    set(conf, "isolation.level", isolation);
    set(conf, "auto.offset.reset", "earliest");
    set(conf, "enable.auto.commit", "false");
    set(conf, "fetch.wait.max.ms", "50");
    rd_kafka_t *consumer = open_client(a, RD_KAFKA_CONSUMER, conf);
    rd_kafka_topic_partition_list_add(topics, field(a, "topic"), RD_KAFKA_PARTITION_UA);
    note_code(a, rd_kafka_subscribe(consumer, topics));
    rd_kafka_topic_partition_list_destroy(topics);

    rd_kafka_message_t *message;
    while ((message = rd_kafka_consumer_poll(consumer, QUIET_MS)) ||
           json_array_size(a->values) < count) {
        if (!message) continue;
        note_code(a, message->err);
        json_array_append_new(a->values, json_stringn(message->payload, message->len));
        rd_kafka_message_destroy(message);
        if (has_failed(a)) break;
    }
    return consumer;
}

static void close_consumer(struct agent *a, rd_kafka_t *consumer)
{
    note_code(a, rd_kafka_consumer_close(consumer));
    rd_kafka_destroy(consumer);
}

static void on_read(struct agent *a)
{
    close_consumer(a, consume(a, "librdkafka-reader", field(a, "isolation")));
}

static void send_offsets(struct agent *a, rd_kafka_t *consumer)
{
    rd_kafka_consumer_group_metadata_t *group = rd_kafka_consumer_group_metadata(consumer);
    rd_kafka_topic_partition_list_t *offsets = rd_kafka_topic_partition_list_new(1);

    rd_kafka_topic_partition_list_add(offsets, field(a, "topic"), 0);
    note_code(a, rd_kafka_position(consumer, offsets));
    note_error(a, rd_kafka_send_offsets_to_transaction(a->producer, offsets, group, TIMEOUT_MS));
    rd_kafka_topic_partition_list_destroy(offsets);
    rd_kafka_consumer_group_metadata_destroy(group);
}

static void on_copy(struct agent *a)
{
    rd_kafka_t *consumer = consume(a, field(a, "group"), "read_committed");

    on_begin(a);
    for (size_t i = 0; i < json_array_size(a->values); i++)
        send_value(a, field(a, "to"), json_string_value(json_array_get(a->values, i)));
    send_offsets(a, consumer);
    if (json_is_true(json_object_get(a->request, "commit")))
        on_commit(a);
    else
        on_abort(a);
    close_consumer(a, consumer);
}

static void on_secure_send(struct agent *a)
{
    json_t *values = json_object_get(a->request, "values");
    int pause_ms = (int)json_integer_value(json_object_get(a->request, "pause_ms"));
    rd_kafka_conf_t *conf = rd_kafka_conf_new();

    rd_kafka_conf_set_dr_msg_cb(conf, on_delivery);
    rd_kafka_t *producer = open_client(a, RD_KAFKA_PRODUCER, conf);
    for (size_t i = 0; i < json_array_size(values) && !has_failed(a); i++) {
        const char *value = json_string_value(json_array_get(values, i));

        if (i > 0) (void)poll(NULL, 0, pause_ms);
        note_code(a, rd_kafka_producev(producer, RD_KAFKA_V_TOPIC(field(a, "topic")),
                                       RD_KAFKA_V_PARTITION((int32_t)(i % 3)),
                                       RD_KAFKA_V_VALUE((void *)value, strlen(value)),
                                       RD_KAFKA_V_END));
        while (rd_kafka_outq_len(producer) > 0 && !has_failed(a)) rd_kafka_poll(producer, 10);
    }
    rd_kafka_destroy(producer);
}

static void on_secure_read(struct agent *a)
{
    rd_kafka_t *consumer = consume(a, field(a, "group"), "read_committed");

    if (!has_failed(a)) note_code(a, rd_kafka_commit(consumer, NULL, 0));
    close_consumer(a, consumer);
}

static void handle(struct agent *a)
{
    static const struct {
        const char *name;
        void (*run)(struct agent *);
    } operations[] = {
        {"init", on_init},
        {"begin", on_begin},
        {"send", on_send},
        {"commit", on_commit},
        {"abort", on_abort},
        {"read", on_read},
        {"copy", on_copy},
        {"secure_send", on_secure_send},
        {"secure_read", on_secure_read},
    };

    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
        if (strcmp(operations[i].name, field(a, "op")) == 0) {
            operations[i].run(a);
            return;
        }
    }
    fail(a, "no such operation");
}

int main(int argc, char **argv)
{
    if (argc != 2) die("usage: agent BOOTSTRAP");

    struct agent a = {.bootstrap = argv[1]};
    while ((a.request = json_loadf(stdin, JSON_DISABLE_EOF_CHECK, NULL))) {
        a.values = json_array();
        a.answer = json_pack("{so}", "values", a.values);
        handle(&a);
        json_dumpf(a.answer, stdout, JSON_COMPACT);
        putchar('\n');
        fflush(stdout);
        json_decref(a.answer);
        json_decref(a.request);
    }
    if (a.producer) rd_kafka_destroy(a.producer);
    return 0;
}
