/* renewable_keys.h -- the TLS keys of a broker's listeners that can be changed while it runs:
 * listener.name.NAME.KEY in the metadata, with the name in lower case.
 *
 * Pure. Controllers validate changes with it, and brokers apply and describe them. */
#ifndef SECURITY_CONFIG_RENEWABLE_KEYS_H
#define SECURITY_CONFIG_RENEWABLE_KEYS_H

#include "common/tls.h"
#include "proto/meta.h"

struct renewable_key {
    const char *name;   /* Without the prefix. */
    size_t member;      /* Its place in struct tls_settings; 0: the key has no effect. */
    bool may_be_shared; /* It can be set for all brokers at once. */
};

/* Returns NULL unless `name` is such a key with the prefix of a listener. */
const struct renewable_key *renewable_key_find(struct slice name);

/* Replaces those of `settings` that the image has for this broker and listener. The texts point
 * into the image. */
void renewable_keys_apply(const struct meta_image *image, int32_t broker, const char *listener,
                          struct tls_settings *settings);

/* Returns the place of the text of key number `index` in `settings`; NULL after the last one. */
const char **renewable_text_at(struct tls_settings *settings, uint32_t index);

#endif
