#include "broker/share/dead_letters/target.h"

#include <stdio.h>

#include "broker/calls/calls.h"
#include "proto/config/topic_configs.h"

#define REQUEST_BYTES 1024 /* Of a Produce request, beside its batch. */

enum target_verdict target_check(const struct broker_options *o, const struct meta_image *image,
                                 const char *name, char fault[TARGET_FAULT_SIZE])
{
    const char *prefix = o->share.dead_letters.prefix;
    const struct meta_topic *topic = meta_topic_by_name(image, slice_of_text(name));
    bool exists = topic != NULL;
    if (strncmp(name, "__", 2) == 0) {
        (void)snprintf(fault, TARGET_FAULT_SIZE,
                       "the dead-letter topic %s has the name of an internal topic; change the "
                       "group's " DEAD_LETTER_TOPIC,
                       name);
    } else if (strncmp(name, prefix, strlen(prefix)) != 0) {
        (void)snprintf(
            fault, TARGET_FAULT_SIZE,
            "the name of the dead-letter topic %s must begin with \"%s\" "
            "(errors.deadletterqueue.topic.name.prefix); change the group's " DEAD_LETTER_TOPIC,
            name, prefix);
    } else if (!exists && !o->share.dead_letters.creates_topics) {
        (void)snprintf(
            fault, TARGET_FAULT_SIZE,
            "the dead-letter topic %s does not exist; create it with " TOPIC_TAKES_DEAD_LETTERS
            "=true",
            name);
    } else if (exists && meta_topic_is_mirrored(topic)) {
        const struct meta_mirror *mirror = meta_mirror_by_id(image, topic->mirror->mirror_id);
        (void)snprintf(fault, TARGET_FAULT_SIZE,
                       "the dead-letter topic %s is read-only: mirror %s copies it; promote it, or "
                       "change the group's " DEAD_LETTER_TOPIC,
                       name, mirror != NULL ? mirror->name : "");
    } else if (exists && topic_config_number(image, name, TOPIC_TAKES_DEAD_LETTERS) == 0) {
        (void)snprintf(fault, TARGET_FAULT_SIZE,
                       "topic %s does not take dead letters; set " TOPIC_TAKES_DEAD_LETTERS
                       "=true on it",
                       name);
    } else {
        return exists ? TARGET_USABLE : TARGET_MISSING;
    }
    return TARGET_REFUSED;
}

static bool has_word(const struct meta_image *image, const char *topic, const char *key,
                     const char *word)
{
    struct config_value value;
    topic_config_value(image, topic, topic_config_find(slice_of_text(key)), &value);
    return strstr(value.text, word) != NULL;
}

size_t target_size_max(const struct broker_options *o, const struct meta_image *image,
                       const char *name)
{
    size_t size = (size_t)topic_config_number(image, name, "max.message.bytes");
    size_t request = o->request_max_bytes < CALL_MAX_BYTES ? o->request_max_bytes : CALL_MAX_BYTES;
    if (size + REQUEST_BYTES > request)
        size = request > REQUEST_BYTES ? request - REQUEST_BYTES : 0;
    /* Compression by the topic enlarges data that it cannot compress. */
    bool is_converted = !has_word(image, name, "compression.type", "producer") &&
                        !has_word(image, name, "compression.type", "uncompressed");
    return is_converted ? size - size / 64 : size;
}

bool target_needs_keys(const struct meta_image *image, const char *name)
{
    return has_word(image, name, "cleanup.policy", "compact");
}
