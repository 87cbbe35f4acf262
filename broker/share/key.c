#include "broker/share/key.h"

#include <stdio.h>

#include "broker/coordinator/partitioner.h"
#include "common/base/check.h"
#include "common/text/text.h"

int32_t share_key_partition(const struct share_key *key, uint32_t partition_count)
{
    CHECK(partition_count > 0);

    char id[UUID_TEXT_SIZE];
    uuid_to_text(key->topic_id, id);
    char suffix[UUID_TEXT_SIZE + 16];
    (void)snprintf(suffix, sizeof suffix, ":%s:%d", id, key->partition);
    return coordinator_partition_of_parts(key->group, slice_of_text(suffix), partition_count);
}

int32_t share_key_coordinator(const struct share_key *key, const struct meta_image *image)
{
    const struct meta_topic *topic = meta_topic_by_name(image, slice_of_text(SHARE_STATE_TOPIC));
    if (topic == NULL || topic->partition_count == 0) return META_NOBODY;

    return topic->partitions[share_key_partition(key, topic->partition_count)].leader;
}

/* Removes the last colon and what follows it from `*text`. Returns what followed. */
static struct slice take_last(struct slice *text)
{
    size_t at = text->size;
    while (at > 0 && text->data[at - 1] != ':') at--;
    if (at == 0) return (struct slice){0};

    struct slice last = slice_of(text->data + at, text->size - at);
    text->size = at - 1;
    return last;
}

bool share_key_parse(struct slice text, struct share_key *out)
{
    struct slice partition = take_last(&text), topic = take_last(&text);
    char id[UUID_TEXT_SIZE] = "";
    if (topic.size == sizeof id - 1) memcpy(id, topic.data, topic.size);
    int64_t number;
    if (text.size == 0 || !uuid_from_text(id, &out->topic_id) || !text_to_i64(partition, &number) ||
        number < INT32_MIN || number > INT32_MAX)
        return false;

    out->group = text;
    out->partition = (int32_t)number;
    return true;
}
