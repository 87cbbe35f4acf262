#include "security/config/renewable_keys.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/check.h"
#include "common/crypto/crypto.h"
#include "proto/server_keys.h"
#include "proto/topic_configs.h"

#define MEMBER(name) offsetof(struct tls_settings, name)
_Static_assert(MEMBER(name) == 0, "no key has the place 0");

/* Those without effect are last. */
static const struct renewable_key KEYS[] = {
    {"ssl.cipher.suites", MEMBER(cipher_suites), false},
    {"ssl.crl.location", MEMBER(crl_location), true},
    {"ssl.denied.certificates", MEMBER(denied_certificates), true},
    {"ssl.enabled.protocols", MEMBER(enabled_protocols), false},
    {"ssl.key.password", MEMBER(key_password), false},
    {"ssl.keystore.certificate.chain", MEMBER(keystore_certificate_chain), false},
    {"ssl.keystore.key", MEMBER(keystore_key), false},
    {"ssl.keystore.location", MEMBER(keystore_location), false},
    {"ssl.keystore.password", MEMBER(keystore_password), false},
    {"ssl.truststore.certificates", MEMBER(truststore_certificates), false},
    {"ssl.truststore.location", MEMBER(truststore_location), false},
    {"ssl.truststore.password", MEMBER(truststore_password), false},
    {"ssl.keystore.type", 0, false},
    {"ssl.truststore.type", 0, false},
};

#define KEY_COUNT (sizeof KEYS / sizeof KEYS[0])

static bool is_listener_name(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        if (!isgraph(name.data[i]) || isupper(name.data[i])) return false;
    }
    return name.size > 0 && name.size <= META_TEXT_MAX;
}

const struct renewable_key *renewable_key_find(struct slice name)
{
    size_t prefix = strlen(CONFIG_LISTENER_PREFIX);
    if (name.size <= prefix || memcmp(name.data, CONFIG_LISTENER_PREFIX, prefix) != 0) return NULL;

    for (size_t i = 0; i < KEY_COUNT; i++) {
        size_t size = strlen(KEYS[i].name);
        if (name.size <= prefix + size) continue;
        const uint8_t *suffix = name.data + name.size - size;
        if (suffix[-1] != '.' || memcmp(suffix, KEYS[i].name, size) != 0) continue;
        struct slice listener = slice_of(name.data + prefix, name.size - prefix - size - 1);
        return is_listener_name(listener) ? &KEYS[i] : NULL;
    }
    return NULL;
}

/* Returns the place of the text of key number `index`; NULL after the last one. */
static const char **text_at(struct tls_settings *settings, uint32_t index)
{
    if (index >= KEY_COUNT || KEYS[index].member == 0) return NULL;
    return (const char **)(void *)((char *)settings + KEYS[index].member);
}

void renewable_texts_copy(struct tls_settings *to, const struct tls_settings *from)
{
    *to = *from;
    const char **text;
    for (uint32_t i = 0; (text = text_at(to, i)) != NULL; i++) {
        if (*text == NULL) continue;
        *text = strdup(*text);
        CHECK(*text != NULL);
    }
}

void renewable_texts_free(struct tls_settings *settings)
{
    const char **text;
    for (uint32_t i = 0; (text = text_at(settings, i)) != NULL; i++) {
        char *own = (char *)(uintptr_t)*text;
        if (own != NULL) crypto_wipe(own, strlen(own));
        free(own);
        *text = NULL;
    }
}

bool renewable_texts_equal(struct tls_settings *a, struct tls_settings *b)
{
    for (uint32_t i = 0; text_at(a, i) != NULL; i++) {
        const char *x = *text_at(a, i), *y = *text_at(b, i);
        if (x == NULL || y == NULL ? x != y : strcmp(x, y) != 0) return false;
    }
    return true;
}

static const char *find_value(renewable_lookup *lookup, const void *context, const char *broker,
                              const char *listener, const struct renewable_key *key)
{
    char name[META_KEY_MAX + 1];
    (void)snprintf(name, sizeof name, CONFIG_LISTENER_PREFIX "%.63s.%s", listener, key->name);
    for (char *at = name; *at != '\0'; at++) *at = (char)tolower((uint8_t)*at);
    const char *own = lookup(context, broker, name);
    if (own != NULL || !key->may_be_shared) return own;
    return lookup(context, "", name);
}

static bool is_set(const char *text)
{
    return text != NULL && text[0] != '\0';
}

void renewable_keys_apply_from(renewable_lookup *lookup, const void *context, int32_t broker,
                               const char *listener, struct tls_settings *settings)
{
    char id[16];
    (void)snprintf(id, sizeof id, "%d", broker);
    struct tls_settings found = {0};
    const char **text;
    for (uint32_t i = 0; (text = text_at(&found, i)) != NULL; i++)
        *text = find_value(lookup, context, id, listener, &KEYS[i]);

    /* A store is a file or PEM text. One in the metadata replaces either form. */
    if (is_set(found.keystore_key)) settings->keystore_location = NULL;
    if (is_set(found.keystore_location))
        settings->keystore_key = settings->keystore_certificate_chain = NULL;
    if (is_set(found.truststore_certificates)) settings->truststore_location = NULL;
    if (is_set(found.truststore_location)) settings->truststore_certificates = NULL;
    for (uint32_t i = 0; (text = text_at(&found, i)) != NULL; i++) {
        if (*text != NULL) *text_at(settings, i) = is_set(*text) ? *text : NULL;
    }
}

static const char *find_in_image(const void *image, const char *broker, const char *key)
{
    return meta_config_find(image, CONFIG_RESOURCE_BROKER, broker, key);
}

void renewable_keys_apply(const struct meta_image *image, int32_t broker, const char *listener,
                          struct tls_settings *settings)
{
    renewable_keys_apply_from(find_in_image, image, broker, listener, settings);
}
