#include "schemas/registry/content.h"

#include "common/crypto/crypto.h"
#include "schemas/base/framing.h"

static bool read_references(struct region *region, const struct json_node *list,
                            struct content *out)
{
    if (list == NULL) return true;
    if (list->kind != JSON_KIND_ARRAY) return false;

    out->references = region_take(region, list->count, sizeof *out->references);
    out->reference_count = list->count;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct json_node *item = &list->items[i];
        struct reference *to = &out->references[i];
        if (item->kind != JSON_KIND_OBJECT || !member_text(member_of(item, "name"), &to->name) ||
            !member_text(member_of(item, "subject"), &to->subject) ||
            !member_i32(member_of(item, "version"), &to->version))
            return false;
    }
    return true;
}

const char *content_read(struct region *region, const struct json_node *object, struct content *out)
{
    *out = (struct content){.type = slice_of_text("AVRO")};
    if (!member_text(member_of(object, "schemaType"), &out->type)) return "schemaType";
    if (!member_text(member_of(object, "schema"), &out->text)) return "schema";
    if (!read_references(region, member_of(object, "references"), out)) return "references";
    if (!annotation_read(region, ANNOTATION_METADATA, member_of(object, "metadata"),
                         &out->metadata))
        return "metadata";
    if (!annotation_read(region, ANNOTATION_RULE_SET, member_of(object, "ruleSet"), &out->rule_set))
        return "ruleSet";
    return NULL;
}

struct uuid content_digest(struct slice text)
{
    struct uuid result;
    uint8_t hash[CRYPTO_HASH_MAX];
    crypto_digest(CRYPTO_SHA_256, text, hash);
    memcpy(result.bytes, hash, sizeof result.bytes);
    return result;
}

void content_hash_apart(struct content *c)
{
    struct writer all = writer_with(SIZE_MAX / 2);
    json_tree_write_string(&all, c->type);
    json_tree_write_string(&all, c->text);
    content_write_additions(c, &all);
    c->guid = content_digest(writer_slice(&all));
    c->is_guid_stored = true;
    writer_close(&all);
}

void content_hash(struct region *region, struct content *c)
{
    _Static_assert(sizeof c->guid.bytes == CRYPTO_MD5_BYTES, "the hash is the GUID");
    bool is_plain = c->reference_count == 0 && c->metadata.data == NULL && c->rule_set.data == NULL;
    struct writer all = writer_with(SIZE_MAX / 2);
    if (!is_plain) write_slice(&all, c->text);
    for (uint32_t i = 0; i < c->reference_count; i++) {
        write_slice(&all, c->references[i].name);
        write_slice(&all, c->references[i].subject);
        write_i32(&all, c->references[i].version);
    }
    annotation_write_hashed(region, ANNOTATION_METADATA, c->metadata, &all);
    annotation_write_hashed(region, ANNOTATION_RULE_SET, c->rule_set, &all);

    c->is_guid_stored = false;
    if (!crypto_md5(is_plain ? c->text : writer_slice(&all), c->guid.bytes)) content_hash_apart(c);
    writer_close(&all);
}

bool content_references_equal(const struct content *a, const struct content *b)
{
    if (a->reference_count != b->reference_count) return false;

    for (uint32_t i = 0; i < a->reference_count; i++) {
        const struct reference *x = &a->references[i], *y = &b->references[i];
        if (x->version != y->version || slice_compare(x->name, y->name) != 0 ||
            slice_compare(x->subject, y->subject) != 0)
            return false;
    }
    return true;
}

bool content_equal(const struct content *a, const struct content *b)
{
    return slice_equal(a->type, b->type) && slice_equal(a->text, b->text) &&
           content_references_equal(a, b) && slice_equal(a->metadata, b->metadata) &&
           slice_equal(a->rule_set, b->rule_set);
}

void content_write_additions(const struct content *c, struct writer *out)
{
    if (c->reference_count > 0) member_write_json(out, "references", slice_of_text("["));
    for (uint32_t i = 0; i < c->reference_count; i++) {
        member_separate(out);
        write_text(out, "{\"name\":");
        json_tree_write_string(out, c->references[i].name);
        member_begin(out, "subject");
        json_tree_write_string(out, c->references[i].subject);
        member_write_number(out, "version", c->references[i].version);
        write_u8(out, '}');
    }
    if (c->reference_count > 0) write_u8(out, ']');
    member_write_json(out, "metadata", c->metadata);
    member_write_json(out, "ruleSet", c->rule_set);
}

void content_write_guid(const struct content *c, struct writer *out)
{
    char guid[GUID_TEXT_SIZE];
    guid_to_text(c->guid, guid);
    member_write_text(out, "guid", slice_of_text(guid));
}
