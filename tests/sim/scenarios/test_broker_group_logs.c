/* Groups of all kinds load from any compacted form of their log (KAFKA-19862, KAFKA-20254).
 *
 * Random members write a log through one broker: they join, leave, commit, delete their groups and
 * change their kinds. A coordinator that loads while the cleaner runs may miss any record that a
 * later one replaces, and a tombstone if it has missed the earlier records of its key. Each such
 * form must give the same groups as the complete log, and that one the groups in memory. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "broker/coordinator/owned_slice.h"
#include "broker/coordinator/requests.h"
#include "broker/groups/coordinator.h"
#include "broker/groups/entries.h"
#include "broker/groups/replay.h"
#include "broker/groups/share/group.h"
#include "broker/groups/steps.h"
#include "broker/groups/streams/streams.h"
#include "broker/groups/writes.h"
#include "broker/state/state.h"
#include "common/base/crc32c.h"
#include "common/base/grow.h"
#include "common/base/prng.h"
#include "common/text/strbuf.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/topic_names.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/groups/consumer_group_heartbeat.h"
#include "proto/msg/groups/delete_groups.h"
#include "proto/msg/groups/join_group.h"
#include "proto/msg/groups/leave_group.h"
#include "proto/msg/groups/offset_commit.h"
#include "proto/msg/groups/sync_group.h"
#include "proto/msg/share/share_fetch.h"
#include "proto/msg/share/share_heartbeat.h"
#include "proto/msg/share/share_state.h"
#include "proto/msg/streams/streams_heartbeat.h"
#include "tests/sim/scenarios/broker_rig.h"

#define TEXT slice_of_text
#define OFFSETS_ID 2
#define STATES_ID 3
#define GROUPS 3
#define MEMBERS 3
#define STEPS 150
#define FORMS 12
#define DIGEST_SIZE 2048

struct member {
    enum group_type type;
    char id[64];
    int32_t epoch; /* 0: it is not in the group. */
};

struct stored {
    struct record_batch_header header;
    struct record record; /* It owns its key and value. */
    uint32_t previous;    /* The number of the last record with its key, from 1; or 0. */
    bool is_replaced;
    bool is_kept; /* In the current form. */
};

static const char *const NAMES[] = {"g0", "g1", "g2"};
static struct rig rig;
static struct prng prng;
static struct member members[GROUPS][MEMBERS];
static struct stored *records;
static uint32_t record_count;
static int64_t read_offset;
static int32_t leader_epoch;
static uint32_t types_seen; /* A bit for each record type, of those that were left out. */

static uint32_t below(uint32_t bound)
{
    return (uint32_t)prng_range(&prng, 0, bound - 1);
}

/* ---- The broker ---- */

static struct meta_record partition_record(uint8_t topic, int32_t epoch)
{
    struct meta_record r = {.kind = META_PARTITION};
    r.partition.topic_id.bytes[0] = topic;
    r.partition.leader = 1;
    r.partition.leader_epoch = r.partition.partition_epoch = epoch;
    r.partition.replicas = r.partition.isr = (struct id_set){.count = 1, .ids = {1}};
    return r;
}

static void create_topic(const char *name, uint8_t id)
{
    struct meta_record r[] = {{.kind = META_TOPIC, .topic = {{{id}}, TEXT(name)}},
                              partition_record(id, 0)};
    rig_apply(&rig, r, 2);
}

static void reload(void)
{
    rig_run_ms(&rig, 100);
    struct meta_record r = partition_record(OFFSETS_ID, ++leader_epoch);
    rig_apply(&rig, &r, 1);
    rig_run_ms(&rig, 200);
}

static void set_feature(const char *name, int32_t level)
{
    rig_apply(&rig, &(struct meta_record){.kind = META_FEATURE, .feature = {TEXT(name), level}}, 1);
}

static void open_broker(uint64_t seed)
{
    rig_open(&rig, 1, seed);
    rig.options.streams.initial_delay_ms = 0;
    rig.options.streams.standby_count.value = 1;
    rig.shards[0]->groups.group_options.initial_delay_ms = 0;
    set_feature(META_FEATURE_METADATA, META_LEVEL_SHARE);
    set_feature(META_FEATURE_GROUPS, META_GROUPS_LEVEL);
    set_feature(META_FEATURE_SHARE, 1);
    set_feature(META_FEATURE_STREAMS, META_STREAMS_LEVEL);
    create_topic(OFFSETS_TOPIC, OFFSETS_ID);
    create_topic(SHARE_STATE_TOPIC, STATES_ID);
    create_topic("u", 4);
    rig_run_ms(&rig, 200);
}

static void close_broker(void)
{
    rig_close(&rig);
    while (record_count > 0) {
        owned_free(&records[--record_count].record.key);
        owned_free(&records[record_count].record.value);
    }
    free(records);
    records = NULL;
    memset(members, 0, sizeof members);
    read_offset = leader_epoch = 0;
}

static const void *ask(int16_t api, int16_t version, const void *q)
{
    return rig_answer(&rig, rig_send(&rig, api, version, q), api, version);
}

static struct group_entry *live_entry(uint32_t group)
{
    return entry_find(group_coordinator_of(rig.shards[0]->groups.base.table), TEXT(NAMES[group]));
}

/* ---- Members. Each heartbeat confirms all revocations. ---- */

static struct slice_array some_topics(void)
{
    static struct slice names[2];
    names[0] = TEXT("t");
    names[1] = TEXT("u");
    return (struct slice_array){names, (int32_t)(1 + below(2))};
}

static int32_t beat_consumer(struct slice group, const struct member *m, int32_t epoch)
{
    struct consumer_group_heartbeat_request q = {.group_id = group,
                                                 .member_id = TEXT(m->id),
                                                 .member_epoch = epoch,
                                                 .rebalance_timeout_ms = 60000,
                                                 .subscribed_topic_names = some_topics()};
    static const char *const patterns[] = {"", "[tu]", "[tu]", "u"};
    if (below(3) == 0) q.subscribed_topic_regex = TEXT(patterns[below(4)]);
    const struct consumer_group_heartbeat_response *a =
        ask(KAFKA_API_CONSUMER_GROUP_HEARTBEAT, 1, &q);
    return a->error_code == KAFKA_NONE ? a->member_epoch : 0;
}

static int32_t beat_share(struct slice group, const struct member *m, int32_t epoch)
{
    struct share_heartbeat_request q = {.group_id = group,
                                        .member_id = TEXT(m->id),
                                        .member_epoch = epoch,
                                        .subscribed_topic_names = some_topics()};
    const struct share_heartbeat_response *a = ask(KAFKA_API_SHARE_HEARTBEAT, 1, &q);
    return a->error_code == KAFKA_NONE ? a->member_epoch : 0;
}

static int32_t beat_streams(struct slice group, const struct member *m, int32_t epoch)
{
    struct slice source = TEXT("t");
    struct streams_topic_info changelog = {.name = source};
    struct streams_heartbeat_subtopology subtopology = {.subtopology_id = TEXT("0"),
                                                        .source_topics = {&source, 1},
                                                        .state_changelog_topics = {&changelog, 1}};
    struct streams_heartbeat_topology topology = {.subtopologies = {&subtopology, 1}};
    struct streams_heartbeat_request q = {.group_id = group,
                                          .member_id = TEXT(m->id),
                                          .member_epoch = epoch,
                                          .rebalance_timeout_ms = 60000,
                                          .topology = epoch == 0 ? &topology : NULL,
                                          .process_id = TEXT(m->id)};
    if (below(2) == 0 && epoch > 0)
        q.active_tasks.count = q.standby_tasks.count = q.warmup_tasks.count = -1;
    const struct streams_heartbeat_response *a = ask(KAFKA_API_STREAMS_HEARTBEAT, 1, &q);
    return a->error_code == KAFKA_NONE ? a->member_epoch : 0;
}

/* It joins only where it need not wait for others, and a heartbeat of the test makes it leave. */
static int32_t beat_classic(uint32_t group, struct member *m, int32_t epoch)
{
    static const uint8_t subscription[] = {0, 0, 0, 0, 0, 1, 0, 1, 't', 255, 255, 255, 255};
    struct slice name = TEXT(NAMES[group]);
    if (epoch != 0) {
        (void)ask(KAFKA_API_LEAVE_GROUP, 1,
                  &(struct leave_group_request){.group_id = name, .member_id = TEXT(m->id)});
        return 0;
    }
    const struct group_entry *e = live_entry(group);
    if (e != NULL && entry_type(e) == GROUP_TYPE_CLASSIC && !entry_is_empty(e)) return 0;

    struct join_group_request_protocol protocol = {TEXT("range"),
                                                   slice_of(subscription, sizeof subscription)};
    struct join_group_request join = {.group_id = name,
                                      .session_timeout_ms = 60000,
                                      .rebalance_timeout_ms = 60000,
                                      .protocol_type = TEXT("consumer"),
                                      .protocols = {&protocol, 1}};
    const struct join_group_response *a = ask(KAFKA_API_JOIN_GROUP, 3, &join);
    if (a->error_code != KAFKA_NONE) return 0;
    snprintf(m->id, sizeof m->id, "%.*s", SLICE_TEXT(a->member_id));
    struct sync_group_request sync = {
        .group_id = name, .generation_id = a->generation_id, .member_id = TEXT(m->id)};
    (void)ask(KAFKA_API_SYNC_GROUP, 2, &sync);
    return 1;
}

static void beat(uint32_t group, struct member *m, int32_t epoch)
{
    struct slice name = TEXT(NAMES[group]);
    switch (m->type) {
    case GROUP_TYPE_CLASSIC: m->epoch = beat_classic(group, m, epoch); break;
    case GROUP_TYPE_CONSUMER: m->epoch = beat_consumer(name, m, epoch); break;
    case GROUP_TYPE_SHARE: m->epoch = beat_share(name, m, epoch); break;
    case GROUP_TYPE_STREAMS: m->epoch = beat_streams(name, m, epoch); break;
    case GROUP_TYPE_COUNT: break;
    }
    if (m->epoch < 0) m->epoch = 0;
}

static void commit(uint32_t group, const struct member *m)
{
    struct offset_commit_request_partition partition = {(int32_t)below(2), below(100), -1, {0}};
    struct offset_commit_request_topic topic = {.name = TEXT("t"), .partitions = {&partition, 1}};
    struct offset_commit_request q = {.group_id = TEXT(NAMES[group]),
                                      .generation_id_or_member_epoch = m->epoch > 0 ? m->epoch : -1,
                                      .member_id = TEXT(m->epoch > 0 ? m->id : ""),
                                      .retention_time_ms = -1,
                                      .topics = {&topic, 1}};
    (void)ask(KAFKA_API_OFFSET_COMMIT, 9, &q);
}

static void act(uint32_t group)
{
    struct member *m = &members[group][below(MEMBERS)];
    uint32_t draw = below(20);
    if (draw < 2) {
        for (m = members[group]; m < &members[group][MEMBERS]; m++) {
            if (m->epoch > 0) beat(group, m, -1);
        }
        struct slice name = TEXT(NAMES[group]);
        if (draw == 0)
            (void)ask(KAFKA_API_DELETE_GROUPS, 2, &(struct delete_groups_request){{&name, 1}});
    } else if (draw < 4) {
        commit(group, m);
    } else if (m->epoch > 0) {
        beat(group, m, draw < 7 ? -1 : m->epoch);
    } else {
        const struct group_entry *e = live_entry(group);
        m->type = e != NULL && below(2) == 0 ? entry_type(e) : below(GROUP_TYPE_COUNT);
        snprintf(m->id, sizeof m->id, "m%d", (int)(m - members[group]));
        beat(group, m, 0);
    }
}

/* ---- The log ---- */

static void add_record(const struct record_batch_header *header, struct record r)
{
    r.key = owned_copy(r.key);
    r.value = owned_copy(r.value);
    uint32_t previous = record_count;
    while (previous > 0 && !slice_equal(records[previous - 1].record.key, r.key)) previous--;
    if (previous > 0) records[previous - 1].is_replaced = true;
    records = grow_for_one(records, record_count, sizeof *records);
    records[record_count++] = (struct stored){.header = *header, .record = r, .previous = previous};
    read_offset = r.offset + 1;
}

static void read_log(void)
{
    struct fetch_request_partition partition;
    struct fetch_request_topic topic = {.topic = TEXT(OFFSETS_TOPIC),
                                        .partitions = {&partition, 1}};
    struct fetch_request q;
    kafka_defaults(&schema_fetch_request_partition, &partition);
    kafka_defaults(&schema_fetch_request, &q);
    partition.fetch_offset = read_offset;
    partition.partition_max_bytes = q.max_bytes = 1 << 20;
    q.topics = (struct fetch_request_topic_array){&topic, 1};
    const struct fetch_response *a = ask(KAFKA_API_FETCH, RIG_FETCH_VERSION, &q);
    const struct fetch_response_topic *t = a->responses.items;
    const struct fetch_response_partition *p = t->partitions.items;
    struct slice rest = slice_of(p->records.data, p->records.size_bytes), batch;
    struct record_batch_header header;
    while (kafka_batch_next(&rest, &batch, &header)) {
        struct record_cursor cursor = kafka_batch_records(batch);
        struct record r;
        while (kafka_record_next(&cursor, &r)) add_record(&header, r);
    }
    cr_assert_eq(read_offset, p->high_watermark);
}

static void draw_form(uint32_t kept_of_four)
{
    for (uint32_t i = 0; i < record_count; i++) {
        struct stored *s = &records[i];
        uint32_t earlier = s->previous;
        while (earlier > 0 && !records[earlier - 1].is_kept)
            earlier = records[earlier - 1].previous;
        bool may_go = s->is_replaced || (s->record.value.data == NULL && earlier == 0);
        s->is_kept = !may_go || below(4) < kept_of_four;
        if (!s->is_kept) types_seen |= 1u << s->record.key.data[1];
    }
}

/* ---- Comparing groups ---- */

static void mark_everything(struct group_entry *e)
{
    struct marks *marks = entry_marks(e, entry_type(e));
    marks_set_group(marks);
    if (entry_type(e) == GROUP_TYPE_SHARE) {
        for (struct share_group_member *m = e->share->members; m != NULL; m = m->hh.next)
            marks_set(marks, m->id, MARKS_OF_MEMBER);
    } else if (entry_type(e) == GROUP_TYPE_STREAMS) {
        for (struct streams_member *m = e->streams->members; m != NULL; m = m->hh.next)
            marks_set(marks, m->id, MARKS_OF_MEMBER);
    } else {
        for (struct consumer_member *m = e->consumer->members; m != NULL; m = m->hh.next)
            marks_set(marks, m->id, MARKS_OF_MEMBER);
        for (struct consumer_pattern *p = e->consumer->patterns; p != NULL; p = p->hh.next)
            marks_set(marks, p->text, MARK_PATTERN);
    }
}

/* Returns a sum over all records that the group would write now, in any order. */
static uint32_t sum_of_records(struct group_entry *e)
{
    struct group_write *w = write_new(e, NULL);
    if (entry_type(e) != GROUP_TYPE_CLASSIC) {
        mark_everything(e);
        write_add_marked(w);
    } else {
        write_add_group(w, 1, false);
    }
    uint32_t sum = 0;
    const uint8_t *at = w->base.bytes.base;
    for (uint32_t i = 0; i < w->base.record_count; i++) {
        int32_t value_size = w->base.records[i].value_size;
        size_t size = w->base.records[i].key_size + (value_size > 0 ? (size_t)value_size : 0);
        if (value_size >= 0) sum += crc32c(at, size);
        at += size;
    }
    cr_assert_gt(w->base.record_count, 0);
    write_free(w);
    return sum;
}

/* The records are compared only between loads, because a classic group's state is not all stored.
 */
static void summarize(struct group_coordinator *c, bool with_records, char out[DIGEST_SIZE])
{
    struct strbuf text = {out, DIGEST_SIZE, 0};
    strbuf_printf(&text, "groups:");
    for (uint32_t group = 0; group < GROUPS; group++) {
        struct group_entry *e = entry_find(c, TEXT(NAMES[group]));
        bool is_classic = e != NULL && entry_type(e) == GROUP_TYPE_CLASSIC;
        if (e == NULL || (is_classic && entry_is_empty(e) && e->offsets.count == 0)) continue;

        strbuf_printf(&text, " %s %s", NAMES[group], entry_kind(e)->name);
        if (!is_classic) strbuf_printf(&text, " %s/%u", entry_state_text(e), entry_member_count(e));
        for (int32_t n = 0; n < 2; n++) {
            const struct offset_partition *o = offsets_find(&e->offsets, TEXT("t"), n);
            strbuf_printf(&text, " %ld", o != NULL && o->has_value ? o->value.offset : -1);
        }
        const struct consumer_pattern *p = entry_is_consumer(e) ? e->consumer->patterns : NULL;
        uint32_t matches = 0;
        for (; p != NULL; p = p->hh.next) matches += p->topic_count;
        strbuf_printf(&text, " matches %u", matches);
        if (with_records) strbuf_printf(&text, " %x", sum_of_records(e));
    }
}

static void load(char summary[DIGEST_SIZE], char with_records[DIGEST_SIZE])
{
    struct groups *gs = &rig.shards[0]->groups;
    struct group_coordinator c = {.base.partition = gs->base.table->partition, .host = gs};
    for (uint32_t i = 0; i < record_count; i++) {
        gs->base.arena.used = 0;
        if (records[i].is_kept && replay_record(&c, &records[i].header, &records[i].record) != 0)
            cr_assert_fail("record %u is unreadable", i);
    }
    for (struct group_entry *e = c.entries; e != NULL; e = e->hh.next) (void)replay_end_group(e);
    summarize(&c, false, summary);
    summarize(&c, true, with_records);
    while (c.entries != NULL) entry_remove(c.entries);
}

static void compare_forms(uint64_t seed)
{
    char live[DIGEST_SIZE], summary[DIGEST_SIZE], complete[DIGEST_SIZE], compacted[DIGEST_SIZE];
    rig_run_ms(&rig, 20);
    read_log();
    summarize(group_coordinator_of(rig.shards[0]->groups.base.table), false, live);
    draw_form(4);
    load(summary, complete);
    cr_assert_str_eq(summary, live, "seed %lu:\n%s\n%s in memory", seed, summary, live);
    for (uint32_t i = 0; i < FORMS; i++) {
        draw_form(i % 4);
        load(summary, compacted);
        cr_assert_str_eq(compacted, complete, "seed %lu:\n%s\n%s", seed, compacted, complete);
    }
}

Test(group_logs, any_compacted_form_gives_the_same_groups)
{
    const char *text = getenv("SEEDS");
    for (uint64_t seed = 1; seed <= (text != NULL ? strtoull(text, NULL, 10) : 12); seed++) {
        prng = prng_from_seed(seed);
        open_broker(seed);
        for (uint32_t step = 1; step <= STEPS; step++) {
            act(below(GROUPS));
            if (step % 25 == 0) compare_forms(seed);
        }
        close_broker();
    }
    static const uint32_t types[] = {1, 2, 3, 5, 6, 7, 8, 10, 11, 16, 17, 19, 20, 21, 22, 23};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        cr_assert(types_seen >> types[i] & 1, "no record of type %u was compacted", types[i]);
}

/* A write may take several batches, so a new coordinator's log may end after any record. */
Test(group_logs, a_log_that_ends_within_a_conversion_gives_the_later_kind)
{
    prng = prng_from_seed(1);
    open_broker(1);
    for (uint32_t step = 0; step < 2 * STEPS; step++) act(below(GROUPS));
    rig_run_ms(&rig, 20);
    read_log();
    struct groups *gs = &rig.shards[0]->groups;
    uint32_t downgrades = 0;
    for (uint32_t count = 1; count <= record_count; count++) {
        struct group_coordinator c = {.host = gs};
        for (uint32_t i = 0; i < count; i++) {
            gs->base.arena.used = 0;
            if (replay_record(&c, &records[i].header, &records[i].record) != 0) cr_assert_fail();
        }
        for (; c.entries != NULL; entry_remove(c.entries)) {
            struct group_entry *e = c.entries;
            downgrades += replay_end_group(e) && e->consumer != NULL;
            if (e->is_stored_classic && entry_type(e) != GROUP_TYPE_CLASSIC &&
                e->loaded_at[GROUP_TYPE_CLASSIC] > e->loaded_at[entry_type(e)])
                cr_assert_fail("after %u records, the earlier kind has won", count);
            if (entry_is_consumer(e)) consumer_check(e->consumer);
            if (e->streams != NULL) streams_check_all(e->streams);
        }
    }
    cr_assert_gt(downgrades, 0);
    close_broker();
}

/* ---- Logs that were imported from Kafka by a release without share and streams groups ---- */

static struct member *join(enum group_type type)
{
    struct member *m = &members[0][0];
    *m = (struct member){.type = type, .id = "m0"};
    beat(0, m, 0);
    cr_assert_gt(m->epoch, 0, "a member of type %d is refused", type);
    rig_run_ms(&rig, 200);
    return m;
}

/* GROUP_TYPE_COUNT: the later group has only offsets. */
static void reuse_group_id(enum group_type ignored, enum group_type later, bool leaves)
{
    open_broker(1);
    (void)join(ignored);
    entry_remove(live_entry(0)); /* That release skips its records. */
    bool has_members = later != GROUP_TYPE_COUNT;
    struct member *m = has_members ? join(later) : &members[0][1];
    if (!has_members) commit(0, m);
    if (has_members && leaves) beat(0, m, -1);
    compare_forms(1);

    reload();
    cr_assert_eq(entry_type(live_entry(0)), has_members ? later : GROUP_TYPE_CLASSIC);
    cr_assert_eq(entry_member_count(live_entry(0)), has_members && !leaves);
    compare_forms(1);
    if (m->epoch > 0) beat(0, m, -1);
    struct slice name = TEXT(NAMES[0]);
    (void)ask(KAFKA_API_DELETE_GROUPS, 2, &(struct delete_groups_request){{&name, 1}});
    reload();
    cr_assert_null(live_entry(0));
    compare_forms(1);
    for (uint32_t i = 0; i < record_count; i++)
        cr_assert(records[i].is_replaced || records[i].record.value.data == NULL, "record %u", i);
    close_broker();
}

/* Its classic record has no protocol type yet, and the tombstones of the other kind follow it. */
Test(group_logs, an_empty_consumer_group_that_has_become_classic_is_loaded)
{
    prng = prng_from_seed(1);
    open_broker(1);
    struct member m = {.type = GROUP_TYPE_CONSUMER, .id = "m"};
    beat(0, &m, 0);
    beat(0, &m, -1);
    struct join_group_request_protocol protocol = {TEXT("range"), TEXT("")};
    struct join_group_request join = {.group_id = TEXT(NAMES[0]),
                                      .session_timeout_ms = 60000,
                                      .rebalance_timeout_ms = 60000,
                                      .protocol_type = TEXT("consumer"),
                                      .protocols = {&protocol, 1}};
    (void)ask(KAFKA_API_JOIN_GROUP, 3, &join);
    reload();
    cr_assert_not_null(live_entry(0));
    cr_expect_eq(entry_type(live_entry(0)), GROUP_TYPE_CLASSIC);
    close_broker();
}

Test(group_logs, a_later_group_replaces_an_ignored_one_with_its_id)
{
    prng = prng_from_seed(1);
    for (int leaves = 0; leaves < 2; leaves++) {
        reuse_group_id(GROUP_TYPE_STREAMS, GROUP_TYPE_CLASSIC, leaves);
        reuse_group_id(GROUP_TYPE_STREAMS, GROUP_TYPE_CONSUMER, leaves);
        reuse_group_id(GROUP_TYPE_SHARE, GROUP_TYPE_CLASSIC, leaves);
        reuse_group_id(GROUP_TYPE_SHARE, GROUP_TYPE_CONSUMER, leaves);
    }
    reuse_group_id(GROUP_TYPE_SHARE, GROUP_TYPE_COUNT, false);
}

/* Replaces the state of partition 0 of "t". */
static void set_start_offset(int64_t offset)
{
    struct share_initialize_partition partition = {0, INT32_MAX, offset};
    struct share_initialize_topic topic = {rig.topic_id, {&partition, 1}};
    (void)ask(KAFKA_API_SHARE_INITIALIZE, 0,
              &(struct share_initialize_request){TEXT(NAMES[0]), {&topic, 1}});
}

static void delete_share_state(void)
{
    struct share_delete_partition partition = {0};
    struct share_delete_topic topic = {rig.topic_id, {&partition, 1}};
    (void)ask(KAFKA_API_SHARE_DELETE, 0,
              &(struct share_delete_request){TEXT(NAMES[0]), {&topic, 1}, -1});
}

static int64_t first_acquired_offset(void)
{
    struct share_request_partition partition = {0};
    struct share_request_topic topic = {rig.topic_id, {&partition, 1}};
    struct share_fetch_request q = {.group_id = TEXT(NAMES[0]),
                                    .member_id = TEXT("m0"),
                                    .max_wait_ms = 1000,
                                    .min_bytes = 1,
                                    .max_bytes = 1 << 20,
                                    .max_records = 10,
                                    .batch_size = 10,
                                    .topics = {&topic, 1}};
    const struct share_fetch_response *a = ask(KAFKA_API_SHARE_FETCH, 1, &q);
    cr_assert_eq(a->responses.count, 1);
    const struct share_fetch_response_topic *t = a->responses.items;
    const struct share_fetch_response_partition *p = t->partitions.items;
    cr_assert_gt(p->acquired_records.count, 0, "error %d", p->error_code);
    return p->acquired_records.items->first_offset;
}

static int64_t resume_imported_group(bool has_state)
{
    open_broker(1);
    rig_configure(&rig, 32, NAMES[0], "share.auto.offset.reset", "earliest");
    for (int i = 0; i < 3; i++) rig_produce_elsewhere(&rig, rig_partitions, 1, 10);
    beat(0, join(GROUP_TYPE_SHARE), -1);
    set_start_offset(2);
    if (!has_state) delete_share_state();
    struct group_entry *e = live_entry(0);
    e->share->state_epoch = 0; /* Kafka's record has none. */
    mark_everything(e);
    entry_store(e);
    reload();

    /* A change of other offsets stores the record with an epoch, before any member joins. */
    e = live_entry(0);
    e->share->state_epoch = 1;
    mark_everything(e);
    entry_store(e);
    reload();

    struct member *m = join(GROUP_TYPE_SHARE);
    beat(0, m, m->epoch);
    const struct share_group_member *joined = live_entry(0)->share->members;
    cr_assert(part_set_has(&joined->assigned, (struct part){rig.topic_id, 0}));
    int64_t offset = first_acquired_offset();
    close_broker();
    return offset;
}

Test(group_logs, an_imported_share_group_keeps_its_state_or_gets_a_new_one)
{
    prng = prng_from_seed(1);
    cr_assert_eq(resume_imported_group(true), 2);
    cr_assert_eq(resume_imported_group(false), 0);
}

static int64_t stored_start_offset(void)
{
    struct meta_record r = partition_record(STATES_ID, ++leader_epoch);
    rig_apply(&rig, &r, 1);
    rig_run_ms(&rig, 200);
    struct share_read_partition partition = {0};
    struct share_read_topic topic = {rig.topic_id, {&partition, 1}};
    struct share_summary_request q = {.group_id = TEXT(NAMES[0]), .topics = {&topic, 1}};
    const struct share_summary_response *a = ask(KAFKA_API_SHARE_SUMMARY, 0, &q);
    const struct share_summary_result *result = a->results.items->partitions.items;
    cr_assert_eq(result->error_code, KAFKA_NONE);
    return result->start_offset;
}

static int64_t stored_after_a_failed_write(bool recovers)
{
    open_broker(1);
    rig_configure(&rig, CONFIG_RESOURCE_TOPIC, SHARE_STATE_TOPIC, "max.message.bytes", "1");
    set_start_offset(2);
    rig_run_ms(&rig, 3000);
    if (recovers)
        rig_configure(&rig, CONFIG_RESOURCE_TOPIC, SHARE_STATE_TOPIC, "max.message.bytes", NULL);
    rig_run_ms(&rig, 3000);
    int64_t offset = stored_start_offset();
    close_broker();
    return offset;
}

Test(group_logs, a_share_state_whose_write_has_failed_is_stored_without_another_request)
{
    cr_assert_eq(stored_after_a_failed_write(false), -1);
    cr_assert_eq(stored_after_a_failed_write(true), 2);
}
