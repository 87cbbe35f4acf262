#include "journal/format/label.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/text/strbuf.h"
#include "common/text/text.h"

#define CHECKSUM_FORMAT "checksum=%08" PRIx32 "\n"
#define CHECKSUM_SIZE (sizeof "checksum=12345678\n" - 1)
#define NUMBER_MAX (INT64_MAX / 2) /* Sums of two do not overflow. */

/* clang-format off */
#define NUMBER(name, min, max) {#name, offsetof(struct label, name), min, max}
static const struct {
    const char *key;
    size_t at;
    int64_t min;
    int64_t max;
} NUMBERS[] = {
    NUMBER(partition,     0,         INT32_MAX),
    NUMBER(first_offset,  -1,        INT64_MAX),
    NUMBER(end_offset,    -1,        INT64_MAX),
    NUMBER(last_epoch,    INT32_MIN, INT32_MAX),
    NUMBER(log_epoch,     -1,        INT32_MAX),
    NUMBER(size_bytes,    -1,        NUMBER_MAX),
    NUMBER(trimmed_below, 0,         INT64_MAX),
    NUMBER(created_ms,    INT64_MIN, INT64_MAX),
    NUMBER(age_ms,        0,         NUMBER_MAX),
    NUMBER(seen_index,    0,         INT64_MAX),
    NUMBER(seen_term,     0,         INT64_MAX),
    NUMBER(seen_term_id,  INT64_MIN, INT64_MAX),
};
/* clang-format on */
#define NUMBER_COUNT (sizeof NUMBERS / sizeof NUMBERS[0])

size_t label_format(const struct label *l, char out[LABEL_TEXT_MAX])
{
    struct strbuf w = {.to = out, .size = LABEL_TEXT_MAX};
    char id[UUID_TEXT_SIZE], histories[HISTORY_TEXT_MAX];
    uuid_to_text(l->topic_id, id);
    strbuf_printf(&w, "topic=%s\ntopic_id=%s\nreason=%s\nlast_copy=%s\n", l->topic, id, l->reason,
                  l->is_last_copy ? "yes" : "no");
    strbuf_printf(&w, "whole_log=%s\ncorrupt=%s\n", l->is_whole_log ? "yes" : "no",
                  l->is_corrupt ? "yes" : "no");
    for (size_t i = 0; i < NUMBER_COUNT; i++) {
        int64_t value;
        memcpy(&value, (const char *)l + NUMBERS[i].at, sizeof value);
        strbuf_printf(&w, "%s=%" PRId64 "\n", NUMBERS[i].key, value);
    }
    size_t size = history_format(&l->histories, histories);
    for (const char *at = histories; at < histories + size; at += strcspn(at, "\n") + 1)
        strbuf_printf(&w, "history=%.*s\n", (int)strcspn(at, "\n"), at);
    strbuf_printf(&w, CHECKSUM_FORMAT, crc32c(out, w.used));
    CHECK(w.used + 1 < LABEL_TEXT_MAX);
    return w.used;
}

static bool copy_value(char *to, size_t size, const char *value)
{
    return (size_t)snprintf(to, size, "%s", value) < size;
}

static bool parse_line(const char *key, const char *value, struct label *l,
                       struct strbuf *histories)
{
    if (strcmp(key, "topic") == 0) return copy_value(l->topic, sizeof l->topic, value);
    if (strcmp(key, "reason") == 0) return copy_value(l->reason, sizeof l->reason, value);
    if (strcmp(key, "topic_id") == 0)
        return strlen(value) == UUID_TEXT_SIZE - 1 && uuid_from_text(value, &l->topic_id);

    if (strcmp(key, "last_copy") == 0) l->is_last_copy = strcmp(value, "no") != 0;
    if (strcmp(key, "whole_log") == 0) l->is_whole_log = strcmp(value, "yes") == 0;
    if (strcmp(key, "corrupt") == 0) l->is_corrupt = strcmp(value, "no") != 0;
    if (strcmp(key, "history") == 0) strbuf_printf(histories, "%s\n", value);
    for (size_t i = 0; i < NUMBER_COUNT; i++) {
        int64_t number;
        if (strcmp(key, NUMBERS[i].key) != 0) continue;
        if (!text_to_i64(slice_of_text(value), &number)) return false;
        memcpy((char *)l + NUMBERS[i].at, &number, sizeof number);
        return number >= NUMBERS[i].min && number <= NUMBERS[i].max;
    }
    return true;
}

int label_parse(struct slice text, struct label *out)
{
    char lines[LABEL_TEXT_MAX], histories[HISTORY_TEXT_MAX], checksum[CHECKSUM_SIZE + 1];
    *out = (struct label){0};
    if (text.size <= CHECKSUM_SIZE || text.size >= sizeof lines) return -ERR_MALFORMED;

    size_t size = text.size - CHECKSUM_SIZE;
    (void)snprintf(checksum, sizeof checksum, CHECKSUM_FORMAT, crc32c(text.data, size));
    if (memcmp(text.data + size, checksum, CHECKSUM_SIZE) != 0) return -ERR_MALFORMED;

    struct label l = {.is_last_copy = true, .size_bytes = -1, .log_epoch = -1};
    struct strbuf w = {.to = histories, .size = sizeof histories};
    memcpy(lines, text.data, size);
    lines[size] = '\0';
    for (char *rest = lines; rest != NULL && *rest != '\0';) {
        char *value = strsep(&rest, "\n"), *key = strsep(&value, "=");
        if (value == NULL || !parse_line(key, value, &l, &w)) return -ERR_MALFORMED;
    }
    if (l.topic[0] == '\0') return -ERR_MALFORMED;
    if (w.used > 0 && history_parse(slice_of(histories, w.used), &l.histories) != 0)
        return -ERR_MALFORMED;

    *out = l;
    return 0;
}
