/* A text that parses is written as one that parses to the same, and any bytes as a valid string. */
#include "common/base/check.h"
#include "schemas/base/json_tree.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_is_stable(struct region *region, struct writer *text, unsigned flags)
{
    char why[JSON_TREE_WHY_SIZE];
    struct writer again = writer_with(SIZE_MAX / 2);
    const struct json_node *root = json_tree_parse(region, writer_slice(text), flags, why);
    CHECK(root != NULL);
    json_node_write(root, false, &again);
    CHECK(slice_equal(writer_slice(text), writer_slice(&again)));
    writer_close(&again);
    writer_reset(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct region region = {0};
    struct writer text = writer_with(SIZE_MAX / 2);
    char why[JSON_TREE_WHY_SIZE];
    for (unsigned flags = 0; flags < 8; flags += 7) {
        const struct json_node *root = json_tree_parse(&region, slice_of(data, size), flags, why);
        if (root == NULL) continue;
        json_node_write(root, flags != 0, &text);
        check_is_stable(&region, &text, flags);
    }
    json_tree_write_string(&text, slice_of(data, size));
    check_is_stable(&region, &text, 0);
    writer_close(&text);
    region_close(&region);
    return 0;
}
