#include "cli/mirror/check/findings.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/table.h"
#include "cli/client/advice.h"
#include "cli/client/view.h"
#include "common/base/check.h"

#define NAMES_SHOWN_MAX 8

static const char *const LEVELS[] = {"ok", "note", "warning", "error"};

__attribute__((format(printf, 1, 0))) static char *format_args(const char *format, va_list args)
{
    char *text = NULL;
    int size = vasprintf(&text, format, args);
    CHECK(size >= 0);
    return text;
}

json_t *readable_text(const char *text)
{
    return json_readable(text, strlen(text));
}

const char *plural_s(size_t count)
{
    return count == 1 ? "" : "s";
}

void names_addf(struct strings *names, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    char *text = format_args(format, args);
    va_end(args);
    strings_add(names, text);
    free(text);
}

void finding_set_fix(json_t *row, const char *format, ...)
{
    if (row == NULL) return;

    va_list args;
    va_start(args, format);
    char *text = format_args(format, args);
    va_end(args);
    char *advice = advice_copy(text);
    json_object_set_new(row, "fix", readable_text(advice));
    free(advice);
    free(text);
}

void finding_set_names(json_t *row, struct strings *names)
{
    for (size_t i = 0; i < names->count; i++)
        json_array_append_new(json_object_get(row, "names"), readable_text(names->items[i]));
    strings_close(names);
}

json_t *findings_add(struct findings *f, enum finding_level level, const char *check,
                     const char *format, ...)
{
    va_list args;
    va_start(args, format);
    char *text = format_args(format, args);
    va_end(args);
    json_t *row = json_pack("{ss ss so s[] sn}", "level", LEVELS[level], "check", check, "message",
                            readable_text(text), "names", "fix");
    free(text);
    CHECK(row != NULL);

    if (f->rows == NULL) f->rows = json_array();
    json_array_append_new(f->rows, row);
    f->counts[level]++;
    return row;
}

json_t *findings_add_list(struct findings *f, enum finding_level level, const char *check,
                          const char *message, struct strings *names)
{
    if (names->count == 0) return NULL;

    json_t *row = findings_add(f, level, check, "%s", message);
    finding_set_names(row, names);
    return row;
}

void findings_print(const struct findings *f)
{
    for (size_t i = 0; i < json_array_size(f->rows); i++) {
        const json_t *row = json_array_get(f->rows, i), *names = json_object_get(row, "names");
        size_t count = json_array_size(names);
        size_t shown = count > NAMES_SHOWN_MAX + 1 ? NAMES_SHOWN_MAX : count;
        table_printf("%-8s %-13s %s\n", text_in(row, "level"), text_in(row, "check"),
                     text_in(row, "message"));
        for (size_t k = 0; k < shown; k++)
            table_printf("%-24s %s\n", "", json_string_value(json_array_get(names, k)));
        if (shown < count)
            table_printf("%-24s and %zu more (--json lists all)\n", "", count - shown);
        if (text_in(row, "fix")[0] != '\0')
            table_printf("%-22s fix: %s\n", "", text_in(row, "fix"));
    }
}

json_t *findings_json(const struct findings *f)
{
    return f->rows != NULL ? json_incref(f->rows) : json_array();
}

void findings_close(struct findings *f)
{
    json_decref(f->rows);
    *f = (struct findings){0};
}
