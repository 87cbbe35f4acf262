/* The lists of subjects, versions, schemas and contexts. */
#include "common/base/grow.h"
#include "schemas/registry/parsing.h"
#include "schemas/registry/routes.h"

#define SCHEMAS_PAGE_MAX 1000

/* The parameter subjectPrefix. Without its second colon, it is the beginning of a context. */
struct prefix {
    struct name_parts parts;
    bool is_of_context;
};

static struct prefix read_prefix(struct call *c, const char *fallback)
{
    struct slice text = call_parameter(c, "subjectPrefix");
    if (text.data == NULL) text = slice_of_text(c->has_prefix ? "" : fallback);

    struct prefix prefix = {name_split(text), false};
    if (prefix.parts.subject.size == text.size) prefix.parts.context = c->context;
    prefix.is_of_context = text.size == prefix.parts.context.size + 1 && text.data[0] == ':' &&
                           prefix.parts.subject.size == 0;
    return prefix;
}

static bool has_prefix(const struct subject *s, const struct prefix *prefix)
{
    struct name_parts parts = name_split(s->name);
    if (prefix->is_of_context) return words_begin(parts.context, prefix->parts.context);

    return words_begin(parts.subject, prefix->parts.subject) &&
           (slice_equal(parts.context, prefix->parts.context) ||
            words_are(prefix->parts.context, ANY_CONTEXT));
}

void route_list_subjects(struct call *c)
{
    struct page page;
    if (!page_open(c, &page, INT32_MAX)) return;

    uint32_t count;
    struct subject *const *all = state_sorted_subjects(c->r, &count);
    struct prefix prefix = read_prefix(c, ":" ANY_CONTEXT ":");
    bool only_deleted = call_flag(c, "deletedOnly"), with_deleted = call_flag(c, "deleted");
    c->asks_once = true;
    for (uint32_t i = 0; i < count && page.room > 0; i++) {
        const struct subject *s = all[i];
        bool is_wanted = s->live_count > 0 ? !only_deleted : only_deleted || with_deleted;
        if (is_wanted && s->version_count > 0 && has_prefix(s, &prefix) &&
            call_may(c, s->name, REGISTRY_READ) && page_takes(c, &page))
            json_tree_write_string(c->out, s->name);
    }
    write_u8(c->out, ']');
}

void route_list_versions(struct call *c)
{
    struct page page;
    if (!call_require(c, c->subject, REGISTRY_READ) || !page_open(c, &page, INT32_MAX)) return;

    bool only_deleted = call_flag(c, "deletedOnly"), negates = call_flag(c, "deletedAsNegative");
    bool with_deleted = only_deleted || call_flag(c, "deleted");
    const struct subject *s = call_find_subject(c, with_deleted);
    if (s == NULL) return;

    for (uint32_t i = 0; i < s->version_count; i++) {
        const struct version *v = s->versions[i];
        if ((negates || (v->is_deleted ? with_deleted : !only_deleted)) && page_takes(c, &page))
            write_format(c->out, "%d", negates && v->is_deleted ? -v->number : v->number);
    }
    write_u8(c->out, ']');
}

void route_list_contexts(struct call *c)
{
    struct page page;
    if (!page_open(c, &page, INT32_MAX)) return;

    /* A context is shown to an administrator, and to whoever may read a subject in it. */
    c->asks_once = true;
    bool sees_all = c->r->context_count == 1 || call_may(c, (struct slice){0}, REGISTRY_ADMINISTER);
    uint32_t count = 0, next = 0;
    struct subject *const *all = sees_all ? NULL : state_sorted_subjects(c->r, &count);
    struct slice *seen = region_take(c->region, count, sizeof *seen);
    for (uint32_t i = 0; i < count; i++) {
        struct slice context = name_split(all[i]->name).context;
        if (all[i]->version_count > 0 && !words_are(context, DEFAULT_CONTEXT) &&
            (next == 0 || !slice_equal(seen[next - 1], context)) &&
            call_may(c, all[i]->name, REGISTRY_READ))
            seen[next++] = context;
    }
    qsort(seen, next, sizeof *seen, words_compare);

    for (uint32_t i = 0; i < c->r->context_count; i++) {
        const struct context *context = c->r->contexts[i];
        bool is_shown =
            sees_all ? context->has_record || context->version_count > 0
                     : bsearch(&context->name, seen, next, sizeof *seen, words_compare) != NULL;
        if ((is_shown || words_are(context->name, DEFAULT_CONTEXT)) &&
            words_begin(context->name, call_parameter(c, "contextPrefix")) && page_takes(c, &page))
            json_tree_write_string(c->out, context->name);
    }
    write_u8(c->out, ']');
}

/* ---- /schemas. ---- */

struct alias {
    struct slice target;
    struct slice name;
};

struct listing {
    struct page page;
    bool with_deleted;
    bool only_latest;
    struct slice rule_type;
    struct alias *aliases; /* By target. */
    uint32_t alias_count;
};

static int compare_aliases(const void *a, const void *b)
{
    const struct alias *x = a, *y = b;
    int order = slice_compare(x->target, y->target);
    return order != 0 ? order : slice_compare(x->name, y->name);
}

static void find_aliases(struct call *c, const struct prefix *prefix, struct listing *l)
{
    for (const struct subject *s = c->r->aliases; s != NULL; s = s->next) {
        if (!has_prefix(s, prefix)) continue;
        struct slice target =
            name_within(c->region, name_split(s->name).context, s->settings->values[SET_ALIAS]);
        (void)call_may(c, target, REGISTRY_READ); /* In the same round. */
        if (!call_may(c, s->name, REGISTRY_READ)) continue;
        l->aliases = grow_for_one(l->aliases, l->alias_count, sizeof *l->aliases);
        l->aliases[l->alias_count++] = (struct alias){target, s->name};
    }
    if (l->aliases != NULL) qsort(l->aliases, l->alias_count, sizeof *l->aliases, compare_aliases);
}

static void list_schemas_of(struct call *c, struct listing *l, const struct subject *s,
                            uint32_t first_alias, uint32_t end_alias)
{
    uint32_t end = s->version_count;
    while (!l->with_deleted && s->versions[end - 1]->is_deleted) end--;
    for (uint32_t i = l->only_latest ? end - 1 : 0; i < end && l->page.room > 0; i++) {
        const struct version *v = s->versions[i];
        const struct content *content = &v->schema->content;
        if (v->is_deleted && !l->with_deleted) continue;
        if (l->rule_type.size > 0 && !rule_set_has_type(content->rule_set, l->rule_type)) continue;
        if (!page_takes(c, &l->page)) continue;

        write_u8(c->out, '{');
        parsing_write_version(v, content, c->out);
        parsing_write_state(v, c->out);
        if (first_alias < end_alias) member_write_json(c->out, "aliases", slice_of_text("["));
        for (uint32_t k = first_alias; k < end_alias; k++) {
            member_separate(c->out);
            json_tree_write_string(c->out, l->aliases[k].name);
        }
        write_text(c->out, first_alias < end_alias ? "]}" : "}");
    }
}

/* No subject has an association, so a filter on them finds all or nothing. */
static bool wants_associations(const struct call *c)
{
    for (uint32_t i = 0; i < c->parameter_count; i++) {
        const struct parameter *p = &c->parameters[i];
        if (words_are(p->name, "lifecycle") && words_are(p->value, "NONE")) return false;
    }
    return call_parameter(c, "lifecycle").data || call_parameter(c, "resourceType").data ||
           call_parameter(c, "associationType").data;
}

void route_list_schemas(struct call *c)
{
    struct listing l = {.with_deleted = call_flag(c, "deleted"),
                        .only_latest = call_flag(c, "latestOnly"),
                        .rule_type = call_parameter(c, "ruleType")};
    if (!page_open(c, &l.page, SCHEMAS_PAGE_MAX)) return;

    uint32_t count = 0, next_alias = 0;
    struct subject *const *all = wants_associations(c) ? NULL : state_sorted_subjects(c->r, &count);
    struct prefix prefix = read_prefix(c, "");
    c->asks_once = true;
    if (call_flag(c, "aliases")) find_aliases(c, &prefix, &l);
    for (uint32_t i = 0; i < count && l.page.room > 0; i++) {
        const struct subject *s = all[i];
        while (next_alias < l.alias_count &&
               slice_compare(l.aliases[next_alias].target, s->name) < 0)
            next_alias++;
        uint32_t first_alias = next_alias;
        while (next_alias < l.alias_count && slice_equal(l.aliases[next_alias].target, s->name))
            next_alias++;

        if ((l.with_deleted ? s->version_count : s->live_count) > 0 &&
            (first_alias < next_alias || has_prefix(s, &prefix)) &&
            call_may(c, s->name, REGISTRY_READ))
            list_schemas_of(c, &l, s, first_alias, next_alias);
    }
    write_u8(c->out, ']');
    free(l.aliases);
}
