#include "cli/topics/trim_file.h"

#include <stdlib.h>

#include "cli/base/text.h"

/* Returns what is wrong with the entry, or NULL. */
static char *add_entry(json_t *offsets, json_t *entry, size_t number)
{
    const char *topic = "";
    json_int_t partition = 0, offset = 0;
    if (json_unpack(entry, "{s:s, s:I, s:I}", "topic", &topic, "partition", &partition, "offset",
                    &offset) != 0 ||
        *topic == 0)
        return format_text("entry %zu needs a \"topic\", and whole numbers as \"partition\" and "
                           "\"offset\"",
                           number);
    if (partition < 0 || partition > INT32_MAX)
        return format_text("entry %zu: %lld is not a partition", number, (long long)partition);
    if (offset < TRIM_TO_END)
        return format_text("entry %zu: %lld is not an offset; -1 means all records", number,
                           (long long)offset);

    if (json_object_get(offsets, topic) == NULL) json_object_set_new(offsets, topic, json_object());
    json_t *of_topic = json_object_get(offsets, topic);
    char *key = format_text("%lld", (long long)partition), *why = NULL;
    if (json_object_get(of_topic, key) != NULL)
        why = format_text("entry %zu: %s-%s is listed twice", number, topic, key);
    json_object_set_new(of_topic, key, json_integer(offset));
    free(key);
    return why;
}

json_t *trim_file_parse(const char *text, char **why)
{
    json_error_t error;
    json_t *file = json_loads(text, JSON_REJECT_DUPLICATES, &error), *offsets = json_object();
    json_t *entries = json_object_get(file, "partitions");
    const json_t *version = json_object_get(file, "version");
    *why = NULL;
    if (file == NULL)
        *why = format_text("line %d: invalid JSON: %s", error.line, error.text);
    else if (version != NULL && json_integer_value(version) != 1)
        *why = copy_text("\"version\" must be 1");
    else if (json_array_size(entries) == 0)
        *why = copy_text("expected {\"partitions\": [{\"topic\": \"orders\", \"partition\": 0, "
                         "\"offset\": 100}]}");
    for (size_t i = 0; *why == NULL && i < json_array_size(entries); i++)
        *why = add_entry(offsets, json_array_get(entries, i), i + 1);
    json_decref(file);
    if (*why == NULL) return offsets;
    json_decref(offsets);
    return NULL;
}
