#include "tests/sim/schemas/responses.h"

#include <inttypes.h>
#include <jansson.h>

#include "common/base/check.h"
#include "tests/sim/ledger/ledger.h"

#define RECOVERY_US 15000000 /* Until a leader has loaded the log again, or is deposed. */

enum code {
    CODE_OK = 200,
    CODE_NO_SUBJECT = 40401,
    CODE_NO_VERSION = 40402,
    CODE_NO_SCHEMA = 40403,
    CODE_SUBJECT_DELETED = 40404,
    CODE_SUBJECT_LIVE = 40405,
    CODE_VERSION_DELETED = 40406,
    CODE_VERSION_LIVE = 40407,
    CODE_INCOMPATIBLE = 40901,
    CODE_INVALID = 42201,
    CODE_READ_ONLY = 42205,
    CODE_REFERENCED = 42206,
    CODE_STORE = 50001,
};

struct response {
    int32_t code;
    int32_t id;
    int32_t number;
    uint32_t schema;
    uint64_t list; /* The sum of item_hash(). */
};

/* A call and its response, in one state. */
struct claim {
    const struct schema_history *h;
    const struct schema_call *call;
    struct response r;
    uint32_t state;
};

static uint64_t item_hash(int64_t item)
{
    struct prng prng = prng_from_seed((uint64_t)item);
    return prng_next(&prng);
}

static struct response parse(int status, struct slice body)
{
    json_t *root = json_loadb((const char *)body.data, body.size, JSON_DECODE_ANY, NULL);
    struct response r = {
        .code = (int32_t)json_integer_value(json_object_get(root, "error_code")),
        .id = (int32_t)json_integer_value(json_object_get(root, "id")),
        .number = (int32_t)json_integer_value(json_object_get(root, "version")),
        .schema = schema_in_text(json_string_value(json_object_get(root, "schema"))),
    };
    if (status == CODE_OK && root != NULL) r.code = CODE_OK;
    if (json_is_integer(root)) r.number = (int32_t)json_integer_value(root);
    for (size_t i = 0; i < json_array_size(root); i++) {
        const json_t *item = json_array_get(root, i);
        r.list += item_hash(json_is_string(item) ? subject_find(json_string_value(item))
                                                 : json_integer_value(item));
    }
    json_decref(root);
    return r;
}

/* ---- Whether a response is true in one state. ---- */

static const struct stored_version *find(const struct claim *c, int32_t number, bool with_deleted)
{
    return schema_history_version(c->h, c->state, c->call->subject, number, with_deleted);
}

static bool is_shown(const struct claim *c, const struct stored_version *v)
{
    return c->call->with_deleted ? version_exists(v, c->state) : version_is_live(v, c->state);
}

static bool describes(const struct claim *c, const struct stored_version *v)
{
    return v != NULL && v->number == c->r.number && v->id == c->r.id && v->schema == c->r.schema;
}

static bool has_schema(const struct claim *c)
{
    for (uint32_t i = 0; i < c->h->version_count; i++) {
        const struct stored_version *v = &c->h->versions[i];
        if (v->subject == c->call->subject && v->schema == c->call->schema && is_shown(c, v))
            return true;
    }
    return false;
}

static bool fits_schema(const struct claim *c)
{
    const struct stored_version *latest = find(c, 0, c->call->with_deleted);
    int32_t reference = schema_reference(c->call->schema);
    bool registers = c->call->kind == CALL_REGISTER;
    switch (c->r.code) {
    case CODE_OK:
        return c->r.schema == c->call->schema &&
               describes(c, find(c, c->r.number, c->call->with_deleted));
    case CODE_INCOMPATIBLE:
        return registers && latest != NULL &&
               schema_family(latest->schema) != schema_family(c->call->schema);
    case CODE_INVALID:
        return reference > 0 &&
               schema_history_version(c->h, c->state, SUBJECT_BASE, reference, !registers) == NULL;
    case CODE_NO_SUBJECT: return !registers && latest == NULL;
    case CODE_NO_SCHEMA: return !registers && latest != NULL && !has_schema(c);
    default: return false;
    }
}

/* Returns the list of the versions that this state has deleted, after the call was sent. */
static uint64_t list_deleted(const struct claim *c)
{
    uint64_t list = 0;
    for (uint32_t i = 0; i < c->h->version_count && c->state > c->call->state; i++) {
        const struct stored_version *v = &c->h->versions[i];
        if (v->subject == c->call->subject &&
            (c->call->is_permanent ? v->removed : v->deleted) == c->state)
            list += item_hash(v->number);
    }
    return list;
}

/* `number` 0 stands for any version. */
static bool is_referenced(const struct claim *c, int32_t number)
{
    const struct stored_version *last = find(c, number, true);
    if (c->call->subject != SUBJECT_BASE || last == NULL) return false;

    for (int32_t each = number > 0 ? number : 1; each <= last->number; each++) {
        if (schema_history_is_referenced(c->h, c->state, each, c->call->is_permanent)) return true;
    }
    return false;
}

static bool fits_delete(const struct claim *c)
{
    const struct schema_call *call = c->call;
    bool is_of_subject = call->kind == CALL_DELETE_SUBJECT;
    int32_t number = is_of_subject ? 0 : call->number;
    bool exists = find(c, number, true) != NULL, is_live = find(c, number, false) != NULL;
    switch (c->r.code) {
    case CODE_OK:
        if (is_of_subject) return c->r.list != 0 && list_deleted(c) == c->r.list;
        return c->r.number == number && list_deleted(c) == item_hash(number);
    case CODE_NO_SUBJECT: return find(c, 0, true) == NULL;
    case CODE_NO_VERSION: return !is_of_subject && !exists;
    case CODE_SUBJECT_DELETED:
    case CODE_VERSION_DELETED: return !call->is_permanent && exists && !is_live;
    case CODE_SUBJECT_LIVE:
    case CODE_VERSION_LIVE: return call->is_permanent && is_live;
    case CODE_REFERENCED: return is_referenced(c, number);
    default: return false;
    }
}

static bool fits_version(const struct claim *c)
{
    const struct stored_version *v = find(c, c->call->number, c->call->with_deleted);
    if (c->r.code == CODE_OK) return describes(c, v);

    bool has_subject = find(c, 0, c->call->with_deleted) != NULL;
    return v == NULL && c->r.code == (has_subject ? CODE_NO_VERSION : CODE_NO_SUBJECT);
}

static bool fits_missing_id(const struct claim *c)
{
    for (uint32_t i = 0; i < c->h->version_count; i++) {
        const struct stored_version *v = &c->h->versions[i];
        if (v->id == c->call->number && version_exists(v, c->state) &&
            subject_context(v->subject) == subject_context(c->call->subject))
            return false;
    }
    return c->r.code == CODE_NO_SCHEMA;
}

static bool fits_versions(const struct claim *c)
{
    uint64_t list = 0;
    for (uint32_t i = 0; i < c->h->version_count; i++) {
        const struct stored_version *v = &c->h->versions[i];
        if (v->subject == c->call->subject && is_shown(c, v)) list += item_hash(v->number);
    }
    return c->r.list == list && c->r.code == (list != 0 ? CODE_OK : CODE_NO_SUBJECT);
}

static bool fits_subjects(const struct claim *c)
{
    uint64_t list = 0;
    for (enum sim_subject s = 0; s < SUBJECT_COUNT; s++) {
        if (schema_history_version(c->h, c->state, s, 0, c->call->with_deleted) != NULL)
            list += item_hash(s);
    }
    return c->r.list == list && c->r.code == CODE_OK;
}

/* ---- The oracles. ---- */

static uint32_t first_state(const struct schema_history *h, uint32_t sent_state)
{
    return sent_state > h->copy.complete_state ? sent_state : h->copy.complete_state;
}

static bool fits_any_state(struct claim *c)
{
    static bool (*const FITS[])(const struct claim *) = {
        [CALL_REGISTER] = fits_schema,        [CALL_DELETE_VERSION] = fits_delete,
        [CALL_DELETE_SUBJECT] = fits_delete,  [CALL_LOOK_UP] = fits_schema,
        [CALL_GET_VERSION] = fits_version,    [CALL_GET_ID] = fits_missing_id,
        [CALL_LIST_VERSIONS] = fits_versions, [CALL_LIST_SUBJECTS] = fits_subjects,
    };
    for (c->state = first_state(c->h, c->call->state); c->state <= c->h->state; c->state++) {
        if (FITS[c->call->kind](c)) return true;
    }
    return false;
}

static bool has_hidden(const struct claim *c, int64_t number)
{
    for (uint32_t i = 0; i < c->h->version_count; i++) {
        const struct stored_version *v = &c->h->versions[i];
        if (v->subject == c->call->subject && v->number == number &&
            schema_history_is_hidden(c->h, c->state, v))
            return true;
    }
    return false;
}

static bool fits_versions_without_hidden(struct claim c, struct slice body)
{
    json_t *root = json_loadb((const char *)body.data, body.size, 0, NULL);
    for (size_t i = 0; i < json_array_size(root); i++) {
        int64_t number = json_integer_value(json_array_get(root, i));
        if (has_hidden(&c, number)) c.r.list -= item_hash(number);
    }
    json_decref(root);
    if (c.r.list == 0) c.r.code = CODE_NO_SUBJECT;
    return fits_versions(&c);
}

/* Whether the response can be due to a hidden version that is back. A refusal does not name it. */
static bool may_show(const struct claim *c, const struct stored_version *v, struct slice body)
{
    const struct schema_call *call = c->call;
    bool is_of_subject = v->subject == call->subject;
    if (c->r.code != CODE_OK)
        return call->kind < CALL_GET_ID &&
               (is_of_subject || v->subject == SUBJECT_BASE || call->subject == SUBJECT_BASE);

    if (call->kind == CALL_LIST_SUBJECTS)
        return schema_history_version(c->h, c->state, v->subject, 0, call->with_deleted) == NULL;
    if (!is_of_subject) return false;
    if (call->kind == CALL_LIST_VERSIONS) return fits_versions_without_hidden(*c, body);
    if (call->kind == CALL_DELETE_VERSION) return v->number == call->number;
    return call->kind == CALL_DELETE_SUBJECT || describes(c, v);
}

static bool may_show_revived(struct claim *c, struct slice body)
{
    const struct schema_history *h = c->h;
    if (!h->copy.is_unproved) return false;

    for (c->state = first_state(h, c->call->state); c->state <= h->state; c->state++) {
        for (const struct stored_version *v = h->versions; v < h->versions + h->version_count;
             v++) {
            if (schema_history_is_hidden(h, c->state, v) && may_show(c, v, body))
                return schema_history_excuse(h, EXCEPTION_unproved_copy, v->id);
        }
    }
    return false;
}

static bool is_excused(const struct schema_history *h, const struct claim *c)
{
    const struct schema_call *call = c->call;
    struct excused request = {h->cluster, "the registry", -1,
                              .from = (int64_t)(call->sent_us / 1000)};
    if (call->only_ids_of != NULL) {
        uint32_t context = subject_context(call->subject);
        if (schema_history_schema(call->only_ids_of, context, call->number) == NO_SCHEMA)
            return true;
        struct claim last = *c;
        last.state = h->state;
        if (call->only_ids_of == h && fits_missing_id(&last)) return true;
        if (call->only_ids_of != h ||
            !schema_history_leader_has(h, call->leader, context, call->number))
            return schema_history_excuse(h, EXCEPTION_lagging_registry, call->number);
    }
    uint64_t damaged_us = ledger_damaged_us(h->cluster);
    if (c->r.code == CODE_STORE && damaged_us > 0 && damaged_us + RECOVERY_US >= call->sent_us)
        return exception_use(EXCEPTION_unreadable_log, request);

    /* A deposed leader may not know of the promotion. */
    bool seems_mirrored =
        h->cluster->options.mirror.is_target &&
        (h->copy.unlocked_us == 0 || call->sent_us <= h->copy.unlocked_us + RECOVERY_US);
    return c->r.code == CODE_READ_ONLY && call->kind < CALL_LOOK_UP && seems_mirrored &&
           exception_use(EXCEPTION_lagging_registry, request);
}

static void count(struct schema_history *h, struct claim *c)
{
    const struct schema_call *call = c->call;
    if (call->kind >= CALL_LOOK_UP) {
        h->counts->reads++;
        h->read_us = call->sent_us;
    }
    if (call->kind != CALL_REGISTER) return;

    if (call->is_unique && c->r.code == CODE_OK) h->registered_us = call->sent_us;
    if (h->registered_us > 0 && h->copy.unlocked_us == 0)
        h->copy.unlocked_us = sim_now_us(h->cluster->sim);
    if (call->is_unique && c->r.code != CODE_OK) schema_history_refused(h, call->schema);
    c->state = call->state;
    h->counts->incompatible += c->r.code == CODE_INCOMPATIBLE;
    h->counts->races_lost += c->r.code == CODE_INCOMPATIBLE && !fits_schema(c);
}

/* A copy is read only after its promotion. It may have had records of its origin that were
 * compacted by then, and an old disk or the quarantine can bring them back. */
static uint32_t schema_of_id(const struct schema_history *h, const struct schema_call *call)
{
    uint32_t context = subject_context(call->subject);
    uint32_t schema = schema_history_schema(h, context, call->number);
    if (schema != NO_SCHEMA || h->copy.origin == NULL) return schema;

    return schema_history_schema(h->copy.origin, context, call->number);
}

void response_check(struct schema_history *h, const struct schema_call *call, int status,
                    struct slice body)
{
    struct claim c = {.h = h, .call = call, .r = parse(status, body)};
    bool is_by_id = call->kind == CALL_GET_ID && c.r.code == CODE_OK;
    if (is_by_id) {
        const struct schema_history *of = call->only_ids_of != NULL ? call->only_ids_of : h;
        uint32_t schema = schema_of_id(of, call);
        h->counts->mirrored_reads += of != h;
        if (schema != NO_SCHEMA && schema == c.r.schema) return;
        if (first_cluster_excuses(&h->first, h->cluster, call->broker, call->sent_us, call->number))
            return;
    } else if (is_excused(h, &c)) {
        return;
    } else if (fits_any_state(&c) || may_show_revived(&c, body)) {
        count(h, &c);
        return;
    }
    sim_violation(h->cluster->sim,
                  "[%s] %sbroker-%u responds to %s %s (schema %u) from %" PRIu64 " ms, contrary to "
                  "the states %u-%u of _schemas-0, which ends at %" PRId64 ": %d %.*s",
                  is_by_id ? "id" : "response", h->cluster->options.prefix, call->broker + 1,
                  call->method, call->target, call->schema, call->sent_us / 1000, call->state,
                  h->state, h->end, status, (int)(body.size < 500 ? body.size : 500),
                  (const char *)body.data);
}

static bool is_valid(const struct schema_history *h, uint32_t state, int32_t id)
{
    for (uint32_t i = 0; i < h->version_count; i++) {
        const struct stored_version *v = &h->versions[i];
        if (v->subject == SUBJECT_VALIDATED && v->id == id && version_is_live(v, state))
            return true;
    }
    return false;
}

void response_check_invalid(struct schema_history *h, uint32_t state, int32_t id, struct slice why)
{
    h->counts->invalid_records++;
    for (uint32_t each = state; each <= h->state; each++) {
        if (!is_valid(h, each, id)) return;
    }
    sim_violation(h->cluster->sim,
                  "[invalid] %s" VALIDATED_TOPIC " refuses ID %d, which its subject has in the "
                  "states %u-%u of _schemas-0: %.*s",
                  h->cluster->options.prefix, id, state, h->state, SLICE_TEXT(slice_or_empty(why)));
}
