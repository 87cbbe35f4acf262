/* mismatch.h -- brokers that do not use the controllers' metadata, because those are older or of
 * another cluster (proto/meta/meta_terms.h), and the steps that end this. */
#ifndef CLI_HEALTH_MISMATCH_H
#define CLI_HEALTH_MISMATCH_H

#include "cli/base/local_layout.h"
#include "cli/client/queries/metadata.h"

/* clang-format off */
/* `commands` follow the advice. */
#define MISMATCH_FIELDS(T, F, A, P, S, N) \
    F(T, STR, mismatch, 0, ANY, 0) \
    F(T, STR, cause,    0, ANY, 0) \
    P(T, I32, brokers,  0, ANY)    \
    F(T, STR, advice,   0, ANY, 0) \
    P(T, STR, commands, 0, ANY)
/* clang-format on */

DECLARE(MISMATCH_FIELDS, mismatch);

/* Asks the brokers at `addresses`, at the same time. If one of them accepts the connection but
 * does not tell, it also asks the /status of the nodes in `http` ("host:port,..."), or if that is
 * NULL, of the brokers of `local`, which may be zeroed. NULL: no such broker is found. */
struct mismatch *mismatch_detect(struct pool *pool, const struct strings *addresses,
                                 const char *http, const struct cluster *local,
                                 uint32_t timeout_ms);

json_t *mismatch_json(const struct mismatch *m); /* The caller owns it. */

#endif
