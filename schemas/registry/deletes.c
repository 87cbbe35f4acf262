/* Soft and permanent deletes of versions and subjects, and the delete of a context. */
#include "schemas/registry/changes.h"
#include "schemas/registry/routes.h"

/* The settings and the mode go with the last version, unless they are those of a context. */
static void remove_settings(struct call *c, const struct subject *s)
{
    if (name_split(s->name).subject.size == 0) return;

    if (s->mode != MODE_UNSET) change_remove(c, KEY_MODE, s->name, 0);
    if (s->settings != NULL) change_remove(c, KEY_CONFIG, s->name, 0);
}

static bool check_version(struct call *c, const struct version *v, bool is_permanent)
{
    if (v->is_deleted && !is_permanent)
        return call_fail(c, API_VERSION_DELETED,
                         "Subject '%.*s' Version %d was soft deleted.Set permanent=true to delete "
                         "permanently",
                         WHOLE(c->subject), v->number);
    if (!call_check_writable(c)) return false;
    if (change_is_referenced(c, v, is_permanent, NULL)) return change_fail_referenced(c, v);

    return v->is_deleted || !is_permanent ||
           call_fail(c, API_VERSION_NOT_DELETED,
                     "Subject '%.*s' Version %d was not deleted first before being permanently "
                     "deleted",
                     WHOLE(c->subject), v->number);
}

void route_delete_version(struct call *c)
{
    int32_t number;
    if (!call_require(c, c->subject, REGISTRY_DELETE) || !call_version(c, c->argument, &number))
        return;

    bool is_permanent = call_flag(c, "permanent");
    const struct subject *s = call_find_subject(c, true);
    struct version *v = state_version(s, number, true);
    if (s != NULL && v == NULL) call_fail_no_version(c, number);
    if (v == NULL || !check_version(c, v, is_permanent)) return;

    if (is_permanent || v->id->is_contested) change_record_id(c, v->id);
    if (is_permanent) {
        change_remove(c, KEY_SCHEMA, s->name, v->number);
        if (s->version_count == 1) remove_settings(c, s);
    } else {
        change_put_version(c, v->number, v->id->number, &v->schema->content, true);
    }
    write_format(c->out, "%d", v->number);
    c->d->change = words_format(c->region, "delete version %d with ID %d%s", v->number,
                                v->id->number, is_permanent ? " permanently" : "");
}

static bool check_subject(struct call *c, const struct subject *s, bool is_permanent)
{
    if (s->live_count == 0 && !is_permanent)
        return call_fail(c, API_SUBJECT_DELETED,
                         "Subject '%.*s' was soft deleted.Set permanent=true to delete permanently",
                         WHOLE(c->subject));
    if (!call_check_writable(c)) return false;

    for (uint32_t i = 0; i < s->version_count; i++) {
        const struct version *v = s->versions[i];
        if (v->is_deleted && !is_permanent) continue;
        if (change_is_referenced(c, v, is_permanent, s)) return change_fail_referenced(c, v);
        if (is_permanent && !v->is_deleted)
            return call_fail(
                c, API_SUBJECT_NOT_DELETED,
                "Subject '%.*s' was not deleted first before being permanently deleted",
                WHOLE(c->subject));
    }
    return true;
}

void route_delete_subject(struct call *c)
{
    if (!call_require(c, c->subject, REGISTRY_DELETE)) return;

    bool is_permanent = call_flag(c, "permanent");
    const struct subject *s = call_find_subject(c, true);
    if (s == NULL || !check_subject(c, s, is_permanent)) return;

    if (is_permanent) {
        if (!change_remove_versions(c, s->versions, s->version_count)) return;
        remove_settings(c, s);
    } else {
        change_delete_subject_softly(c, s);
    }
    write_u8(c->out, '[');
    for (uint32_t i = 0; i < s->version_count; i++) {
        if (s->versions[i]->is_deleted != is_permanent) continue;
        member_separate(c->out);
        write_format(c->out, "%d", s->versions[i]->number);
    }
    write_u8(c->out, ']');
    c->d->change =
        words_format(c->region, "delete the subject%s", is_permanent ? " permanently" : "");
}

void route_delete_context(struct call *c)
{
    if (!call_require(c, (struct slice){0}, REGISTRY_ADMINISTER) ||
        !call_set_context(c, c->argument))
        return;

    c->subject = name_join(c->region, c->context, (struct slice){0});
    const struct context *context = state_context(c->r, c->context);
    if (context != NULL && context->version_count > 0) {
        call_fail(c, API_CONTEXT_NOT_EMPTY, "The specified context '%.*s' is not empty.",
                  WHOLE(c->subject));
        return;
    }
    if (context != NULL && context->has_record) change_remove(c, KEY_CONTEXT, c->subject, 0);
    c->d->status = 204;
    c->d->change = slice_of_text("delete the context");
}
