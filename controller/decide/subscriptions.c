#include "controller/decide/subscriptions.h"

#include "common/text/pattern.h"
#include "common/text/text.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"

/* Compiling an expression can take milliseconds, and heartbeats wait meanwhile. */
#define MATCH_ENTRIES_MAX 16

struct refusal subscription_check_name(const struct meta_image *image, struct slice name,
                                       struct decision *d)
{
    int32_t level = meta_feature_level(image, META_FEATURE_METADATA);
    if (name.size == 0) return REFUSE(d, KAFKA_INVALID_REQUEST, "Subscription name can't be empty");
    if (memchr(name.data, 0, name.size) != NULL)
        return REFUSE(d, KAFKA_INVALID_REQUEST, "the subscription's name contains a NUL");
    if (level >= META_LEVEL_SHARE) return GRANTED;

    return REFUSE(d, KAFKA_UNSUPPORTED_VERSION,
                  "client metrics need metadata.version %d, but the cluster has level %d; upgrade "
                  "every node, then run `jackdaw features upgrade`",
                  META_LEVEL_SHARE, level);
}

static struct refusal check_match(struct slice list, struct decision *d)
{
    struct slice entry, expression;
    for (uint32_t count = 1; text_next_entry(&list, &entry); count++) {
        if (count > MATCH_ENTRIES_MAX)
            return REFUSE(d, KAFKA_INVALID_CONFIG, "match has more than %d conditions",
                          MATCH_ENTRIES_MAX);
        char why[CONFIG_WHY_SIZE] =
            "expected ATTRIBUTE=EXPRESSION, with client_id, client_instance_id, "
            "client_software_name, client_software_version, client_source_address or "
            "client_source_port";
        enum client_attribute attribute;
        struct pattern *p = subscription_split_match(entry, &attribute, &expression)
                                ? pattern_new(expression.data, expression.size, why, sizeof why)
                                : NULL;
        if (p == NULL)
            return REFUSE(d, KAFKA_INVALID_CONFIG, "Illegal client matching pattern: %.*s (%s)",
                          SLICE_TEXT(entry), why);
        pattern_free(p);
    }
    return GRANTED;
}

struct refusal subscription_check_value(const struct config_key *key, struct slice value,
                                        struct decision *d)
{
    if (memchr(value.data, 0, value.size) != NULL)
        return REFUSE(d, KAFKA_INVALID_CONFIG, "the value of %s contains a NUL", key->name);

    char why[CONFIG_WHY_SIZE];
    if (config_check(key, value, why) != 0) {
        int64_t number;
        bool is_out_of_range = text_to_i64(value, &number) && number == (int32_t)number;
        return REFUSE(d, is_out_of_range ? KAFKA_INVALID_REQUEST : KAFKA_INVALID_CONFIG, "%s", why);
    }
    return key == subscription_config_at(SUBSCRIPTION_MATCH) ? check_match(value, d) : GRANTED;
}
