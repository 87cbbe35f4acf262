/* releases.h -- which releases may run in one cluster. */
#ifndef PROTO_RELEASES_H
#define PROTO_RELEASES_H

/* It follows the name of a node. */
#define RELEASE_TOO_OLD                                                                      \
    "runs a release before d5b0371d, which cannot run beside this one. Stop all nodes, and " \
    "start them with the new release; or upgrade node by node to d5b0371d first"

#endif
