/* listener_keys.h -- whether the listener that a key of the metadata names exists.
 *
 * Pure. Brokers know all their listeners. Others know only the registered ones, which include
 * neither HTTPS nor the link to the controllers. */
#ifndef SECURITY_CONFIG_LISTENER_KEYS_H
#define SECURITY_CONFIG_LISTENER_KEYS_H

#include "security/config/renewable_keys.h"

#define LISTENER_KEYS_ALL_BROKERS (-1)
#define LISTENER_KEYS_WHY_SIZE 512

/* The end of the refusal of a deny list that controllers would have to apply. */
#define LISTENER_KEYS_NOT_FOR_CONTROLLERS                                                 \
    "would not protect the controllers, which read TLS settings only from files; revoke " \
    "the certificate in a CRL, and name that with ssl.crl.location in the controllers' "  \
    "properties files"

/* listener.name.NAME.KEY, as far as the metadata can have it. */
struct listener_key {
    struct slice listener;
    const struct renewable_key *tls; /* NULL: KEY is LISTENER_KEYS_THREADS. */
};

#define LISTENER_KEYS_THREADS "num.network.threads" /* It has no effect. */

/* False: `name` is no such key. */
bool listener_key_parse(struct slice name, struct listener_key *out);

/* Whether the key names this listener. */
bool listener_key_is_for(const struct listener_key *key, const char *listener);

/* These return whether the node, or the registered broker, has a listener that can use the key.
 * Otherwise they write the cause and the names that exist. `o` may be NULL. */
bool listener_key_fits_node(const struct listener_key *key, const struct security_options *o,
                            char why[LISTENER_KEYS_WHY_SIZE]);
bool listener_key_fits_broker(const struct listener_key *key, const struct meta_image *image,
                              int32_t broker, char why[LISTENER_KEYS_WHY_SIZE]);

#endif
