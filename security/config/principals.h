/* principals.h -- reads the settings that name users: super.users, node.principals and
 * sasl.bootstrap.users.file. Only configure.c uses it. */
#ifndef SECURITY_CONFIG_PRINCIPALS_H
#define SECURITY_CONFIG_PRINCIPALS_H

#include "security/config/settings.h"
#include "security/options.h"

/* Each one costs two password hashes when the cluster is created. */
#define BOOTSTRAP_USERS_MAX 100

void principals_read_super_users(struct settings *s, struct authorizer_options *o);
void principals_read_nodes(struct settings *s, struct security_options *o);

/* The file may be missing if the controller's `directory` already belongs to a cluster. */
void principals_read_bootstrap(struct settings *s, const char *directory,
                               struct security_options *o);

#endif
