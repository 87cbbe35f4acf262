/* stored_users.h -- finds the SCRAM credentials and delegation tokens of a metadata image, for a
 * step of a SASL server. Any thread may call it with its own image. */
#ifndef SECURITY_SASL_STORED_USERS_H
#define SECURITY_SASL_STORED_USERS_H

#include "common/crypto/crypto.h"
#include "proto/meta.h"
#include "security/sasl/sasl_server.h"

#define STORED_SALT_KEY_SIZE 32
#define STORED_HMAC_SIZE 64
#define STORED_PASSWORD_SIZE BASE64_TEXT_SIZE(STORED_HMAC_SIZE)

/* `out` points into the image. */
bool stored_user_find(const struct meta_image *image, enum sasl_mechanism m, struct slice name,
                      struct sasl_credential *out);

/* `secret` may be NULL. `out` points into `password`, which the caller wipes after the step. */
bool stored_token_find(const struct meta_image *image, const char *secret, struct slice id,
                       char password[STORED_PASSWORD_SIZE], struct sasl_credential *out);

/* The `salt_key` of a struct sasl_server_context. */
void stored_salt_key(const struct meta_image *image, uint8_t out[STORED_SALT_KEY_SIZE]);

#endif
