/* local_location.h -- a local cluster whose directory was moved or copied. On the main thread.
 *
 * The nodes' files contain absolute paths, and a copy has the ports of its original. So
 * cluster.properties records the directory for which the files were written. */
#ifndef CLI_LOCAL_LOCAL_LOCATION_H
#define CLI_LOCAL_LOCAL_LOCATION_H

#include "cli/base/local_layout.h"

/* Each function prints an error and returns an exit status. */

/* Fails if no node of the cluster runs, but another program listens on one of its ports. */
MUST_USE int cluster_require_own_ports(const struct cluster *c);

/* Fails if a moved or copied cluster would lack its bucket, or share a log directory with its
 * original. */
MUST_USE int cluster_check_location(const struct cluster *c);

/* Changes the paths in the cluster's files to its present directory; c->layout stays as it
 * was read. The caller has locked the directory. After an interruption, the next call continues. */
MUST_USE int cluster_relocate(const struct cluster *c);

#endif
