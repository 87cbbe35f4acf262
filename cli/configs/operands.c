#include "cli/configs/operands.h"

#include <stdlib.h>
#include <string.h>

#include "cli/configs/settings.h"
#include "proto/config/properties.h"

#define KEY_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-$"

struct reading {
    json_t *changes;
    bool has_secret;
};

/* After a secret, a word without a dot is probably more of that secret. */
static bool is_key(const struct reading *r, const char *text)
{
    return *text != 0 && text[strspn(text, KEY_CHARACTERS)] == 0 &&
           (!r->has_secret || strchr(text, '.') != NULL);
}

/* As in Java, the last line of a key counts. */
static int take_pair(void *arg, const char *key, const char *value)
{
    struct reading *r = arg;
    if (!is_key(r, key)) return -ERR_MALFORMED;
    r->has_secret |= settings_is_secret(NULL, key);
    return json_object_set_new(r->changes, key, json_string(value)) == 0 ? 0 : -ERR_MALFORMED;
}

static int read_file(struct reading *r, const char *path)
{
    char why[PROPERTIES_WHY_SIZE];
    uint32_t line = 0;
    bool is_stdin = strcmp(path, "-") == 0;
    const char *name = is_stdin ? "standard input" : path;
    int rc = properties_read(is_stdin ? "/dev/stdin" : path, take_pair, r, &line, why);
    if (rc == -ERR_MALFORMED)
        return fail("%s, line %u: expected KEY=VALUE; a value continues on the next line only "
                    "after a backslash",
                    name, line);
    if (rc != 0 && line > 0) return fail("%s, line %u: %s", name, line, why);
    if (rc != 0) return fail("%s: %s", name, why);
    return json_object_size(r->changes) > 0 ? EXIT_OK : fail("%s has no settings", name);
}

static int take_operand(struct reading *r, char *text)
{
    char *key = NULL, *value = NULL;
    if (!split_pair(text, '=', &key, &value) || !is_key(r, key = trim(key))) {
        if (r->has_secret)
            return usage_error("configs set: an operand is not KEY=VALUE; quote a value that has "
                               "blanks");
        return usage_error("configs set: expected KEY=VALUE at \"%.*s\"",
                           (int)strspn(text, KEY_CHARACTERS), text);
    }
    if (json_object_get(r->changes, key) != NULL)
        return usage_error("configs set: %s is given twice", key);
    if (take_pair(r, key, trim(value)) != 0)
        return usage_error("configs set: the value of %s is not valid UTF-8", key);
    return EXIT_OK;
}

int operands_to_set(const struct strings *operands, const char *path, json_t *changes)
{
    if (operands->count == 0 && path == NULL)
        return usage_error("configs set: expected KEY=VALUE after the name, or --from-file");

    struct reading r = {.changes = changes};
    int status = path != NULL ? read_file(&r, path) : EXIT_OK;
    for (size_t i = 0; i < operands->count && status == EXIT_OK; i++) {
        char *text = copy_text(operands->items[i]);
        status = take_operand(&r, text);
        free(text);
    }
    return status;
}

int operands_to_delete(const struct strings *operands, json_t *changes)
{
    if (operands->count == 0) return usage_error("configs delete: expected the keys to delete");

    for (size_t i = 0; i < operands->count; i++) {
        const char *key = operands->items[i];
        if (!is_key(&(struct reading){0}, key))
            return usage_error("configs delete: expected one key per operand, without a value, at "
                               "\"%.*s\"",
                               (int)strspn(key, KEY_CHARACTERS), key);
        json_object_set_new(changes, key, json_null());
    }
    return EXIT_OK;
}
