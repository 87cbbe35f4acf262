/* local_uploads.h -- waits for the uploads of a local cluster before it stops. */
#ifndef CLI_LOCAL_LOCAL_UPLOADS_H
#define CLI_LOCAL_LOCAL_UPLOADS_H

#include "cli/base/local_layout.h"

/* For a cluster of `up --tiered`: waits a few seconds until the bucket has all records, and warns
 * if it does not. */
void cluster_await_uploads(const struct cluster *c);

#endif
