#include <criterion/criterion.h>

#include "broker/controller_link/readiness.h"

static bool is_ready(struct readiness *r, bool is_serving, uint32_t missing_count, uint64_t now_ms)
{
    r->missing_count = missing_count;
    readiness_update(r, is_serving, now_ms);
    return readiness_is_ready(r, now_ms);
}

Test(readiness, a_start_and_a_fencing_need_all_isrs)
{
    struct readiness r = {0};
    for (uint64_t now_ms = 0; now_ms < 2; now_ms++) {
        cr_expect_not(is_ready(&r, false, 0, now_ms));
        cr_expect_not(is_ready(&r, true, 1, now_ms));
        cr_expect(is_ready(&r, true, 0, now_ms));
    }
}

Test(readiness, only_a_long_absence_from_an_isr_ends_it)
{
    struct readiness r = {0};
    cr_expect(is_ready(&r, true, 0, 0));
    cr_expect(is_ready(&r, true, 1, 1000));
    cr_expect(is_ready(&r, true, 0, 2000));
    cr_expect(is_ready(&r, true, 5, 3000));
    cr_expect(is_ready(&r, true, 1, 2999 + READINESS_GRACE_MS));
    cr_expect_not(is_ready(&r, true, 1, 3000 + READINESS_GRACE_MS));
    cr_expect(is_ready(&r, true, 0, 3001 + READINESS_GRACE_MS));
}
