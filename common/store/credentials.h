/* credentials.h -- finds and refreshes the credentials with which requests to S3 are signed. All
 * threads of a process may use one struct at once.
 *
 * The first of these sources that is configured counts, and no other is tried:
 *
 *   1. the options' access key
 *   2. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
 *   3. AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN, exchanged at STS
 *   4. the profile in ~/.aws/credentials and ~/.aws/config
 *   5. the container endpoint that AWS_CONTAINER_CREDENTIALS_*_URI names
 *
 * The instance metadata service is used only if options->credentials is "instance".
 */
#ifndef COMMON_STORE_CREDENTIALS_H
#define COMMON_STORE_CREDENTIALS_H

#include "common/store/credential_sources.h"
#include "common/store/store_options.h"

struct credential_source;

/* Returns the current credentials. It may block, to read a file or to send a request. Returns 0,
 * -ERR_AGAIN or -ERR_DENIED, with c->cause. It does not use c->store. */
MUST_USE int credentials_get(struct credential_source *source, struct store_call *c,
                             struct credentials *out);

/* The server has refused the credentials. They are loaded again soon, as they may have changed. */
void credentials_on_refused(struct credential_source *source);

/* Copies what it needs, and does not block. `region` selects the endpoint of STS. Returns 0, or
 * -ERR_INVALID and `why`. */
MUST_USE int credentials_open(const struct store_options *options, const char *region,
                              struct credential_source **out, char why[STORE_CAUSE_SIZE]);
void credentials_close(struct credential_source *source); /* NULL is allowed. */

#endif
