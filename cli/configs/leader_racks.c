#include "cli/configs/leader_racks.h"

#include <stdlib.h>

#include "cli/base/text.h"
#include "cli/client/view.h"

#define NAMED_MAX 20u

/* Returns the keys in quotes. The caller frees the text. */
static char *names_of(json_t *racks)
{
    char *text = copy_text("");
    const char *rack = NULL;
    const json_t *unused = NULL;
    size_t count = 0;
    json_object_foreach(racks, rack, unused)
    {
        char *more = count == NAMED_MAX
                         ? format_text("%s and %zu more", text, json_object_size(racks) - count)
                         : format_text("%s%s\"%s\"", text, count > 0 ? ", " : "", rack);
        free(text);
        text = more;
        if (count++ == NAMED_MAX) break;
    }
    return text;
}

char *leader_racks_problem(const char *key, const char *value, const json_t *brokers)
{
    if (*value == 0 || json_array_size(brokers) == 0) return NULL;

    json_t *known = json_object(), *unknown = json_object();
    for (size_t i = 0; i < json_array_size(brokers); i++) {
        const char *rack = text_in(json_array_get(brokers, i), "rack");
        if (*rack != 0) json_object_set_new(known, rack, json_true());
    }
    struct strings listed = {0};
    strings_list(&listed, value);
    for (size_t i = 0; i < listed.count; i++) {
        if (json_object_get(known, listed.items[i]) == NULL)
            json_object_set_new(unknown, listed.items[i], json_true());
    }
    char *missing = names_of(unknown), *racks = names_of(known), *text = NULL;
    if (json_object_size(unknown) > 0)
        text = format_text("%s names the rack%s %s, which no broker has; %s%s", key,
                           json_object_size(unknown) > 1 ? "s" : "", missing,
                           *racks != 0 ? "the racks are " : "no broker has a broker.rack", racks);
    free(racks);
    free(missing);
    strings_close(&listed);
    json_decref(unknown);
    json_decref(known);
    return text;
}

void leader_racks_warn(const char *key, const char *value, const json_t *brokers)
{
    char *problem = leader_racks_problem(key, value, brokers);
    if (problem != NULL) fail("warning: %s", problem);
    free(problem);
}
