/* Fuzzes the statement of a log. An accepted one is valid, and is the same when it is written. */
#include <stdint.h>

#include "common/base/check.h"
#include "journal/format/statement.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct log_statement first, second;
    char text[STATEMENT_MAX_BYTES];
    if (!statement_parse(slice_of(data, size), &first)) return 0;

    CHECK(holes_are_valid(&first.holes));
    CHECK(statement_parse(slice_of(text, statement_format(&first, text)), &second));
    CHECK(holes_equal(&first.holes, &second.holes));
    CHECK(first.lacks_end == second.lacks_end && first.end == second.end);
    return 0;
}
