#include "common/store/store_backend.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/store/store_options.h"
#include "common/text/escape.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

const char *store_env(char *const *environment, const char *name)
{
    size_t size = strlen(name);
    for (; environment != NULL && *environment != NULL; environment++) {
        const char *entry = *environment;
        if (strncmp(entry, name, size) == 0 && entry[size] == '=')
            return entry[size + 1] == '\0' ? NULL : entry + size + 1;
    }
    return NULL;
}

bool store_is_cancelled(const struct store_call *c)
{
    return c->cancel != NULL && count_get(c->cancel) != 0;
}

int store_fail(char cause[STORE_CAUSE_SIZE], int rc, const char *format, ...)
{
    char text[STORE_CAUSE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    (void)escape_text(slice_of_text(text), ESCAPE_LINE, cause, STORE_CAUSE_SIZE);
    return rc;
}

bool store_is_key(const char *text, bool is_directory)
{
    if (strlen(text) >= STORE_KEY_SIZE) return false;

    for (;;) {
        size_t size = strspn(text, NAME_CHARACTERS);
        if (size == 0) return is_directory && *text == '\0';
        if (size <= 2 && strspn(text, ".") == size) return false;
        if (text[size] != '/') return !is_directory && text[size] == '\0';
        text += size + 1;
    }
}
