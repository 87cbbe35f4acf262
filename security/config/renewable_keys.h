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

/* Returns the value of a key of a broker ("": of all brokers), or NULL. */
typedef const char *renewable_lookup(const void *context, const char *broker, const char *key);

/* The same with values from another source than an image. */
void renewable_keys_apply_from(renewable_lookup *lookup, const void *context, int32_t broker,
                               const char *listener, struct tls_settings *settings);

/* Copies the settings. The copy owns its renewable texts until they are freed. */
void renewable_texts_copy(struct tls_settings *to, const struct tls_settings *from);
void renewable_texts_free(struct tls_settings *settings);

bool renewable_texts_equal(struct tls_settings *a, struct tls_settings *b);

#endif
