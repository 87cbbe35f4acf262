#include "proto/balance/rank.h"

uint8_t rank_leader_rack(struct slice leader_racks, const char *rack)
{
    if (rack[0] == 0) return RANK_UNLISTED;

    const uint8_t *text = leader_racks.data;
    size_t next = 0;
    for (uint8_t position = 0; position < RANK_UNLISTED && next < leader_racks.size; position++) {
        size_t begin = next, end = next;
        while (end < leader_racks.size && text[end] != ',') end++;
        next = end + 1;
        while (begin < end && text[begin] <= ' ') begin++;
        while (begin < end && text[end - 1] <= ' ') end--;
        struct slice item = {.data = text + begin, .size = end - begin};
        if (slice_equal(item, slice_of_text(rack))) return position;
    }
    return RANK_UNLISTED;
}
