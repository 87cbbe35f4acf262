/* The admin client that changes the ACLs and passwords of the users, one at a time. */
#include <stdlib.h>

#include "common/base/check.h"
#include "proto/msg/security/alter_scram.h"
#include "proto/msg/security/create_acls.h"
#include "proto/msg/security/delete_acls.h"
#include "tests/sim/security/access_clients.h"

#define GRANT_PAUSE_MS 20

struct access_admin {
    struct client c; /* First. */
    struct access_history *access;
    bool has_granted_all; /* Once, at the start. */
    bool is_waiting;
    uint64_t next_ms;
    struct access_change change;
};

static struct access_admin *admin_of(struct client *c)
{
    return (struct access_admin *)c;
}

/* ---- Requests. ---- */

static bool send_acl(struct access_admin *a, uint32_t broker)
{
    struct meta_acl_binding b = access_acl(a->change.user, a->change.field);
    if (a->change.value) {
        struct create_acls_request_creation one = {b.type, b.name,      b.pattern,   b.principal,
                                                   b.host, b.operation, b.permission};
        struct create_acls_request q = {.creations = {&one, 1}};
        return client_send(&a->c, broker, KAFKA_API_CREATE_ACLS, &q, NULL, true);
    }
    struct delete_acls_request_filter one = {b.type, b.name,      b.pattern,   b.principal,
                                             b.host, b.operation, b.permission};
    struct delete_acls_request q = {.filters = {&one, 1}};
    return client_send(&a->c, broker, KAFKA_API_DELETE_ACLS, &q, NULL, true);
}

static bool send_password(struct access_admin *a, uint32_t broker)
{
    struct slice name = slice_of_text(access_user_name(a->change.user));
    struct alter_scram_request_deletion deletion = {.name = name, .mechanism = META_SCRAM_SHA_256};
    struct alter_scram_request_upsertion upsertion = {.name = name,
                                                      .mechanism = META_SCRAM_SHA_256,
                                                      .iterations = SCRAM_ITERATIONS_MIN,
                                                      .salt = slice_of_text(ACCESS_SALT)};
    bool deletes = a->change.value == ACCESS_NO_PASSWORD;
    if (!deletes) {
        upsertion.salted_password = slice_of(a->access->passwords[a->change.value].salted_password,
                                             scram_key_size(SASL_SCRAM_SHA_256));
    }
    struct alter_scram_request q = {.deletions = {&deletion, deletes},
                                    .upsertions = {&upsertion, !deletes}};
    return client_send(&a->c, broker, KAFKA_API_ALTER_USER_SCRAM_CREDENTIALS, &q, NULL, true);
}

static int16_t error_of(int16_t api, const void *message)
{
    if (api == KAFKA_API_CREATE_ACLS) {
        const struct create_acls_response *m = message;
        CHECK(m->results.count == 1);
        return m->results.items->error_code;
    }
    if (api == KAFKA_API_DELETE_ACLS) {
        const struct delete_acls_response *m = message;
        CHECK(m->filter_results.count == 1);
        return m->filter_results.items->error_code;
    }
    const struct alter_scram_response *m = message;
    CHECK(m->results.count == 1);
    return m->results.items->error_code;
}

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    struct access_admin *a = admin_of(c);
    (void)broker;
    (void)context;
    a->is_waiting = false;
    if (message != NULL && error_of(api, message) == KAFKA_NONE)
        access_change_confirmed(a->access, &a->change);
}

/* ---- The next change. ---- */

/* Picks one of the changes that give a user a right or a password. False: there is none. */
static bool choose_grant(struct access_admin *a)
{
    uint32_t count = 0;
    for (uint32_t user = 0; user < ACCESS_USERS; user++) {
        const uint8_t *fields = access_fields(a->access, user);
        for (uint32_t f = 0; f < ACCESS_FIELDS; f++) {
            uint8_t value = f != FIELD_DENY(f / 2);
            if (f == FIELD_PASSWORD ? fields[f] != ACCESS_NO_PASSWORD : fields[f] == value)
                continue;
            if (prng_chance(&a->c.prng, 1, ++count))
                a->change = (struct access_change){.user = user, .field = f, .value = value};
        }
    }
    return count > 0;
}

/* The change may be in effect already, as after a retry. */
static void choose_revocation(struct access_admin *a)
{
    static const enum right rights[] = {RIGHT_WRITE, RIGHT_READ, RIGHT_READ, RIGHT_GROUP,
                                        RIGHT_CREATE};
    struct prng *p = &a->c.prng;
    a->change.user = (uint32_t)prng_range(p, 0, ACCESS_USERS - 1);
    if (prng_chance(p, 1, 4)) {
        a->change.field = FIELD_PASSWORD;
        a->change.value = (uint8_t)prng_range(p, 0, ACCESS_NO_PASSWORD);
        return;
    }
    enum right right = rights[prng_range(p, 0, sizeof rights / sizeof rights[0] - 1)];
    a->change.value = prng_chance(p, 1, 2);
    a->change.field = a->change.value ? FIELD_DENY(right) : FIELD_ALLOW(right);
}

static uint64_t turn(struct client *c)
{
    struct access_admin *a = admin_of(c);
    uint64_t now = env_now_ms(c->env);
    if (a->is_waiting || c->is_quiet) return ENV_NEVER;
    if (now < a->next_ms) return a->next_ms;

    bool can_grant = choose_grant(a);
    a->has_granted_all |= !can_grant;
    bool only_grants = c->is_slow || !a->has_granted_all;
    uint64_t pause_ms = prng_range(&c->prng, 1, 2 * c->cluster->options.access_pause_ms);
    a->next_ms = now + (only_grants && can_grant ? GRANT_PAUSE_MS : pause_ms);
    if (only_grants && !can_grant) return a->next_ms;
    if (!only_grants && (!can_grant || prng_chance(&c->prng, 2, 5))) choose_revocation(a);

    uint32_t broker = client_any_broker(c);
    bool is_acl = a->change.field != FIELD_PASSWORD;
    a->is_waiting = is_acl ? send_acl(a, broker) : send_password(a, broker);
    if (a->is_waiting) access_change_sent(a->access, &a->change);
    return a->next_ms;
}

static void close_admin(struct client *c)
{
    free(admin_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_admin};

bool access_admin_is_ready(const struct client *c)
{
    return ((const struct access_admin *)(const void *)c)->has_granted_all;
}

struct client *access_admin_open(struct access_history *access)
{
    struct access_admin *a = calloc(1, sizeof *a);
    CHECK(a != NULL);
    a->c.kind = &kind;
    a->access = access;
    client_open(&a->c, access->history->cluster, access->history, "access-admin", 12000);
    a->c.wants_metadata = false;
    client_require_version(&a->c, KAFKA_API_CREATE_ACLS, 1);
    client_require_version(&a->c, KAFKA_API_DELETE_ACLS, 1);
    return &a->c;
}
