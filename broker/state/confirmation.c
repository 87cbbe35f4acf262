#include "broker/state/confirmation.h"

/* An image that always lags a little still reaches the older confirmation. */
uint64_t confirmations_advance(struct confirmations *c, uint64_t image_index)
{
    struct confirmation reached = image_index >= c->newest.index ? c->newest : c->awaited;
    if (image_index < reached.index) return c->confirmed_ms;

    if (reached.sent_ms > c->confirmed_ms) c->confirmed_ms = reached.sent_ms;
    c->awaited = c->newest;
    return c->confirmed_ms;
}
