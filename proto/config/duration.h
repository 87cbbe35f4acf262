/* duration.h -- reads share.auto.offset.reset=by_duration:PnDTnHnMn.nS. Pure. */
#ifndef PROTO_CONFIG_DURATION_H
#define PROTO_CONFIG_DURATION_H

#include "common/base/bytes.h"

/* Reads "by_duration:" and an ISO 8601 duration, as Java's Duration.parse() does. Returns false for
 * any other text, and for a duration that is negative or does not fit. */
bool reset_duration_parse(struct slice text, int64_t *out_ms);

#endif
