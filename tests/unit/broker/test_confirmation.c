#include <criterion/criterion.h>

#include "broker/state/confirmation.h"

static uint64_t reply(struct confirmations *c, uint64_t sent_ms, uint64_t index, uint64_t image)
{
    c->newest = (struct confirmation){sent_ms, index};
    return confirmations_advance(c, image);
}

Test(confirmation, a_reply_counts_when_the_image_has_reached_it)
{
    struct confirmations c = {0};
    cr_expect_eq(reply(&c, 1000, 7, 6), 0);
    cr_expect_eq(reply(&c, 9000, 7, 6), 0, "time does not replace the metadata");
    cr_expect_eq(confirmations_advance(&c, 7), 9000);
}

Test(confirmation, an_image_that_always_lags_reaches_the_older_reply)
{
    struct confirmations c = {0};
    cr_expect_eq(reply(&c, 1000, 10, 9), 0);
    cr_expect_eq(reply(&c, 2000, 20, 19), 1000);
    cr_expect_eq(reply(&c, 3000, 30, 29), 2000);
}

Test(confirmation, a_lower_index_of_recovered_controllers_counts)
{
    struct confirmations c = {0};
    cr_expect_eq(reply(&c, 1000, 50, 20), 0);
    cr_expect_eq(reply(&c, 2000, 20, 20), 2000);
}
