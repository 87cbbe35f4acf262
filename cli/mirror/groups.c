#include "cli/mirror/groups.h"

#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/client/view.h"
#include "cli/mirror/control.h"
#include "proto/msg/groups/list_groups.h"
#include "proto/msg/groups/offset_fetch.h"

#define LOOKUP_MS 2000 /* For the offsets of all groups. */

/* ---- The source's groups. ---- */

static bool has_members(const struct list_groups_response_group *g)
{
    return !slice_equal(g->group_state, slice_of_text("Empty")) &&
           !slice_equal(g->group_state, slice_of_text("Dead"));
}

/* Returns true if that is unknown. */
static bool may_read(struct side *s, const struct catalog *source, int32_t broker,
                     const char *group)
{
    struct offset_fetch_request request;
    struct offset_fetch_response response;
    kafka_defaults(&schema_offset_fetch_request, &request);
    request.group_id = slice_of_text(group);
    request.topics.count = -1;
    int16_t version = side_version(s, KAFKA_API_OFFSET_FETCH, 2, 7);
    if (!side_call(s, broker, KAFKA_API_OFFSET_FETCH, version, &request, &response)) return true;

    const struct offset_fetch_response_topic *topics = response.topics.items;
    for (int32_t i = 0; i < response.topics.count; i++) {
        if (catalog_find(source, topics[i].name) != NULL) return true;
    }
    return response.error_code != KAFKA_NONE || response.topics.count == 0;
}

/* Adds {group: its coordinator if it has members, or else -1}. */
static bool take_groups(json_t *groups, struct side *s, const struct mirror_filter *filter,
                        const struct side_request *r)
{
    const struct list_groups_response *response = r->response;
    if (response->error_code != KAFKA_NONE)
        return side_fail(s, response->error_code, "broker %d of the source lists no groups: %s",
                         r->broker, kafka_error_text(response->error_code));

    const struct list_groups_response_group *g = response->groups.items;
    for (int32_t i = 0; i < response->groups.count; i++) {
        char *name = copy_slice(g[i].group_id);
        if (filter_keeps(filter, name))
            json_object_set_new_nocheck(groups, name,
                                        json_integer(has_members(&g[i]) ? r->broker : -1));
        free(name);
    }
    return true;
}

static bool list_groups(json_t *groups, struct side *s, const struct known_mirror *m,
                        const struct catalog *source)
{
    size_t count = source->broker_count;
    struct list_groups_request request = {0};
    struct list_groups_response *responses = get_memory(count * sizeof *responses);
    struct side_request *all = get_memory(count * sizeof *all);
    for (size_t i = 0; i < count; i++)
        all[i] = (struct side_request){source->brokers[i].id, &request, &responses[i], KAFKA_NONE};
    int16_t version = side_version(s, KAFKA_API_LIST_GROUPS, 4, 5);
    bool is_listed = side_call_all(s, KAFKA_API_LIST_GROUPS, version, all, count);

    struct mirror_filter *filter = settings_filter(&m->settings, "mirror.groups");
    for (size_t i = 0; i < count && is_listed; i++)
        is_listed = take_groups(groups, s, filter, &all[i]);
    mirror_filter_close(filter);
    free(all);
    free(responses);
    return is_listed;
}

json_t *groups_at_source(struct mirror_command *c, const struct known_mirror *m,
                         const struct catalog *source, bool only_topics)
{
    json_t *listed = json_object(), *groups = NULL, *value = NULL;
    if (list_groups(listed, &c->source, m, source)) groups = json_object();

    uint64_t end_ms = clock_ms() + LOOKUP_MS;
    const char *name = NULL;
    json_object_foreach(listed, name, value)
    {
        int32_t broker = (int32_t)json_integer_value(value);
        bool looks = only_topics && broker >= 0 && clock_ms() < end_ms;
        if (groups != NULL && (!looks || may_read(&c->source, source, broker, name)))
            json_object_set_new_nocheck(groups, name, json_boolean(broker >= 0));
    }
    json_decref(listed);
    return groups;
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

json_t *groups_with_members(json_t *groups)
{
    const char **names = get_memory(json_object_size(groups) * sizeof *names), *name = NULL;
    json_t *list = json_array(), *value = NULL;
    size_t count = 0;
    json_object_foreach(groups, name, value)
    {
        if (json_is_true(value)) names[count++] = name;
    }
    qsort(names, count, sizeof *names, compare_texts);
    for (size_t i = 0; i < count; i++)
        json_array_append_new(list, json_readable(names[i], strlen(names[i])));
    free(names);
    return list;
}

/* ---- `jackdaw mirror sync` ---- */

/* Returns the names that the command selects. */
static json_t *selected(const struct mirror_command *c, const json_t *names)
{
    json_t *list = json_array();
    for (size_t i = 0; i < json_array_size(names); i++) {
        json_t *name = json_array_get(names, i);
        if (control_selects(c, json_string_value(name))) json_array_append(list, name);
    }
    return list;
}

/* Returns those names as a text, which the caller frees. NULL: there are none. */
static char *selected_text(const struct mirror_command *c, const json_t *names)
{
    json_t *list = selected(c, names);
    char *text = json_array_size(list) > 0 ? names_text(list) : NULL;
    json_decref(list);
    return text;
}

static int check_groups(struct mirror_command *c, const struct known_mirror *m, json_t **active)
{
    if (m->is_promoted)
        return command_fail(c, "mirror %s is promoted, and copies nothing", c->name);

    struct catalog source = {0};
    json_t *groups = NULL;
    while (groups == NULL) {
        if (catalog_read(&source, &c->source, &(struct strings){0}))
            groups = groups_at_source(c, m, &source, false);
        if (groups == NULL && !side_may_retry(&c->source, c->end_ms)) break;
    }
    catalog_close(&source);
    if (groups == NULL) return command_fail_at(c, &c->source);

    int status = EXIT_OK;
    for (size_t i = 0; i < c->names.count && status == EXIT_OK; i++) {
        if (json_object_get(groups, c->names.items[i]) == NULL)
            status = command_fail(c,
                                  "the source has no group %s that the mirror selects and may "
                                  "describe",
                                  c->names.items[i]);
    }
    *active = groups_with_members(groups);
    json_decref(groups);
    return status;
}

/* Returns a round in which no selected group is ahead of the copy. NULL: an error is printed. */
static json_t *sync_in_full(struct mirror_command *c)
{
    struct waiting w = {0};
    json_t *round = NULL;
    for (uint64_t pause_ms = POLL_MS;; pause_ms += pause_ms < 1000 ? POLL_MS : 0) {
        round = control_sync(c, control_left_ms(c));
        if (round == NULL && !side_may_retry(&c->here, UINT64_MAX)) {
            command_fail_at(c, &c->here);
            break;
        }
        char *behind = selected_text(c, json_object_get(round, "behind_groups"));
        if (round != NULL && behind == NULL) break;

        char *reason =
            round == NULL
                ? copy_text(c->here.cause)
                : format_text("groups are ahead of the copy, or in an open transaction: %s",
                              behind);
        free(behind);
        json_decref(round);
        round = NULL;
        if (!waiting_on(&w, c, reason, pause_ms)) {
            command_fail(c, "timed out: %s", w.reason);
            break;
        }
    }
    free(w.reason);
    return round;
}

/* A group that the command names must have been copied. */
static int check_round(const struct mirror_command *c, const json_t *round)
{
    char *here = selected_text(c, json_object_get(round, "active_groups"));
    int status = EXIT_OK;
    if (here != NULL && c->names.count > 0)
        status = command_fail(c, "not copied, because they have members here: %s", here);
    else if (here != NULL)
        control_say(c, "not copied, because they have members here: %s", here);
    free(here);

    const json_t *omissions = json_object_get(round, "omissions");
    for (size_t i = 0; i < json_array_size(omissions); i++) {
        const json_t *o = json_array_get(omissions, i);
        if (strcmp(text_in(o, "kind"), "group") == 0 && strings_have(&c->names, text_in(o, "name")))
            status =
                command_fail(c, "%s is not copied: %s", text_in(o, "name"), text_in(o, "cause"));
    }
    return status;
}

int mirror_sync(struct mirror_command *c)
{
    struct mirrors m = {0};
    if (!control_read(c, &m, false)) return command_fail_at(c, &c->here);

    /* The source's members are listed first: a group without any has committed its last offsets. */
    json_t *active = NULL;
    json_t *round = check_groups(c, m.items, &active) == EXIT_OK ? sync_in_full(c) : NULL;
    int status = round != NULL ? check_round(c, round) : EXIT_FAILED;
    if (status == EXIT_OK) {
        long long count =
            c->names.count > 0 ? (long long)c->names.count : number_in(round, "group_count");
        char *text = selected_text(c, active);
        control_say_omissions(c, round);
        control_say(c, "copied the offsets of %lld group%s", count, plural(count));
        if (text != NULL)
            control_say(c, "still active at the source, so their offsets may change: %s", text);
        free(text);
    }
    if (round != NULL)
        control_print(
            c, json_pack("{s:o, s:o}", "round", round, "active_at_source", selected(c, active)));
    json_decref(active);
    mirrors_close(&m);
    return status;
}
