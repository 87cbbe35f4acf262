/* DescribeUserScramCredentials, from the shard's image. The response has no salt and no key. */
#include <stdlib.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "proto/kafka_errors.h"
#include "proto/msg/describe_scram.h"

/* Longer names are omitted from the message; the result has them in another field. */
#define MESSAGE_NAME_MAX_BYTES 255

static int compare_users(const void *a, const void *b)
{
    return slice_compare(((const struct describe_scram_request_user *)a)->name,
                         ((const struct describe_scram_request_user *)b)->name);
}

/* Appends the name to the text: clients show only the message. Absent if the arena is full. */
static struct slice message_with_name(struct shard *s, const char *text, struct slice name)
{
    size_t text_size = strlen(text);
    size_t name_size = name.size > MESSAGE_NAME_MAX_BYTES ? 0 : name.size;
    char *message = arena_take(&s->scratch, text_size + name_size, 1);
    if (message == NULL) return (struct slice){0};
    memcpy(message, text, text_size);
    if (name_size > 0) memcpy(message + text_size, name.data, name_size);
    return slice_of(message, text_size + name_size);
}

static bool fill_error(struct shard *s, struct slice name, bool is_repeated,
                       struct describe_scram_response_result *out)
{
    out->user = name;
    out->error_code = is_repeated ? KAFKA_DUPLICATE_RESOURCE : KAFKA_RESOURCE_NOT_FOUND;
    out->error_message = message_with_name(
        s, is_repeated ? "requested more than once: user " : "no SCRAM credentials: user ", name);
    return out->error_message.data != NULL;
}

static bool fill_user(struct shard *s, const struct meta_user *user,
                      struct describe_scram_response_result *out)
{
    struct describe_scram_response_credential *infos =
        arena_take(&s->scratch, META_SCRAM_MECHANISM_COUNT, sizeof *infos);
    if (infos == NULL) return false;

    out->user = slice_of_text(user->name);
    out->credential_infos.items = infos;
    for (size_t i = 0; i < META_SCRAM_MECHANISM_COUNT; i++) {
        const struct meta_scram *c = user->credentials[i];
        if (c == NULL) continue;
        infos[out->credential_infos.count++] =
            (struct describe_scram_response_credential){c->mechanism, c->iterations};
    }
    return true;
}

static bool list_all(struct shard *s, struct array *out)
{
    const struct meta_user *users = s->image.security.users;
    struct describe_scram_response_result *results =
        arena_take(&s->scratch, HASH_COUNT(users), sizeof *results);
    if (results == NULL) return false;

    *out = (struct array){.items = results};
    for (const struct meta_user *user = users; user != NULL; user = user->hh.next) {
        if (!fill_user(s, user, &results[out->count++])) return false;
    }
    return true;
}

static bool list_named(struct shard *s, struct array names, struct array *out)
{
    struct describe_scram_response_result *results =
        arena_take(&s->scratch, (size_t)names.count, sizeof *results);
    if (results == NULL) return false;

    /* Sorting makes duplicates adjacent. */
    struct describe_scram_request_user *users = names.items;
    qsort(users, (size_t)names.count, sizeof *users, compare_users);
    *out = (struct array){.items = results};
    for (int32_t i = 0, next; i < names.count; i = next) {
        next = i + 1;
        while (next < names.count && slice_equal(users[next].name, users[i].name)) next++;

        const struct meta_user *user = meta_user_find(&s->image.security, users[i].name);
        struct describe_scram_response_result *result = &results[out->count++];
        bool is_repeated = next > i + 1;
        bool fits = user != NULL && !is_repeated
                        ? fill_user(s, user, result)
                        : fill_error(s, users[i].name, is_repeated, result);
        if (!fits) return false;
    }
    return true;
}

bool handle_describe_scram(struct shard *s, struct request *r, struct slice body)
{
    struct describe_scram_request q;
    if (request_decode(s, r, body, &q) != 0) return false;

    struct describe_scram_response response;
    kafka_defaults(&schema_describe_scram_response, &response);
    bool fits = q.users.count > 0 ? list_named(s, q.users, &response.results)
                                  : list_all(s, &response.results);
    if (fits) request_answer(s, r, &response);
    return fits;
}
