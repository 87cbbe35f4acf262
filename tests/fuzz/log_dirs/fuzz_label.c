/* The label of an entry of the quarantine, also with a correct checksum: any text gives an error,
 * or a label that survives being written again. */
#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "journal/format/label.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_label(struct slice bytes)
{
    struct label l, again;
    char text[LABEL_TEXT_MAX], second[LABEL_TEXT_MAX];
    if (label_parse(bytes, &l) != 0) return;

    CHECK(l.partition >= 0 && l.age_ms >= 0);
    CHECK(label_parse(slice_of(text, label_format(&l, text)), &again) == 0);
    (void)label_format(&again, second);
    CHECK(strcmp(text, second) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[LABEL_TEXT_MAX + 32];
    try_label(slice_of(data, size));
    if (size == 0 || size > LABEL_TEXT_MAX) return 0;

    memcpy(text, data, size);
    int added = snprintf(text + size, sizeof text - size, "checksum=%08x\n", crc32c(data, size));
    try_label(slice_of(text, size + (size_t)added));
    return 0;
}
