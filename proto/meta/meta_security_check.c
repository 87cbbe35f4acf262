/* Validates the records of ACLs, credentials, tokens and quotas. */
#include <math.h>
#include <string.h>

#include "common/base/check.h"
#include "proto/meta/meta_internal.h"

static bool is_text(struct slice s, size_t min, size_t max)
{
    if (s.size < min || s.size > max) return false;
    return s.size == 0 || memchr(s.data, 0, s.size) == NULL;
}

static bool is_principal(struct slice s)
{
    return is_text(s, 1, META_PRINCIPAL_MAX) && memchr(s.data, ':', s.size) != NULL;
}

/* ---- A record by itself. ---- */

const char *meta_acl_fault(const struct meta_acl_binding *b)
{
    if (b->type < ACL_RESOURCE_TOPIC || b->type > ACL_RESOURCE_USER)
        return "an ACL has an invalid resource type";
    if (b->pattern != ACL_PATTERN_LITERAL && b->pattern != ACL_PATTERN_PREFIXED)
        return "an ACL has an invalid pattern type";
    if (b->operation < META_ACL_OPERATION_ALL || b->operation > META_ACL_OPERATION_LAST)
        return "an ACL has an invalid operation";
    if (b->permission != ACL_PERMISSION_DENY && b->permission != ACL_PERMISSION_ALLOW)
        return "an ACL has an invalid permission type";
    if (!is_text(b->name, 1, META_ACL_NAME_MAX)) return "an ACL has an invalid resource name";
    if (!is_principal(b->principal)) return "an ACL has an invalid principal";
    return is_text(b->host, 1, META_ACL_HOST_MAX) ? NULL : "an ACL has an invalid host";
}

static const char *user_fault(struct slice user, int8_t mechanism)
{
    if (!is_text(user, 1, META_USER_MAX)) return "a credential has an invalid user name";
    if (mechanism != META_SCRAM_SHA_256 && mechanism != META_SCRAM_SHA_512)
        return "a credential has an unknown mechanism";
    return NULL;
}

static const char *scram_fault(const struct meta_scram *c)
{
    if (c->iterations < 1) return "a credential has no iterations";
    if (c->salt.size == 0 || c->salt.size > META_SCRAM_SALT_MAX)
        return "a credential has a salt of an invalid size";

    size_t key_size = c->mechanism == META_SCRAM_SHA_256 ? 32 : 64;
    if (c->stored_key.size != key_size || c->server_key.size != key_size)
        return "a credential has a key of an invalid size";
    return user_fault(c->user, c->mechanism);
}

static const char *token_id_fault(struct slice id)
{
    return is_text(id, 1, META_TOKEN_ID_MAX) ? NULL : "a token has an invalid id";
}

static const char *token_fault(const struct meta_token *t)
{
    if (!is_principal(t->owner)) return "a token has an invalid owner";
    if (!is_principal(t->requester)) return "a token has an invalid requester";
    if (t->renewer_count > META_TOKEN_RENEWERS_MAX) return "a token has too many renewers";
    for (uint32_t i = 0; i < t->renewer_count; i++) {
        if (!is_principal(t->renewers[i])) return "a token has an invalid renewer";
    }
    if (t->expiry_ms > t->max_ms) return "a token expires after its maximum lifetime";
    return token_id_fault(t->id);
}

static const char *quota_fault(const struct meta_quota_value *v, bool is_removal)
{
    bool is_ip = v->ip.data != NULL;
    if (is_ip == (v->user.data != NULL || v->client_id.data != NULL))
        return "a quota has an invalid combination of entity types";
    if (!is_text(v->user, 0, META_QUOTA_NAME_MAX) || !is_text(v->client_id, 0, META_QUOTA_NAME_MAX))
        return "a quota has an invalid entity name";

    char ip[META_IP_SIZE];
    if (v->ip.size > 0 && !(meta_ip_text(v->ip, ip) && slice_equal(v->ip, slice_of_text(ip))))
        return "a quota has an ip that is not in canonical form";
    if (v->key < 0 || v->key >= META_QUOTA_KEY_COUNT ||
        is_ip != (v->key == META_QUOTA_CONNECTION_CREATION_RATE))
        return "a quota has a key that its entity does not support";

    bool is_valid =
        is_removal ? fpclassify(v->value) == FP_ZERO : isfinite(v->value) && v->value > 0;
    return is_valid ? NULL : "a quota has an invalid value";
}

const char *meta_security_record_fault(const struct meta_record *r)
{
    switch ((int)r->kind) {
    case META_ACL: return meta_acl_fault(&r->acl);
    case META_ACL_REMOVED: return meta_acl_fault(&r->acl_removed);
    case META_SCRAM: return scram_fault(&r->scram);
    case META_SCRAM_REMOVED: return user_fault(r->scram_removed.user, r->scram_removed.mechanism);
    case META_TOKEN: return token_fault(&r->token);
    case META_TOKEN_REMOVED: return token_id_fault(r->token_removed.id);
    case META_QUOTA: return quota_fault(&r->quota, false);
    case META_QUOTA_REMOVED: return quota_fault(&r->quota_removed, true);
    default: UNREACHABLE();
    }
}

/* ---- A record against an image. ---- */

static bool has_quota_value(const struct meta_security *security, const struct meta_quota_value *v)
{
    struct meta_quota_entity entity = meta_quota_entity_of(v);
    const struct meta_quota *quota = meta_quota_find(security, &entity);
    return quota != NULL && quota->values[v->key] > 0;
}

const char *meta_security_conflict(const struct meta_security *security,
                                   const struct meta_record *r)
{
    switch ((int)r->kind) {
    case META_ACL:
        return meta_acl_find(security, &r->acl) == NULL ? NULL : "the ACL exists already";
    case META_ACL_REMOVED:
        return meta_acl_find(security, &r->acl_removed) != NULL ? NULL : "the ACL does not exist";
    case META_SCRAM_REMOVED:
        if (meta_scram_find(security, r->scram_removed.user, r->scram_removed.mechanism) != NULL)
            return NULL;
        return "the credential does not exist";
    case META_TOKEN_REMOVED:
        if (meta_token_find(security, r->token_removed.id) != NULL) return NULL;
        return "the token does not exist";
    case META_QUOTA_REMOVED:
        return has_quota_value(security, &r->quota_removed) ? NULL : "the quota does not exist";
    case META_SCRAM:
    case META_TOKEN:
    case META_QUOTA: return NULL;
    default: UNREACHABLE();
    }
}

/* ---- An image. ---- */

const char *meta_security_fault(const struct meta_image *image)
{
    const struct meta_security *security = &image->security;
    if (security->changed_index > image->index)
        return "security objects have changed after the image's index";

    uint32_t count = 0;
    for (const struct meta_acl_resource *x = security->resources; x != NULL; x = x->hh.next) {
        if (x->acls == NULL) return "a resource pattern has no ACL";
        for (const struct meta_acl *acl = x->acls; acl != NULL; acl = acl->next) count++;
    }
    if (count != security->acl_count || count != HASH_COUNT(security->acls))
        return "the count of ACLs is wrong";
    return NULL;
}
