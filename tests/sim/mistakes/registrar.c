#include "tests/sim/mistakes/registrar.h"

#include <jansson.h>

#include "broker/state/state.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/msg/node/call_registry.h"
#include "tests/sim/oracles/exceptions.h"
#include "tests/sim/world/grown.h"

#define FIRST_SERIAL 750000u /* Above those of schema_history_unique_serial(). */
#define PAUSE_MAX_MS 2000
#define SLOW_PAUSE_MAX_MS 8000
#define STATUS_OK 200

struct registrar {
    struct client c; /* First. */
    struct registrations *all;
    uint32_t schema; /* Of the pending request; NO_SCHEMA: there is none. */
    uint32_t broker;
    uint64_t sent_us;
    uint64_t next_ms;
    struct first_cluster first;
};

static struct registrar *registrar_of(struct client *c)
{
    return (struct registrar *)c;
}

static void send_schema(struct registrar *r)
{
    uint32_t serial = FIRST_SERIAL + r->all->sent_count++;
    CHECK(serial <= SCHEMA_SERIAL_MAX);

    char target[48], text[SCHEMA_MEMBERS_SIZE] = "";
    uint32_t schema = schema_of(serial, 0, FAMILY_AVRO_INT);
    struct strbuf body = {.to = text, .size = sizeof text};
    strbuf_printf(&body, "{");
    schema_write_members(schema, &body);
    strbuf_printf(&body, "}");
    (void)snprintf(target, sizeof target, "/subjects/late-%u/versions", serial);
    struct call_registry_request q = {.method = slice_of_text("POST"),
                                      .target = slice_of_text(target),
                                      .body = slice_of_text(text),
                                      .timeout_ms = (int32_t)r->c.request_timeout_ms};
    first_cluster_watch(&r->first, r->c.cluster);
    r->sent_us = sim_now_us(r->c.cluster->sim);
    if (client_send(&r->c, r->broker, KAFKA_API_CALL_REGISTRY, &q, NULL, true))
        r->schema = schema;
    else
        r->broker = client_any_broker(&r->c);
}

static const struct registration *registration_of(const struct registrations *all, int32_t id)
{
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->items[i].id == id) return &all->items[i];
    }
    return NULL;
}

static uint32_t earlier_schema(const struct registrar *r, int32_t id)
{
    const struct registrations *all = r->all;
    const struct registration *own = registration_of(all, id);
    if (own != NULL) return own->schema;

    uint32_t schema = schema_history_schema(all->first, 0, id);
    if (schema != NO_SCHEMA || all->target == NULL) return schema;
    return schema_history_schema(all->target, 0, id);
}

/* Returns NULL if the broker has ended since it responded. */
static const struct meta_image *responder_image(const struct registrar *r)
{
    const struct shard *s = r->c.cluster->brokers[r->broker].broker.shards[0];
    return s != NULL ? &s->image : NULL;
}

/* After a recovery of the quorum, the relation is META_RECOVERED. */
static bool restore_excuses(const struct registrar *r, int32_t id)
{
    const struct cluster *c = r->c.cluster;
    const struct registration *earlier = registration_of(r->all, id);
    const struct meta_image *image = responder_image(r);
    if (!c->has_restored_controller || earlier == NULL || earlier->cluster != c) return false;

    return image != NULL && meta_relation_to(image, &earlier->position) == META_LACKS &&
           exception_use(EXCEPTION_older_metadata, (struct excused){c, SCHEMAS_TOPIC, -1, id, id});
}

static void on_registered(struct registrar *r, struct slice body)
{
    json_t *root = json_loadb((const char *)body.data, body.size, 0, NULL);
    int32_t id = (int32_t)json_integer_value(json_object_get(root, "id"));
    json_decref(root);

    uint32_t earlier = earlier_schema(r, id);
    if (earlier != NO_SCHEMA &&
        first_cluster_excuses(&r->first, r->c.cluster, r->broker, r->sent_us, id))
        return;
    if (restore_excuses(r, id)) return;
    if (id <= 0 || earlier != NO_SCHEMA) {
        sim_violation(r->c.cluster->sim, "[id] %sbroker-%u gives schema %u the ID %d of schema %u",
                      r->c.cluster->options.prefix, r->broker + 1, r->schema, id, earlier);
    }
    struct registration given = {.id = id, .schema = r->schema, .cluster = r->c.cluster};
    const struct meta_image *image = responder_image(r);
    if (image != NULL) given.position = meta_position_of(image);
    struct registrations *all = r->all;
    all->items = grown32(all->items, all->count, &all->capacity, sizeof given);
    all->items[all->count++] = given;
}

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    struct registrar *r = registrar_of(c);
    const struct call_registry_response *m = message;
    (void)api, (void)context;
    CHECK(broker == r->broker);

    if (m != NULL && m->error_code == KAFKA_NONE) {
        if (m->status == STATUS_OK) on_registered(r, m->body);
    } else if (m != NULL && m->error_code == KAFKA_NOT_COORDINATOR && m->leader_id > 0) {
        r->broker = (uint32_t)m->leader_id - 1;
    } else {
        r->broker = client_any_broker(c);
    }
    r->schema = NO_SCHEMA;
}

static uint64_t turn(struct client *c)
{
    struct registrar *r = registrar_of(c);
    uint64_t now = env_now_ms(c->env);
    if (c->is_quiet || r->schema != NO_SCHEMA) return ENV_NEVER;
    if (now < r->next_ms) return r->next_ms;

    r->next_ms = now + prng_range(&c->prng, 1, c->is_slow ? SLOW_PAUSE_MAX_MS : PAUSE_MAX_MS);
    send_schema(r);
    return r->next_ms;
}

static void close_registrar(struct client *c)
{
    free(registrar_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_registrar};

struct client *registrar_open(struct cluster *cluster, struct registrations *all)
{
    struct registrar *r = zeroed(sizeof *r);
    r->c.kind = &kind;
    r->all = all;
    client_open(&r->c, cluster, NULL, "registrar", 14700);
    r->c.wants_metadata = false;
    return &r->c;
}

void registrations_close(struct registrations *all)
{
    free(all->items);
    *all = (struct registrations){0};
}
