#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "controller/decide/configs.h"
#include "controller/decide/seeds.h"
#include "proto/config/group_configs.h"
#include "proto/config/server_keys.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/mirror/topic_settings.h"
#include "security/acl/access.h"
#include "tests/unit/controller/decide_fixture.h"

static int16_t change(struct fixture *f, int8_t type, const char *name, int8_t operation,
                      const char *key, const char *value)
{
    return fixture_alter_config(f, type, name, operation, key, value, NULL);
}

struct config_case {
    int8_t type;
    const char *name;
    int8_t operation;
    const char *key;
    const char *value;
    int16_t error;
};

#define LEADER_RATE "leader.replication.throttled.rate"
#define CLEANER_RATE "log.cleaner.io.max.bytes.per.second"
#define DIRECTORIES_RATE "replica.alter.log.dirs.io.max.bytes.per.second"
#define LEADERS "leader.replication.throttled.replicas"
#define FOLLOWERS "follower.replication.throttled.replicas"

/* clang-format off */
static const struct config_case CASES[] = {
    {2, "t",    CONFIG_OP_SET,    "retention.ms",        "5",    KAFKA_NONE},
    {2, "t",    CONFIG_OP_SET,    "retention.ms",        "five", KAFKA_INVALID_CONFIG},
    {2, "t",    CONFIG_OP_SET,    "retention.ms",        NULL,   KAFKA_INVALID_REQUEST},
    {2, "t",    CONFIG_OP_SET,    "log.retention.ms",    "5",    KAFKA_INVALID_CONFIG},
    {2, "t",    CONFIG_OP_APPEND, "retention.ms",        "5",    KAFKA_INVALID_CONFIG},
    {2, "t",    CONFIG_OP_DELETE, "no.such.key",         NULL,   KAFKA_NONE},
    {2, "t",    9,                "retention.ms",        "5",    KAFKA_INVALID_REQUEST},
    {2, "none", CONFIG_OP_SET,    "retention.ms",        "5",    KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
    {2, "",     CONFIG_OP_SET,    "retention.ms",        "5",    KAFKA_INVALID_REQUEST},
    {2, "a b",  CONFIG_OP_SET,    "retention.ms",        "5",    KAFKA_INVALID_TOPIC_EXCEPTION},
    {4, "",     CONFIG_OP_SET,    "log.retention.ms",    "5",    KAFKA_NONE},
    {4, "",     CONFIG_OP_SET,    "num.partitions",      "0",    KAFKA_INVALID_REQUEST},
    {4, "",     CONFIG_OP_SET,    "node.id",             "5",    KAFKA_INVALID_REQUEST},
    {4, "",     CONFIG_OP_SET,    "auto.create.topics.enable", "false", KAFKA_INVALID_REQUEST},
    {4, "",     CONFIG_OP_SET,    "num.io.threads",      "9",    KAFKA_NONE},
    {4, "",     CONFIG_OP_SET,    "num.io.threads",      "0",    KAFKA_INVALID_REQUEST},
    {4, "1",    CONFIG_OP_APPEND, "metric.reporters",    "a.B",  KAFKA_NONE},
    {4, "1",    CONFIG_OP_SET,    "ssl.client.auth",     "none", KAFKA_INVALID_REQUEST},
    {4, "1",    CONFIG_OP_SET,    "sasl.kerberos.service.name", "x", KAFKA_INVALID_REQUEST},
    {4, "9",    CONFIG_OP_DELETE, "listener.name.x.ssl.crl.location", NULL, KAFKA_NONE},
    {4, "1",    CONFIG_OP_SET,    "background.threads",  "9",    KAFKA_NONE},
    {4, "",     CONFIG_OP_DELETE, "num.io.threads",      NULL,   KAFKA_NONE},
    {4, "1",    CONFIG_OP_SET,    "log.retention.ms",    "5",    KAFKA_INVALID_REQUEST},
    {8, "1",    CONFIG_OP_SET,    "x",                   "INFO", KAFKA_INVALID_REQUEST},
    {4, "1",    CONFIG_OP_SET,    LEADER_RATE, "5",  KAFKA_NONE},
    {4, "",     CONFIG_OP_SET,    LEADER_RATE, "5",  KAFKA_NONE},
    {4, "9",    CONFIG_OP_DELETE, LEADER_RATE, NULL, KAFKA_NONE},
    {4, "9",    CONFIG_OP_SET,    LEADER_RATE, "5",  KAFKA_BROKER_ID_NOT_REGISTERED},
    {4, "1",    CONFIG_OP_SET,    "sasl.kerberos.min.time.before.relogin", "5", KAFKA_NONE},
    {4, "01",   CONFIG_OP_SET,    LEADER_RATE, "5",  KAFKA_INVALID_REQUEST},
    {4, "one",  CONFIG_OP_SET,    LEADER_RATE, "5",  KAFKA_INVALID_REQUEST},
    {4, "1",    CONFIG_OP_SET,    LEADER_RATE, "-1", KAFKA_INVALID_REQUEST},
    {4, "1",    CONFIG_OP_SET,    DIRECTORIES_RATE, "5", KAFKA_NONE},
    {4, "1",    CONFIG_OP_SET,    CLEANER_RATE, "0.5",   KAFKA_NONE},
    {4, "",     CONFIG_OP_SET,    CLEANER_RATE, "1e308", KAFKA_NONE},
    {4, "1",    CONFIG_OP_SET,    CLEANER_RATE, "NaN",   KAFKA_INVALID_REQUEST},
    {4, "1",    CONFIG_OP_SET,    CLEANER_RATE, "-1",    KAFKA_INVALID_REQUEST},
    {2, "t",    CONFIG_OP_SET,    LEADERS, "0:1,1:2", KAFKA_NONE},
    {2, "t",    CONFIG_OP_SET,    FOLLOWERS, "*",  KAFKA_NONE},
    {2, "t",    CONFIG_OP_SET,    FOLLOWERS, "",   KAFKA_NONE},
    {2, "t",    CONFIG_OP_SET,    FOLLOWERS, "0",  KAFKA_INVALID_CONFIG},
    {2, "t",    CONFIG_OP_SET,    FOLLOWERS, "0:1,", KAFKA_INVALID_CONFIG},
    {2, "t",    CONFIG_OP_SET,    FOLLOWERS, "*,0:1", KAFKA_INVALID_CONFIG},
};
/* clang-format on */

/* A broker logs the reason from the table of the properties file. */
Test(alter_configs, a_key_without_effect_has_a_reason)
{
    for (uint32_t i = 0; i < broker_config_count(); i++) {
        const struct config_key *key = broker_config_at(i);
        if (key->has_effect) continue;
        const struct server_key *known = config_key_find(key->name);
        cr_assert(known != NULL && (known->verdict == CONFIG_NO_EFFECT ||
                                    strstr(key->doc, "use the properties file") != NULL),
                  "%s", key->name);
    }
}

Test(alter_configs, is_checked)
{
    struct fixture *f = fixture_with(1, "1");
    for (size_t i = 0; i < sizeof CASES / sizeof CASES[0]; i++) {
        const struct config_case *k = &CASES[i];
        cr_expect_eq(change(f, k->type, k->name, k->operation, k->key, k->value), k->error, "%zu",
                     i);
    }
    fixture_close(f);
}

Test(alter_configs, deleting_a_key_that_cannot_be_set_succeeds_without_effect)
{
    struct fixture *f = fixture_with(1, "1");
    cr_assert_eq(change(f, 4, "", CONFIG_OP_SET, "log.retention.ms", "5"), 0);
    fixture_config(f, 4, "", CLUSTER_BALANCER_DEFAULT, "on");
    static const struct config_case rows[] = {
        {4, "", CONFIG_OP_DELETE, "no.such.key", NULL, KAFKA_NONE},
        {4, "1", CONFIG_OP_DELETE, "no.such.key", NULL, KAFKA_NONE},
        {4, "1", CONFIG_OP_DELETE, "node.id", NULL, KAFKA_NONE},
        {4, "1", CONFIG_OP_DELETE, "log.retention.ms", NULL, KAFKA_NONE},
        {4, "1", CONFIG_OP_DELETE, "listener.name.x.ssl.client.auth", NULL, KAFKA_NONE},
        {CONFIG_RESOURCE_GROUP, "g", CONFIG_OP_DELETE, "no.such.key", NULL, KAFKA_NONE},
        {4, "one", CONFIG_OP_DELETE, "no.such.key", NULL, KAFKA_INVALID_REQUEST},
        {4, "one", CONFIG_OP_DELETE, LEADER_RATE, NULL, KAFKA_INVALID_REQUEST},
        {4, "", CONFIG_OP_DELETE, CLUSTER_BALANCER_DEFAULT, NULL, KAFKA_INVALID_REQUEST},
        {4, "", CONFIG_OP_SET, "no.such.key", "1", KAFKA_INVALID_REQUEST},
    };
    uint32_t count = HASH_COUNT(f->image.configs);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct config_case *k = &rows[i];
        cr_expect_eq(change(f, k->type, k->name, k->operation, k->key, k->value), k->error, "%zu",
                     i);
    }
    cr_expect_eq(HASH_COUNT(f->image.configs), count);
    cr_expect_str_eq(meta_config_find(&f->image, 4, "", "log.retention.ms"), "5");
    fixture_close(f);
}

Test(alter_configs, a_static_key_is_refused_with_the_message_of_kafka)
{
    struct fixture *f = fixture_with(1, "1");
    char why[512] = "";
    cr_expect_eq(fixture_alter_config(f, 4, "1", CONFIG_OP_SET, "node.id", "5", why),
                 KAFKA_INVALID_REQUEST);
    cr_expect_str_eq(why,
                     "Cannot update these configs dynamically: [node.id]; use the properties file");
    fixture_close(f);
}

Test(alter_configs, lags_that_contradict_each_other_are_refused)
{
    struct fixture *f = fixture_with(1, "1");
    const char *min_lag = "min.compaction.lag.ms", *max_lag = "max.compaction.lag.ms";
    const char *min_default = "log.cleaner.min.compaction.lag.ms";
    const char *max_default = "log.cleaner.max.compaction.lag.ms";
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_SET, max_lag, "5"), 0);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_SET, min_lag, "6"), KAFKA_INVALID_CONFIG);
    cr_expect_null(meta_config_find(&f->image, 2, "t", min_lag));
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_SET, min_lag, "5"), 0);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_SET, max_lag, "4"), KAFKA_INVALID_CONFIG);

    /* The defaults of the cluster, and a topic that falls back to them. */
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, max_default, "3"), 0);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, min_default, "4"), KAFKA_INVALID_REQUEST);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_DELETE, max_lag, NULL), KAFKA_INVALID_CONFIG);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_DELETE, min_lag, NULL), 0);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_DELETE, max_lag, NULL), 0);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_DELETE, max_default, NULL), 0);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, min_default, "4"), 0);
    fixture_close(f);
}

Test(alter_configs, sets_deletes_appends_and_subtracts)
{
    struct fixture *f = fixture_with(1, "1");
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_APPEND, "cleanup.policy", "compact"), 0);
    cr_expect_str_eq(meta_config_find(&f->image, 2, "t", "cleanup.policy"), "delete,compact");
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_APPEND, "cleanup.policy", "compact"), 0);
    cr_expect_str_eq(meta_config_find(&f->image, 2, "t", "cleanup.policy"), "delete,compact");
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_SUBTRACT, "cleanup.policy", "delete"), 0);
    cr_expect_str_eq(meta_config_find(&f->image, 2, "t", "cleanup.policy"), "compact");
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_DELETE, "cleanup.policy", NULL), 0);
    cr_expect_null(meta_config_find(&f->image, 2, "t", "cleanup.policy"));
    fixture_close(f);
}

Test(alter_configs, cordoned_paths_keep_their_blanks_and_only_their_broker_adds_one)
{
    struct fixture *f = fixture_with(1, "1");
    cr_expect_eq(change(f, 4, "1", CONFIG_OP_SET, BROKER_CORDONED, "/a"), KAFKA_INVALID_CONFIG);
    cr_expect_eq(change(f, 4, "1", CONFIG_OP_SET, BROKER_CORDONED, " * ,"), 0);
    cr_expect(broker_is_cordoned(&f->image, 1));
    f->context.is_forwarded = true;
    f->context.broker = 1;
    cr_expect_eq(change(f, 4, "1", CONFIG_OP_APPEND, BROKER_CORDONED, "/a"), KAFKA_INVALID_REQUEST);
    cr_expect_eq(change(f, 4, "1", CONFIG_OP_SET, BROKER_CORDONED, ", /a b ,, /c\t"), 0);
    cr_expect_str_eq(meta_config_find(&f->image, 4, "1", BROKER_CORDONED), "/a b,/c");
    f->context.is_forwarded = false;
    cr_expect_eq(change(f, 4, "1", CONFIG_OP_SUBTRACT, BROKER_CORDONED, "/c"), 0);
    cr_expect_str_eq(meta_config_find(&f->image, 4, "1", BROKER_CORDONED), "/a b");
    fixture_close(f);
}

Test(alter_configs, the_old_request_replaces_everything)
{
    struct fixture *f = fixture_with(1, "1");
    fixture_config(f, 2, "t", "retention.ms", "1");
    fixture_config(f, 2, "t", "segment.bytes", "1000");
    struct alter_configs_request_config config = {slice_of_text("retention.ms"),
                                                  slice_of_text("2")};
    struct alter_configs_request_resource resource = {.resource_type = 2,
                                                      .resource_name = slice_of_text("t"),
                                                      .configs = {.items = &config, .count = 1}};
    struct alter_configs_request request = {.resources = {.items = &resource, .count = 1}};
    struct alter_configs_response reply;
    cr_assert_eq(decide_alter_configs(&f->image, &f->context, &request, &f->d, &reply), 0);
    const struct meta_config *gone =
        meta_topic_by_name(&f->image, slice_of_text("t"))->configs->next;
    cr_assert_str_eq(gone->key, "segment.bytes");
    cr_expect_neq(f->d.records[1].config.key.data, (const uint8_t *)gone->key,
                  "the decision must not point to text that it frees");
    fixture_commit(f);
    cr_expect_str_eq(meta_config_find(&f->image, 2, "t", "retention.ms"), "2");
    cr_expect_null(meta_config_find(&f->image, 2, "t", "segment.bytes"));
    fixture_close(f);
}

Test(alter_configs, another_min_isr_empties_the_elr_where_there_is_an_isr)
{
    struct fixture *f = fixture_with(2, "1,2");
    fixture_topic(f, "own", "1,2");
    fixture_config(f, 2, "own", "min.insync.replicas", "2");
    fixture_fence(f, 2);
    cr_assert_str_eq(fixture_text(f, "t"), "leader 1 epoch 0 isr 1 elr 2");
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "min.insync.replicas", "1"), 0);
    cr_expect_str_eq(fixture_text(f, "t"), "leader 1 epoch 0 isr 1 elr - last 2");
    cr_expect_str_eq(fixture_text(f, "own"), "leader 1 epoch 0 isr 1 elr 2");
    cr_expect_eq(change(f, 2, "own", CONFIG_OP_SET, "min.insync.replicas", "1"), 0);
    cr_expect_str_eq(fixture_text(f, "own"), "leader 1 epoch 0 isr 1 elr - last 2");
    fixture_close(f);
}

Test(alter_configs, the_elr_stays_while_the_isr_is_below_the_new_min_isr)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    fixture_fence(f, 3);
    fixture_fence(f, 2);
    const char *kept = "leader 1 epoch 0 isr 1 elr 2";
    cr_assert_str_eq(fixture_text(f, "t"), kept);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "min.insync.replicas", "3"), 0);
    cr_expect_str_eq(fixture_text(f, "t"), kept);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_SET, "min.insync.replicas", " 2 "), 0);
    cr_expect_str_eq(fixture_text(f, "t"), kept);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "min.insync.replicas", "1"), 0);
    cr_expect_str_eq(fixture_text(f, "t"), kept);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_DELETE, "min.insync.replicas", NULL), 0);
    cr_expect_str_eq(fixture_text(f, "t"), "leader 1 epoch 0 isr 1 elr - last 2");
    fixture_close(f);
}

struct two_min_isrs {
    const char *own_before; /* NULL: none, also below. */
    const char *cluster_before;
    const char *own;
    const char *cluster;
    const char *expected;
};

#define KEPT "leader 1 epoch 0 isr 1 elr 2"
#define EMPTIED "leader 1 epoch 0 isr 1 elr - last 2"

static void change_both(const struct two_min_isrs *c, bool is_topic_first, bool validate_only)
{
    const char *name = "min.insync.replicas";
    struct fixture *f = fixture_with(3, "1,2,3");
    if (c->own_before != NULL) fixture_config(f, 2, "t", name, c->own_before);
    fixture_config(f, 4, "", name, c->cluster_before);
    fixture_fence(f, 3);
    fixture_fence(f, 2);
    cr_assert_str_eq(fixture_text(f, "t"), KEPT);

    struct incremental_alter_configs_request_config own = {slice_of_text(name),
                                                           CONFIG_OP_DELETE,
                                                           {0}},
                                                    cluster = {slice_of_text(name), CONFIG_OP_SET,
                                                               slice_of_text(c->cluster)};
    if (c->own != NULL) {
        own.config_operation = CONFIG_OP_SET;
        own.value = slice_of_text(c->own);
    }
    struct incremental_alter_configs_request_resource resources[2];
    resources[!is_topic_first] =
        (struct incremental_alter_configs_request_resource){2, slice_of_text("t"), {&own, 1}};
    resources[is_topic_first] =
        (struct incremental_alter_configs_request_resource){4, slice_of_text(""), {&cluster, 1}};
    struct incremental_alter_configs_request request = {.resources = {resources, 2},
                                                        .validate_only = validate_only};
    struct incremental_alter_configs_response reply;
    cr_assert_eq(decide_incremental_alter_configs(&f->image, &f->context, &request, &f->d, &reply),
                 0);
    if (f->d.count > 0) fixture_commit(f);
    cr_expect_str_eq(fixture_text(f, "t"), validate_only ? KEPT : c->expected,
                     "topic %s, cluster %s, the topic is first: %d", c->own ? c->own : "-",
                     c->cluster, is_topic_first);
    fixture_close(f);
}

Test(alter_configs, only_the_min_isr_after_the_whole_request_decides_on_the_elr)
{
    static const struct two_min_isrs cases[] = {
        {NULL, "2", "2", "1", KEPT},
        {"2", "1", NULL, "2", KEPT},
        {NULL, "2", "1", "3", EMPTIED},
        {"2", "2", NULL, "1", EMPTIED},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        change_both(&cases[i], true, false);
        change_both(&cases[i], false, false);
        change_both(&cases[i], true, true);
    }
}

Test(alter_configs, a_min_isr_that_the_older_request_omits_decides_on_the_elr)
{
    for (int is_lower = 0; is_lower <= 1; is_lower++) {
        struct fixture *f = fixture_with(2, "1,2");
        fixture_config(f, 2, "t", "min.insync.replicas", "2");
        fixture_config(f, 4, "", "min.insync.replicas", is_lower ? "1" : "3");
        fixture_fence(f, 2);
        struct alter_configs_request_resource resource = {.resource_type = 2,
                                                          .resource_name = slice_of_text("t")};
        struct alter_configs_request request = {.resources = {&resource, 1}};
        struct alter_configs_response reply;
        cr_assert_eq(decide_alter_configs(&f->image, &f->context, &request, &f->d, &reply), 0);
        fixture_commit(f);
        cr_expect_str_eq(fixture_text(f, "t"), is_lower ? EMPTIED : KEPT);
        fixture_close(f);
    }
}

/* ---- Where values come from. ---- */

static const char *value_of(const struct fixture *f, const char *topic, const char *name,
                            enum config_source *source)
{
    static char text[64];
    struct config_value v;
    topic_config_value(&f->image, topic, topic_config_find(slice_of_text(name)), &v);
    snprintf(text, sizeof text, "%s", v.text);
    *source = v.source;
    return text;
}

Test(topic_configs, topic_before_cluster_before_default_and_fine_before_coarse)
{
    struct fixture *f = fixture_with(1, "1");
    enum config_source source;
    cr_expect_str_eq(value_of(f, "t", "retention.ms", &source), "604800000");
    cr_expect_eq(source, CONFIG_FROM_DEFAULT);
    fixture_config(f, 4, "", "log.retention.hours", "2");
    cr_expect_str_eq(value_of(f, "t", "retention.ms", &source), "7200000");
    cr_expect_eq(source, CONFIG_FROM_CLUSTER);
    fixture_config(f, 4, "", "log.retention.minutes", "3");
    cr_expect_str_eq(value_of(f, "t", "retention.ms", &source), "180000");
    fixture_config(f, 4, "", "log.retention.ms", "-1");
    cr_expect_str_eq(value_of(f, "t", "retention.ms", &source), "-1");
    fixture_config(f, 2, "t", "retention.ms", "9");
    cr_expect_str_eq(value_of(f, "t", "retention.ms", &source), "9");
    cr_expect_eq(source, CONFIG_FROM_TOPIC);
    fixture_close(f);
}

Test(seeds, file_values_are_compared_with_effective_values)
{
    struct fixture *f = fixture_with(1, "1");
    struct slice key, value;
    struct config_value ours;
    struct slice hour = slice_of_text("log.retention.ms=3600000");
    cr_assert(seed_differs(&f->image, hour, &key, &value, &ours));
    cr_expect_str_eq(ours.text, "604800000");
    fixture_config(f, 4, "", "log.retention.hours", "5");
    cr_assert(seed_differs(&f->image, hour, &key, &value, &ours));
    cr_expect_str_eq(ours.text, "18000000", "not the built-in default");
    fixture_config(f, 4, "", "log.retention.hours", "1");
    cr_expect_not(seed_differs(&f->image, hour, &key, &value, &ours));
    fixture_close(f);
}

Test(topic_configs, gzip_has_no_level_0)
{
    const struct config_key *key = topic_config_find(slice_of_text("compression.gzip.level"));
    char why[CONFIG_WHY_SIZE];
    cr_expect_eq(config_check(key, slice_of_text("-1"), why), 0);
    cr_expect_eq(config_check(key, slice_of_text("1"), why), 0);
    cr_expect_eq(config_check(key, slice_of_text("9"), why), 0);
    cr_expect_eq(config_check(key, slice_of_text("0"), why), -ERR_INVALID);
    cr_expect_eq(config_check(key, slice_of_text("10"), why), -ERR_INVALID);
}

Test(topic_configs, every_default_is_a_valid_value_and_names_are_in_order)
{
    char why[CONFIG_WHY_SIZE];
    for (uint32_t i = 0; i < topic_config_count(); i++) {
        const struct config_key *k = topic_config_at(i);
        cr_expect_eq(config_check(k, slice_of_text(k->default_value), why), 0, "%s", k->name);
        cr_expect_eq(topic_config_find(slice_of_text(k->name)), k);
        if (k->synonym != NULL)
            cr_expect_eq(cluster_config_find(slice_of_text(k->synonym)), k, "%s", k->synonym);
        if (i > 0) cr_expect_lt(strcmp(topic_config_at(i - 1)->name, k->name), 0, "%s", k->name);
    }
    for (uint32_t i = 0; i < cluster_config_count(); i++) {
        const struct config_key *k = cluster_config_at(i);
        cr_expect_eq(config_check(k, slice_of_text(k->default_value), why), 0, "%s", k->name);
        cr_expect_eq(cluster_config_find(slice_of_text(k->name)), k);
    }
}

Test(decide_configs, a_default_that_another_unit_hides_is_refused)
{
    struct fixture *f = fixture_open();
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "log.retention.hours", "5"), KAFKA_NONE);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "log.retention.hours", "6"), KAFKA_NONE);
    fixture_config(f, 4, "", "log.retention.minutes", "7");
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "log.retention.hours", "8"),
                 KAFKA_INVALID_REQUEST);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "log.retention.minutes", "8"), KAFKA_NONE);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_DELETE, "log.retention.hours", NULL), KAFKA_NONE);
    fixture_config(f, 4, "", "log.retention.ms", "9");
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "log.retention.minutes", "8"),
                 KAFKA_INVALID_REQUEST);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "log.roll.hours", "8"), KAFKA_NONE);
    fixture_close(f);
}

Test(topic_configs, min_isr_is_never_above_the_replicas)
{
    struct fixture *f = fixture_open();
    cr_expect_eq(topic_min_isr(&f->image, NULL, 3), 2);
    cr_expect_eq(topic_min_isr(&f->image, NULL, 1), 1);
    fixture_close(f);
}

Test(topic_configs, a_broker_has_its_own_before_that_of_all)
{
    struct fixture *f = fixture_open();
    fixture_brokers(f, 2);
    const char *rate = LEADER_RATE;
    cr_expect_eq(broker_config_number(&f->image, 1, rate), INT64_MAX);
    fixture_config(f, 4, "", rate, "7");
    fixture_config(f, 4, "1", rate, "8");
    cr_expect_eq(broker_config_number(&f->image, 1, rate), 8);
    cr_expect_eq(broker_config_number(&f->image, 2, rate), 7);
    fixture_close(f);
}

static bool throttled_replicas_have(const char *list, uint32_t partition, int32_t broker)
{
    bool *is_listed = throttled_replicas_of(list, broker, partition + 1);
    bool has = is_listed != NULL && is_listed[partition];
    free(is_listed);
    return has;
}

Test(topic_configs, throttled_replicas_are_named_one_by_one_or_all)
{
    cr_expect(throttled_replicas_have("*", 5, 6));
    cr_expect(throttled_replicas_have("0:1,10:2,3:14", 10, 2));
    cr_expect(throttled_replicas_have("0:1,10:2,3:14", 3, 14));
    cr_expect_not(throttled_replicas_have("0:1,10:2,3:14", 1, 0));
    cr_expect_not(throttled_replicas_have("0:1,10:2,3:14", 3, 1));
    cr_expect_not(throttled_replicas_have("", 0, 1));
}

/* ---- What is kept. ---- */

Test(configs, values_are_kept_as_they_are_read)
{
    struct fixture *f = fixture_with(1, "1");
    static const char *const kept[][3] = {
        {"retention.ms", " 5 ", "5"},
        {"preallocate", "\tFALSE ", "false"},
        {"cleanup.policy", " compact , delete\n", "compact,delete"},
    };
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        cr_assert_eq(change(f, 2, "t", CONFIG_OP_SET, kept[i][0], kept[i][1]), 0, "%s", kept[i][0]);
        cr_expect_str_eq(meta_config_find(&f->image, 2, "t", kept[i][0]), kept[i][2]);
    }
    fixture_close(f);
}

Test(configs, a_group_is_given_what_the_brokers_allow)
{
    struct fixture *f = fixture_with(1, "1");
    static const struct {
        const char *key, *value, *refused;
    } rows[] = {
        {"consumer.session.timeout.ms", "45000", NULL},
        {"consumer.session.timeout.ms", "60000", NULL},
        {"consumer.heartbeat.interval.ms", "5000", NULL},
        {"consumer.heartbeat.interval.ms", "15000", NULL},
        {"consumer.session.timeout.ms", "44999",
         "45000 to 60000 inclusive. See group.consumer.min.session.timeout.ms"},
        {"consumer.session.timeout.ms", "60001", "See group.consumer.max.session.timeout.ms"},
        {"consumer.heartbeat.interval.ms", "4999",
         "5000 to 15000 inclusive. See group.consumer.min.heartbeat.interval.ms"},
        {"consumer.heartbeat.interval.ms", "15001", "See group.consumer.max.heartbeat.interval.ms"},
        {"share.session.timeout.ms", "44999", "45000 to 60000"},
        {"share.heartbeat.interval.ms", "15001", "5000 to 15000"},
        {"share.record.lock.duration.ms", "15000", NULL},
        {"share.record.lock.duration.ms", "14999", "See group.share.min.record.lock.duration.ms"},
        {"share.delivery.count.limit", "10", NULL},
        {"share.delivery.count.limit", "11", "See group.share.max.delivery.count.limit"},
        {"share.partition.max.record.locks", "4001", "100 to 4000"},
        {"consumer.assignment.interval.ms", "0", NULL},
        {"consumer.assignment.interval.ms", "1000", NULL},
        {"consumer.assignment.interval.ms", "500", "must be one of 0,1000"},
        {"consumer.assignor.offload.enable", "true", NULL},
        {"share.assignor.offload.enable", "true", NULL},
        {"streams.acceptable.recovery.lag", "10000", NULL},
        {"streams.assignor.offload.enable", "true", NULL},
        {"streams.num.warmup.replicas", "2", NULL},
        {"streams.task.offset.interval.ms", "60000", NULL},
        {"errors.deadletterqueue.copy.record.enable", "true", NULL},
        {"errors.deadletterqueue.topic.name", "letters", NULL},
        {"share.auto.offset.reset", "earliest", NULL},
        {"share.auto.offset.reset", "by_duration:PT1H", NULL},
        {"share.auto.offset.reset", "newest", "must be earliest, latest or by_duration"},
        {"share.isolation.level", "read_committed", NULL},
        {"share.isolation.level", "none", "read_committed,read_uncommitted"},
        {"share.renew.acknowledge.enable", "false", NULL},
        {"streams.num.standby.replicas", "3", "must be less than or equal to 2. See group.streams"},
        {"streams.task.offset.interval.ms", "14999",
         "must be greater than or equal to 15000. See group.streams.min.task.offset.interval.ms"},
        {"streams.rack.aware.assignment.tags", "zone,rack", NULL},
        {"group.consumer.session.timeout.ms", "45000", "Unknown group config name"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char why[512] = "";
        int16_t error = fixture_alter_config(f, CONFIG_RESOURCE_GROUP, "g", CONFIG_OP_SET,
                                             rows[i].key, rows[i].value, why);
        cr_expect_eq(error, rows[i].refused == NULL ? 0 : KAFKA_INVALID_CONFIG, "%s=%s",
                     rows[i].key, rows[i].value);
        if (rows[i].refused != NULL) cr_expect(strstr(why, rows[i].refused) != NULL, "%s", why);
    }
    fixture_close(f);
}

Test(configs, a_session_is_longer_than_its_heartbeat_interval)
{
    struct fixture *f = fixture_with(1, "1");
    struct group_limits limits = group_limits_default;
    for (uint32_t i = 0; i < GROUP_LIMITS_MAX; i++) limits.of[i].min = 1;
    limits.streams.heartbeat_ms = 2000;
    f->context.limits = &limits;
    static const struct {
        const char *key, *value; /* NULL: it is deleted. */
        int16_t error;
    } rows[] = {
        {"consumer.session.timeout.ms", "5000", KAFKA_INVALID_CONFIG},
        {"consumer.session.timeout.ms", "5001", 0},
        {"consumer.heartbeat.interval.ms", "5001", KAFKA_INVALID_CONFIG},
        {"share.session.timeout.ms", "5000", KAFKA_INVALID_CONFIG},
        {"share.heartbeat.interval.ms", "1000", 0},
        {"share.session.timeout.ms", "1001", 0},
        {"share.heartbeat.interval.ms", "1001", KAFKA_INVALID_CONFIG},
        {"share.heartbeat.interval.ms", NULL, KAFKA_INVALID_CONFIG},
        {"streams.session.timeout.ms", "2000", KAFKA_INVALID_CONFIG},
        {"streams.session.timeout.ms", "2001", 0},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int8_t operation = rows[i].value != NULL ? CONFIG_OP_SET : CONFIG_OP_DELETE;
        cr_expect_eq(change(f, CONFIG_RESOURCE_GROUP, "g", operation, rows[i].key, rows[i].value),
                     rows[i].error, "row %zu", i);
    }
    fixture_close(f);
}

Test(configs, the_dead_letters_of_a_group_name_the_user_who_has_set_them)
{
    struct fixture *f = fixture_with(1, "1");
    struct authorizer_options options = {.is_enabled = true, .allows_everyone = true};
    struct acl_client client = {.options = &options, .host = "::1"};
    f->context.access = &(struct acl_request){.client = &client};
    static const struct {
        const char *user, *key, *value; /* NULL: it is deleted. */
        int16_t error;
        const char *set_by;
    } rows[] = {
        {"User:a", DEAD_LETTER_COPY, "true", 0, ""},
        {"User:a", DEAD_LETTER_SET_BY, "User:x@", KAFKA_INVALID_CONFIG, ""},
        {"User:b", DEAD_LETTER_TOPIC, "dlq.b", 0, "User:b@::1"},
        {"User:a", DEAD_LETTER_SET_BY, "", KAFKA_INVALID_CONFIG, "User:b@::1"},
        {"User:a", "share.delivery.count.limit", "3", 0, "User:b@::1"},
        {"User:a", DEAD_LETTER_COPY, NULL, 0, "User:b@::1"},
        {"User:a", DEAD_LETTER_COPY, " True", 0, "User:a@::1"},
        {"super", DEAD_LETTER_TOPIC, "dlq.b", 0, "User:a@::1"},
        {"super", DEAD_LETTER_COPY, "true", 0, "User:a@::1"},
        {"User:b", DEAD_LETTER_TOPIC, " dlq.b", 0, "User:a@::1"},
        {"User:b", DEAD_LETTER_SET_BY, NULL, 0, "User:b@::1"},
        {"super", DEAD_LETTER_SET_BY, NULL, 0, ""},
        {"User:a", DEAD_LETTER_TOPIC, "dlq.b", 0, "User:a@::1"},
        {"super", DEAD_LETTER_TOPIC, "dlq.s", 0, ""},
        {"User:b", DEAD_LETTER_TOPIC, "dlq.b", 0, "User:b@::1"},
        {"User:a", DEAD_LETTER_TOPIC, NULL, 0, ""},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        client.principal = rows[i].user;
        client.is_super = strcmp(rows[i].user, "super") == 0;
        int8_t operation = rows[i].value != NULL ? CONFIG_OP_SET : CONFIG_OP_DELETE;
        cr_expect_eq(change(f, CONFIG_RESOURCE_GROUP, "g", operation, rows[i].key, rows[i].value),
                     rows[i].error, "row %zu", i);
        const char *set_by = group_config_text(&f->image, slice_of_text("g"), DEAD_LETTER_SET_BY);
        cr_expect_str_eq(set_by != NULL ? set_by : "", rows[i].set_by, "row %zu", i);
        cr_expect_null(group_config_text(&f->image, slice_of("g\0b", 3), rows[i].key));
    }
    fixture_close(f);
}

Test(configs, a_user_who_writes_all_settings_back_does_not_take_over_the_dead_letters)
{
    struct fixture *f = fixture_with(1, "1");
    struct authorizer_options options = {.is_enabled = true, .allows_everyone = true};
    struct acl_client client = {.options = &options, .host = "::1"};
    f->context.access = &(struct acl_request){.client = &client};
    static const struct {
        const char *user;
        const char *values[3]; /* Of `keys`. The request ends at NULL. */
        const char *set_by;
    } rows[] = {
        {"User:a", {"dlq.a", "true"}, "User:a@::1"},
        {"super", {"dlq.a", "true", "User:a@::1"}, "User:a@::1"},
        {"super", {"dlq.a", "true"}, "User:a@::1"},
        {"User:b", {"dlq.a", "false"}, "User:a@::1"},
        {"User:b", {"dlq.a", "true", "User:a@::1"}, "User:b@::1"},
        {"User:a", {"dlq.b", "true", "User:b@::1"}, "User:a@::1"},
        {"User:b", {"dlq.b", "true", "User:x@::1"}, "User:a@::1"},
        {"super", {"dlq.b", "true", ""}, "User:a@::1"},
        {"User:a", {NULL}, ""},
    };
    static const char *const keys[] = {DEAD_LETTER_TOPIC, DEAD_LETTER_COPY, DEAD_LETTER_SET_BY};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        client.principal = rows[i].user;
        client.is_super = strcmp(rows[i].user, "super") == 0;
        struct alter_configs_request_config configs[3];
        struct alter_configs_request_resource resource = {
            CONFIG_RESOURCE_GROUP, slice_of_text("g"), {configs, 0}};
        for (size_t n = 0; n < 3 && rows[i].values[n] != NULL; n++)
            configs[resource.configs.count++] = (struct alter_configs_request_config){
                slice_of_text(keys[n]), slice_of_text(rows[i].values[n])};
        struct alter_configs_request request = {.resources = {&resource, 1}};
        struct alter_configs_response reply;
        cr_assert_eq(decide_alter_configs(&f->image, &f->context, &request, &f->d, &reply), 0);
        cr_assert_eq(reply.responses.items[0].error_code, 0, "row %zu", i);
        fixture_commit(f);
        const char *set_by = group_config_text(&f->image, slice_of_text("g"), DEAD_LETTER_SET_BY);
        cr_expect_str_eq(set_by != NULL ? set_by : "", rows[i].set_by, "row %zu", i);
    }
    fixture_close(f);
}

Test(configs, a_mirror_removes_the_user_only_from_dead_letters_that_are_as_at_the_source)
{
    struct fixture *f = fixture_with(1, "1");
    struct authorizer_options options = {.is_enabled = true, .allows_everyone = true};
    struct acl_client client = {.options = &options, .principal = "User:a", .host = "::1"};
    f->context.access = &(struct acl_request){.client = &client};
    struct slice g = slice_of_text("g"), topic = slice_of_text("dlq.a"), on = slice_of_text("true");
    struct slice none = {0};
    cr_expect_not(mirror_group_loses_set_by(&f->image, g, none, none));
    cr_assert_eq(change(f, CONFIG_RESOURCE_GROUP, "g", CONFIG_OP_SET, DEAD_LETTER_TOPIC, "dlq.a"),
                 0);
    cr_expect(mirror_group_loses_set_by(&f->image, g, topic, none));
    cr_assert_eq(change(f, CONFIG_RESOURCE_GROUP, "g", CONFIG_OP_SET, DEAD_LETTER_COPY, "true"), 0);
    cr_expect(mirror_group_loses_set_by(&f->image, g, topic, on));
    cr_expect_not(mirror_group_loses_set_by(&f->image, g, topic, none));
    cr_expect_not(mirror_group_loses_set_by(&f->image, g, slice_of_text("dlq.b"), on));
    cr_expect_not(mirror_group_loses_set_by(&f->image, g, none, none));
    f->context.access = NULL; /* As for a mirror. */
    cr_assert_eq(change(f, CONFIG_RESOURCE_GROUP, "g", CONFIG_OP_DELETE, DEAD_LETTER_SET_BY, NULL),
                 0);
    cr_expect_null(group_config_text(&f->image, g, DEAD_LETTER_SET_BY));
    fixture_close(f);
}

static int16_t subscribe(struct fixture *f, const char *name, int8_t operation, const char *key,
                         const char *value)
{
    return change(f, META_CONFIG_CLIENT_METRICS, name, operation, key, value);
}

Test(configs, a_subscription_to_client_metrics_is_validated_as_in_kafka)
{
    struct fixture *f = fixture_with(1, "1");
    const struct {
        const char *key, *value;
        int16_t error;
    } rows[] = {
        {"interval.ms", "100", 0},
        {"interval.ms", "99", KAFKA_INVALID_REQUEST},
        {"interval.ms", "3600001", KAFKA_INVALID_REQUEST},
        {"interval.ms", "soon", KAFKA_INVALID_CONFIG},
        {"match", "client_id = a.* , client_source_port=\\d+", 0},
        {"match", "client_id", KAFKA_INVALID_CONFIG},
        {"match", "client_id=", KAFKA_INVALID_CONFIG},
        {"match", "client_id=a=b", KAFKA_INVALID_CONFIG},
        {"match", "client_id=a,client_rack=b", KAFKA_INVALID_CONFIG},
        {"match", "client_id=(", KAFKA_INVALID_CONFIG},
        {"metrics", "a., b.", 0},
        {"retention.ms", "1", KAFKA_INVALID_REQUEST},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        cr_expect_eq(subscribe(f, "s", CONFIG_OP_SET, rows[i].key, rows[i].value), rows[i].error,
                     "%s=%s", rows[i].key, rows[i].value);
    cr_expect_eq(subscribe(f, "", CONFIG_OP_SET, "metrics", "*"), KAFKA_INVALID_REQUEST);
    cr_expect_eq(subscribe(f, "s", CONFIG_OP_APPEND, "match", "x=y"), KAFKA_INVALID_CONFIG);
    cr_expect_eq(subscribe(f, "s", CONFIG_OP_APPEND, "metrics", "c."), 0);
    cr_expect_eq(subscribe(f, "s", CONFIG_OP_SUBTRACT, "metrics", "a."), 0);
    cr_expect_str_eq(meta_config_find(&f->image, META_CONFIG_CLIENT_METRICS, "s", "metrics"),
                     "b.,c.");
    fixture_close(f);
}

Test(configs, a_subscription_needs_nodes_that_know_its_record)
{
    struct fixture *f = fixture_with(1, "1");
    struct meta_record record = {.kind = META_CONFIG, .config.type = META_CONFIG_CLIENT_METRICS};
    cr_expect_eq(meta_level_of(&record, 1), META_LEVEL_SHARE);
    f->image.features->level = META_LEVEL_SHARE - 1;
    cr_assert_str_eq(f->image.features->name, META_FEATURE_METADATA);
    cr_expect_eq(subscribe(f, "s", CONFIG_OP_SET, "metrics", "*"), KAFKA_UNSUPPORTED_VERSION);
    fixture_close(f);
}

Test(configs, a_cluster_default_that_is_deleted_goes_back_to_the_properties_file)
{
    struct fixture *f = fixture_with(1, "1");
    struct slice seeds[] = {
        slice_of_text("log.retention.ms=-1"), slice_of_text("log.retention.ms=5"),
        slice_of_text("log.retention.hours=2"), slice_of_text("message.max.bytes=none")};
    f->context.seeds = seeds;
    f->context.seed_count = 4;
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "log.retention.ms", "1000"), 0);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_DELETE, "log.retention.ms", NULL), 0);
    cr_expect_str_eq(meta_config_find(&f->image, 4, "", "log.retention.ms"), "-1",
                     "the asking broker's file comes first");
    cr_expect_eq(change(f, 4, "", CONFIG_OP_DELETE, "log.retention.hours", NULL), 0,
                 "though log.retention.ms hides it");
    cr_expect_str_eq(meta_config_find(&f->image, 4, "", "log.retention.hours"), "2");
    cr_expect_eq(change(f, 4, "", CONFIG_OP_SET, "message.max.bytes", "5000"), 0);
    cr_expect_eq(change(f, 4, "", CONFIG_OP_DELETE, "message.max.bytes", NULL), 0);
    cr_expect_null(meta_config_find(&f->image, 4, "", "message.max.bytes"),
                   "the seed is not legal");

    cr_expect_eq(change(f, 2, "t", CONFIG_OP_SET, "retention.ms", "7"), 0);
    cr_expect_eq(change(f, 2, "t", CONFIG_OP_DELETE, "retention.ms", NULL), 0);
    cr_expect_null(meta_config_find(&f->image, 2, "t", "retention.ms"), "a topic's is no default");
    fixture_close(f);
}

Test(configs, a_resource_that_is_named_twice_stays_as_it_is)
{
    struct fixture *f = fixture_with(1, "1");
    struct incremental_alter_configs_request_config config = {.name = slice_of_text("retention.ms"),
                                                              .value = slice_of_text("5")};
    struct incremental_alter_configs_request_resource twice[2];
    for (int i = 0; i < 2; i++) {
        twice[i] = (struct incremental_alter_configs_request_resource){
            .resource_type = 2,
            .resource_name = slice_of_text("t"),
            .configs = {.items = &config, .count = 1}};
    }
    struct incremental_alter_configs_request request = {.resources = {.items = twice, .count = 2}};
    struct incremental_alter_configs_response reply;
    cr_assert_eq(decide_incremental_alter_configs(&f->image, &f->context, &request, &f->d, &reply),
                 0);
    const struct altered_resource *r = reply.responses.items;
    for (int i = 0; i < 2; i++) cr_expect_eq(r[i].error_code, KAFKA_INVALID_REQUEST);
    cr_expect_eq(f->d.count, 0);
    fixture_close(f);
}
