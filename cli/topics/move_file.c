#include "cli/topics/move_file.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"

static bool is_number(const json_t *value)
{
    return json_is_integer(value) && json_integer_value(value) >= 0 &&
           json_integer_value(value) <= INT32_MAX;
}

/* Returns what is wrong with an entry; NULL: nothing. `seen` has the earlier partitions. */
static const char *fault_of(const json_t *entry, json_t *seen)
{
    const char *topic = json_string_value(json_object_get(entry, "topic"));
    const json_t *partition = json_object_get(entry, "partition");
    const json_t *replicas = json_object_get(entry, "replicas");
    const json_t *directories = json_object_get(entry, "log_dirs");
    if (topic == NULL) return "expected \"topic\" with a name";
    if (!is_number(partition)) return "expected \"partition\" with a number";

    bool has_ids = json_array_size(replicas) > 0;
    for (size_t i = 0; i < json_array_size(replicas); i++)
        has_ids &= is_number(json_array_get(replicas, i));
    if (!has_ids) return "expected \"replicas\" with broker IDs, such as [1, 2, 3]";

    for (size_t i = 0; i < json_array_size(directories); i++) {
        const char *directory = json_string_value(json_array_get(directories, i));
        if (directory == NULL || strcmp(directory, "any") != 0)
            return "\"log_dirs\" may only be \"any\"; `jackdaw disks move` chooses a directory";
    }
    char *name = format_text("%s-%lld", topic, (long long)json_integer_value(partition));
    bool is_repeated = json_object_get(seen, name) != NULL;
    json_object_set_new(seen, name, json_true());
    free(name);
    return is_repeated ? "an earlier entry has the same partition" : NULL;
}

json_t *move_file_parse(struct slice text, char **why)
{
    json_error_t error;
    json_t *file = json_loadb((const char *)slice_or_empty(text).data, text.size,
                              JSON_REJECT_DUPLICATES, &error);
    json_t *entries = json_object_get(file, "partitions"), *seen = json_object();
    const json_t *version = json_object_get(file, "version");
    *why = NULL;
    if (file == NULL)
        *why = format_text("line %d: expected one JSON object: %s", error.line, error.text);
    else if (version != NULL && json_integer_value(version) != 1)
        *why = copy_text("\"version\" must be 1");
    else if (!json_is_array(entries))
        *why = copy_text("expected \"partitions\" with a list, as `jackdaw partitions "
                         "plan` prints it");
    for (size_t i = 0; *why == NULL && i < json_array_size(entries); i++) {
        const char *fault = fault_of(json_array_get(entries, i), seen);
        if (fault != NULL) *why = format_text("entry %zu of \"partitions\": %s", i + 1, fault);
    }
    entries = *why == NULL ? json_incref(entries) : NULL;
    json_decref(seen);
    json_decref(file);
    return entries;
}

json_t *move_file_of(const json_t *plan)
{
    json_t *entries = json_array();
    for (size_t i = 0; i < json_array_size(plan); i++) {
        const json_t *row = json_array_get(plan, i);
        json_array_append_new(entries,
                              json_pack("{s:O, s:O, s:O}", "topic", json_object_get(row, "topic"),
                                        "partition", json_object_get(row, "partition"), "replicas",
                                        json_object_get(row, "to")));
    }
    return json_pack("{s:i, s:o}", "version", 1, "partitions", entries);
}
