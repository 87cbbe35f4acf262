#include "security/sasl/sasl_messages.h"

#include <strings.h>

#include "common/base/check.h"
#include "common/crypto/crypto.h"
#include "common/text/text.h"

/* Returns the text before the first separator, and removes both from `rest`. Without a separator,
 * it returns everything, and `rest` becomes absent. */
static struct slice take_until(struct slice *rest, uint8_t separator)
{
    struct slice all = *rest;
    const uint8_t *at = all.size == 0 ? NULL : memchr(all.data, separator, all.size);
    *rest = (struct slice){0};
    if (at == NULL) return all;

    size_t size = (size_t)(at - all.data);
    *rest = slice_of(at + 1, all.size - size - 1);
    return slice_of(all.data, size);
}

static bool take_prefix(struct slice *rest, const char *prefix)
{
    size_t size = strlen(prefix);
    if (rest->size < size || memcmp(rest->data, prefix, size) != 0) return false;

    *rest = slice_of(rest->data + size, rest->size - size);
    return true;
}

/* Takes "x=value" up to the next comma. The value is not empty. */
static bool take_attribute(struct slice *rest, const char *prefix, struct slice *value)
{
    if (!take_prefix(rest, prefix)) return false;

    *value = take_until(rest, ',');
    return value->size > 0;
}

static bool is_word(struct slice text, const char *word)
{
    return text.size == strlen(word) && strncasecmp((const char *)text.data, word, text.size) == 0;
}

static bool is_letter(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_visible(uint8_t c)
{
    return c > ' ' && c <= '~';
}

static bool is_bearer_value_byte(uint8_t c)
{
    return is_visible(c) || c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static bool is_token_byte(uint8_t c)
{
    return is_letter(c) || (c >= '0' && c <= '9') || (c != 0 && strchr("-._~+/", c) != NULL);
}

/* Returns false for an empty text. */
static bool consists_of(struct slice text, bool (*is_allowed)(uint8_t))
{
    for (size_t i = 0; i < text.size; i++) {
        if (!is_allowed(text.data[i])) return false;
    }
    return text.size > 0;
}

static bool is_name(struct slice name)
{
    while (name.size > 0) {
        if (take_prefix(&name, "=2C") || take_prefix(&name, "=3D")) continue;
        if (name.data[0] == '=' || name.data[0] == 0) return false;

        name = slice_of(name.data + 1, name.size - 1);
    }
    return true;
}

bool sasl_unescape_name(struct slice escaped, char out[SASL_NAME_MAX + 1])
{
    size_t size = 0;
    while (escaped.size > 0 && size < SASL_NAME_MAX) {
        if (take_prefix(&escaped, "=2C")) {
            out[size++] = ',';
        } else if (take_prefix(&escaped, "=3D")) {
            out[size++] = '=';
        } else {
            out[size++] = (char)escaped.data[0];
            escaped = slice_of(escaped.data + 1, escaped.size - 1);
        }
    }
    out[size] = '\0';
    return escaped.size == 0;
}

struct slice sasl_escape_name(struct slice name, char out[3 * SASL_NAME_MAX])
{
    CHECK(name.size <= SASL_NAME_MAX);

    size_t size = 0;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i];
        if (c == ',' || c == '=') {
            memcpy(out + size, c == ',' ? "=2C" : "=3D", 3);
            size += 3;
        } else {
            out[size++] = (char)c;
        }
    }
    return slice_of(out, size);
}

uint32_t plain_parse(struct slice message, struct plain_message *out)
{
    *out = (struct plain_message){0};
    struct slice *parts[] = {&out->authorization_id, &out->name, &out->password};
    struct slice rest = slice_or_empty(message);
    uint32_t count = 0;
    while (count < 3 && rest.data != NULL) *parts[count++] = take_until(&rest, 0);
    return rest.data == NULL ? count : 4;
}

/* "y" says that the client supports channel binding and believes that the server does not. */
static bool take_gs2_header(struct slice *rest, struct slice *authorization_id)
{
    *authorization_id = slice_of_text("");
    if (!take_prefix(rest, "n,") && !take_prefix(rest, "y,")) return false;
    if (take_prefix(rest, ",")) return true;
    return take_attribute(rest, "a=", authorization_id) && is_name(*authorization_id) &&
           rest->data != NULL;
}

/* Unlike the RFC, Kafka allows keys of several letters. `is_token` may be NULL. */
static bool parse_extensions(struct slice rest, bool *is_token)
{
    while (rest.data != NULL) {
        struct slice value = take_until(&rest, ',');
        struct slice key = take_until(&value, '=');
        if (!consists_of(key, is_letter) || value.size == 0) return false;
        if (memchr(value.data, 0, value.size) != NULL) return false;
        if (is_token != NULL && slice_equal(key, slice_of_text("tokenauth")))
            *is_token = is_word(value, "true");
    }
    return true;
}

static bool take_nonce(struct slice *rest, struct slice *nonce)
{
    return take_attribute(rest, "r=", nonce) && consists_of(*nonce, is_visible);
}

/* A message that begins with a mandatory extension ("m=") is refused (RFC 5802, section 5.1). */
bool scram_parse_client_first(struct slice message, struct scram_client_first *out)
{
    *out = (struct scram_client_first){0};
    struct slice rest = message;
    if (message.size > SCRAM_MESSAGE_MAX || !take_gs2_header(&rest, &out->authorization_id))
        return false;

    out->header = slice_of(message.data, message.size - rest.size);
    out->bare = rest;
    return take_attribute(&rest, "n=", &out->name) && is_name(out->name) &&
           take_nonce(&rest, &out->nonce) && parse_extensions(rest, &out->is_token);
}

bool scram_parse_server_first(struct slice message, struct scram_server_first *out)
{
    *out = (struct scram_server_first){0};
    struct slice rest = message;
    struct slice salt;
    struct slice iterations;
    return message.size <= SCRAM_MESSAGE_MAX && take_nonce(&rest, &out->nonce) &&
           take_attribute(&rest, "s=", &salt) &&
           base64_decode(BASE64_STANDARD, salt, out->salt, sizeof out->salt, &out->salt_size) &&
           take_attribute(&rest, "i=", &iterations) && text_to_i64(iterations, &out->iterations) &&
           parse_extensions(rest, NULL);
}

bool scram_parse_client_final(struct slice message, struct scram_client_final *out)
{
    *out = (struct scram_client_final){0};
    if (message.size == 0 || message.size > SCRAM_MESSAGE_MAX) return false;

    const uint8_t *comma = memrchr(message.data, ',', message.size);
    if (comma == NULL) return false;

    out->without_proof = slice_of(message.data, (size_t)(comma - message.data));
    struct slice rest = out->without_proof;
    struct slice proof = slice_of(comma, message.size - rest.size);
    return take_attribute(&rest, "c=", &out->binding) && take_nonce(&rest, &out->nonce) &&
           parse_extensions(rest, NULL) && take_prefix(&proof, ",p=") &&
           base64_decode(BASE64_STANDARD, proof, out->proof, sizeof out->proof, &out->proof_size);
}

bool scram_parse_server_final(struct slice message, struct scram_server_final *out)
{
    *out = (struct scram_server_final){0};
    struct slice rest = message;
    struct slice signature;
    if (message.size > SCRAM_MESSAGE_MAX) return false;
    if (take_prefix(&rest, "e=")) {
        out->error = take_until(&rest, ',');
        return true;
    }
    return take_attribute(&rest, "v=", &signature) &&
           base64_decode(BASE64_STANDARD, signature, out->signature, sizeof out->signature,
                         &out->signature_size) &&
           parse_extensions(rest, NULL);
}

bool bearer_is_token(struct slice text)
{
    while (text.size > 0 && text.data[text.size - 1] == '=') text.size--;
    return consists_of(text, is_token_byte);
}

bool bearer_is_extension(struct slice name, struct slice value)
{
    return consists_of(name, is_letter) && !slice_equal(name, slice_of_text("auth")) &&
           consists_of(value, is_bearer_value_byte);
}

bool bearer_parse(struct slice message, struct bearer_message *out)
{
    *out = (struct bearer_message){0};
    struct slice rest = message;
    if (!take_gs2_header(&rest, &out->authorization_id) || !take_prefix(&rest, "\1")) return false;

    struct slice auth = {0};
    while (!take_prefix(&rest, "\1")) {
        struct slice value = take_until(&rest, 1);
        struct slice key = take_until(&value, '=');
        if (!consists_of(key, is_letter) || !consists_of(value, is_bearer_value_byte)) return false;
        if (!slice_equal(key, slice_of_text("auth"))) continue;
        if (auth.data != NULL) return false;

        auth = value;
    }
    if (rest.size > 0 || !is_word(take_until(&auth, ' '), "bearer")) return false;

    while (take_prefix(&auth, " ")) continue;
    out->token = auth;
    return bearer_is_token(auth);
}
