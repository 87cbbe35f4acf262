/* reserving.h -- raises the highest ID of a context. The REST API can do that only with a schema
 * that has the ID, so a subject holds one for a moment. No other schema can then get that ID. */
#ifndef CLI_SCHEMAS_RESERVING_H
#define CLI_SCHEMAS_RESERVING_H

#include "cli/schemas/client.h"

#define RESERVING_SUBJECT "jackdaw-reserved-id"

/* Returns that subject in the context of `name`. The caller frees it. */
char *reserving_subject(const char *name);

/* False: the client has the failure. Remove the subject also if the import has failed. */
bool reserving_import(struct schemas_client *c, const char *subject, int id);
bool reserving_remove(struct schemas_client *c, const char *subject);

#endif
