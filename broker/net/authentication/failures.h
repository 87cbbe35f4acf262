/* failures.h -- counts and logs failed authentications, on the shard's thread. */
#ifndef BROKER_NET_AUTHENTICATION_FAILURES_H
#define BROKER_NET_AUTHENTICATION_FAILURES_H

#include "broker/net/authentication/types.h"

/* The cause must have no secret and no control character. An exchange is reported only once. */
void failure_report(struct shard *s, struct conn *c, enum login_failure kind, const char *format,
                    ...) __attribute__((format(printf, 4, 5)));

/* Logs how many lines were suppressed. Returns the time of the next call. */
uint64_t failures_turn(struct shard *s);

#endif
