#include "cli/admin.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/reach.h"
#include "common/check.h"
#include "proto/kafka_errors.h"

#define COLUMNS_MAX 8
#define WIDTH_MAX 60 /* A longer value shifts only its own line. */

struct line {
    json_t *row;
    char *cells[COLUMNS_MAX];
};

int admin_call(struct admin_client *a, int16_t api_key, int16_t version, const void *request,
               void *response)
{
    if (a->bootstrap == NULL) {
        a->bootstrap = reach_bootstrap(&a->where, a->timeout_s, REACH_RUNNING);
        if (a->bootstrap == NULL) return EXIT_FAILED;
        wire_init(&a->wire, a->bootstrap, (uint32_t)a->timeout_s * 1000);
    }
    int rc = wire_call(&a->wire, api_key, version, request, response);
    if (rc == 0) return EXIT_OK;
    if (rc == -ERR_LIMIT)
        return fail("%s: a name, the request or its response is too long", a->verb);
    if (rc == -ERR_DENIED)
        return fail("%s: the brokers at %s close the connection; do they run an older release?",
                    a->verb, a->bootstrap);
    return fail("%s: no broker at %s answers: %s", a->verb, a->bootstrap, wire_error_text(rc));
}

int admin_check(const struct admin_client *a, int16_t error, struct slice message)
{
    if (error == KAFKA_NONE) return EXIT_OK;
    if (error == KAFKA_SECURITY_DISABLED)
        return fail("%s: the cluster has no authorizer; set authorizer.class.name on all nodes, or "
                    "create a cluster with `jackdaw up --secure`",
                    a->verb);

    char *text = message.size == 0 ? copy_text(kafka_error_text(error)) : copy_slice(message);
    fail("%s: %s", a->verb, without_controls(text));
    free(text);
    return EXIT_FAILED;
}

json_t *admin_text(struct slice text)
{
    return json_readable((const char *)slice_or_empty(text).data, text.size);
}

/* Names come from other users, so anything but a plain word is quoted. */
static char *cell_of(const json_t *value)
{
    if (json_is_number(value)) return format_text("%.15g", json_number_value(value));
    if (!json_is_string(value)) return copy_text("-");

    const char *text = json_string_value(value);
    size_t size = json_string_length(value);
    bool is_plain = size > 0 && strcmp(text, "-") != 0;
    for (size_t i = 0; i < size; i++)
        is_plain &= text[i] > ' ' && text[i] < 0x7F && text[i] != '\'';
    return is_plain ? copy_text(text) : shell_word(slice_of(text, size));
}

static int compare_lines(const void *left, const void *right)
{
    const struct line *a = left, *b = right;
    int order = 0;
    for (size_t i = 0; i < COLUMNS_MAX && a->cells[i] != NULL && order == 0; i++)
        order = strcmp(a->cells[i], b->cells[i]);
    return order;
}

/* The first line is the heading. */
static void print_table(const struct line *lines, size_t count, size_t column_count)
{
    size_t widths[COLUMNS_MAX] = {0};
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < column_count; k++) {
            size_t width = strlen(lines[i].cells[k]);
            if (width > widths[k] && width <= WIDTH_MAX) widths[k] = width;
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (i > 1 && compare_lines(&lines[i - 1], &lines[i]) == 0) continue;
        for (size_t k = 0; k + 1 < column_count; k++)
            printf("%-*s  ", (int)widths[k], lines[i].cells[k]);
        puts(lines[i].cells[column_count - 1]);
    }
}

static void print_json(const struct line *lines, size_t count)
{
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || !json_equal(lines[i - 1].row, lines[i].row))
            json_array_append(list, lines[i].row);
    }
    json_print(list);
    json_decref(list);
}

void admin_print(const struct admin_client *a, json_t *rows, const char *const *columns)
{
    size_t count = json_array_size(rows), n = 0;
    struct line *lines = get_memory((count + 1) * sizeof *lines);
    for (; columns[n] != NULL; n++) {
        CHECK(n < COLUMNS_MAX);
        lines[0].cells[n] = copy_text(columns[n]);
        for (char *at = lines[0].cells[n]; *at != 0; at++)
            *at = (char)(*at == '_' ? '-' : toupper(*at));
        for (size_t i = 1; i <= count; i++) {
            lines[i].row = json_array_get(rows, i - 1);
            lines[i].cells[n] = cell_of(json_object_get(lines[i].row, columns[n]));
        }
    }
    qsort(lines + 1, count, sizeof *lines, compare_lines);
    if (a->json)
        print_json(lines + 1, count);
    else
        print_table(lines, count + 1, n);
    for (size_t i = 0; i <= count; i++) {
        for (size_t k = 0; k < n; k++) free(lines[i].cells[k]);
    }
    free(lines);
    json_decref(rows);
}

void admin_client_close(struct admin_client *a)
{
    wire_close(&a->wire);
    free(a->bootstrap);
    a->bootstrap = NULL;
}
