#include "cli/schemas/reserving.h"

#include "cli/schemas/queries.h"

char *reserving_subject(const char *name)
{
    return format_text("%.*s" RESERVING_SUBJECT, (int)subject_context_size(name), name);
}

bool reserving_import(struct schemas_client *c, const char *subject, int id)
{
    if (!schemas_set_mode(c, subject, "IMPORT")) return false;

    json_t *body = json_pack("{s:i, s:i, s:s}", "id", id, "version", 1, "schema",
                             "{\"type\":\"record\",\"name\":\"JackdawReservedId\",\"fields\":[]}");
    json_t *response = schemas_call(c, "POST", body, "/subjects/%s/versions", subject);
    json_decref(body);
    return schemas_discard(response);
}

bool reserving_remove(struct schemas_client *c, const char *subject)
{
    bool is_removed = schemas_delete(c, subject, 0, true) || c->status == 404;
    return is_removed && schemas_set_mode(c, subject, NULL);
}
