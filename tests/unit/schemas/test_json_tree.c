#include <criterion/criterion.h>
#include <stdio.h>

#include "common/base/prng.h"
#include "schemas/base/framing.h"
#include "schemas/base/json_tree.h"

/* Returns the text as it is written again, or the cause of its refusal. */
static const char *rewritten(struct slice text, unsigned flags, bool sorts)
{
    static char result[2048];
    struct region region = {0};
    struct writer out = writer_with(sizeof result - 1);
    const struct json_node *root = json_tree_parse(&region, text, flags, result);
    if (root != NULL) {
        json_node_write(root, sorts, &out);
        write_u8(&out, 0);
        cr_assert(writer_ok(&out));
        memcpy(result, out.base, out.size);
    }
    writer_close(&out);
    region_close(&region);
    return result;
}

Test(json_tree, texts_keep_their_values_or_are_refused_with_a_position)
{
    static const struct {
        const char *text, *wanted;
        unsigned flags;
    } rows[] = {
        {"\xef\xbb\xbf [1.10, -0, 1E+400,\r\n 12345678901234567890]",
         "[1.10,-0,1E+400,12345678901234567890]", 0},
        {"{\"b\":1,\"a\":2,\"b\":3,\"\":[],\"b\":{}}", "{\"b\":{},\"a\":2,\"\":[]}", 0},
        {"\"\\u00e9\\/\\u001f\\n\\ud83d\\ude00\\ud83dx\\u0000\"",
         "\"\u00e9/\\u001F\\n\U0001F600?x\\u0000\"", 0},
        {"/* a */ [NaN, // b\n -Infinity] x", "[NaN,-Infinity]", 7},
        {"[NaN]", "line 1, column 2: a value is expected", 0},
        {"{\n\"a\": 01}", "line 2, column 6: a number begins with a zero", 0},
        {"{\"a\":1,}", "line 1, column 8: a name in double quotes is expected", 0},
        {"[1", "line 1, column 3: the text ends too early", 0},
        {"\"a\\", "line 1, column 4: the text ends too early", 0},
        {"", "line 1, column 1: the text ends too early", 0},
        {"1 2", "line 1, column 3: text follows the value", 0},
        {"\"\\u12\" ", "line 1, column 2: an escape is invalid", 0},
        {"\"\xe9\"", "line 1, column 2: the text is not UTF-8", 0},
        {"\"\xe0\x80\xa2\"", "line 1, column 2: the text is not UTF-8", 0},
        {"\"\xed\xa0\x80\"", "line 1, column 2: the text is not UTF-8", 0},
        {"\xff\xfe{", "line 1, column 1: the text is UTF-16, not UTF-8", 0},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        cr_expect_str_eq(rewritten(slice_of_text(rows[i].text), rows[i].flags, false),
                         rows[i].wanted);
    cr_expect_str_eq(rewritten(slice_of_text("{\"b\":{\"d\":1,\"c\":2},\"a\":0}"), 0, true),
                     "{\"a\":0,\"b\":{\"c\":2,\"d\":1}}");
}

Test(json_tree, a_string_with_escapes_is_read_the_same_at_every_position)
{
    static const char *const PARTS[] = {"\\\"",     "\\\\", "\\n",  "\u00e9", " !#[]\x7f",
                                        "\",\"\\t", "\x1f", "\xff", "\\x"};
    enum { VALID_COUNT = 6 };
    for (size_t i = 0; i < sizeof PARTS / sizeof *PARTS; i++) {
        for (int before = 0; before <= 20; before++) {
            char text[64];
            (void)snprintf(text, sizeof text, "[\"\\t%*s%s%*s\"]", before, "", PARTS[i],
                           20 - before, "");
            const char *got = rewritten(slice_of_text(text), 0, false);
            cr_assert(i < VALID_COUNT ? strcmp(got, text) == 0 : got[0] == 'l', "%s", got);
        }
    }
}

Test(json_tree, depth_is_limited)
{
    enum { LEVELS = JSON_TREE_DEPTH_MAX + 2 };
    char text[2 * LEVELS];
    memset(text, '[', LEVELS);
    memset(text + LEVELS, ']', LEVELS);
    cr_assert_eq(rewritten(slice_of(text + 1, sizeof text - 2), 0, false)[0], '[');
    cr_assert_not_null(strstr(rewritten(slice_of(text, sizeof text), 0, false), "nested"));
}

Test(json_tree, the_number_of_values_is_limited)
{
    struct writer text = writer_with(SIZE_MAX / 2);
    write_u8(&text, '[');
    for (int i = 0; i < JSON_TREE_VALUES_MAX; i++) write_bytes(&text, "{},", 3);
    cr_assert_str_eq(rewritten(writer_slice(&text), 0, false),
                     "line 1, column 5999999: there are more than 2,000,000 values");
    writer_close(&text);
}

Test(json_tree, a_written_text_parses_to_itself)
{
    static const char *const TOKENS[] = {
        "{\"a\":", "{\"b\":", ",\"a\":", ",\"c\":",           "}", "}", "[", "]",
        ",",       "1.50",    "null",    "\"\\u0001\u00e9\"", " "};
    struct prng prng = prng_from_seed(1);
    uint32_t valid_count = 0;
    for (uint32_t round = 0; round < 100000; round++) {
        struct writer text = writer_with(1000);
        for (uint64_t left = prng_range(&prng, 1, 7); left > 0; left--)
            write_text(&text, TOKENS[prng_range(&prng, 0, sizeof TOKENS / sizeof *TOKENS - 1)]);
        char *once = strdup(rewritten(writer_slice(&text), 0, true));
        if (strncmp(once, "line", 4) != 0) {
            valid_count++;
            if (strcmp(rewritten(slice_of_text(once), 0, false), once) != 0)
                cr_assert_fail("%s", once);
        }
        free(once);
        writer_close(&text);
    }
    cr_assert_gt(valid_count, 1000);
}

Test(framing, a_header_takes_precedence_over_a_prefix)
{
    struct framing f;
    struct schema_payload p;
    struct slice data = slice_of("\0\0\0\1\2\4\2\0body", 12), none = {0};
    cr_assert(framing_read(data, none, &f) && framing_payload(&f, SCHEMA_PROTOBUF, &p));
    cr_assert_eq(f.id.number, 258);
    cr_assert(slice_equal(p.message, slice_of("\4\2\0", 3)));
    cr_assert(slice_equal(p.bytes, slice_of_text("body")));

    char text[GUID_TEXT_SIZE];
    struct uuid guid;
    cr_assert(framing_read(data, slice_of("\0010123456789abcde\xff\0", 18), &f));
    cr_assert(framing_payload(&f, SCHEMA_PROTOBUF, &p) && slice_equal(p.bytes, data));
    guid_to_text(f.id.guid, text);
    cr_assert_str_eq(text, "30313233-3435-3637-3839-6162636465ff");
    cr_assert(guid_from_text(slice_of_text("30313233-3435-3637-3839-6162636465FF"), &guid));
    cr_assert(uuid_equal(guid, f.id.guid));

    cr_assert_not(framing_read(slice_of("\0\0\0\1", 4), none, &f));
    cr_assert_not(framing_read(slice_of_text("{\"a\":1}"), none, &f));
    cr_assert(framing_read(slice_of("\0\0\0\0\1\4\2", 7), none, &f));
    cr_assert_not(framing_payload(&f, SCHEMA_PROTOBUF, &p));
}
