/* annotations.h -- the metadata and the rule set of a schema. They are stored, and never run.
 *
 * Each is kept as the JSON that Confluent writes, so equal ones have equal text. An absent slice is
 * none, which differs from "{}".
 */
#ifndef SCHEMAS_REGISTRY_ANNOTATIONS_H
#define SCHEMAS_REGISTRY_ANNOTATIONS_H

#include "schemas/registry/names.h"

#define VERSION_PROPERTY "confluent:version"

enum annotation { ANNOTATION_METADATA, ANNOTATION_RULE_SET };

/* `node` may be NULL. Returns false if it has the wrong form. */
bool annotation_read(struct region *region, enum annotation kind, const struct json_node *node,
                     struct slice *out);

/* A tag, property or rule of `over` replaces the one with its name in `base`. */
struct slice annotation_merge(struct region *region, enum annotation kind, struct slice base,
                              struct slice over);

/* Appends what it adds to the input of a GUID. */
void annotation_write_hashed(struct region *region, enum annotation kind, struct slice text,
                             struct writer *out);

/* Returns an absent slice if there is no such property. */
struct slice metadata_property(struct region *region, struct slice metadata, struct slice name);
struct slice metadata_with_version(struct region *region, struct slice metadata, int32_t version);

/* Returns the first fault, or an absent slice. */
struct slice rule_set_fault(struct region *region, struct slice rule_set);
bool rule_set_has_type(struct slice rule_set, struct slice type);

#endif
