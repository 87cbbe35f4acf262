#include <criterion/criterion.h>
#include <math.h>

#include "broker/telemetry/clients.h"
#include "common/base/prng.h"
#include "proto/kafka/kafka_compress.h"
#include "tests/fuzz/otlp_messages.h"

#define LABELS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define OWN "{client_id=\"c\",client_instance_id=\"i\""
#define MESSAGE_MAX_BYTES (1 << 20)

static struct client_values *decode(const struct push *push)
{
    struct client_values *v;
    cr_assert_eq(client_values_decode(push, &v), 0);
    otlp_check_values(v, push->limits);
    return v;
}

static void expect_lines(const struct push *push, const char *wanted, uint32_t omitted_count)
{
    struct client_values *v = decode(push);
    struct writer text = writer_with(MESSAGE_MAX_BYTES);
    for (uint32_t i = 0; i < v->count; i++) write_slice(&text, v->items[i].line);
    write_u8(&text, 0);
    cr_expect_str_eq((const char *)text.base, wanted);
    cr_expect_eq(v->omitted_count, omitted_count, "%u for %s", v->omitted_count, wanted);
    writer_close(&text);
    client_values_unref(v);
}

Test(client_values, a_point_becomes_a_line)
{
    char long_text[CLIENT_TEXT_MAX + 2] = "";
    memset(long_text, 'x', CLIENT_TEXT_MAX + 1);
    const struct {
        const char *name;
        struct otlp_type type;
        double value;
        const char *const *labels;
        const char *line; /* NULL: it is omitted. */
    } rows[] = {
        {"org.apache.kafka.a.b", AS_GAUGE, 0.25, NULL, "jackdaw_client_a_b" OWN "} 0.25\n"},
        {"my-app{}\n", AS_GAUGE, -3, NULL, "jackdaw_client_my_app___" OWN "} -3\n"},
        {"a", AS_COUNTER, 123456789012345, NULL,
         "jackdaw_client_a_total" OWN "} 123456789012345\n"},
        {"a.total", AS_COUNTER, 1, NULL, "jackdaw_client_a_total" OWN "} 1\n"},
        {"a.total", AS_DELTA, 1, NULL, "jackdaw_client_a_total_delta" OWN "} 1\n"},
        {"a", AS_SUM, 1, NULL, "jackdaw_client_a" OWN "} 1\n"},
        {"a", AS_GAUGE, 1, LABELS("z", "\"\n\xff", "node-id", "1", "empty", ""),
         "jackdaw_client_a" OWN ",node_id=\"1\",z=\"\\\"\\n\uFFFDFF\"} 1\n"},
        {"a", AS_GAUGE, 1, LABELS("client.id", "x", "__name__", "y", "1", "z"),
         "jackdaw_client_a" OWN
         ",exported_1=\"z\",exported___name__=\"y\",exported_client_id=\"x\"} 1\n"},
        {"a", AS_GAUGE, NAN, NULL, ""},
        {"a", AS_GAUGE, -INFINITY, NULL, ""},
        {"a", AS_GAUGE, 1, LABELS("a.b", "1", "a_b", "2"), NULL},
        {"a", AS_GAUGE, 1, LABELS("a", long_text), NULL},
        {"a", AS_GAUGE, 1, LABELS(long_text, "a"), NULL},
        {long_text, AS_GAUGE, 1, NULL, NULL},
        {"", AS_GAUGE, 1, NULL, NULL},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct writer w = writer_with(MESSAGE_MAX_BYTES);
        otlp_add(&w, rows[i].name, rows[i].type, rows[i].value, rows[i].labels);
        struct push push = otlp_push(writer_slice(&w));
        expect_lines(&push, rows[i].line != NULL ? rows[i].line : "", rows[i].line == NULL);
        writer_close(&w);
    }
}

Test(client_values, a_histogram_has_its_count_and_its_sum)
{
    /* The count 3, the sum 1.5, and the attribute n with the integer 7. */
    static const char point[] =
        "\x21\3\0\0\0\0\0\0\0\x29\0\0\0\0\0\0\xf8\x3f\x4a\7\x0a\1n\x12\2\x18\7";
    struct writer w = writer_with(MESSAGE_MAX_BYTES);
    otlp_put(&w, 1, slice_of(point, sizeof point - 1));
    otlp_wrap(&w, 0, 9);
    otlp_put(&w, 1, slice_of_text("h"));
    for (uint32_t i = 0; i < 3; i++) otlp_wrap(&w, 0, i < 2 ? 2 : 1);
    struct push push = otlp_push(writer_slice(&w));
    expect_lines(&push,
                 "jackdaw_client_h_count_total" OWN ",n=\"7\"} 3\n"
                 "jackdaw_client_h_sum_total" OWN ",n=\"7\"} 1.5\n",
                 0);
    writer_close(&w);
}

Test(client_values, every_codec_works_within_the_limit)
{
    struct writer w = writer_with(MESSAGE_MAX_BYTES);
    otlp_add(&w, "a.b", AS_GAUGE, 1, LABELS("x", "1", "y", "2"));
    otlp_add(&w, "a_b", AS_GAUGE, 2, LABELS("y", "2", "x", "1")); /* The same series. */
    for (enum batch_codec codec = BATCH_CODEC_GZIP; codec <= BATCH_CODEC_ZSTD; codec++) {
        struct writer packed = writer_with(MESSAGE_MAX_BYTES);
        cr_assert(kafka_compress(codec, COMPRESSION_LEVEL_DEFAULT, writer_slice(&w), &packed));
        struct push push = otlp_push(writer_slice(&packed));
        push.codec = codec;
        expect_lines(&push, "jackdaw_client_a_b" OWN ",x=\"1\",y=\"2\"} 1\n", 1);
        struct client_values *v;
        push.decompressed_max_bytes = (uint32_t)w.size - 1;
        cr_expect_eq(client_values_decode(&push, &v), -ERR_CORRUPT);
        writer_close(&packed);
    }
    writer_close(&w);
}

Test(client_values, a_message_of_empty_parts_cannot_take_much_memory)
{
    struct writer w = writer_with(MESSAGE_MAX_BYTES);
    for (int i = 0; i < 20000; i++) otlp_put(&w, 1, slice_of_text(""));
    struct push push = otlp_push(writer_slice(&w));
    struct client_values *v;
    cr_expect_eq(client_values_decode(&push, &v), -ERR_LIMIT);
    writer_close(&w);
}

static const char *random_text(struct prng *p, char text[8])
{
    static const char CHARACTERS[] = "aab._1\"\\\n{,\xc3";
    size_t size = (size_t)prng_range(p, 0, 3);
    for (size_t i = 0; i < size; i++) text[i] = CHARACTERS[prng_next(p) % (sizeof CHARACTERS - 1)];
    text[size] = 0;
    return text;
}

Test(client_values, each_requested_point_is_a_valid_line_or_is_counted)
{
    struct slice prefixes[] = {slice_of_text("."), slice_of_text("aa"), slice_of_text("b")};
    uint64_t line_count = 0, omitted_count = 0;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        struct prng p = prng_from_seed(seed);
        struct writer w = writer_with(MESSAGE_MAX_BYTES);
        uint32_t requested_count = 0;
        for (uint64_t n = prng_range(&p, 0, 100); n > 0; n--) {
            char texts[9][8];
            const char *labels[9] = {0}, *name = random_text(&p, texts[8]);
            for (uint64_t i = 2 * prng_range(&p, 0, 4); i-- > 0;)
                labels[i] = random_text(&p, texts[i]);
            otlp_add(&w, name, prng_chance(&p, 1, 2) ? AS_GAUGE : AS_COUNTER, (double)n, labels);
            requested_count += *name == '.' || *name == 'b' || strncmp(name, "aa", 2) == 0;
        }
        struct push push = otlp_push(writer_slice(&w));
        push.prefixes = (struct prefixes){prefixes, 3};
        push.limits =
            (struct series_limits){(uint32_t)prng_range(&p, 0, 20), prng_range(&p, 0, 4000)};
        struct client_values *v = decode(&push);
        cr_assert_eq(v->count + v->omitted_count, requested_count, "seed %lu", seed);
        line_count += v->count;
        omitted_count += v->omitted_count;
        client_values_unref(v);
        writer_close(&w);
    }
    cr_expect(line_count > 500 && omitted_count > 500);
}

/* ---- The list ---- */

static struct client_list *list;
static struct series_limits limits = {10, 1 << 20};

/* The client pushes the first `count` of the metrics a_total, b, c and so on. */
static struct push push_at(uint8_t id, uint64_t pushed_ms, uint32_t count, struct writer *w)
{
    for (uint32_t i = 0; i < count; i++)
        otlp_add(w, (char[]){(char)('a' + i), 0}, i == 0 ? AS_COUNTER : AS_GAUGE, id, NULL);
    struct push push = otlp_push(writer_slice(w));
    push.pusher.id.bytes[0] = id;
    push.pusher.pushed_ms = pushed_ms;
    return push;
}

static uint64_t merge(const struct push *push, uint64_t now_ms)
{
    struct client_values *v = decode(push);
    uint64_t dropped_count = client_list_update(&list, &v, 1, limits, now_ms);
    client_values_unref(v);
    return dropped_count;
}

static uint64_t add(uint8_t id, uint64_t now_ms, uint32_t count)
{
    struct writer w = writer_with(MESSAGE_MAX_BYTES);
    struct push push = push_at(id, now_ms, count, &w);
    uint64_t dropped_count = merge(&push, now_ms);
    writer_close(&w);
    return dropped_count;
}

static uint32_t series_at(uint64_t now_ms)
{
    cr_expect_eq(client_list_update(&list, NULL, 0, limits, now_ms), 0);
    return list != NULL ? list->series_count : 0;
}

static void expect_empty_at(uint64_t now_ms)
{
    cr_expect_eq(series_at(now_ms), 0);
    cr_expect(list == NULL);
}

Test(client_list, the_lines_of_a_metric_are_together)
{
    cr_expect_eq(add(2, 0, 2) + add(1, 0, 2), 0);
    struct writer text = writer_with(MESSAGE_MAX_BYTES);
    client_list_write(list, &text);
    write_u8(&text, 0);
    cr_expect_str_eq((const char *)text.base,
                     "# HELP jackdaw_client_a_total Pushed by clients.\n"
                     "# TYPE jackdaw_client_a_total counter\n"
                     "jackdaw_client_a_total" OWN "} 1\njackdaw_client_a_total" OWN "} 2\n"
                     "# HELP jackdaw_client_b Pushed by clients.\n# TYPE jackdaw_client_b gauge\n"
                     "jackdaw_client_b" OWN "} 1\njackdaw_client_b" OWN "} 2\n");
    writer_close(&text);
    expect_empty_at(CLIENT_KEPT_MIN_MS);
}

Test(client_list, values_stay_for_three_intervals_or_a_minute_after_the_last_push)
{
    struct writer w = writer_with(MESSAGE_MAX_BYTES);
    struct push slow = push_at(1, 0, 1, &w), ended = slow;
    slow.pusher.interval_ms = ended.pusher.interval_ms = 100000;
    ended.pusher.id.bytes[0] = 2;
    ended.pusher.is_terminating = true;
    cr_expect_eq(merge(&slow, 0) + merge(&ended, 0) + add(3, 1000, 2), 0);
    const struct client_list *unchanged = list;
    cr_expect_eq(series_at(59999), 7);
    cr_expect(list == unchanged);
    cr_expect_eq(series_at(60000), 5);
    cr_expect_eq(series_at(61000), 2);
    cr_expect_eq(series_at(299999), 2);
    expect_empty_at(300000);
    writer_close(&w);
}

Test(client_list, a_client_that_does_not_fit_displaces_nobody)
{
    cr_expect_eq(add(5, 0, 3) + add(6, 0, 3), 0);
    cr_expect_eq(add(1, 1000, 2), 2);
    cr_expect(list->full_until_ms != 0);
    cr_expect_eq(add(5, 2000, 5), 0, "its own earlier values do not count");
    cr_expect_eq(series_at(2000), 10);
    cr_expect_eq(add(5, 3000, 6), 6);
    cr_expect_eq(series_at(3000), 4, "outdated values do not stay");
    cr_expect_eq(add(1, 60000, 9), 0, "an expired client makes room");
    cr_expect_eq(series_at(63000), 10);
    cr_expect_eq(list->full_until_ms, 0);
    expect_empty_at(120000);
}

Test(client_list, neither_an_older_push_nor_another_user_replaces_values)
{
    struct writer w = writer_with(MESSAGE_MAX_BYTES);
    cr_expect_eq(add(1, 1000, 1), 0);
    struct push other = push_at(1, 999, 3, &w);
    cr_expect_eq(merge(&other, 2000), 0);
    other.pusher.pushed_ms = 2000;
    other.pusher.texts[PUSHER_PRINCIPAL] = slice_of_text("User:mallory");
    cr_expect_eq(merge(&other, 2000), 3);
    cr_expect_eq(series_at(2000), 2);
    expect_empty_at(61000);
    writer_close(&w);
}

Test(client_list, the_totals_are_right_and_within_the_limits_after_any_pushes)
{
    struct prng p = prng_from_seed(1);
    struct series_limits tight = {30, 5000};
    uint64_t dropped_count = 0, now_ms = 0;
    for (int round = 0; round < 500; round++, now_ms += prng_range(&p, 0, 20000)) {
        struct client_values *pushes[8];
        size_t count = (size_t)prng_range(&p, 0, 8);
        for (size_t i = 0; i < count; i++) {
            struct writer w = writer_with(MESSAGE_MAX_BYTES);
            struct push push =
                push_at((uint8_t)prng_range(&p, 1, 12), now_ms, (uint32_t)prng_range(&p, 0, 6), &w);
            pushes[i] = decode(&push);
            writer_close(&w);
        }
        dropped_count += client_list_update(&list, pushes, count, tight, now_ms);
        for (size_t i = 0; i < count; i++) client_values_unref(pushes[i]);
        if (list == NULL) continue;

        uint64_t series_count = 0, size_bytes = 0;
        for (uint32_t i = 0; i < list->count; i++) {
            const struct client_values *v = list->items[i];
            cr_assert(i == 0 || list->items[i - 1]->pusher.id.bytes[0] < v->pusher.id.bytes[0]);
            cr_assert(v->pusher.pushed_ms + CLIENT_KEPT_MIN_MS > now_ms);
            series_count += v->count + 1;
            size_bytes += v->size_bytes;
        }
        cr_assert(series_count == list->series_count && series_count <= tight.count_max);
        cr_assert(size_bytes == list->size_bytes && size_bytes <= tight.size_max_bytes);
    }
    cr_expect(dropped_count > 0);
    expect_empty_at(now_ms + CLIENT_KEPT_MIN_MS);
}
