#include "schemas/json/regex.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "common/text/pattern.h"
#include "schemas/base/json_tree.h"

#define WEIGHT_MAX 20000 /* About the instructions of the largest program that RE2 makes. */

struct json_regex {
    struct pattern *pattern; /* NULL: see `why`. */
    uint64_t weight;
    char why[96];
    UT_hash_handle hh;
};

/* Checks Java's syntax, and writes RE2's. */
struct scanner {
    const uint8_t *at;
    const uint8_t *end;
    struct writer out;
    uint64_t factor; /* By which repetitions and Unicode classes may enlarge the program. */
};

static bool take(struct scanner *s, const char *word)
{
    size_t size = strlen(word);
    if ((size_t)(s->end - s->at) < size || memcmp(s->at, word, size) != 0) return false;

    s->at += size;
    return true;
}

static bool skip_past(struct scanner *s, const char *word)
{
    const uint8_t *found = memmem(s->at, (size_t)(s->end - s->at), word, strlen(word));
    s->at = found != NULL ? found + strlen(word) : s->end;
    return found != NULL;
}

static void enlarge(struct scanner *s, uint64_t factor)
{
    if (factor > 1) s->factor *= factor;
    if (s->factor > WEIGHT_MAX) s->factor = WEIGHT_MAX;
}

/* Returns the value of four hexadecimal digits, or -1. */
static long take_unit(struct scanner *s)
{
    char digits[5] = {0};
    if (s->end - s->at < 4) return -1;

    memcpy(digits, s->at, 4);
    s->at += 4;
    return strspn(digits, "0123456789abcdefABCDEF") == 4 ? strtol(digits, NULL, 16) : -1;
}

/* The backslash has been read. */
static bool scan_escape(struct scanner *s)
{
    const uint8_t *start = s->at - 1;
    if (s->at == s->end) return false;

    uint8_t c = *s->at++;
    if (c == 'u') {
        long unit = take_unit(s);
        if (unit >= 0xd800 && unit < 0xdc00 && take(s, "\\u"))
            unit = 0x10000 + (unit - 0xd800) * 0x400 + (take_unit(s) & 0x3ff);
        write_format(&s->out, "\\x{%lx}", (unsigned long)unit);
        return unit >= 0;
    }
    if (c == 'c' && s->at < s->end) {
        write_format(&s->out, "\\x{%x}", *s->at++ & 0x1fu);
        return true;
    }
    if (c == 'Q') (void)skip_past(s, "\\E");
    if (c == 'p' || c == 'P') enlarge(s, 100);
    if (memchr("pPxNb", c, 5) != NULL && take(s, "{") && !skip_past(s, "}")) return false;

    start += c >= 0x80; /* RE2 refuses a backslash before such a character. */
    write_bytes(&s->out, start, (size_t)(s->at - start));
    return memchr("CFgiIjJKlLmMoOqTUyY", c, 19) == NULL;
}

/* The opening bracket has been read. Java's classes nest. */
static bool scan_class(struct scanner *s)
{
    write_text(&s->out, take(s, "^") ? "[^" : "[");
    int low = -1; /* The previous character, if a range can begin with it. */
    bool is_first = true;
    for (uint32_t depth = 1; depth > 0;) {
        if (s->at == s->end) return false;

        uint8_t c = *s->at++, next = s->at < s->end ? *s->at : ']';
        bool is_range = c == '-' && low >= 0 && next != ']' && next != '[';
        if (is_range && next != '\\' && next < low) return false;
        if (c != '\\') write_u8(&s->out, c);
        if (c == '\\' && !scan_escape(s)) return false;
        if (is_range && next != '\\') write_u8(&s->out, *s->at++);

        depth += c == '[';
        depth -= c == ']' && !is_first;
        is_first = c == '[';
        /* The rest of an escape is not known here, so no digit or letter after one is a start. */
        bool follows_escape = c == '\\' || (low == -2 && c != '-');
        low = follows_escape ? -2 : is_range || c >= 0x80 || c == '[' || c == ']' ? -1 : c;
    }
    return true;
}

static bool take_count(struct scanner *s, uint64_t *count)
{
    const uint8_t *start = s->at;
    for (*count = 0; s->at < s->end && *s->at >= '0' && *s->at <= '9'; s->at++) {
        if (*count <= INT32_MAX) *count = *count * 10 + (uint64_t)(*s->at - '0');
    }
    return s->at > start;
}

/* The opening brace has been read. */
static bool scan_repetition(struct scanner *s)
{
    uint64_t least, most;
    if (!take_count(s, &least)) return false;
    if (!take(s, ",") || !take_count(s, &most)) most = least;

    enlarge(s, most);
    return take(s, "}") && least <= most && most <= INT32_MAX;
}

/* The opening parenthesis has been read. No group captures, which makes a search faster. */
static bool scan_group(struct scanner *s)
{
    const uint8_t *start = s->at - 1;
    if (!take(s, "?<=") && !take(s, "?<!")) {
        bool is_named = take(s, "?<");
        if (is_named || !take(s, "?")) {
            write_text(&s->out, "(?:");
            return !is_named || skip_past(s, ">");
        }
        if (s->at == s->end || memchr(":=!>-)idmsuxUc", *s->at, 14) == NULL) return false;
        (void)(take(s, ":") || take(s, "=") || take(s, "!") || take(s, ">"));
    }
    write_bytes(&s->out, start, (size_t)(s->at - start));
    return true;
}

static bool scan(struct scanner *s)
{
    int64_t depth = 0;
    bool can_repeat = false, ok = true;
    while (ok && s->at < s->end) {
        const uint8_t *start = s->at;
        uint8_t c = *s->at++;
        bool repeats = c == '*' || c == '+' || c == '?' || c == '{';
        if (c == '\\' || c == '[' || c == '(') {
            ok = c == '\\' ? scan_escape(s) : c == '[' ? scan_class(s) : scan_group(s);
        } else {
            if (repeats) ok = c == '{' ? scan_repetition(s) : can_repeat;
            if (repeats) (void)(take(s, "?") || take(s, "+"));
            write_bytes(&s->out, start, (size_t)(s->at - start));
        }
        depth += (c == '(') - (c == ')');
        ok = ok && depth >= 0;
        can_repeat = !repeats && c != '(' && c != '|';
    }
    return ok && depth == 0;
}

bool json_regex_is_valid(struct slice expression)
{
    struct scanner s = {expression.data, expression.data + expression.size, {.bad = true}, 1};
    /* With this flag, the expression may have comments. */
    return memmem(expression.data, expression.size, "(?x", 3) != NULL || scan(&s);
}

static struct json_regex *compile(struct slice expression)
{
    struct json_regex *r = calloc(1, sizeof *r);
    CHECK(r != NULL);

    struct scanner s = {expression.data, expression.data + expression.size,
                        writer_with(SIZE_MAX / 2), 1};
    struct slice text = scan(&s) ? slice_or_empty(writer_slice(&s.out)) : expression;
    r->pattern = pattern_new(text.data, text.size, r->why, sizeof r->why);
    r->weight = s.factor * text.size < WEIGHT_MAX ? s.factor * text.size : WEIGHT_MAX;
    writer_close(&s.out);
    return r;
}

enum json_regex_result json_regex_search(struct json_regex_cache *cache, struct slice expression,
                                         struct slice text, uint64_t *steps, uint64_t steps_max)
{
    *steps += 4 + expression.size / 16;
    if (*steps > steps_max) return JSON_REGEX_NOT_FOUND;

    struct json_regex *r;
    HASH_FIND(hh, cache->table, expression.data, (unsigned)expression.size, r);
    if (r == NULL) {
        r = compile(expression);
        HASH_ADD_KEYPTR(hh, cache->table, expression.data, (unsigned)expression.size, r);
        *steps += 1000 + 5 * r->weight + 10 * expression.size;
    }
    cache->why = r->why;
    if (r->pattern == NULL) return JSON_REGEX_UNSUPPORTED;

    /* At worst, RE2 runs each instruction for each byte. */
    *steps += text.size * (1 + r->weight / 200);
    struct pattern_group groups[PATTERN_GROUPS_MAX];
    bool is_found =
        *steps <= steps_max && pattern_find(r->pattern, text.data, text.size, 0, groups);
    return is_found ? JSON_REGEX_FOUND : JSON_REGEX_NOT_FOUND;
}

void json_regex_cache_close(struct json_regex_cache *cache)
{
    struct json_regex *r = cache->table;
    HASH_CLEAR(hh, cache->table);
    for (struct json_regex *next; r != NULL; r = next) {
        next = r->hh.next;
        pattern_free(r->pattern);
        free(r);
    }
    *cache = (struct json_regex_cache){0};
}
