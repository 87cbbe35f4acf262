#include "broker/coordinator/partitioner.h"

#include "common/base/check.h"
#include "common/text/text.h"

static uint32_t add(uint32_t hash, uint32_t unit)
{
    return hash * 31 + unit;
}

static uint32_t add_text(uint32_t hash, struct slice key)
{
    const uint8_t *at = key.data, *end = key.data + key.size;
    while (key.size > 0 && at < end) {
        uint32_t c = text_next_character(&at, end);
        if (c >= 0x10000) {
            hash = add(hash, 0xd800 + ((c - 0x10000) >> 10));
            hash = add(hash, 0xdc00 + ((c - 0x10000) & 0x3ff));
        } else {
            hash = add(hash, c);
        }
    }
    return hash;
}

int32_t coordinator_partition_of_parts(struct slice head, struct slice tail,
                                       uint32_t partition_count)
{
    CHECK(partition_count > 0);

    int64_t value = (int32_t)add_text(add_text(0, head), tail);
    if (value == INT32_MIN) value = 0;
    return (int32_t)((value < 0 ? -value : value) % partition_count);
}

int32_t coordinator_partition(struct slice key, uint32_t partition_count)
{
    return coordinator_partition_of_parts(key, (struct slice){0}, partition_count);
}
