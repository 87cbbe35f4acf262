#include "cli/reset_plan.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/text.h"

#define FIELDS_MAX 32

enum column { COLUMN_GROUP, COLUMN_TOPIC, COLUMN_PARTITION, COLUMN_OFFSET, COLUMN_COUNT };

struct csv_parser {
    const char *name;
    uint32_t number; /* The line number, from 1. */
    const char *group;
    int places[COLUMN_COUNT]; /* The column positions from the header; -1: not in the header. */
    bool has_header;
    bool has_rows;
    bool has_groups; /* A line with four columns has been read. */
};

/* ---- One line ---- */

/* The separator: a comma, or the one that spreadsheets use where the comma is the decimal point. */
static char separator_of(const char *line)
{
    static const char others[] = ";\t";
    bool is_quoted = false;
    char found = ',';
    for (; *line != '\0'; line++) {
        if (*line == '"') is_quoted = !is_quoted;
        if (is_quoted) continue;
        if (*line == ',') return ',';
        if (found == ',' && strchr(others, *line) != NULL) found = *line;
    }
    return found;
}

/* Removes the first field from the line. Apache Kafka's tools quote long fields, too; a quote
 * inside a field is doubled. NULL: a quote is not closed. *line is NULL after the last field. */
static char *parse_field(char **line, char separator)
{
    char *field = *line + strspn(*line, " "), *at = field, *to = field;
    bool is_quoted = *at == '"', is_bare = !is_quoted;
    if (is_quoted) at++;
    while (*at != '\0' && (is_quoted || *at != separator)) {
        if (is_quoted && *at == '"' && *++at != '"') {
            is_quoted = false;
            at += strspn(at, " ");
            break;
        }
        *to++ = *at++;
    }
    if (is_quoted || (*at != separator && *at != '\0')) return NULL;
    *line = *at == separator ? at + 1 : NULL;
    *to = '\0';
    return is_bare ? trim(field) : field;
}

/* Returns the number of fields, without empty ones at the end; -1: invalid CSV. */
static int split(char *line, char *fields[FIELDS_MAX])
{
    char separator = separator_of(line);
    int count = 0;
    while (line != NULL && count < FIELDS_MAX) {
        char *field = parse_field(&line, separator);
        if (field == NULL) return -1;
        fields[count++] = field;
    }
    while (count > 0 && fields[count - 1][0] == '\0') count--;
    return line == NULL ? count : -1;
}

/* ---- A header ---- */

/* "New-Offset" and "new offset" are the same name. */
static bool is_name(const char *text, const char *name)
{
    for (; *text != '\0'; text++) {
        if (strchr(" -_.", *text) != NULL) continue;
        if (tolower((unsigned char)*text) != *name) return false;
        name++;
    }
    return *name == '\0';
}

/* Returns whether the line is a header, and stores its column positions. */
static bool parse_header(struct csv_parser *r, char *const *fields, int count)
{
    static const struct {
        const char *name;
        enum column column;
    } names[] = {
        {"group", COLUMN_GROUP},         {"groupid", COLUMN_GROUP},
        {"topic", COLUMN_TOPIC},         {"topicname", COLUMN_TOPIC},
        {"partition", COLUMN_PARTITION}, {"partitionid", COLUMN_PARTITION},
        {"offset", COLUMN_OFFSET},       {"newoffset", COLUMN_OFFSET},
    };
    int places[COLUMN_COUNT] = {-1, -1, -1, -1};
    for (int i = 0; i < count; i++) {
        for (size_t n = 0; n < sizeof names / sizeof names[0]; n++) {
            if (is_name(fields[i], names[n].name)) places[names[n].column] = i;
        }
    }
    bool is_header = places[COLUMN_TOPIC] >= 0 && places[COLUMN_PARTITION] >= 0 &&
                     places[COLUMN_OFFSET] >= 0;
    if (is_header) memcpy(r->places, places, sizeof places);
    r->has_header = is_header;
    return is_header;
}

/* ---- A row ---- */

static bool syntax_error(const struct csv_parser *r)
{
    usage_error("%s:%u: TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET is expected",
                r->name, r->number);
    return false;
}

/* Sets out[column] to its field; NULL: missing. False: the line is invalid. */
static bool place_fields(struct csv_parser *r, char **fields, int count, char *out[COLUMN_COUNT])
{
    if (r->has_header) {
        for (int i = 0; i < COLUMN_COUNT; i++) {
            int place = r->places[i];
            out[i] = place >= 0 && place < count ? fields[place] : NULL;
        }
        return out[COLUMN_TOPIC] != NULL && out[COLUMN_PARTITION] != NULL &&
               out[COLUMN_OFFSET] != NULL;
    }
    if (count != COLUMN_COUNT && count != COLUMN_COUNT - 1) return false;
    /* Otherwise a line without an offset would be read as one without a group. */
    if (count < COLUMN_COUNT && r->has_groups) return false;
    r->has_groups = count == COLUMN_COUNT;
    out[COLUMN_GROUP] = r->has_groups ? fields[0] : NULL;
    for (int i = COLUMN_TOPIC; i < COLUMN_COUNT; i++) out[i] = fields[i - !r->has_groups];
    return true;
}

static bool parse_row(struct reset_plan *p, struct csv_parser *r, char **fields, int count)
{
    char *at[COLUMN_COUNT] = {0};
    int64_t partition = 0, offset = 0;
    if (!place_fields(r, fields, count, at) || at[COLUMN_TOPIC][0] == '\0') return syntax_error(r);
    if (!number_of(at[COLUMN_PARTITION], 0, INT32_MAX, &partition)) {
        usage_error("%s:%u: \"%s\" is not a valid partition number", r->name, r->number,
                    at[COLUMN_PARTITION]);
        return false;
    }
    if (!number_of(at[COLUMN_OFFSET], INT64_MIN, INT64_MAX, &offset)) {
        usage_error("%s:%u: \"%s\" is not a valid offset", r->name, r->number, at[COLUMN_OFFSET]);
        return false;
    }
    r->has_rows = true;
    /* Lines of other groups are skipped. */
    if (at[COLUMN_GROUP] != NULL && strcmp(at[COLUMN_GROUP], r->group) != 0) return true;
    reset_plan_set(p, at[COLUMN_TOPIC], (int32_t)partition, offset);
    return true;
}

static bool parse_line(struct reset_plan *p, struct csv_parser *r, char *line)
{
    char *fields[FIELDS_MAX];
    line = trim(line);
    if (line[0] == '#' || strncasecmp(line, "sep=", 4) == 0) return true;
    int count = split(line, fields);
    if (count < 0) return syntax_error(r);
    if (count == 0) return true;
    if (!r->has_rows && !r->has_header && parse_header(r, fields, count)) return true;
    return parse_row(p, r, fields, count);
}

bool reset_plan_parse(struct reset_plan *p, struct lines *text, const char *name, const char *group)
{
    struct csv_parser r = {.name = name, .group = group};
    char *line = NULL;
    size_t size = 0;
    while (lines_next(text, true, &line, &size)) {
        r.number++;
        if (strlen(line) != size) return syntax_error(&r);
        if (!parse_line(p, &r, line)) return false;
    }
    if (text->is_utf16) usage_error("%s: " LINES_UTF16, name);
    return !text->is_utf16;
}

/* ---- The plan ---- */

void reset_plan_set(struct reset_plan *p, const char *topic, int32_t partition, int64_t offset)
{
    char *key = format_text("%d %s", partition, topic);
    struct reset_row *row = NULL;
    HASH_FIND_STR(p->rows, key, row);
    if (row == NULL) {
        row = get_memory(sizeof *row + strlen(key) + 1);
        memcpy(row->key, key, strlen(key) + 1);
        row->topic = strchr(row->key, ' ') + 1;
        row->partition = partition;
        HASH_ADD_STR(p->rows, key, row);
    }
    row->offset = offset;
    free(key);
}

void reset_plan_close(struct reset_plan *p)
{
    struct reset_row *row, *next;
    HASH_ITER(hh, p->rows, row, next)
    {
        HASH_DEL(p->rows, row);
        free(row);
    }
}
