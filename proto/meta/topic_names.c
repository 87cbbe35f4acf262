#include "proto/meta/topic_names.h"

#include <string.h>

#include "common/base/check.h"

static bool is_allowed(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
}

bool topic_name_is_internal(struct slice name)
{
    return slice_equal(name, slice_of_text("__consumer_offsets")) ||
           slice_equal(name, slice_of_text("__transaction_state")) ||
           slice_equal(name, slice_of_text(SHARE_STATE_TOPIC));
}

bool topic_name_is_metadata(struct slice name)
{
    return slice_equal(name, slice_of_text("__cluster_metadata"));
}

const char *topic_name_fault(struct slice name)
{
    if (name.data == NULL || name.size == 0) return "the topic name is empty";
    if (name.size > META_NAME_MAX) return "the topic name is longer than 249 characters";
    if (slice_equal(name, slice_of_text(".")) || slice_equal(name, slice_of_text("..")))
        return "the topic name is '.' or '..', which are reserved directory names";
    if (topic_name_is_metadata(name)) return "__cluster_metadata is reserved for the metadata log";
    for (size_t i = 0; i < name.size; i++) {
        if (!is_allowed(name.data[i]))
            return "the topic name has characters other than letters, digits, '.', '_' and '-'";
    }
    return NULL;
}

static uint8_t normalize(uint8_t c)
{
    return c == '.' ? '_' : c;
}

bool topic_names_collide(struct slice a, struct slice b)
{
    if (a.size != b.size) return false;
    for (size_t i = 0; i < a.size; i++) {
        if (normalize(a.data[i]) != normalize(b.data[i])) return false;
    }
    return true;
}

uint64_t topic_name_folded_hash(struct slice name)
{
    uint8_t folded[META_NAME_MAX] = {0};
    CHECK(name.size <= sizeof folded);

    for (size_t i = 0; i < name.size; i++) folded[i] = normalize(name.data[i]);
    unsigned hash;
    HASH_VALUE(folded, name.size, hash);
    return hash;
}

const struct meta_topic *topic_name_collision(const struct meta_image *image, struct slice name)
{
    if (memchr(name.data, '.', name.size) == NULL && memchr(name.data, '_', name.size) == NULL)
        return NULL;
    if (name.size > META_NAME_MAX) return NULL;

    uint64_t hash = topic_name_folded_hash(name);
    const struct meta_topic *found = NULL;
    HASH_FIND(by_folded, image->topics_by_folded, &hash, sizeof hash, found);
    if (found == NULL || topic_names_collide(name, slice_of_text(found->name))) return found;
    /* Another name has the same hash. */
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        if (topic_names_collide(name, slice_of_text(t->name))) return t;
    }
    return NULL;
}
