/* Gives the types their full names, and finds what each name in a file means. As in Confluent's
 * registry, a file sees the types of all references and built-in files, imported or not. */
#include <stdlib.h>

#include "common/base/check.h"
#include "schemas/protobuf/steps.h"

#define LOOKUPS_MAX 2000000

struct linker {
    struct protobuf_schema *s;
    bool is_new;
    uint32_t lookups;
    char *why;
};

static const struct element *find_own(const struct protobuf_schema *s, enum symbol_space space,
                                      struct slice name)
{
    const struct entry *at = s->symbols.at;
    uint32_t low = 0;
    for (uint32_t high = s->symbols.count; low < high;) {
        uint32_t middle = (low + high) / 2;
        if (at[middle].number < space ||
            (at[middle].number == space && slice_compare(at[middle].name, name) <= 0))
            low = middle + 1;
        else
            high = middle;
    }
    bool is_found = low > 0 && at[low - 1].number == space && slice_equal(at[low - 1].name, name);
    return is_found ? at[low - 1].item : NULL;
}

const struct element *protobuf_find(const struct protobuf_schema *s, enum symbol_space space,
                                    struct slice full_name)
{
    const struct element *e = find_own(s, space, full_name);
    return e == NULL && s->built_in != NULL ? find_own(s->built_in, space, full_name) : e;
}

/* The library knows these types by their names, and relies on their fields. */
const struct element *protobuf_find_payload_type(const struct protobuf_schema *s,
                                                 struct slice full_name)
{
    const struct element *e = NULL;
    if (s->built_in != NULL && slice_begins(full_name, "google.protobuf."))
        e = find_own(s->built_in, SYMBOL_TYPE, full_name);
    return e != NULL ? e : protobuf_find(s, SYMBOL_TYPE, full_name);
}

static struct slice join(struct slice scope, char separator, struct slice name,
                         uint8_t to[2 * PROTOBUF_NAME_MAX_BYTES + 1])
{
    CHECK(scope.size <= PROTOBUF_NAME_MAX_BYTES);
    CHECK(name.size <= PROTOBUF_NAME_MAX_BYTES);
    if (scope.size == 0) return name;

    memcpy(to, scope.data, scope.size);
    to[scope.size] = (uint8_t)separator;
    memcpy(to + scope.size + 1, name.data, name.size);
    return slice_of(to, scope.size + 1 + name.size);
}

/* Tries the name in the scope, and then in each scope around it. */
static const struct element *resolve(struct linker *l, enum symbol_space space, struct slice scope,
                                     struct slice name)
{
    if (slice_begins(name, "."))
        return protobuf_find(l->s, space, slice_of(name.data + 1, name.size - 1));

    uint8_t buffer[2 * PROTOBUF_NAME_MAX_BYTES + 1];
    while (++l->lookups <= LOOKUPS_MAX) {
        const struct element *e = protobuf_find(l->s, space, join(scope, '.', name, buffer));
        if (e != NULL || scope.size == 0) return e;

        const uint8_t *dot = memrchr(scope.data, '.', scope.size);
        scope.size = dot == NULL ? 0 : (size_t)(dot - scope.data);
    }
    return NULL;
}

static bool has_fields(const struct element *e)
{
    return e->kind == ELEMENT_MESSAGE || e->kind == ELEMENT_GROUP || e->is_map_entry;
}

static void index_fields(struct protobuf_schema *s, struct element *e)
{
    struct entries list = {0};
    for (struct element *c = e->children; c != NULL; c = c->next) {
        if (element_is_field(c)) entries_add(&list, c, c->number, (struct slice){0});
        if (c->kind != ELEMENT_ONEOF || c->children == NULL) continue;

        c->index = e->oneof_count++;
        EACH_CHILD (f, c) entries_add(&list, f, f->number, (struct slice){0});
    }
    entries_sort(&list);
    e->fields = region_take(&s->region, list.count, sizeof *e->fields);
    for (uint32_t i = 0; i < list.count; i++) {
        i = entries_run_end(&list, i) - 1;
        e->fields[e->field_count++] = list.at[i].item;
    }
    free(list.at);
    for (struct element *c = e->children; c != NULL; c = c->next) {
        if (c->label != LABEL_REQUIRED || element_field(e, c->number) != c) continue;

        c->required_bit = e->required + 1;
        e->required |= c->required_bit;
    }
    if (e->kind != ELEMENT_MESSAGE) return;

    const struct element **f = e->fields;
    e->index = s->message_count++;
    e->is_map_entry = slice_is(element_option(e, "map_entry"), "true") && e->field_count == 2 &&
                      e->oneof_count == 0 && f[0]->number == 1 && f[1]->number == 2 &&
                      field_type_is_key(f[0]->scalar) && f[1]->kind == ELEMENT_FIELD &&
                      !element_is_repeated(f[0]) && !element_is_repeated(f[1]);
}

static int add_symbol(struct linker *l, struct element *e, enum symbol_space space,
                      struct slice scope)
{
    /* A map or group is a type only in payloads. No text can name "Message#7". */
    bool is_unnamed = space == SYMBOL_TYPE && element_is_field(e);
    char number[16];
    (void)snprintf(number, sizeof number, "%d", e->number);
    uint8_t buffer[2 * PROTOBUF_NAME_MAX_BYTES + 1];
    struct slice name = is_unnamed ? join(scope, '#', slice_of_text(number), buffer)
                                   : join(scope, '.', e->name, buffer);
    if (name.size > PROTOBUF_NAME_MAX_BYTES)
        return REFUSE(l->why, ERR_LIMIT, "the full name of %.*s exceeds %d bytes",
                      SLICE_TEXT(e->name), PROTOBUF_NAME_MAX_BYTES);
    if (l->s->region.size_bytes > PROTOBUF_MEMORY_MAX_BYTES)
        return REFUSE(l->why, ERR_LIMIT, "the schema and its references have too many types");

    e->full_name = region_copy(&l->s->region, name);
    entries_add(&l->s->symbols, e, space, e->full_name);
    return 0;
}

static int declare(struct linker *l, struct element *parent, struct slice scope)
{
    int rc = 0;
    uint32_t width = 0;
    for (struct element *e = parent->children; rc == 0 && e != NULL; e = e->next, width++) {
        if (parent->kind == ELEMENT_EXTEND)
            rc = add_symbol(l, e, SYMBOL_EXTENSION, scope);
        else if (has_fields(e) || e->kind == ELEMENT_ENUM)
            rc = add_symbol(l, e, SYMBOL_TYPE, scope);
        if (rc == 0 && has_fields(e)) index_fields(l->s, e);
        if (rc == 0) rc = declare(l, e, e->full_name.data != NULL ? e->full_name : scope);
    }
    if (parent->kind != ELEMENT_ENUM) width = parent->field_count;
    if (width > l->s->width_max) l->s->width_max = width;
    return rc;
}

static void link_options(struct linker *l, struct option_value *first, struct slice scope)
{
    for (struct option_value *o = first; o != NULL; o = o->next) {
        struct slice name = option_bare_name(o);
        if (name.size != o->name.size) o->extension = resolve(l, SYMBOL_EXTENSION, scope, name);
        link_options(l, o->items, scope);
    }
}

static void set_encoding(const struct protobuf_schema *s, struct element *f)
{
    f->encoding = f->scalar;
    if (has_fields(f)) {
        f->target = f->payload_type = f;
        f->encoding = f->kind == ELEMENT_GROUP ? FIELD_GROUP : FIELD_MESSAGE;
    } else if (f->target != NULL) {
        f->payload_type = protobuf_find_payload_type(s, f->target->full_name);
        f->encoding = f->payload_type->kind == ELEMENT_ENUM ? FIELD_ENUM : FIELD_MESSAGE;
    }
    struct slice packed = element_option(f, "packed");
    f->is_packed = packed.data == NULL ? f->is_proto3 : slice_is(packed, "true");
    f->has_presence =
        f->label != LABEL_NONE || f->parent->kind == ELEMENT_ONEOF || f->parent->is_map_entry;
}

/* Confluent's registry accepts an unknown type as a map's value, and in an empty `extend`. */
static bool needs_type(const struct element *e)
{
    if (e->kind == ELEMENT_EXTEND) return e->children != NULL;
    return e->parent->kind != ELEMENT_FIELD;
}

static int link_children(struct linker *l, struct element *parent, struct slice scope)
{
    bool is_own = parent->file == l->s->file;
    int rc = 0;
    if (is_own) link_options(l, parent->options, scope);
    for (struct element *e = parent->children; rc == 0 && e != NULL; e = e->next) {
        bool is_named = e->type.data != NULL && e->scalar == FIELD_UNKNOWN;
        if (is_named) e->target = resolve(l, SYMBOL_TYPE, scope, e->type);
        if (l->lookups > LOOKUPS_MAX)
            return REFUSE(l->why, ERR_LIMIT, "the schema has too many names in deep scopes");
        if (is_named && e->target == NULL && is_own && l->is_new && needs_type(e))
            return REFUSE(l->why, ERR_INVALID, "Could not resolve type: %.*s", SLICE_TEXT(e->type));

        if (element_is_field(e)) set_encoding(l->s, e);
        bool is_scope = e->kind == ELEMENT_MESSAGE || e->kind == ELEMENT_ENUM;
        rc = link_children(l, e, is_scope ? e->full_name : scope);
    }
    return rc;
}

/* Confluent's registry checks only the outermost names. */
static int check_distinct(const struct element *file, char *why)
{
    struct entries list = {0};
    EACH_CHILD (e, file) {
        if (e->kind == ELEMENT_MESSAGE || e->kind == ELEMENT_ENUM || e->kind == ELEMENT_SERVICE)
            entries_add(&list, e, e->kind == ELEMENT_SERVICE, e->name);
    }
    entries_sort(&list);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < list.count; i++) {
        if (entries_run_end(&list, i) > i + 1)
            rc = REFUSE(why, ERR_INVALID, "%.*s is already defined", SLICE_TEXT(list.at[i].name));
    }
    free(list.at);
    return rc;
}

int protobuf_link(struct protobuf_schema *s, struct element *files, bool is_new, char *why)
{
    CHECK(s->symbols.count == 0);

    struct linker l = {.s = s, .is_new = is_new, .why = why};
    int rc = is_new ? check_distinct(s->file, why) : 0;
    if (s->built_in != NULL) s->message_count = s->built_in->message_count;
    for (struct element *f = files; rc == 0 && f != NULL; f = f->next) {
        if (f != s->file) entries_add(&s->symbols, f, SYMBOL_FILE, f->name);
        rc = declare(&l, f, f->full_name);
    }
    entries_sort(&s->symbols);
    for (struct element *f = files; rc == 0 && f != NULL; f = f->next)
        rc = link_children(&l, f, f->full_name);
    return rc;
}
