/* parsing.h -- parses schemas with their references, and writes the responses that have one. */
#ifndef SCHEMAS_REGISTRY_PARSING_H
#define SCHEMAS_REGISTRY_PARSING_H

#include "schemas/registry/call.h"

/* For the limits of a request: about what is parsed, written and hashed in a second. */
#define PARSED_PER_SECOND_BYTES (16u * 1024 * 1024)

/* Sets the type, the text and the imports of `out`. Returns the fault, or an absent slice. */
struct slice parsing_gather(struct call *c, struct slice context, const struct content *content,
                            bool with_deleted, struct schema_source *out);

/* The result is valid until the next call. If it is NULL, `fault` has the message. */
const struct parsed_schema *parsing_stored(struct call *c, struct version *v, struct slice *fault);
struct slice parsing_fault(struct call *c, const struct content *content, struct slice details);

/* The result is absent if the text is too large. */
struct slice parsing_write(struct region *region, const struct parsed_schema *parsed,
                           enum schema_form form);

void parsing_fingerprint(const struct parsed_schema *parsed, const struct content *content,
                         struct fingerprint *out);
const struct fingerprint *parsing_fingerprint_of(struct call *c, struct version *v);

/* Copies a version's content, as the parameters `format` and `referenceFormat` want it. */
bool parsing_present(struct call *c, struct version *v, struct content *out);
bool parsing_wanted_form(const struct call *c, enum schema_form *out);

/* Append members to an open object: from "guid" to "schema", and "ts" and "deleted". */
void parsing_write_content(const struct content *content, struct writer *out);
void parsing_write_state(const struct version *v, struct writer *out);

/* Appends the members from "subject" to "schema". */
void parsing_write_version(const struct version *v, const struct content *content,
                           struct writer *out);

#endif
