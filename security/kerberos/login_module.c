#include "security/kerberos/login_module.h"

#include <string.h>
#include <strings.h>

const struct jaas_entry *login_module_find(const struct jaas_entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (strstr(entries[i].module, ".Krb5LoginModule") != NULL) return &entries[i];
    }
    return NULL;
}

static const char *text_of(const struct jaas_entry *entry, const char *name)
{
    const char *value = jaas_option(entry, name);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

const char *login_module_read(const struct jaas_entry *entry, struct kerberos_settings *s)
{
    const char *service = text_of(entry, "serviceName"), *flag = text_of(entry, "useKeyTab");
    if (service != NULL && s->service != NULL && strcmp(service, s->service) != 0)
        return "its serviceName differs from sasl.kerberos.service.name; remove one of them";

    if (service != NULL) s->service = service;
    s->principal = text_of(entry, "principal");
    s->keytab = text_of(entry, "keyTab");
    s->ticket_cache = text_of(entry, "ticketCache");
    s->uses_keytab = flag != NULL ? strcasecmp(flag, "true") == 0 : s->keytab != NULL;
    if (s->is_server && (!s->uses_keytab || s->principal == NULL))
        return "it needs useKeyTab=true keyTab=\"FILE\" principal=\"kafka/HOST@REALM\"";
    return NULL;
}
