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
