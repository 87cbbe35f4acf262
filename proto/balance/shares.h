/* shares.h -- the load that each active broker should have, and the bands around it. Only for the
 * files of the planner. */
#ifndef PROTO_BALANCE_SHARES_H
#define PROTO_BALANCE_SHARES_H

#include "proto/balance/draft.h"

/* Finds the giants, and sets the shares and bands. No move for balance changes them. */
void shares_compute(struct draft *d);

/* Sets the `sign` of each broker. False: all are within their outer bands. */
bool shares_mark(struct draft *d, enum measure m);

/* Returns the marked broker that is farthest from its share, or DRAFT_NONE. It removes the marks
 * of those that have reached their inner bands. */
uint32_t shares_worst(struct draft *d, enum measure m);

/* Ranks a broker as the one that takes replicas from the marked broker `worst`, or gives it some.
 * Less is better. */
int64_t shares_partner_key(const struct draft *d, uint32_t worst, uint32_t partner, enum measure m);

/* Differences below it cause no move. */
int64_t shares_floor(enum measure m);

static inline int64_t shares_surplus(const struct draft_broker *b, enum measure m)
{
    return b->load.of[m] - b->share.of[m];
}

/* Returns how much the broker can take (1) or shed (-1) until it leaves a band on that side.
 * Negative: it is beyond. */
static inline int64_t shares_slack(const struct draft_broker *b, enum measure m, enum band band,
                                   int sign)
{
    return sign > 0 ? b->high[band].of[m] - b->load.of[m] : b->load.of[m] - b->low[band].of[m];
}

#endif
