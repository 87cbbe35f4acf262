/* The admin client that keeps the mirror's user, and those of its settings that depend on the
 * features of the clusters. It sends a request whenever the committed metadata lack something. */
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/acl_operations.h"
#include "proto/mirror/settings.h"
#include "proto/msg/mirror/alter_mirror.h"
#include "proto/msg/security/alter_scram.h"
#include "proto/msg/security/create_acls.h"
#include "tests/sim/mirror/mirror_clients.h"
#include "tests/sim/mirror/operator.h"

#define PAUSE_MS 200
#define TIMEOUT_MS 1000
#define USER "mirror"
#define SETTINGS_MAX 8

/* No DENY concerns it, and it has no right to write. */
static const struct {
    int8_t type;
    const char *name;
    enum acl_operation operation;
} RIGHTS[] = {
    {ACL_RESOURCE_TOPIC, "*", ACL_READ},
    {ACL_RESOURCE_TOPIC, "*", ACL_DESCRIBE_CONFIGS},
    {ACL_RESOURCE_GROUP, "*", ACL_DESCRIBE},
    {ACL_RESOURCE_GROUP, "*", ACL_DESCRIBE_CONFIGS},
    {ACL_RESOURCE_TRANSACTIONAL_ID, "*", ACL_DESCRIBE},
    {ACL_RESOURCE_CLUSTER, ACL_CLUSTER_NAME, ACL_DESCRIBE},
    {ACL_RESOURCE_CLUSTER, ACL_CLUSTER_NAME, ACL_DESCRIBE_CONFIGS},
};
#define RIGHTS_COUNT (sizeof RIGHTS / sizeof RIGHTS[0])

struct mirror_admin {
    struct client c; /* First. */
    struct mirror_history *m;
    uint64_t next_ms;
    bool is_waiting;
    char rate[16];
    char bootstrap[256];
};

struct settings {
    int32_t count;
    struct mirror_setting_entry entries[SETTINGS_MAX];
    bool has_all; /* The mirror has them. */
};

static struct mirror_admin *admin_of(struct client *c)
{
    return (struct mirror_admin *)c;
}

static bool has_security(const struct oracles *of)
{
    return of->cluster->options.access_pause_ms > 0;
}

/* ---- The user with which the other cluster logs in here. ---- */

static struct meta_acl_binding acl_of(size_t right)
{
    return (struct meta_acl_binding){.type = RIGHTS[right].type,
                                     .pattern = ACL_PATTERN_LITERAL,
                                     .name = slice_of_text(RIGHTS[right].name),
                                     .principal = slice_of_text("User:" USER),
                                     .host = slice_of_text("*"),
                                     .operation = (int8_t)__builtin_ctz(RIGHTS[right].operation),
                                     .permission = ACL_PERMISSION_ALLOW};
}

static bool has_rights(const struct oracles *of)
{
    for (size_t i = 0; i < RIGHTS_COUNT; i++) {
        struct meta_acl_binding acl = acl_of(i);
        if (meta_acl_find(&of->committed_image.security, &acl) == NULL) return false;
    }
    return true;
}

static bool has_user(const struct oracles *of)
{
    if (!has_security(of)) return true;

    const struct meta_security *security = &of->committed_image.security;
    return has_rights(of) &&
           meta_scram_find(security, slice_of_text(USER), META_SCRAM_SHA_256) != NULL;
}

static bool send_rights(struct client *c)
{
    struct create_acls_request_creation acls[RIGHTS_COUNT];
    for (size_t i = 0; i < RIGHTS_COUNT; i++) {
        struct meta_acl_binding b = acl_of(i);
        acls[i] = (struct create_acls_request_creation){
            b.type, b.name, b.pattern, b.principal, b.host, b.operation, b.permission};
    }
    struct create_acls_request q = {.creations = {acls, RIGHTS_COUNT}};
    return client_send(c, client_any_broker(c), KAFKA_API_CREATE_ACLS, &q, NULL, true);
}

static bool send_password(struct mirror_admin *a)
{
    struct alter_scram_request_upsertion upsertion = {
        .name = slice_of_text(USER),
        .mechanism = META_SCRAM_SHA_256,
        .iterations = SCRAM_ITERATIONS_MIN,
        .salt = slice_of_text(ACCESS_SALT),
        .salted_password = slice_of(a->m->own->access.passwords[0].salted_password,
                                    scram_key_size(SASL_SCRAM_SHA_256))};
    struct alter_scram_request q = {.upsertions = {&upsertion, 1}};
    return client_send(&a->c, client_any_broker(&a->c), KAFKA_API_ALTER_USER_SCRAM_CREDENTIALS, &q,
                       NULL, true);
}

/* ---- The settings of this cluster's mirror. ---- */

static void add(struct settings *s, const struct meta_mirror *mirror, const char *key,
                const char *value)
{
    CHECK(s->count < SETTINGS_MAX);
    const char *has = mirror_setting(mirror_settings_of(mirror), key);
    s->has_all &= has != NULL && strcmp(has, value) == 0;
    s->entries[s->count++] =
        (struct mirror_setting_entry){slice_of_text(key), slice_of_text(value)};
}

static struct settings settings_of(const struct mirror_admin *a, const struct meta_mirror *mirror)
{
    struct settings s = {.has_all = true};
    add(&s, mirror, "mirror.rate.bytes", a->rate);
    if (a->c.cluster->options.share_group_count > 0)
        add(&s, mirror, "mirror.groups", "m.*,g.*,s.*");
    if (!has_security(a->m->source)) return s;

    if (has_security(a->m->own)) add(&s, mirror, "mirror.acls", "true");
    add(&s, mirror, "bootstrap.servers", a->bootstrap);
    add(&s, mirror, "security.protocol", "SASL_PLAINTEXT");
    add(&s, mirror, "sasl.mechanism", "SCRAM-SHA-256");
    add(&s, mirror, "sasl.username", USER);
    s.entries[s.count++] =
        (struct mirror_setting_entry){slice_of_text("sasl.password"), access_password(0)};
    return s;
}

/* Returns NULL unless the mirror runs. */
static const struct meta_mirror *mirror_of(const struct mirror_admin *a)
{
    const struct meta_mirror *mirror =
        meta_mirror_by_name(&a->m->own->committed_image, slice_of_text(OPERATOR_MIRROR));
    return mirror != NULL && !mirror->is_promoted ? mirror : NULL;
}

static bool send_settings(struct mirror_admin *a)
{
    struct settings s = settings_of(a, mirror_of(a));
    struct alter_mirror_request q = {.timeout_ms = TIMEOUT_MS,
                                     .action = MIRROR_ALTER,
                                     .name = slice_of_text(OPERATOR_MIRROR),
                                     .settings = {s.entries, s.count}};
    return client_send(&a->c, client_any_broker(&a->c), KAFKA_API_ALTER_MIRROR, &q, NULL, true);
}

bool mirror_admin_is_done(struct client *c)
{
    const struct mirror_admin *a = admin_of(c);
    const struct meta_mirror *mirror = mirror_of(a);
    return has_user(a->m->own) && (mirror == NULL || settings_of(a, mirror).has_all);
}

void mirror_admin_set_rate(struct client *c, uint32_t bytes_per_s)
{
    (void)snprintf(admin_of(c)->rate, sizeof admin_of(c)->rate, "%u", bytes_per_s);
}

/* ---- The turn. ---- */

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    (void)broker;
    (void)api;
    (void)message;
    (void)context;
    admin_of(c)->is_waiting = false;
}

static uint64_t turn(struct client *c)
{
    struct mirror_admin *a = admin_of(c);
    uint64_t now = env_now_ms(c->env);
    if (a->is_waiting) return ENV_NEVER;
    if (now < a->next_ms) return a->next_ms;

    a->next_ms = now + PAUSE_MS;
    if (!has_user(a->m->own)) {
        a->is_waiting = has_rights(a->m->own) ? send_password(a) : send_rights(c);
    } else if (!c->is_quiet && !mirror_admin_is_done(c)) {
        a->is_waiting = send_settings(a);
    }
    return a->next_ms;
}

static void close_admin(struct client *c)
{
    free(admin_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_admin};

struct client *mirror_admin_open(struct mirror_history *m)
{
    struct mirror_admin *a = zeroed(sizeof *a);
    const struct cluster *source = m->source->cluster;
    size_t size = 0;
    for (uint32_t i = 0; i < source->options.broker_count; i++) {
        size += (size_t)snprintf(a->bootstrap + size, sizeof a->bootstrap - size, "%s%s:%d",
                                 i == 0 ? "" : ",", sim_node_host(source->brokers[i].node),
                                 CLUSTER_SASL_PORT);
    }
    a->c.kind = &kind;
    a->m = m;
    mirror_admin_set_rate(&a->c, source->options.mirror.rate_bytes);
    client_open(&a->c, m->own->cluster, m->own->history, "mirror-admin", 13500);
    a->c.wants_metadata = false;
    return &a->c;
}
