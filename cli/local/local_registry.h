/* local_registry.h -- the schema registry's listeners of a local cluster. Main thread.
 *
 * A broker gets its listener at each start, unless its server.properties has the key: its HTTP
 * port + 154. A busy port is left out, so it stops no cluster. It never gets 8081, because another
 * registry may start there after the cluster. The file DIR/NAME/registry has the choice.
 */
#ifndef CLI_LOCAL_LOCAL_REGISTRY_H
#define CLI_LOCAL_LOCAL_REGISTRY_H

#include "cli/base/local_layout.h"

/* Chooses the listener, and puts it into the environment. For the child that becomes the node. */
void local_registry_choose(const struct node *n);

/* Returns the URL of the node's registry, which the caller frees. NULL: it has none. */
char *local_registry_url(const struct node *n);

bool local_port_is_free(uint16_t port);

#endif
