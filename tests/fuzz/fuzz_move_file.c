/* A reassignment file is refused with a cause, or has complete entries. */
#include "cli/topics/move_file.h"
#include "tests/fuzz/edits.h"

#define VALID                                                                                  \
    "{\"version\":1,\"partitions\":[{\"topic\":\"t\",\"partition\":0,\"replicas\":[1,2]},\r\n" \
    "{\"topic\":\"t\",\"partition\":9,\"replicas\":[3],\"log_dirs\":[\"any\"]}]}"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t count_entries(struct slice text)
{
    char *why = NULL;
    json_t *entries = move_file_parse(text, &why);
    size_t count = json_array_size(entries);
    CHECK((entries == NULL) == (why != NULL));
    for (size_t i = 0; i < count; i++) {
        const json_t *entry = json_array_get(entries, i);
        const json_t *partition = json_object_get(entry, "partition");
        CHECK(json_is_string(json_object_get(entry, "topic")));
        CHECK(json_is_integer(partition) && json_integer_value(partition) >= 0);
        CHECK(json_is_integer(json_array_get(json_object_get(entry, "replicas"), 0)));
        for (size_t k = 0; k < i; k++) {
            const json_t *other = json_array_get(entries, k);
            CHECK(!json_equal(json_object_get(other, "partition"), partition) ||
                  !json_equal(json_object_get(other, "topic"), json_object_get(entry, "topic")));
        }
    }
    json_decref(entries);
    free(why);
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct prng prng = prng_from_bytes(data, size);
    CHECK(count_entries(slice_of_text(VALID)) == 2);
    (void)count_entries(slice_of(data, size));
    (void)count_entries(edited(&prng, slice_of_text(VALID)));
    return 0;
}
