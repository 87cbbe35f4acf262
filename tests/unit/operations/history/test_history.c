#include <criterion/criterion.h>
#include <stdio.h>

#include "common/base/crc32c.h"
#include "common/base/prng.h"
#include "controller/balancer/describe.h"
#include "controller/decide/brokers.h"
#include "controller/decide/disks.h"
#include "controller/decide/handovers.h"
#include "controller/decide/isr.h"
#include "controller/decide/partitions.h"
#include "controller/history/file.h"
#include "controller/history/query.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"

#define TEXT(s) slice_of_text(s)
#define ASK(...)                          \
    ask((struct describe_events_request){ \
        .change_limit = 10, .partition = -1, .node_id = -1, __VA_ARGS__})
#pragma GCC diagnostic ignored "-Woverride-init"

static struct meta_image image;
static struct history_store store;
static struct decision d;
static _Alignas(16) uint8_t memory[1 << 20];
static struct arena arena = {.base = memory, .size = sizeof memory};
static struct describe_events_response response;
static const struct acl_request *access;

static void commit(void)
{
    const char *why = NULL;
    struct meta_batch batch = {.level = META_LEVEL,
                               .wall_ms = 1000 + (int64_t)image.index,
                               .cause = TEXT(d.cause),
                               .count = d.count,
                               .records = d.records};
    history_store_add(&store, &image, 1, &batch);
    if (meta_apply(&image, image.index + 1, 1, &batch, &why) != 0) cr_assert_fail("%s", why);
    decision_truncate(&d, 0);
}

static struct uuid id_of(const char *topic)
{
    return meta_topic_by_name(&image, TEXT(topic))->id;
}

/* Broker 1 leads all partitions. */
static void create(const char *name, int32_t count)
{
    struct uuid id = {{1}};
    memcpy(id.bytes + 1, &image.index, sizeof image.index);
    struct meta_record *r = decision_add(&d, META_TOPIC);
    r->topic.id = id;
    r->topic.name = TEXT(name);
    for (int32_t i = 0; i < count; i++) {
        r = decision_add(&d, META_PARTITION);
        r->partition.topic_id = id;
        r->partition.partition = i;
        r->partition.leader = 1;
        r->partition.replicas = r->partition.isr = (struct id_set){3, {1, 2, 3}};
    }
    decision_cause(&d, "topic %s created", name);
    commit();
}

static void delete_topic(const char *name)
{
    decision_add(&d, META_TOPIC_DELETED)->topic_deleted.id = id_of(name);
    decision_cause(&d, "topic %s deleted", name);
    commit();
}

static void configure(int8_t type, const char *name, const char *key, const char *value)
{
    struct meta_record *r = decision_add(&d, META_CONFIG);
    r->config.type = type;
    r->config.name = TEXT(name);
    r->config.key = TEXT(key);
    r->config.value = TEXT(value);
    decision_cause(&d, "configuration of %s %s changed",
                   type == META_CONFIG_GROUP ? "group" : "topic", name);
    commit();
}

static void add_unrelated(int count)
{
    for (int i = 0; i < count; i++) configure(META_CONFIG_GROUP, "g", "k", "v");
}

static void fence(int32_t id)
{
    decide_fence(&image, id, "connection refused", &d);
    commit();
}

static void unfence(int32_t id)
{
    decide_unfence(&image, id, "alive", &d);
    commit();
}

/* The leader of partition 0 proposes `isr`, with the other fields of `change`. */
static void propose(const char *topic, struct id_set isr, struct rpc_isr_change change)
{
    const struct meta_partition *p = meta_partition_find(&image, id_of(topic), 0);
    change.topic_id = id_of(topic);
    change.leader_epoch = p->leader_epoch;
    change.partition_epoch = p->partition_epoch;
    change.term = 1;
    for (uint32_t i = 0; i < isr.count; i++)
        change.isr[change.isr_count++] =
            (struct rpc_isr_member){isr.ids[i], meta_broker_find(&image, isr.ids[i])->epoch};
    struct rpc_msg msg = {.kind = RPC_ALTER_ISR};
    struct rpc_isr_result result;
    msg.alter_isr.id = p->leader;
    msg.alter_isr.epoch = meta_broker_find(&image, p->leader)->epoch;
    msg.alter_isr.count = 1;
    msg.alter_isr.changes = &change;
    decide_alter_isr(&image, &msg, &d, &result);
    if (result.error != KAFKA_NONE) cr_assert_fail("error %d", result.error);
    commit();
}

static void set_isr(const char *topic, struct id_set isr)
{
    propose(topic, isr, (struct rpc_isr_change){0});
}

static void set_up(void)
{
    d.arena = &arena;
    decision_add(&d, META_CLUSTER)->cluster.cluster_id = TEXT("AAAAAAAAAAAAAAAAAAAAAA");
    struct meta_record *r = decision_add(&d, META_FEATURE);
    r->feature.name = TEXT(META_FEATURE_METADATA);
    r->feature.level = META_LEVEL;
    decision_cause(&d, "cluster created");
    commit();
    for (int32_t id = 1; id <= 3; id++) {
        r = decision_add(&d, META_BROKER);
        r->broker.id = id;
        r->broker.epoch = (int64_t)image.index + 1;
        r->broker.incarnation = r->broker.secret = (struct uuid){{1}};
        r->broker.shard_count = r->broker.listener_count = 1;
        r->broker.listeners[0] = (struct meta_listener){TEXT("L"), TEXT("h"), 1, TEXT("PLAINTEXT")};
        r->broker.replication_listener = TEXT("L");
        r->broker.version = TEXT("1");
        r->broker.level_max = META_LEVEL;
        decision_cause(&d, "broker %d registered", id);
        commit();
        unfence(id);
    }
}

static void tear_down(void)
{
    history_store_close(&store);
    meta_image_close(&image);
    decision_close(&d);
}

TestSuite(history, .init = set_up, .fini = tear_down);

static const struct cluster_event *ask(struct describe_events_request request)
{
    arena.used = 0;
    cr_assert_eq(history_query(&store, access, &request, 5000, &arena, &response), 0);
    return response.events.items;
}

static const char *text_of(struct slice s)
{
    static char text[2048];
    (void)snprintf(text, sizeof text, "%.*s", (int)s.size, (const char *)s.data);
    return text;
}

static bool has_cause(const char *words)
{
    const struct cluster_event *events = response.events.items;
    for (int32_t i = 0; i < response.events.count; i++) {
        if (strstr(text_of(events[i].summary), words) != NULL) return true;
    }
    return false;
}

Test(history, a_failover_has_its_cause_effect_and_duration)
{
    create("t", 14);
    fence(1);
    cr_expect_str_eq(text_of(ASK()->summary),
                     "broker 1 fenced: connection refused; 14 partitions moved");

    history_store_event(&store, image.index)->facts.duration_ms = 11;
    const struct cluster_event *e = ASK();
    const struct event_change *c = e->changes.items;
    cr_expect_str_eq(text_of(e->summary),
                     "broker 1 fenced: connection refused; 14 partitions moved in 11 ms");
    cr_expect_str_eq(text_of(e->kind), "broker");
    cr_expect_str_eq(text_of(e->node_state), "fenced");
    cr_expect(e->node_id == 1 && e->change_count == 14 && e->changes.count == 10);
    cr_expect(c->leader_before == 1 && c->leader == 2 && c->isr_before.count == 3 &&
              c->isr.count == 2);
}

Test(history, a_summary_says_what_happened_to_a_fenced_broker)
{
    static const char ended[] = "its session ended";
    create("t", 2);
    decide_fence(&image, 1, ended, &d);
    commit();
    cr_expect_str_eq(text_of(ASK()->summary),
                     "broker 1 died: its session ended; 2 partitions moved");
    cr_expect_str_eq(text_of(ASK()->cause), "broker 1 fenced: its session ended");

    unfence(1);
    decide_fence(&image, 1, "no heartbeat for 9 ms", &d);
    commit();
    cr_expect_str_eq(text_of(ASK()->summary), "broker 1 stopped responding: no heartbeat for 9 ms");

    unfence(1);
    for (int32_t id = 1; id <= 2; id++) {
        decide_stop(&image, id, &d);
        commit();
        decide_fence(&image, id, ended, &d);
        commit();
    }
    struct writer file = writer_with(4096);
    history_file_write(&store, &image, &file);
    history_store_close(&store);
    cr_assert(history_file_read(&store, &image, writer_slice(&file)));
    writer_close(&file);
    (void)ASK();
    cr_expect(has_cause("broker 1 stopped after a controlled shutdown"));
    cr_expect(has_cause("broker 2 ended during a controlled shutdown: its session ended; 2 part"));
}

Test(history, an_isr_change_says_which_follower_and_why)
{
    create("t", 1);
    propose("t", (struct id_set){1, {1}},
            (struct rpc_isr_change){.silent = {1, {2}}, .silent_ms = 1003, .lag_ms = 30001});
    cr_expect_str_eq(text_of(ASK()->summary),
                     "t-0: ISR set to 1 (proposed by broker 1): broker 2 has not fetched for 1003 "
                     "ms, broker 3 fetches but has lagged for 30001 ms");
    set_isr("t", (struct id_set){2, {1, 3}});
    cr_expect_str_eq(text_of(ASK()->summary),
                     "t-0: ISR set to 1,3 (proposed by broker 1): broker 3 has caught up");

    struct rpc_replica_disk disk = {id_of("t"), 0, RPC_DISK_LOST, META_NOBODY, .is_corrupt = true};
    struct rpc_msg msg = {.kind = RPC_DISKS, .disks = {.id = 3, .count = 1, .replicas = &disk}};
    decide_disks(&image, &msg, &d);
    commit();
    cr_expect_str_eq(text_of(ASK()->summary),
                     "broker 3 reported disk states: 1 replica lost (corrupt batch)");
}

Test(history, a_handover_names_its_request_even_after_other_changes)
{
    create("t", 1);
    fence(1);
    unfence(1);
    set_isr("t", (struct id_set){3, {1, 2, 3}});
    decide_balance(&image, 0, &d);
    commit();
    for (int i = 0; i < HISTORY_DEPTH_MAX; i++) {
        set_isr("t", (struct id_set){2, {1, 2}});
        set_isr("t", (struct id_set){3, {1, 2, 3}});
    }
    propose("t", (struct id_set){0}, (struct rpc_isr_change){.successor = {1, {1}}});
    cr_expect_str_eq(text_of(ASK()->summary),
                     "t-0: broker 2 has handed over to broker 1 (the leader rebalance chose the "
                     "preferred leader); 1 partition moved");
}

Test(history, routine_decisions_are_left_out)
{
    create("t", 1);
    uint64_t index = image.index;
    decision_add(&d, META_PRODUCER_IDS)->producer_ids.next = 1000;
    commit();
    set_isr("t", (struct id_set){3, {1, 2, 3}});
    cr_expect_eq(ASK()->index, (int64_t)index);
    cr_expect_eq(response.last_index, (int64_t)index + 2);
}

Test(history, filters_select_events_and_changes)
{
    create("a", 3);
    create("b", 2);
    set_isr("b", (struct id_set){2, {1, 2}});
    fence(1);
    const struct cluster_event *e = ASK(.topic = TEXT("a"), .partition = 2);
    cr_expect(response.events.count == 2 && e->change_count == 1);
    cr_expect_eq(e->changes.items->partition, 2);
    cr_expect_eq(ASK(.topic = TEXT("b"))->change_count, 2);
    cr_expect_eq(response.events.count, 3);
    ASK(.kind = TEXT("isr"));
    cr_expect_eq(response.events.count, 1);
    ASK(.after_index = (int64_t)image.index - 2);
    cr_expect_eq(response.events.count, 2);
    ASK(.limit = 1);
    cr_expect_eq(response.events.count, 1);
    ASK(.node_id = 3);
    cr_expect(has_cause("b-0: ISR set to 1,2") && has_cause("broker 3 unfenced") &&
              !has_cause("broker 1 fenced"));
    ASK(.node_id = 3 + 64);
    cr_expect_eq(response.events.count, 0);
    ASK(.topic = TEXT("a"), .partition = INT32_MAX, .kind = TEXT("broker"));
    cr_expect_eq(response.events.count, 0);
    ASK(.kind = TEXT("brokers"));
    cr_expect_eq(response.error_code, KAFKA_INVALID_REQUEST);
}

Test(history, the_causes_of_the_current_state_outlive_thousands_of_events)
{
    create("t", 1);
    create("other", 1);
    fence(1);
    for (int i = 0; i < 1500; i++) {
        set_isr("t", (struct id_set){1, {2}});
        set_isr("t", (struct id_set){2, {2, 3}});
    }
    fence(3);
    add_unrelated(3 * HISTORY_RECENT_MAX);

    ASK(.topic = TEXT("t"), .partition = 0, .limit = 1000);
    cr_expect(has_cause("broker 1 fenced") && has_cause("broker 3 fenced"));
    ASK(.node_id = 2, .kind = TEXT("broker"));
    cr_expect(has_cause("broker 2 registered") && has_cause("broker 2 unfenced"));
    cr_expect_leq(store.event_count, HISTORY_RECENT_MAX + HISTORY_DEPTH_MAX + 16);
    cr_expect_leq(store.change_count, HISTORY_DEPTH_MAX + 8);
}

Test(history, the_departure_of_each_missing_replica_is_kept)
{
    create("t", 1);
    fence(3);
    for (int i = 0; i < HISTORY_DEPTH_MAX; i++) {
        set_isr("t", (struct id_set){1, {1}});
        set_isr("t", (struct id_set){2, {1, 2}});
    }
    ASK(.topic = TEXT("t"), .partition = 0);
    cr_expect(has_cause("broker 3 fenced"));
}

Test(history, deleted_topics_are_forgotten)
{
    for (int i = 0; i < 3000; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "t%d", i);
        create(name, 2);
        delete_topic(name);
    }
    ASK(.topic = TEXT("t2999"));
    cr_expect(has_cause("deleted") && has_cause("created"));
    cr_expect_leq(HASH_COUNT(store.topics), HISTORY_RECENT_MAX / 2);
    add_unrelated(HISTORY_RECENT_MAX);
    cr_expect(store.topics == NULL && store.change_count == 0);
}

Test(history, large_responses_lose_changes_but_no_events)
{
    create("t", 20000);
    fence(1);
    fence(2);
    const struct cluster_event *e = ASK(.change_limit = INT32_MAX, .limit = INT32_MAX);
    cr_expect(e->change_count == 20000 && e->changes.count > 1000 && e->changes.count < 20000);
    cr_expect_eq(response.events.count, (int32_t)store.event_count);
}

static void allow(int8_t type, const char *name)
{
    decision_add(&d, META_ACL)->acl = (struct meta_acl_binding){
        type,      ACL_PATTERN_LITERAL, TEXT(name),           TEXT("User:u"),
        TEXT("*"), 8 /* Describe */,    ACL_PERMISSION_ALLOW, 0};
    decision_cause(&d, "1 ACL created by User:topic x");
    commit();
}

Test(history, a_client_sees_no_name_that_it_may_not_describe)
{
    struct authorizer_options options = {.is_enabled = true};
    struct acl_client client;
    acl_client_init(&client, &options, "User:u", "127.0.0.1");
    access = &(struct acl_request){.image = &image, .client = &client};
    allow(ACL_RESOURCE_TOPIC, "open");
    create("open", 1);
    create("secret-1", 2);
    create("secret-gone", 1);
    set_isr("secret-1", (struct id_set){2, {1, 2}});
    set_isr("secret-gone", (struct id_set){2, {1, 2}});
    delete_topic("secret-gone");
    configure(META_CONFIG_GROUP, "a topic secret", "k", "v");
    /* One decision for two topics, whose cause names the last. */
    struct meta_record *r = decision_add(&d, META_CONFIG);
    r->config.type = CONFIG_RESOURCE_TOPIC;
    r->config.name = TEXT("open");
    r->config.key = TEXT("retention.ms");
    r->config.value = TEXT("1");
    configure(CONFIG_RESOURCE_TOPIC, "secret-1", "retention.ms", "1");
    fence(1);

    struct writer bytes = writer_with(sizeof memory);
    cr_expect_eq(ASK()->change_count, 1);
    cr_assert_eq(kafka_encode(&schema_describe_events_response, (struct kafka_version){0},
                              &response, &bytes),
                 0);
    cr_expect_null(memmem(bytes.base, bytes.size, "secret", 6));
    cr_expect(has_cause("topic open created") && has_cause("by User:topic x"));
    cr_expect(has_cause("of topic (hidden) changed") && has_cause("of group (hidden) changed"));
    cr_expect_not(has_cause("ISR set") || has_cause("deleted"));
    ASK(.topic = TEXT("secret-1"));
    cr_expect(response.error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED &&
              response.events.count == 0);
    writer_close(&bytes);
}

static void add_security_event(const char *cause)
{
    struct history_facts facts = {.index = ++store.index, .kind = HISTORY_SECURITY};
    history_event_end(&store, history_event_begin(&store, &facts, TEXT(cause)), true);
}

Test(history, a_client_sees_only_the_tokens_that_it_may_describe)
{
    struct authorizer_options options = {.is_enabled = true};
    struct acl_client client;
    acl_client_init(&client, &options, "User:u", "127.0.0.1");
    access = &(struct acl_request){.image = &image, .client = &client};
    allow(ACL_RESOURCE_DELEGATION_TOKEN, "open");
    add_security_event("delegation token open created for User:a by User:a");
    add_security_event("delegation token secret created for User:a by User:a");
    add_security_event("expiry time of delegation token secret changed by User:a");
    add_security_event("delegation token secret removed by User:a");
    ASK();
    cr_expect(has_cause("token open created") && has_cause("token (hidden) changed by User:a"));
    cr_expect_not(has_cause("secret"));
}

static struct writer file_of_a_busy_cluster(int unrelated_count)
{
    struct writer file = writer_with(HISTORY_FILE_MAX_BYTES);
    create("t", 3);
    create("gone", 1);
    fence(1);
    add_unrelated(unrelated_count);
    delete_topic("gone");
    fence(2);
    history_store_event(&store, image.index)->facts.duration_ms = 7;
    history_file_write(&store, &image, &file);
    history_store_close(&store);
    return file;
}

Test(history, the_file_restores_the_events_of_its_snapshot_only)
{
    struct writer file = file_of_a_busy_cluster(2 * HISTORY_RECENT_MAX);
    struct writer again = writer_with(HISTORY_FILE_MAX_BYTES);
    cr_assert(history_file_read(&store, &image, writer_slice(&file)));
    history_file_write(&store, &image, &again);
    cr_expect(slice_equal(writer_slice(&file), writer_slice(&again)));
    ASK(.topic = TEXT("t"));
    cr_expect(has_cause("broker 1 fenced") && has_cause("moved in 7 ms"));
    cr_expect_eq(response.oldest_ms, 1000);

    unfence(1);
    history_store_close(&store);
    cr_expect_not(history_file_read(&store, &image, writer_slice(&file)));
    unfence(2);
    ASK();
    cr_expect(response.events.count == 1 && response.oldest_ms == 999 + (int64_t)image.index);
    writer_close(&file);
    writer_close(&again);
}

Test(history, a_damaged_file_is_refused_or_harmless)
{
    struct writer file = file_of_a_busy_cluster(2);
    struct prng prng = {1};
    uint32_t accepted_count = 0;
    size_t body = file.size - sizeof(uint32_t);
    for (int i = 0; i < 5000; i++) {
        uint8_t *at = &file.base[prng_range(&prng, 0, body - 1)], old = *at;
        *at ^= (uint8_t)prng_range(&prng, 1, 255);
        if (history_file_read(&store, &image, writer_slice(&file))) cr_assert_fail("checksum");
        writer_patch_i32(&file, body, (int32_t)crc32c(file.base, body));
        if (history_file_read(&store, &image, writer_slice(&file))) accepted_count++;
        if (i % 50 == 0) ASK();
        history_store_close(&store);
        *at = old;
        writer_patch_i32(&file, body, (int32_t)crc32c(file.base, body));
    }
    cr_expect(accepted_count > 0 && accepted_count < 5000);
    writer_close(&file);
}

/* ---- Moves of the balancer. ---- */

/* Changes t-0, which broker 1 leads. */
static void set_replicas(const char *cause, struct meta_partition to)
{
    const struct meta_partition *p = meta_partition_find(&image, id_of("t"), 0);
    to.leader = 1;
    to.leader_epoch = p->leader_epoch;
    to.partition_epoch = p->partition_epoch + 1;
    partition_write(&d, id_of("t"), 0, &to);
    decision_cause(&d, "%s", cause);
    commit();
}

static void settle_on(const char *cause, int32_t follower)
{
    struct id_set ids = {2, {1, follower}};
    set_replicas(cause, (struct meta_partition){.replicas = ids, .isr = ids});
}

static void begin_move(void)
{
    settle_on("a user", 2);
    set_replicas("balancer: 1 partition moves, because of this",
                 (struct meta_partition){.replicas = {3, {1, 3, 2}},
                                         .isr = {2, {1, 2}},
                                         .adding = {1, {3}},
                                         .removing = {1, {2}},
                                         .move_reason = META_MOVE_BYTES});
}

static void expect_move(const struct cluster_event *e, const char *move)
{
    const struct event_change *c = e->changes.items;
    cr_assert_eq(e->changes.count, 1);
    cr_expect_str_eq(text_of(c->move), move);
    cr_expect_str_eq(text_of(c->move_reason), "bytes");
    cr_assert(c->replicas_before.count == 2 && c->replicas.count == 2);
    cr_expect(c->replicas_before.items[1] == 2 && c->replicas.items[1] == 3);
}

Test(history, a_move_has_its_begin_and_its_completion_also_after_a_restart)
{
    create("t", 1);
    begin_move();
    cr_expect_str_eq(text_of(ASK(.node_id = 3)->kind), "balancer");
    settle_on("caught up", 3);
    for (int i = 0; i < HISTORY_DEPTH_MAX; i++) {
        set_isr("t", (struct id_set){1, {1}});
        set_isr("t", (struct id_set){2, {1, 3}});
    }
    struct writer file = writer_with(1 << 16);
    history_file_write(&store, &image, &file);
    history_store_close(&store);
    cr_assert(history_file_read(&store, &image, writer_slice(&file)));
    writer_close(&file);

    const struct cluster_event *e = ASK(.kind = TEXT("balancer"), .topic = TEXT("t"));
    cr_assert_eq(response.events.count, 2);
    expect_move(&e[0], "completed");
    expect_move(&e[1], "begun");
    cr_expect_str_eq(text_of(e[0].summary), "caught up; 1 move of the balancer is complete (begun "
                                            "because the bytes on disk are uneven)");
}

Test(history, a_move_is_cancelled_by_the_balancer_or_by_a_user)
{
    create("t", 1);
    begin_move();
    settle_on("balancer: 1 move is cancelled, because of that", 2);
    expect_move(ASK(), "cancelled");
    cr_expect_str_eq(text_of(ASK()->summary), "balancer: 1 move is cancelled, because of that");

    begin_move();
    settle_on("requested", 2);
    expect_move(ASK(.kind = TEXT("balancer")), "cancelled");
    cr_expect_str_eq(text_of(ASK()->summary), "requested; 1 move of the balancer is cancelled");
}

Test(history, the_balancer_reorders_replicas_and_moves_them_between_directories)
{
    create("t", 1);
    set_replicas("balancer: 1 partition moves, because of leaders",
                 (struct meta_partition){
                     .replicas = {3, {2, 1, 3}}, .isr = {3, {1, 2, 3}}, .successor = {1, {2}}});
    cr_expect_str_eq(text_of(((struct event_change *)ASK(.node_id = 2)->changes.items)->move),
                     "reordered");
    cr_expect_str_neq(text_of(ASK(.node_id = 3)->kind), "balancer");

    (void)decision_add(&d, META_NOOP);
    decision_cause(&d, "balancer: 3 replicas move between the directories of broker 3, because");
    commit();
    cr_expect_str_eq(text_of(ASK(.node_id = 3)->kind), "balancer");
    cr_expect_eq(ASK()->node_state.size, 0);
}

/* ---- DescribeBalance. ---- */

static struct balancer_view view;
static struct describe_balance_response balance;

/* t-0 moves from broker 2 to 3. The plan takes each partition of `secret` from broker 2. */
static void plan_moves(uint32_t count)
{
    static struct planner_dir dirs[] = {{.used_bytes = 5000, .free_bytes = 5000}};
    static struct planner_broker brokers[] = {{.id = 2, .dir_count = 1, .dirs = dirs}};
    static struct planner_topic topics[2];
    static struct planner_partition partitions[1 + 2 * DESCRIBE_BALANCE_MOVES_MAX];
    static struct planner_move moves[2 * DESCRIBE_BALANCE_MOVES_MAX];
    create("t", 1);
    begin_move();
    create("secret", (int32_t)count);
    topics[0].id = id_of("t");
    topics[1].id = id_of("secret");
    partitions[0] = (struct planner_partition){.size_bytes = 1000, .in_rate = INT32_MAX};
    for (uint32_t i = 0; i < count; i++) {
        partitions[1 + i] =
            (struct planner_partition){.topic = 1, .number = (int32_t)i, .size_bytes = 100};
        moves[i] = (struct planner_move){1 + i, META_MOVE_DISK, {2, {3, 1}}, 7};
    }
    view = (struct balancer_view){
        .planned_ms = 1,
        .input = {.broker_count = 1,
                  .topic_count = 2,
                  .partition_count = 1 + count,
                  .brokers = brokers,
                  .topics = topics,
                  .partitions = partitions},
        .plan = {.move_count = count, .moves = moves, .unsolved.full_dirs = 1}};
}

static void describe(struct describe_balance_request request)
{
    static _Alignas(16) uint8_t bytes[BALANCER_DESCRIBE_BYTES + BALANCER_TOTALS_BYTES];
    struct arena own = {.base = bytes, .size = sizeof bytes};
    request.partition = -1;
    if (request.broker_id == 0) request.broker_id = -1;
    cr_assert_eq(balancer_describe(&view, &image, access, &request, 0, &own, &balance), 0);
}

Test(history, the_balance_has_the_loads_now_and_after_all_moves)
{
    plan_moves(3);
    view.next_move = 1;
    describe((struct describe_balance_request){.include_brokers = true, .running_limit = 9});
    const struct balance_broker *b = balance.brokers.items;
    cr_assert_eq(balance.brokers.count, 3);
    cr_expect(b[0].now.leaders == 4 && b[0].after.leaders == 2 && b[0].send_bytes == 1000);
    cr_expect(b[1].now.replicas == 4 && b[1].now.bytes == 1300 && b[1].now.disk_percentage == 50);
    cr_expect(b[1].after.replicas == 1 && b[1].after.bytes == 100 &&
              b[1].after.disk_percentage == 38);
    cr_expect(b[2].now.replicas == 3 && b[2].after.replicas == 4 && b[2].receive_bytes == 1000);
    cr_expect_eq(b[2].now.disk_percentage, -1);
    cr_expect(balance.running.count == 1 && balance.running_bytes == 1000 &&
              balance.too_slow_count == 1);
    cr_expect(balance.planned.count == 0 && balance.planned_count == 2 &&
              balance.planned_bytes == 14);
    cr_expect(balance.reasons.count == 2 && balance.unsolved.count == 1 && !view.is_plan_requested);

    delete_topic("secret");
    describe((struct describe_balance_request){.refresh = true});
    cr_expect(balance.planned_count == 0 && balance.is_planning && view.is_plan_requested);
    view = (struct balancer_view){0};
    describe((struct describe_balance_request){.broker_id = 3});
    cr_expect_eq(balance.running_match_count, 1, "a new controller knows the moves without a plan");
}

Test(history, the_balance_lists_a_limited_number_of_moves_and_no_hidden_topic)
{
    struct describe_balance_request all = {.running_limit = INT32_MAX, .planned_limit = INT32_MAX};
    plan_moves(2 * DESCRIBE_BALANCE_MOVES_MAX);
    describe(all);
    cr_expect_eq(balance.planned.count, DESCRIBE_BALANCE_MOVES_MAX);
    cr_expect_eq(balance.planned_match_count, 2 * DESCRIBE_BALANCE_MOVES_MAX);

    struct authorizer_options options = {.is_enabled = true};
    struct acl_client client;
    acl_client_init(&client, &options, "User:u", "127.0.0.1");
    access = &(struct acl_request){.image = &image, .client = &client};
    allow(ACL_RESOURCE_TOPIC, "t");
    describe(all);
    cr_expect(balance.running.count == 1 && balance.planned.count == 0);
    describe((struct describe_balance_request){.topic = TEXT("secret")});
    cr_expect_eq(balance.error_code, KAFKA_TOPIC_AUTHORIZATION_FAILED);
}
