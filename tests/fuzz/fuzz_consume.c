/* A value of --offset, --until, --format or --print is refused or has a result within limits. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/records/consume_format.h"
#include "cli/records/consume_range.h"
#include "common/base/check.h"

#define NOW_MS INT64_C(1800000000000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_text(const char *text)
{
    struct consume_range r = {0};
    if (!consume_range_offset(&r, text, NOW_MS))
        CHECK(r.start.kind == BOUND_NONE && r.end.kind == BOUND_NONE);
    CHECK(r.start.value >= 0 && r.end.value >= 0);
    if (consume_range_until(&r, text, NOW_MS)) CHECK(r.end.kind != BOUND_NONE);
    CHECK(r.end.kind != BOUND_TAIL && r.end.value >= 0);

    struct consume_format f;
    free(consume_format_parse(&f, text));
    CHECK(f.count <= strlen(text));
    consume_format_close(&f);
    free(consume_format_columns(&f, text));
    consume_format_close(&f);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char letters[] = "@@::--0123456789Tmhse%\\xkv{, ";
    char *text = get_memory(size + 1);
    if (size > 0) memcpy(text, data, size);
    check_text(text);

    /* Random bytes rarely pass the first character. */
    for (size_t i = 0; i < size; i++) text[i] = letters[data[i] % (sizeof letters - 1)];
    check_text(text);
    if (size > 6) text[6] = '\0';
    check_text(text);
    free(text);
    return 0;
}
