/* content.h -- what an ID or a GUID stands for: a text with its references, metadata and rules. */
#ifndef SCHEMAS_REGISTRY_CONTENT_H
#define SCHEMAS_REGISTRY_CONTENT_H

#include "schemas/registry/annotations.h"

#define LATEST_VERSION (-1)

struct reference {
    struct slice name;
    struct slice subject; /* As the client wrote it. Without a prefix: in the referrer's context. */
    int32_t version;
};

struct content {
    struct slice type; /* The log may also have the types of another registry's plugins. */
    struct slice text;
    struct reference *references;
    uint32_t reference_count;
    struct slice metadata;
    struct slice rule_set;
    struct uuid guid;
    bool is_guid_stored; /* It is not the MD5 hash of the rest, so the record has it. */
};

/* Reads all but the GUID from a request or a record. Returns NULL, or the name of a member that has
 * the wrong form. */
const char *content_read(struct region *region, const struct json_node *object,
                         struct content *out);

/* Sets the GUID. Where OpenSSL refuses MD5, it is that of content_hash_apart(): the GUIDs of other
 * registries are then not found, but none leads to a wrong schema. */
void content_hash(struct region *region, struct content *c);

/* Sets a GUID that no other schema has. MD5 has collisions, and Confluent's hash covers neither the
 * type nor the ends of the parts. */
void content_hash_apart(struct content *c);
struct uuid content_digest(struct slice text); /* The first half of SHA-256. */

bool content_equal(const struct content *a, const struct content *b);
bool content_references_equal(const struct content *a, const struct content *b);

/* Appends the members "references", "metadata" and "ruleSet", if it has them. */
void content_write_additions(const struct content *c, struct writer *out);
void content_write_guid(const struct content *c, struct writer *out);

#endif
