/* Tests incremental fetch sessions (KIP-227) while topics are created, deleted and recreated. */
#include "broker/api/fetch_sessions.h"

#include <criterion/criterion.h>
#include <stdlib.h>

#include "broker/base/options.h"

static struct shard *shard;
static struct broker_options options;
static struct fetch_session *session;

static void set_up(void)
{
    shard = calloc(1, sizeof *shard);
    options = (struct broker_options){.fetch_sessions_max = 10, .fetch_session_parts_max = 100};
    shard->options = &options;
    shard->number = 1;
    shard->prng = prng_from_seed(1);
    session = fetch_session_new(shard, false, 0);
}

static void tear_down(void)
{
    fetch_sessions_close_all(shard);
    cr_assert_eq(shard->session_part_count, 0);
    meta_image_close(&shard->image);
    free(shard);
}

TestSuite(fetch_sessions, .init = set_up, .fini = tear_down);

static const struct uuid unknown;

static struct uuid id_of(uint8_t number)
{
    return (struct uuid){.bytes = {number}};
}

static void apply(struct meta_record record)
{
    struct meta_batch batch = {.level = META_LEVEL, .count = 1, .records = &record};
    const char *why;
    cr_assert_eq(meta_apply(&shard->image, shard->image.index + 1, 1, &batch, &why), 0, "%s", why);
    fetch_session_resolve_names(shard, session);
}

static void create(const char *name, uint8_t id)
{
    apply((struct meta_record){.kind = META_TOPIC,
                               .topic = {.name = slice_of_text(name), .id = id_of(id)}});
}

static void delete (uint8_t id)
{
    apply((struct meta_record){.kind = META_TOPIC_DELETED, .topic_deleted = {.id = id_of(id)}});
}

static struct fetch_part *request_part(const char *name, struct uuid id, int32_t partition)
{
    return fetch_session_part(shard, session, id, slice_of_text(name), partition);
}

static void drop(const char *name, struct uuid id, int32_t partition)
{
    fetch_session_drop_part(shard, session, id, slice_of_text(name), partition);
}

Test(fetch_sessions, unknown_topics_are_distinguished_by_name)
{
    struct fetch_part *a = request_part("a", unknown, 0), *b = request_part("b", unknown, 0);
    cr_assert_neq(a, b);
    cr_assert_eq(request_part("a", unknown, 0), a);

    drop("b", unknown, 0);
    cr_assert_eq(shard->session_part_count, 1);
    cr_assert_eq(request_part("a", unknown, 0), a, "the other one was forgotten");
}

Test(fetch_sessions, a_topic_that_is_created_later_stays_one_part)
{
    struct fetch_part *a = request_part("a", unknown, 0);
    a->leader_epoch = 9;
    (void)request_part("b", unknown, 0);
    create("a", 1);
    cr_assert(uuid_equal(a->key.topic_id, id_of(1)));
    cr_assert_eq(request_part("a", id_of(1), 0), a);
    cr_assert_eq(shard->session_part_count, 2);

    drop("a", id_of(1), 0);
    cr_assert_eq(shard->session_part_count, 1);
}

Test(fetch_sessions, a_topic_created_again_under_its_name_stays_one_part)
{
    create("a", 1);
    struct fetch_part *a = request_part("a", id_of(1), 0);
    a->reported_watermark = 7;
    delete (1);
    cr_assert(uuid_is_zero(a->key.topic_id));
    cr_assert_eq(request_part("a", unknown, 0), a);
    create("a", 2);
    cr_assert_eq(request_part("a", id_of(2), 0), a);
    cr_assert_eq(a->reported_watermark, -1, "of another topic");
    cr_assert_eq(shard->session_part_count, 1);
}

Test(fetch_sessions, topics_requested_by_id_keep_their_ids)
{
    create("a", 1);
    struct fetch_part *a = fetch_session_part(shard, session, id_of(1), (struct slice){0}, 0);
    struct fetch_part *b = fetch_session_part(shard, session, id_of(2), (struct slice){0}, 0);
    delete (1);
    create("a", 2);
    cr_assert(uuid_equal(a->key.topic_id, id_of(1)));
    cr_assert_eq(fetch_session_part(shard, session, id_of(2), (struct slice){0}, 0), b);
    cr_assert_eq(shard->session_part_count, 2);
}

/* Returns a partition that fetch 2 has made idle at offset 6. Fetch 1 has not ended yet. */
static struct fetch_part *overtaken_part(void)
{
    struct fetch_part *part = fetch_session_part(shard, session, id_of(1), (struct slice){0}, 0);
    cr_assert_not_null(fetch_session_part(shard, session, id_of(1), (struct slice){0}, 1));
    struct fetch_part_result later = {.fetch_number = 2, .is_included = true, .may_be_idle = true};
    later.watermark = later.stable = later.start = 6;
    fetch_session_on_result(session, part, &later);
    cr_assert(part->is_idle);
    return part;
}

Test(fetch_sessions, a_result_does_not_replace_the_offsets_of_a_later_fetch)
{
    struct fetch_part *part = overtaken_part();
    struct fetch_part_result earlier = {.fetch_number = 1, .is_included = true};
    earlier.watermark = earlier.stable = earlier.start = 2;
    fetch_session_on_result(session, part, &earlier);
    cr_expect_eq(part->reported_watermark, 6);
    cr_expect_eq(part->reported_stable, 6);
    cr_expect_eq(part->reported_start, 6);
}

Test(fetch_sessions, a_notice_ends_the_waiting_fetch_after_the_records_of_an_overtaken_one)
{
    struct fetch_part *part = overtaken_part();
    struct fetch_part_result earlier = {.fetch_number = 1, .has_records = true};
    fetch_session_on_result(session, part, &earlier);
    cr_expect(fetch_session_on_notice(session, &(struct fetch_notice){.topic_id = id_of(1)}));
}

Test(fetch_sessions, the_offsets_are_reported_again_after_the_error_of_an_overtaken_fetch)
{
    struct fetch_part *part = overtaken_part();
    struct fetch_part_result earlier = {.fetch_number = 1, .is_included = true, .has_error = true};
    fetch_session_on_result(session, part, &earlier);
    cr_expect_eq(part->reported_watermark, -1);
}

#define UNUSED_MS 120000

static int32_t open_one(bool is_replica, uint64_t now_ms)
{
    const struct fetch_session *one = fetch_session_new(shard, is_replica, now_ms);
    cr_expect(is_replica || one == NULL || shard->session_count <= options.fetch_sessions_max);
    return one != NULL ? one->id : 0;
}

Test(fetch_sessions, clients_over_the_limit_do_not_evict_active_sessions)
{
    int32_t second = open_one(false, 10);
    for (int i = 2; i < 10; i++) cr_assert_gt(open_one(false, 20), 0);
    cr_expect_eq(open_one(false, UNUSED_MS - 1), 0);
    cr_expect_not_null(fetch_session_find(shard, session->id, UNUSED_MS - 1));

    /* The other one has not been used for two minutes, now. */
    cr_expect_eq(open_one(false, UNUSED_MS + 9), 0);
    cr_expect_gt(open_one(false, UNUSED_MS + 10), 0);
    cr_expect_null(fetch_session_find(shard, second, UNUSED_MS + 10));
    cr_expect_not_null(fetch_session_find(shard, session->id, UNUSED_MS + 10));
}

Test(fetch_sessions, a_follower_always_gets_a_session)
{
    int32_t client = session->id;
    for (int i = 1; i < 10; i++) cr_assert_gt(open_one(i % 2 == 0, 0), 0);
    cr_expect_gt(open_one(true, 0), 0);
    cr_expect_null(fetch_session_find(shard, client, 0));
    int32_t follower = open_one(true, 0);
    for (int i = 0; i < 20; i++) cr_expect_gt(open_one(true, 0), 0);
    cr_expect_not_null(fetch_session_find(shard, follower, 0), "they do not evict each other");
    cr_expect_eq(open_one(false, 0), 0, "all sessions belong to followers now");
}

Test(fetch_sessions, sessions_can_be_disabled)
{
    fetch_session_close(shard, session);
    options.fetch_sessions_max = 0;
    cr_expect_eq(open_one(false, 0), 0);
    cr_expect_gt(open_one(true, 0), 0);
}

Test(fetch_sessions, sessions_that_followers_left_behind_do_not_displace_clients)
{
    int32_t id = session->id;
    for (uint64_t minute = 0; minute < 30; minute++) {
        (void)fetch_session_new(shard, true, minute * 60000);
        cr_assert_not_null(fetch_session_find(shard, id, minute * 60000));
    }
    cr_expect_eq(shard->session_count, 3);
}
