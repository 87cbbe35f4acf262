/* causes.h -- says why a connection to the source has failed, and what to do. */
#ifndef BROKER_MIRROR_SOURCE_CAUSES_H
#define BROKER_MIRROR_SOURCE_CAUSES_H

#include "broker/mirror/source/types.h"

/* The cause begins with the link's broker and address, unless `l` is NULL. */
struct source_failure failure_of(const struct source_link *l, int16_t error, const char *format,
                                 ...) __attribute__((format(printf, 3, 4)));

struct source_failure failure_of_close(const struct source_link *l, enum env_reason reason);
struct source_failure failure_of_session(const struct source_link *l);

/* A step of the opening has taken too long. */
struct source_failure failure_of_step(const struct source_link *l);

/* A request has not been sent in its time. */
struct source_failure failure_of_wait(const struct source_link *l, uint32_t timeout_ms);

/* Logs the link's failure, unless the log already has it, or that the link works again. */
void causes_log(struct source_link *l);

#endif
