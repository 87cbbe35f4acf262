#include "cli/doctor/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/base/display.h"
#include "cli/client/advice.h"
#include "cli/doctor/members.h"
#include "common/base/check.h"

#define PRINTED_MAX 10 /* Findings of one check, and objects of an entry. */

static const struct {
    const char *name;
    const char *severity;
} checks[] = {
#define X(id, name, severity) {name, severity},
    DOCTOR_CHECKS(X)
#undef X
};

static void append(json_t **list, json_t *value)
{
    if (*list == NULL) *list = json_array();
    json_array_append_new(*list, value);
}

/* ---- Texts. ---- */

/* Names and messages come from the network. */
static json_t *printable(const char *text)
{
    char *copy = display_copy(slice_of_text(text), ESCAPE_LINE);
    json_t *result = json_readable(copy, strlen(copy));
    free(copy);
    return result;
}

static json_t *advice(const char *text)
{
    char *copy = advice_copy(text);
    json_t *result = printable(copy);
    free(copy);
    return result;
}

const char *say(struct report *r, const char *format, ...)
{
    char *text = NULL;
    va_list args;
    va_start(args, format);
    int size = vasprintf(&text, format, args);
    va_end(args);
    CHECK(size >= 0);

    json_t *kept = printable(text);
    append(&r->texts, kept);
    free(text);
    return json_string_value(kept);
}

const char *say_bytes(struct report *r, long long bytes)
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    if (bytes < 1024) return say_count(r, bytes, "byte");

    double amount = (double)bytes / 1024;
    size_t unit = 0;
    for (; amount >= 1024; unit++) amount /= 1024;
    return say(r, amount < 10 ? "%.1f %s" : "%.0f %s", amount, units[unit]);
}

const char *say_duration(struct report *r, long long duration_ms)
{
    double seconds = (double)duration_ms / 1000;
    if (seconds < 120) return say(r, "%.1f s", seconds);
    if (seconds < 2 * 3600) return say(r, "%.0f minutes", seconds / 60);
    if (seconds < 2 * 86400) return say(r, "%.0f hours", seconds / 3600);
    return say(r, "%.0f days", seconds / 86400);
}

const char *say_count(struct report *r, long long count, const char *noun)
{
    return say(r, "%lld %s%s", count, noun, count == 1 ? "" : "s");
}

/* ---- Entries. ---- */

void report_finding(struct report *r, enum doctor_check check, const char *object,
                    const char *cause, const char *solution)
{
    CHECK(check < DOCTOR_CHECK_COUNT);
    append(&r->findings[check],
           json_pack("{s:s, s:s, s:o, s:o, s:o}", "check", checks[check].name, "severity",
                     checks[check].severity, "object", printable(object), "cause", printable(cause),
                     "solution", advice(solution)));
}

void report_not_checked(struct report *r, const char *subject, const char *object,
                        const char *cause)
{
    cause = say(r, "%s", *cause != '\0' ? cause : "an earlier request timed out");
    FOR_EACH(entry, r->not_checked) {
        if (!has_text(entry, "subject", subject) || !has_text(entry, "cause", cause)) continue;
        json_array_append_new(member(entry, "objects"), printable(object));
        return;
    }
    append(&r->not_checked, json_pack("{s:s, s:[o], s:s}", "subject", subject, "objects",
                                      printable(object), "cause", cause));
}

void report_note(struct report *r, const char *text)
{
    json_t *added = advice(text);
    bool is_known = false;
    FOR_EACH(note, r->notes) is_known |= json_equal(note, added) != 0;
    if (!is_known) append(&r->notes, json_incref(added));
    json_decref(added);
}

size_t report_count(const struct report *r)
{
    size_t count = 0;
    for (size_t i = 0; i < DOCTOR_CHECK_COUNT; i++) count += json_array_size(r->findings[i]);
    return count;
}

void report_close(struct report *r)
{
    for (size_t i = 0; i < DOCTOR_CHECK_COUNT; i++) json_decref(r->findings[i]);
    json_decref(r->not_checked);
    json_decref(r->notes);
    json_decref(r->texts);
    *r = (struct report){0};
}

/* ---- Output. ---- */

json_t *report_result(const struct report *r)
{
    json_t *all = json_pack("{s:[], s:[], s:[]}", "findings", "not_checked", "notes");
    for (size_t i = 0; i < DOCTOR_CHECK_COUNT; i++)
        (void)json_array_extend(member(all, "findings"), r->findings[i]);
    (void)json_array_extend(member(all, "not_checked"), r->not_checked);
    (void)json_array_extend(member(all, "notes"), r->notes);
    return all;
}

static void print_findings(const json_t *list)
{
    size_t count = json_array_size(list);
    for (size_t i = 0; i < count && i < PRINTED_MAX; i++) {
        const json_t *f = json_array_get(list, i);
        char *object = copy_text(text_in(f, "object")), *slash = strrchr(object, '/');
        if (slash != NULL && strstr(object, "partition ") == object) *slash = '-';
        printf("%s [%s] %s\n  Cause: %s.\n  Solution: %s\n\n", text_in(f, "severity"),
               text_in(f, "check"), object, text_in(f, "cause"), text_in(f, "solution"));
        free(object);
    }
    if (count > PRINTED_MAX)
        printf("... and %zu more of [%s]; --json lists all.\n\n", count - PRINTED_MAX,
               text_in(json_array_get(list, 0), "check"));
}

static void print_not_checked(const json_t *entry)
{
    const json_t *objects = member(entry, "objects");
    size_t count = json_array_size(objects);
    printf("Not checked: %s of ", text_in(entry, "subject"));
    for (size_t i = 0; i < count && i < PRINTED_MAX; i++)
        printf("%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(objects, i)));
    if (count > PRINTED_MAX) printf(" and %zu more", count - PRINTED_MAX);
    printf(": %s.\n", text_in(entry, "cause"));
}

void report_print(const struct report *r)
{
    size_t count = report_count(r);
    for (size_t i = 0; i < DOCTOR_CHECK_COUNT; i++) print_findings(r->findings[i]);
    FOR_EACH(entry, r->not_checked) print_not_checked(entry);
    FOR_EACH(note, r->notes) printf("Note: %s.\n", json_string_value(note));
    if (count > 0)
        printf("%zu problem%s found.\n", count, count == 1 ? "" : "s");
    else
        puts(r->not_checked != NULL ? "No problems found by the checks that could run."
                                    : "No problems found.");
}
