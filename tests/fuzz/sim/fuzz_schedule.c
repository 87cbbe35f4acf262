/* A schedule is refused with a line and a cause, or is printed as a text that reads the same. */
#include <string.h>

#include "tests/fuzz/edits.h"
#include "tests/sim/schedule/schedule.h"

#define VALID                                                                                    \
    "\xef\xbb\xbf# A claim.\r\ncanary a\ntimings 3 to 9\nseed 5\ndrawn\nfeatures tiered share\n" \
    "set power any\n\nlet A leader:t0-0\ntry cut A broker-2 for 20ms draw 7 # why\n"             \
    "produce t0-0 3 acks=all\nsleep 1500us\nwait isr t0-0 1,3 within 2s\ntrim t0-0 end\n"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The caller frees the result. NULL: the text is refused. */
static char *reprint(struct slice text)
{
    static struct schedule s;
    char why[SCHEDULE_WHY_SIZE], *printed;
    size_t size;
    if (!schedule_parse(text, &s, why)) {
        CHECK(strncmp(why, "line ", 5) == 0);
        CHECK(is_printable(why));
        return NULL;
    }
    FILE *to = open_memstream(&printed, &size);
    CHECK(to != NULL);
    schedule_print(&s, to);
    CHECK(fclose(to) == 0);
    return printed;
}

static bool is_accepted(struct slice text)
{
    char *first = reprint(text);
    if (first == NULL) return false;

    char *second = reprint(slice_of_text(first));
    CHECK(second != NULL);
    CHECK(strcmp(first, second) == 0);
    free(first);
    free(second);
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct prng prng = prng_from_bytes(data, size);
    CHECK(is_accepted(slice_of_text(VALID)));
    (void)is_accepted(slice_of(data, size));
    (void)is_accepted(edited(&prng, slice_of_text(VALID)));
    return 0;
}
