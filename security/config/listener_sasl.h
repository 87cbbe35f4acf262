/* listener_sasl.h -- reads the sasl.* keys and the JAAS entries of a listener. Only configure.c
 * uses it. */
#ifndef SECURITY_CONFIG_LISTENER_SASL_H
#define SECURITY_CONFIG_LISTENER_SASL_H

#include "security/config/settings.h"
#include "security/options.h"

/* `l` has its name, protocol and is_served; `s` has its name. If this node connects to others with
 * the listener, `link_key` is the key that names the mechanism; otherwise it is NULL. */
void listener_sasl_read(struct settings *s, struct listener_security *l, const char *link_key);

#endif
