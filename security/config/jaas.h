/* jaas.h -- parses JAAS configurations: values of sasl.jaas.config, and files with sections.
 *
 *     KafkaServer { org.example.LoginModule required name="value" other=word; };
 *
 * The daemons and the command line use it. It knows the syntax, but no module or option. The caller
 * owns the result. A function that fails returns -ERR_X with one line in `why`, which has the
 * position and the cause but nothing of the text, and leaves the result empty. */
#ifndef SECURITY_CONFIG_JAAS_H
#define SECURITY_CONFIG_JAAS_H

#include <stdint.h>

#include "common/base/err.h"
#include "common/base/hash_table.h"

#define JAAS_WHY_SIZE 512
#define JAAS_ENTRIES_MAX 256

#define JAAS_PLAIN "org.apache.kafka.common.security.plain.PlainLoginModule"
#define JAAS_SCRAM "org.apache.kafka.common.security.scram.ScramLoginModule"
#define JAAS_OAUTHBEARER "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"

struct jaas_option {
    char *name;
    char *value;       /* If the name is repeated, the last one. */
    UT_hash_handle hh; /* hh.next is the next option in the text. */
};

/* A login module. Its flag is validated, but has no meaning for Kafka's modules. */
struct jaas_entry {
    char *section; /* NULL in a value of sasl.jaas.config. */
    char *module;
    struct jaas_option *options;
};

/* Zeroed is empty. The entries of a section are adjacent. */
struct jaas {
    uint32_t count;
    struct jaas_entry *entries;
};

/* Parses a value of sasl.jaas.config. It has exactly one entry. */
MUST_USE int jaas_parse_value(const char *text, struct jaas *out, char why[JAAS_WHY_SIZE]);

/* Reads a file; `path` may begin with "file:". ${name} in a value is replaced with the -Dname=value
 * of `java_options` (KAFKA_OPTS), which may be NULL. `why` does not name the file. */
MUST_USE int jaas_read_file(const char *path, const char *java_options, struct jaas *out,
                            char why[JAAS_WHY_SIZE]);
MUST_USE int jaas_parse_file(const char *text, const char *java_options, struct jaas *out,
                             char why[JAAS_WHY_SIZE]);

/* Returns the first entry of a section, whose name may have any letter case, and their number. */
const struct jaas_entry *jaas_section(const struct jaas *j, const char *name, uint32_t *count);

/* Returns NULL if the entry has no such option. */
const char *jaas_option(const struct jaas_entry *entry, const char *name);

void jaas_close(struct jaas *j);

#endif
