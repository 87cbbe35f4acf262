/* The history file of a replica: any text gives an error, or histories that can be compared. */
#include <string.h>

#include "common/base/check.h"
#include "proto/meta/history.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct histories h, again;
    if (history_parse(slice_of(data, size), &h) != 0) {
        CHECK(h.count == 0);
        return 0;
    }
    char text[HISTORY_TEXT_MAX];
    CHECK(history_parse(slice_of(text, history_format(&h, text)), &again) == 0);
    CHECK(again.count == h.count);
    CHECK(memcmp(again.list, h.list, sizeof h.list) == 0);
    CHECK(history_compare(&h, &again).common_end == HISTORY_SAME);

    history_fork(&again, (struct log_history){.id = ~history_last(&h)->id, .fork_offset = 7});
    CHECK(history_compare(&h, &again).common_end >= 0);
    return 0;
}
