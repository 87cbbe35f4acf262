#include "cli/import/image.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "cli/import/keys.h"
#include "proto/meta/meta.h"

#define SHOWN_MAX_BYTES 100 /* Of a name in a message. */

struct image_builder {
    struct meta_image image;
    int rc;
    const char *why;
};

static void adopt(struct image_builder *m, const struct meta_record *r)
{
    if (m->rc == 0) m->rc = meta_import(&m->image, IMPORT_INDEX, r, &m->why);
}

static void add_feature(struct image_builder *m, const char *name, int32_t level)
{
    struct meta_record r = {.kind = META_FEATURE};
    r.feature.name = slice_of_text(name);
    r.feature.level = level;
    adopt(m, &r);
}

static void add_cluster(struct image_builder *m, const struct plan *p)
{
    struct meta_record r = {.kind = META_CLUSTER};
    r.cluster.cluster_id = slice_of_text(p->metadata_source->cluster_id);
    adopt(m, &r);
    for (size_t i = 0; i < META_FEATURE_COUNT; i++)
        add_feature(m, META_FEATURES[i].name, META_FEATURES[i].level_max);
    if (p->metadata.next_producer_id == 0) return;
    r = (struct meta_record){.kind = META_PRODUCER_IDS};
    r.producer_ids.next = p->metadata.next_producer_id;
    adopt(m, &r);
}

/* The partition has no leader and an empty ISR, as after a power failure of the whole cluster. Each
 * candidate reports its log end offset after its broker registers. */
static void add_partition(struct image_builder *m, const struct topic_plan *t,
                          struct partition_plan *x)
{
    const struct kafka_partition *k = x->kafka;
    struct meta_record r = {.kind = META_PARTITION};
    r.partition.topic_id = t->kafka->id;
    r.partition.partition = k->number;
    r.partition.leader = META_NOBODY;
    r.partition.leader_epoch = x->leader_epoch;
    r.partition.partition_epoch = k->partition_epoch;
    r.partition.replicas = k->replicas;
    r.partition.last_known_elr = x->candidates;
    /* Its first history here begins in this epoch. Kafka's elections may have been unclean. */
    if (k->partition_epoch > 0 && x->leader_epoch > 0) {
        r.partition.histories[0] = (struct log_history){.first_epoch = x->leader_epoch};
        r.partition.histories[1] =
            (struct log_history){.first_epoch = x->leader_epoch, .cause = HISTORY_UNKNOWN};
        r.partition.history_count = 2;
    }
    /* Kafka does not record when the others left its ISR, only that they have. */
    const struct replica_plan *leader = plan_leader(x);
    if (leader != NULL) {
        r.partition.isr_exits[0] = (struct isr_exit){leader->broker, k->leader_epoch};
        r.partition.isr_exit_count = 1;
    }
    r.partition.adding = k->adding;
    r.partition.removing = k->removing;
    adopt(m, &r);
}

static void add_topic(struct image_builder *m, const struct topic_plan *t)
{
    struct meta_record r = {.kind = META_TOPIC};
    r.topic.id = t->kafka->id;
    r.topic.name = slice_of_text(t->kafka->name);
    adopt(m, &r);
    for (uint32_t i = 0; i < t->partition_count; i++) add_partition(m, t, &t->partitions[i]);
}

static void add_setting(struct image_builder *m, const struct setting_plan *s)
{
    struct meta_record r = {.kind = META_CONFIG};
    r.config.type = s->kafka->type;
    r.config.name = slice_of_text(s->kafka->name);
    r.config.key = slice_of_text(s->kafka->key);
    r.config.value = slice_of_text(s->value);
    adopt(m, &r);
}

/* ---- ACLs, credentials, tokens and quotas ---- */

/* The record points into the object and `ip`. Returns NULL, or why there is no record. */
static const char *record_of(const struct kafka_object *o, char ip[META_IP_SIZE],
                             struct meta_record *r)
{
    *r = (struct meta_record){.kind = o->kind};
    if (o->kind == META_ACL) r->acl = o->acl;
    if (o->kind == META_SCRAM) r->scram = o->scram;
    if (o->kind == META_TOKEN) r->token = o->token;
    if (o->kind == META_QUOTA) r->quota = o->quota;
    if (o->kind != META_QUOTA || o->quota.ip.size == 0) return o->fault;

    if (!meta_ip_text(o->quota.ip, ip)) return "host names are not resolved";
    r->quota.ip = slice_of_text(ip);
    return o->fault;
}

/* Returns 0 if the entity has no such value. */
static double quota_in(const struct meta_image *image, const struct meta_quota_value *v)
{
    struct meta_quota_entity entity = {.names = {[META_QUOTA_USER] = v->user,
                                                 [META_QUOTA_CLIENT_ID] = v->client_id,
                                                 [META_QUOTA_IP] = v->ip}};
    const struct meta_quota *quota = meta_quota_find(&image->security, &entity);
    return quota != NULL && v->key < META_QUOTA_KEY_COUNT ? quota->values[v->key] : 0;
}

/* Returns NULL, or why the image cannot hold the object. Kafka can have the same ACL with several
 * ids, and the same address in several spellings; the lowest quota applies. */
static const char *add_object(struct meta_image *image, const struct kafka_object *o)
{
    char ip[META_IP_SIZE];
    struct meta_record r;
    const char *why = record_of(o, ip, &r);
    if (why != NULL) return why;
    if (o->kind == META_ACL && meta_acl_find(&image->security, &r.acl) != NULL) return NULL;

    double other = o->kind == META_QUOTA && r.quota.ip.size > 0 ? quota_in(image, &r.quota) : 0;
    if (other > 0 && other <= r.quota.value) return NULL;
    return meta_import(image, IMPORT_INDEX, &r, &why) == 0 ? NULL : why;
}

/* Appends a name that users have chosen. */
static void append_name(char **text, const char *label, struct slice name)
{
    bool is_long = name.size > SHOWN_MAX_BYTES;
    char *word = shell_word(slice_of(name.data, is_long ? SHOWN_MAX_BYTES : name.size));
    char *more = format_text("%s%s%s%s", *text, label, word, is_long ? "..." : "");
    free(word);
    free(*text);
    *text = more;
}

static char *describe_acl(const struct meta_acl_binding *b)
{
    static const char *const types[] = {
        [ACL_RESOURCE_TOPIC] = " on topic ",
        [ACL_RESOURCE_GROUP] = " on group ",
        [ACL_RESOURCE_CLUSTER] = " on cluster ",
        [ACL_RESOURCE_TRANSACTIONAL_ID] = " on transactional ID ",
        [ACL_RESOURCE_DELEGATION_TOKEN] = " on delegation token ",
        [ACL_RESOURCE_USER] = " on user ",
    };
    bool is_known = b->type >= ACL_RESOURCE_TOPIC && b->type <= ACL_RESOURCE_USER;
    char *text = format_text("%s%s ACL", b->pattern == ACL_PATTERN_PREFIXED ? "prefixed " : "",
                             b->permission == ACL_PERMISSION_ALLOW ? "ALLOW" : "DENY");
    append_name(&text, " for ", b->principal);
    append_name(&text, " from ", b->host);
    append_name(&text, is_known ? types[b->type] : " on ", b->name);
    return text;
}

/* The caller frees the text. It contains no secret. */
static char *describe(const struct kafka_object *o)
{
    if (o->kind == META_ACL) return describe_acl(&o->acl);

    char *text = copy_text("");
    if (o->kind == META_SCRAM) append_name(&text, "SCRAM credential of ", o->scram.user);
    if (o->kind == META_TOKEN) append_name(&text, "delegation token ", o->token.id);
    if (o->kind == META_TOKEN) append_name(&text, " of ", o->token.owner);
    if (o->kind != META_QUOTA) return text;

    const struct meta_quota_value *v = &o->quota;
    append_name(&text, "quota ", o->quota_key);
    if (v->user.data != NULL) append_name(&text, ", user ", v->user);
    if (v->client_id.data != NULL) append_name(&text, ", client-id ", v->client_id);
    if (v->ip.data != NULL) append_name(&text, ", ip ", v->ip);
    return text;
}

/* Without the files, Kafka's value is unknown. */
static bool may_allow_everyone(const struct plan *p)
{
    char *value = plan_option_value(p, KEY_ALLOW_EVERYONE);
    bool may_allow = value != NULL
                         ? strcasecmp(value, "false") != 0
                         : p->security.allows_everyone || p->options->properties.count == 0;
    free(value);
    return may_allow;
}

/* With allow.everyone.if.no.acl.found, a resource is open when its last ACL is gone. */
static bool acl_restricts(const struct plan *p, const struct meta_image *image,
                          const struct meta_acl_binding *b)
{
    if (b->permission != ACL_PERMISSION_ALLOW) return true;
    return may_allow_everyone(p) &&
           meta_acl_resource_find(&image->security, b->type, b->pattern, b->name) == NULL;
}

/* Kafka ignores a key that the entity does not have. An address without a quota has the default. */
static bool quota_restricts(const struct meta_image *image, const struct meta_quota_value *v)
{
    bool is_ip = v->ip.data != NULL;
    if (!is_ip && v->user.data == NULL && v->client_id.data == NULL) return false;
    if (v->key == META_QUOTA_KEY_COUNT) return false;
    if (is_ip != (v->key == META_QUOTA_CONNECTION_CREATION_RATE)) return false;
    if (!is_ip) return true;

    double fallback =
        quota_in(image, &(struct meta_quota_value){.ip = slice_of_text(""), .key = v->key});
    return !(fallback > 0 && fallback <= v->value);
}

static void skip_object(struct plan *p, const struct meta_image *image,
                        const struct kafka_object *o, const char *why)
{
    bool restricts = (o->kind == META_ACL && acl_restricts(p, image, &o->acl)) ||
                     (o->kind == META_QUOTA && quota_restricts(image, &o->quota));
    char *name = describe(o);
    if (!restricts)
        plan_add(&p->left_out, "%s: %s", name, why);
    else if (p->options->may_drop_restrictions)
        plan_add(&p->warnings, "%s is skipped: %s. Clients may do more than in Kafka", name, why);
    else
        plan_add(&p->errors,
                 "%s cannot be imported: %s. Without it, clients may do more than in Kafka; "
                 "replace it in Kafka, or use --drop-restrictions",
                 name, why);
    free(name);
}

static void count_objects(const struct meta_security *s, struct security_plan *out)
{
    out->acl_count = s->acl_count;
    out->token_count = HASH_COUNT(s->tokens);
    for (const struct meta_user *user = s->users; user != NULL; user = user->hh.next) {
        for (size_t i = 0; i < META_SCRAM_MECHANISM_COUNT; i++)
            out->credential_count += user->credentials[i] != NULL;
    }
    for (const struct meta_quota *quota = s->quotas; quota != NULL; quota = quota->hh.next) {
        for (size_t i = 0; i < META_QUOTA_KEY_COUNT; i++) out->quota_count += quota->values[i] > 0;
    }
}

void plan_security_objects(struct plan *p)
{
    struct image_builder m = {0};
    add_cluster(&m, p);
    uint32_t expired_count = 0;
    for (struct kafka_object *o = p->metadata.objects; o != NULL; o = o->hh.next) {
        if (o->kind == META_TOKEN && meta_token_is_expired(&o->token, p->time_ms))
            expired_count++;
        else
            o->is_imported = add_object(&m.image, o) == NULL;
    }
    /* Whether a skipped object restricts a client depends on all the others. */
    for (const struct kafka_object *o = p->metadata.objects; o != NULL; o = o->hh.next) {
        if (o->kind == META_TOKEN && meta_token_is_expired(&o->token, p->time_ms)) continue;
        const char *why = o->is_imported ? NULL : add_object(&m.image, o);
        if (why != NULL) skip_object(p, &m.image, o, why);
    }
    if (expired_count > 0) plan_add(&p->left_out, "expired delegation tokens: %u", expired_count);
    count_objects(&m.image.security, &p->security);
    meta_image_close(&m.image);
}

static void add_security(struct image_builder *m, const struct plan *p)
{
    const struct kafka_object *o;
    for (o = p->metadata.objects; o != NULL && m->rc == 0; o = o->hh.next) {
        m->why = o->is_imported ? add_object(&m->image, o) : NULL;
        if (m->why != NULL) m->rc = -ERR_INVALID;
    }
}

/* ---- The snapshot ---- */

int import_image(const struct plan *p, struct writer *out, char why[SOURCE_WHY_SIZE])
{
    struct image_builder m = {0};
    add_cluster(&m, p);
    for (uint32_t i = 0; i < p->topic_count; i++) {
        if (p->topics[i].left_out == NULL) add_topic(&m, &p->topics[i]);
    }
    for (uint32_t i = 0; i < p->setting_count; i++) add_setting(&m, &p->settings[i]);
    add_security(&m, p);
    m.image.index = IMPORT_INDEX;
    m.image.term = IMPORT_TERM;

    if (m.rc == 0) {
        struct meta_image again = {0};
        meta_snapshot_write(&m.image, out);
        m.rc = writer_ok(out) ? meta_snapshot_read(writer_slice(out), &again) : -ERR_LIMIT;
        m.why = err_text(m.rc);
        meta_image_close(&again);
    }
    if (m.rc != 0)
        (void)snprintf(why, SOURCE_WHY_SIZE, "cannot build the metadata snapshot: %s", m.why);
    meta_image_close(&m.image);
    return m.rc;
}
