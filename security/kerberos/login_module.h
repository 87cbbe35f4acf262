/* login_module.h -- reads the options of Java's Krb5LoginModule in a JAAS entry.
 *
 * The daemons and the command line use it. Pure. */
#ifndef SECURITY_KERBEROS_LOGIN_MODULE_H
#define SECURITY_KERBEROS_LOGIN_MODULE_H

#include "security/config/jaas.h"
#include "security/kerberos/kerberos.h"

#define JAAS_KERBEROS "com.sun.security.auth.module.Krb5LoginModule"

/* Adds the options to `settings`, which has `is_server` and the value of
 * sasl.kerberos.service.name. Its texts then point into the entry. Returns NULL, or what is wrong.
 */
const char *login_module_read(const struct jaas_entry *entry, struct kerberos_settings *settings);

/* Returns the first of the entries that has this module, or NULL. */
const struct jaas_entry *login_module_find(const struct jaas_entry *entries, uint32_t count);

#endif
