/* mirror_fixture.h -- an image with the mirror "m" and its topic "a", for the tests of mirrors.
 * Each decision also passes through the wire format and a snapshot. */
#ifndef TESTS_UNIT_CONTROLLER_MIRROR_FIXTURE_H
#define TESTS_UNIT_CONTROLLER_MIRROR_FIXTURE_H

#include <criterion/criterion.h>
#include <stdio.h>

#include "common/base/prng.h"
#include "controller/decide/features.h"
#include "controller/decide/mirrors/mirrors.h"
#include "controller/decide/quorum_recovery.h"
#include "controller/decide/security/acls.h"
#include "controller/decide/topics/deleted_topics.h"
#include "controller/decide/topics/topics.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_ring.h"
#include "proto/mirror/settings.h"
#include "tests/unit/controller/decide_fixture.h"

#define TEXT slice_of_text
#define GAP MIRROR_EPOCH_GAP
#define LOSS "registry.loss.time.ms"
#define PASSWORD "hunter2"
#define LIST(item, ...)                                  \
    ((struct item##_array){(struct item[]){__VA_ARGS__}, \
                           sizeof((struct item[]){__VA_ARGS__}) / sizeof(struct item)})
#define SETTINGS(...) LIST(mirror_setting_entry, __VA_ARGS__)
#define SET(key, value)        \
    {                          \
        TEXT(key), TEXT(value) \
    }
#define AT(...) LIST(alter_mirror_partition, __VA_ARGS__)
#define ACLS(...) LIST(create_acls_request_creation, __VA_ARGS__)
#define ALTER(...) alter((struct alter_mirror_request){__VA_ARGS__})
#define TOPIC(what, text, ...) \
    ALTER(.action = what, .topics = LIST(alter_mirror_topic, {.name = TEXT(text), __VA_ARGS__}))

static struct fixture *f;
static struct feature_node nodes[] = {{101, true, META_LEVEL}, {1, false, META_LEVEL}};
static struct security_options security = {.authorizer.is_enabled = true};
static char message[512];
static uint32_t record_count; /* Of the last decision. */

static const struct meta_topic *topic(const char *name)
{
    return meta_topic_by_name(&f->image, TEXT(name));
}

static void expect_same_topic(const struct meta_topic *t, const struct meta_topic *u)
{
    cr_assert_eq(t->mirror == NULL, u->mirror == NULL);
    if (t->mirror == NULL) return;

    const struct meta_mirror_topic *a = t->mirror, *b = u->mirror;
    bool is_same = a->state == b->state && a->stop == b->stop && a->since_ms == b->since_ms &&
                   a->began_ms == b->began_ms && a->changed_index == b->changed_index &&
                   a->rewind_count == b->rewind_count && a->cut_count == b->cut_count &&
                   a->cut_ms == b->cut_ms && uuid_equal(a->source_topic_id, b->source_topic_id) &&
                   a->keeps_retention == b->keeps_retention && a->must_not_cut == b->must_not_cut &&
                   strcmp(a->message, b->message) == 0;
    for (uint32_t i = 0; is_same && i < t->partition_count; i++) {
        const struct meta_mirror_log *x = meta_mirror_log_of(t, (int32_t)i),
                                     *y = meta_mirror_log_of(u, (int32_t)i);
        is_same =
            x->copied.id == y->copied.id && x->copied.end == y->copied.end &&
            x->own_end == y->own_end && x->cut_epoch == y->cut_epoch &&
            x->began_epoch == y->began_epoch &&
            t->partitions[i].break_index == u->partitions[i].break_index &&
            t->partitions[i].promoted_epoch == u->partitions[i].promoted_epoch &&
            t->partitions[i].restored_epoch == u->partitions[i].restored_epoch &&
            meta_mirror_rewind_offset(t, (int32_t)i) == meta_mirror_rewind_offset(u, (int32_t)i) &&
            (i >= a->cut_count || a->cut_offsets[i] == b->cut_offsets[i]);
    }
    cr_assert(is_same, "a snapshot changes topic %s", t->name);
}

static void check_snapshot(void)
{
    struct writer out = writer_with(64u << 20);
    struct meta_image copy = {0};
    meta_snapshot_write(&f->image, &out);
    cr_assert_eq(meta_snapshot_read(writer_slice(&out), &copy), 0);
    cr_assert_eq(meta_image_hash(&copy), meta_image_hash(&f->image));
    cr_assert_eq(copy.skipped_producer_ids, f->image.skipped_producer_ids);
    for (const struct meta_topic *t = f->image.topics_by_id; t != NULL; t = t->by_id.next)
        expect_same_topic(t, meta_topic_by_id(&copy, t->id));
    meta_image_close(&copy);
    writer_close(&out);
}

/* As the controller does, it encodes the records after it has applied them. */
static void commit(void)
{
    struct meta_batch batch = {.level = meta_level_of(f->d.records, f->d.count),
                               .count = f->d.count,
                               .records = f->d.records};
    record_count = f->d.count;
    f->d.wall_ms += 1000;
    if (record_count == 0) {
        fixture_drop(f);
        return;
    }
    (void)fixture_commit(f);
    struct writer out = writer_with(16u << 20);
    meta_batch_encode(&batch, &out);
    cr_assert(writer_ok(&out));
    writer_close(&out);
    check_snapshot();
}

/* Returns the first error of the response. The mirror is "m" unless the request has a name. */
static int16_t alter(struct alter_mirror_request q)
{
    static uint32_t count;
    struct uuid ids[4] = {0};
    count++;
    for (uint8_t i = 0; i < 4; i++)
        ids[i] = (struct uuid){{0xee, (uint8_t)(count >> 8), (uint8_t)count, i}};
    struct mirror_context context = {f->context, {nodes, 2}, ids[0], ids};
    struct alter_mirror_response reply;
    if (q.name.data == NULL) q.name = TEXT("m");
    decide_alter_mirror(&f->image, &context, &q, &f->d, &reply);

    struct alter_mirror_result result = {reply.error_code, reply.error_message};
    for (int32_t i = 0; i < reply.results.count && result.error_code == 0; i++)
        result = reply.results.items[i];
    (void)snprintf(message, sizeof message, "%.*s", SLICE_TEXT(result.error_message));
    cr_assert(strstr(message, PASSWORD) == NULL && strstr(f->d.cause, PASSWORD) == NULL);
    commit();
    return result.error_code;
}

static int16_t create(const char *name, const char *source, const char *factor)
{
    return ALTER(.action = MIRROR_CREATE, .name = TEXT(name), .source_cluster_id = TEXT(source),
                 .settings =
                     SETTINGS(SET("security.protocol", "SASL_PLAINTEXT"),
                              SET("sasl.mechanism", "PLAIN"), SET("sasl.username", "ann"),
                              SET("sasl.password", PASSWORD), SET("bootstrap.servers", "old:9092"),
                              SET("mirror.replication.factor", factor)));
}

static int16_t set(const char *key, const char *value)
{
    return ALTER(.action = MIRROR_ALTER, .settings = SETTINGS(SET(key, value)));
}

static int32_t epoch_of(const char *name, int32_t partition)
{
    return fixture_partition(f, name, partition)->leader_epoch;
}

static int16_t delete_topic(const char *name)
{
    struct delete_topics_request q = {.topic_names = LIST(slice, TEXT(name))};
    struct delete_topics_response reply;
    cr_assert_eq(decide_delete_topics(&f->image, &q, 0, &f->d, &reply), 0);
    int16_t error = reply.responses.items->error_code;
    commit();
    return error;
}

static int16_t undelete(const char *name, int8_t action)
{
    struct restore_topics_request q = {
        .action = action, .topics = LIST(restore_topics_request_topic, {.name = TEXT(name)})};
    struct restore_topics_response reply;
    cr_assert_eq(decide_restore_topics(&f->image, &q, 0, &f->d, &reply), 0);
    int16_t error = reply.topics.items->error_code;
    commit();
    return error;
}

static void go_to_level_7(void)
{
    for (struct meta_feature *x = f->image.features; x != NULL; x = x->hh.next) {
        if (strcmp(x->name, META_FEATURE_METADATA) == 0) x->level = META_LEVEL_MIRROR;
    }
}

static void recover_quorum(void)
{
    cr_assert(decide_quorum_recovery(&f->image, f->image.index, &f->d));
    commit();
}

static int16_t report(enum mirror_report kind, int64_t offset, int64_t end_offset, int64_t version)
{
    int32_t epoch = epoch_of("a", 1);
    return TOPIC(MIRROR_REPORT, "a",
                 .partitions = AT({1, epoch, offset, end_offset, (int8_t)kind, version, 0, 0}));
}

static int16_t rewind_to(int32_t number, int64_t offset)
{
    int64_t end = offset < 0 ? meta_mirror_rewind_offset(topic("a"), number) : 0;
    return TOPIC(MIRROR_REWIND_TO, "a",
                 .partitions = AT({number, epoch_of("a", number), offset, .end_offset = end}));
}

/* Three brokers, the ordinary topic "t", and the mirror "m" with the topic "a". */
static void open_mirror(void)
{
    f = fixture_with(3, "1,2,3");
    f->context.security = &security;
    cr_assert_eq(create("m", "source", "3"), 0, "%s", message);
    cr_assert_eq(TOPIC(MIRROR_FOLLOW, "a", .partition_count = 2, .source_epoch = 7,
                       .source_topic_id = {{5}},
                       .configs = SETTINGS(SET("cleanup.policy", "compact"))),
                 0, "%s", message);
}

static void close_fixture(void)
{
    fixture_close(f);
}

#endif
