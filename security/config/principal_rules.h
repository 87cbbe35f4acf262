/* principal_rules.h -- ssl.principal.mapping.rules: maps the subject of a certificate to a user
 * name, with the same result as in Kafka.
 *
 *     RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L,DEFAULT
 *
 * sasl.kerberos.principal.to.local.rules does the same for a Kerberos principal.
 *
 *     RULE:[2:$1@$0](.*@EXAMPLE.COM)s/@.*$//L,DEFAULT
 *
 * The caller owns the rules. They do not change, so any thread may apply them. Patterns have RE2's
 * syntax; Java's lookaround, backreferences and operations on character classes are refused. */
#ifndef SECURITY_CONFIG_PRINCIPAL_RULES_H
#define SECURITY_CONFIG_PRINCIPAL_RULES_H

#include <stddef.h>

#include "common/base/err.h"

#define PRINCIPAL_RULES_WHY_SIZE 256
#define PRINCIPAL_RULES_MAX 256
#define PRINCIPAL_SUBJECT_MAX 4096

struct principal_rules;

/* Writes the name, without "User:", for a subject in the format of RFC 2253. NULL rules are
 * DEFAULT. Returns 0, -ERR_ABSENT if no rule matches, or -ERR_LIMIT if the subject or the name is
 * too long. */
MUST_USE int principal_rules_apply(const struct principal_rules *rules, const char *subject,
                                   char *name, size_t name_size);

/* Returns NULL if the text is invalid; `why` then has the number of the rule and the cause. */
struct principal_rules *principal_rules_new(const char *text, char why[PRINCIPAL_RULES_WHY_SIZE]);

/* The same for Kerberos. `realm` is that of DEFAULT. Returns NULL, or why there is no name, as the
 * rest of a sentence about the principal. */
const char *principal_rules_apply_kerberos(const struct principal_rules *rules, const char *realm,
                                           const char *principal, char *name, size_t name_size);
struct principal_rules *principal_rules_new_kerberos(const char *text,
                                                     char why[PRINCIPAL_RULES_WHY_SIZE]);

void principal_rules_free(struct principal_rules *rules);

#endif
