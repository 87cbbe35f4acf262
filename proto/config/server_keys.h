/* server_keys.h -- the keys of a node's properties file, and how each is handled. config.c
 * (reading), config_page.c (the reference page) and DescribeConfigs use it. The table is constant;
 * any thread may read it.
 *
 * The rows are in server_keys_table.h. They include all keys of Kafka 4. Any other key is a
 * misspelling, or belongs to another program such as log4j. */
#ifndef PROTO_CONFIG_SERVER_KEYS_H
#define PROTO_CONFIG_SERVER_KEYS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"

enum config_verdict {
    CONFIG_SUPPORTED,
    CONFIG_SECURITY,  /* Supported; security/config/ reads it if the node needs it. */
    CONFIG_SEED,      /* An initial cluster default of a new cluster (DESIGN 11). */
    CONFIG_NO_EFFECT, /* Accepted; reported once at startup. */
    CONFIG_REFUSED,   /* Refused with a reason and a solution. Only `default_value` is accepted. */
};

enum config_kind {
    CONFIG_TEXT,
    CONFIG_WORDS, /* A comma-separated list. */
    CONFIG_NUMBER,
    CONFIG_FLAG,
    CONFIG_RATIO,
    CONFIG_SECRET, /* A text that is never shown. */
};

enum config_who { CONFIG_BOTH, CONFIG_BROKER, CONFIG_CONTROLLER };

struct server_key {
    const char *name; /* A "*" at the end matches every key with this prefix. */
    enum config_kind kind;
    enum config_verdict verdict;
    enum config_who who;       /* The program that uses it. */
    const char *default_value; /* The default; NULL: none. */
    int64_t min;               /* Of numbers. */
    int64_t max;
    const char *text; /* The description, or the reason for no effect or refusal. */
};

/* Keys in the order of the table; NULL: no more. A SEED key has only its name here:
 * cluster_config_find() has the rest. */
const struct server_key *config_key_at(uint32_t index);
const struct server_key *config_key_find(const char *name); /* NULL: no such key. */

/* The value of replica.selector.class with which consumers read from followers. */
#define CONFIG_RACK_AWARE_SELECTOR "org.apache.kafka.common.replica.RackAwareReplicaSelector"

#define CONFIG_LISTENER_PREFIX "listener.name."

/* Returns KEY of listener.name.NAME.KEY or listener.name.NAME.MECHANISM.KEY. NULL: the name has
 * another form, or ends with no known key. */
const struct server_key *config_key_of_listener(const char *name);

/* Returns the key that the unknown key `name` is probably a misspelling of. NULL: it belongs to
 * another program. */
const struct server_key *config_key_suggest(const char *name);

/* Like config_key_suggest(), but only for keys without which a node would be less secure. It also
 * finds them behind a misspelt prefix. *is_of_listener: that prefix is listener.name.NAME. */
const struct server_key *config_key_suggest_security(const char *name, const char *value,
                                                     bool *is_of_listener);

/* Whether this is a variable of Bitnami's image that security/config/image_variables.c reads. */
bool config_is_image_variable(struct slice name);
bool config_is_listener_variable(struct slice name); /* KAFKA_TLS_NAME_CLIENT_AUTH */

#endif
