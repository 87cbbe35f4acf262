#include "cli/health/embedded.h"

/* Both begin with a version and the topics. In an assignment, partitions follow each topic. */
void embedded_topics(struct slice bytes, bool is_assignment, struct strings *out)
{
    struct reader in = reader_of(slice_or_empty(bytes));
    (void)read_i16(&in);
    for (int32_t left = read_i32(&in); left > 0 && reader_ok(&in); left--) {
        struct slice topic = read_slice(&in, (uint16_t)read_i16(&in));
        if (is_assignment) (void)read_slice(&in, (size_t)(uint32_t)read_i32(&in) * 4);
        if (reader_ok(&in) && topic.size > 0)
            strings_add_sized(out, (const char *)topic.data, topic.size);
    }
}
