#include "tests/sim/schemas/schema_history.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "broker/state/state.h"
#include "proto/msg/node/call_registry.h"
#include "tests/sim/cluster/disk_log.h"
#include "tests/sim/world/grown.h"

#define UNIQUE_SERIALS 250000u /* Of each cluster. Those below are shared. */

/* ---- States. ---- */

struct stored_version *schema_history_version(const struct schema_history *h, uint32_t state,
                                              enum sim_subject subject, int32_t number,
                                              bool with_deleted)
{
    struct stored_version *found = NULL;
    for (uint32_t i = 0; i < h->version_count; i++) {
        struct stored_version *v = &h->versions[i];
        if (v->subject != subject || (number != 0 && v->number != number)) continue;
        if (!(with_deleted ? version_exists(v, state) : version_is_live(v, state))) continue;
        if (found == NULL || v->number > found->number) found = v;
    }
    return found;
}

bool schema_history_is_hidden(const struct schema_history *h, uint32_t state,
                              const struct stored_version *v)
{
    return v->removed <= h->copy.last_state && v->removed <= state && state < v->erased &&
           schema_history_version(h, state, v->subject, v->number, true) == NULL;
}

bool schema_history_is_referenced(const struct schema_history *h, uint32_t state, int32_t number,
                                  bool by_deleted)
{
    for (uint32_t i = 0; i < h->version_count; i++) {
        const struct stored_version *v = &h->versions[i];
        if (schema_reference(v->schema) != number) continue;
        if (by_deleted ? version_exists(v, state) : version_is_live(v, state)) return true;
    }
    return false;
}

static struct given_id *find_id(const struct id_space *ids, int32_t id)
{
    for (uint32_t i = ids->count; i-- > 0;) {
        if (ids->given[i].id == id) return &ids->given[i];
    }
    return NULL;
}

uint32_t schema_history_schema(const struct schema_history *h, uint32_t context, int32_t id)
{
    const struct given_id *given = find_id(&h->ids[context], id);
    return given != NULL ? given->schema : NO_SCHEMA;
}

int32_t schema_history_draw_id(const struct schema_history *h, uint32_t context, struct prng *p)
{
    const struct id_space *ids = &h->ids[context];
    if (ids->count == 0) return 0;

    uint32_t first = ids->count > 2 && prng_chance(p, 1, 2) ? ids->count - 2 : 0;
    return ids->given[prng_range(p, first, ids->count - 1)].id;
}

static void set_id(struct id_space *ids, int32_t id, uint32_t schema)
{
    CHECK(id > 0);
    struct given_id *given = find_id(ids, id);
    if (given == NULL) {
        ids->given = grown32(ids->given, ids->count, &ids->capacity, sizeof *given);
        given = &ids->given[ids->count++];
        *given = (struct given_id){.id = id};
    }
    if (schema != NO_SCHEMA) given->schema = schema;
    if (id > ids->highest) ids->highest = id;
}

uint32_t schema_history_unique_serial(struct schema_history *h)
{
    CHECK(h->unique_count < UNIQUE_SERIALS);
    return UNIQUE_SERIALS * (h->copy.origin == NULL ? 1 : 2) + h->unique_count++;
}

static void report_refused(struct schema_history *h, const struct stored_version *v)
{
    sim_violation(h->cluster->sim, "[unchanged] %s has version %d, whose request was refused",
                  subject_name(v->subject), v->number);
}

void schema_history_refused(struct schema_history *h, uint32_t schema)
{
    h->refused = grown32(h->refused, h->refused_count, &h->refused_capacity, sizeof schema);
    h->refused[h->refused_count++] = schema;
    for (uint32_t i = 0; i < h->version_count; i++) {
        if (h->versions[i].schema == schema) report_refused(h, &h->versions[i]);
    }
}

/* ---- Records. ---- */

struct parsed_record {
    int64_t offset;
    bool is_copy;
    json_t *key;
    json_t *value; /* NULL: a tombstone. */
    enum sim_subject subject;
};

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static int32_t number_of(const json_t *object, const char *name)
{
    return (int32_t)json_integer_value(json_object_get(object, name));
}

static struct parsed_record parse(const struct record *record, bool is_copy)
{
    struct parsed_record r = {.offset = record->offset, .is_copy = is_copy};
    r.key = json_loadb((const char *)record->key.data, record->key.size, 0, NULL);
    if (record->value.data != NULL)
        r.value = json_loadb((const char *)record->value.data, record->value.size, 0, NULL);
    CHECK(text_of(r.key, "keytype") != NULL);
    CHECK((r.value == NULL) == (record->value.data == NULL));
    r.subject = subject_find(text_of(r.key, "subject"));
    return r;
}

static bool has_type(const struct parsed_record *r, const char *type)
{
    return strcmp(text_of(r->key, "keytype"), type) == 0;
}

static void report(struct schema_history *h, const struct parsed_record *r, const char *oracle,
                   const struct stored_version *v, const char *what)
{
    sim_violation(h->cluster->sim,
                  "[%s] offset %" PRId64 " of %s" SCHEMAS_TOPIC "-0: version %d of %s, with ID %d "
                  "and schema %u, %s",
                  oracle, r->offset, h->cluster->options.prefix, v->number,
                  subject_name(v->subject), v->id, v->schema, what);
}

bool schema_history_excuse(const struct schema_history *h, enum exception x, int32_t id)
{
    return exception_use(x, (struct excused){h->cluster, "schema IDs", -1, .from = id});
}

static void check_id(struct schema_history *h, const struct parsed_record *r,
                     const struct stored_version *v)
{
    uint32_t context = subject_context(v->subject);
    uint32_t had = schema_history_schema(h, context, v->id);
    if (had != NO_SCHEMA && had != v->schema) report(h, r, "id", v, "has another schema's ID");
    if (r->is_copy && schema_history_schema(h->copy.origin, context, v->id) != v->schema)
        report(h, r, "copied", v, "has another ID in its origin");

    if (h->copy.origin == NULL || had != NO_SCHEMA) return;
    uint32_t other = schema_history_schema(h->copy.origin, context, v->id);
    if (other != NO_SCHEMA && other != v->schema)
        report(h, r, "id", v, "has the ID of another schema in its origin");
}

static void check_new(struct schema_history *h, const struct parsed_record *r,
                      const struct stored_version *v)
{
    const struct stored_version *last = schema_history_version(h, h->state, v->subject, 0, true);
    const struct stored_version *latest = schema_history_version(h, h->state, v->subject, 0, false);
    int32_t reference = schema_reference(v->schema);
    if (last != NULL && v->number <= last->number) report(h, r, "version", v, "is not the highest");
    if (latest != NULL && schema_family(latest->schema) != schema_family(v->schema))
        report(h, r, "compatible", v, "is incompatible with the latest version");
    if (reference > 0 && !schema_history_version(h, h->state, SUBJECT_BASE, reference, false))
        report(h, r, "referenced", v, "refers to a deleted version");
    for (uint32_t i = 0; i < h->refused_count; i++) {
        if (h->refused[i] == v->schema) report_refused(h, v);
    }
    bool is_stored = false, has_same_id = false;
    for (const struct stored_version *x = h->versions; x < h->versions + h->version_count; x++) {
        if (x->schema != v->schema || !version_exists(x, h->state) ||
            subject_context(x->subject) != subject_context(v->subject))
            continue;
        is_stored = true;
        has_same_id |= x->id == v->id;
    }
    if (is_stored && !has_same_id) report(h, r, "id", v, "is stored with another ID");

    h->counts->registered++;
    h->counts->shared_ids += is_stored;
    h->counts->references += reference > 0;
}

static void delete_version(struct schema_history *h, const struct parsed_record *r,
                           struct stored_version *v, bool is_permanent)
{
    bool was_live = v->deleted == STATE_NEVER;
    if (is_permanent) v->removed = h->state;
    if (was_live) v->deleted = h->state;
    if (r->is_copy || (!was_live && !is_permanent)) return;

    if (v->subject == SUBJECT_KEPT || (was_live && is_permanent))
        report(h, r, "unchanged", v, "is deleted, which no request may do");
    if (v->subject == SUBJECT_BASE &&
        schema_history_is_referenced(h, h->state, v->number, is_permanent))
        report(h, r, "referenced", v, "is deleted despite a reference");
    h->counts->soft_deletes += !is_permanent;
    h->counts->hard_deletes += is_permanent;
    h->counts->highest_deleted +=
        is_permanent && v->id == h->ids[subject_context(v->subject)].highest;
}

/* As in Redpanda, a record with "seq" counts only at that offset. */
static bool is_misplaced(const struct parsed_record *r)
{
    return r->value != NULL && json_object_get(r->key, "seq") != NULL &&
           number_of(r->key, "seq") < r->offset;
}

static bool has_lost_race(struct schema_history *h, const struct parsed_record *r)
{
    if (r->value == NULL || json_object_get(r->key, "seq") == NULL) return false;

    bool has_lost = is_misplaced(r);
    h->counts->foreign_lost += has_lost && !r->is_copy;
    h->counts->foreign_won += !has_lost && !r->is_copy;
    return has_lost;
}

/* The record replaces the earlier one of its key. `owner` is NULL for a tombstone. */
static void move_key(struct schema_history *h, const struct parsed_record *r,
                     struct stored_version *owner)
{
    int32_t node = number_of(r->key, "node");
    for (struct stored_version *v = h->versions; v < h->versions + h->version_count; v++) {
        if (v->subject != r->subject || v->number != number_of(r->key, "version")) continue;
        if (node == 0)
            v->has_plain_key = v == owner;
        else if (v == owner || v->key_node == node)
            v->key_node = v == owner ? node : 0;
        if (!v->has_plain_key && v->key_node == 0 && v->erased == STATE_NEVER) v->erased = h->state;
    }
}

static void apply_schema(struct schema_history *h, const struct parsed_record *r)
{
    struct stored_version v = {.subject = r->subject,
                               .number = number_of(r->key, "version"),
                               .id = number_of(r->value, "id"),
                               .schema = schema_in_text(text_of(r->value, "schema")),
                               .added = h->state,
                               .deleted = STATE_NEVER,
                               .removed = STATE_NEVER,
                               .erased = STATE_NEVER};
    CHECK(v.subject < SUBJECT_COUNT && v.number > 0);
    struct id_space *ids = &h->ids[subject_context(v.subject)];
    if (has_lost_race(h, r)) {
        set_id(ids, v.id, NO_SCHEMA);
        return;
    }
    struct stored_version *old = schema_history_version(h, h->state, v.subject, v.number, true);
    if (r->value == NULL) {
        move_key(h, r, NULL);
        if (old != NULL) delete_version(h, r, old, true);
        return;
    }
    bool is_deleted = json_is_true(json_object_get(r->value, "deleted"));
    check_id(h, r, &v);
    set_id(ids, v.id, v.schema);
    if (old != NULL && is_deleted && old->id == v.id) {
        move_key(h, r, old);
        delete_version(h, r, old, false);
        return;
    }
    if (!r->is_copy) check_new(h, r, &v);
    if (old != NULL) old->removed = h->state;
    if (is_deleted) v.deleted = h->state;
    h->versions = grown32(h->versions, h->version_count, &h->version_capacity, sizeof v);
    h->versions[h->version_count++] = v;
    move_key(h, r, &h->versions[h->version_count - 1]);
}

static void apply_record(struct schema_history *h, const struct parsed_record *r)
{
    if (has_type(r, "SCHEMA")) apply_schema(h, r);
    /* The record of a drawn range has no ID. */
    if (has_type(r, "NOOP") && json_object_get(r->value, "id") != NULL) {
        bool is_default = strcmp(text_of(r->key, "subject"), ":.:") == 0;
        set_id(&h->ids[is_default ? 0 : 1], number_of(r->value, "id"), NO_SCHEMA);
    }
    if (!has_type(r, "DELETE_SUBJECT")) return;

    for (uint32_t i = 0; i < h->version_count; i++) {
        struct stored_version *v = &h->versions[i];
        if (v->subject == r->subject && version_exists(v, h->state) &&
            v->number <= number_of(r->value, "version"))
            delete_version(h, r, v, false);
    }
}

/* ---- Copies. ---- */

static void check_contains(const struct schema_history *part, const struct schema_history *all)
{
    for (uint32_t i = 0; i < part->version_count; i++) {
        const struct stored_version *v = &part->versions[i];
        if (!version_exists(v, part->state)) continue;
        const struct stored_version *other =
            schema_history_version(all, all->state, v->subject, v->number, true);
        if (other != NULL && other->id == v->id &&
            version_is_live(other, all->state) == version_is_live(v, part->state))
            continue;
        /* A missed tombstone leaves a version in the copy. */
        if (part->copy.is_unproved && schema_history_excuse(part, EXCEPTION_unproved_copy, v->id))
            continue;
        sim_violation(part->cluster->sim,
                      "[copied] version %d of %s, with ID %d, %s in the %s of " SCHEMAS_TOPIC,
                      v->number, subject_name(v->subject), v->id,
                      other == NULL ? "is missing" : "differs",
                      all->copy.origin != NULL ? "copy" : "origin");
    }
}

/* It also inherits the IDs whose records are compacted. */
static void complete_copy(struct schema_history *h)
{
    const struct schema_history *origin = h->copy.origin;
    h->copy.complete_state = h->state;
    check_contains(origin, h);
    check_contains(h, origin);
    for (uint32_t context = 0; context < SCHEMA_CONTEXTS; context++) {
        const struct id_space *ids = &origin->ids[context];
        for (uint32_t i = 0; i < ids->count; i++)
            set_id(&h->ids[context], ids->given[i].id, ids->given[i].schema);
    }
    h->counts->promoted += h->copy.own_epoch > 0;
}

static bool is_copy(const struct schema_history *h, const struct record_batch_header *header)
{
    if (h->copy.own_epoch > 0) return header->partition_leader_epoch < h->copy.own_epoch;
    return header->base_offset < h->copy.end;
}

/* ---- The logs. ---- */

static bool visit_schemas(void *history, struct slice batch,
                          const struct record_batch_header *header)
{
    struct schema_history *h = history;
    if (header->base_offset < h->end) return true;

    bool is_copied = is_copy(h, header);
    if (!is_copied && h->end < h->copy.end)
        sim_violation(h->cluster->sim,
                      "[copied] a copy of " SCHEMAS_TOPIC " ends at %" PRId64
                      ", and its origin at %" PRId64,
                      h->end, h->copy.end);
    if (h->copy.origin == NULL && header->base_offset > h->end)
        sim_violation(h->cluster->sim, "[committed] " SCHEMAS_TOPIC "-0 has a gap at %" PRId64,
                      h->end);
    h->state++;
    if (is_copied) h->copy.last_state = h->state;
    h->end = batch_last_offset(header) + 1;
    struct record_cursor cursor = kafka_batch_records(batch);
    for (struct record record; kafka_record_next(&cursor, &record);) {
        struct parsed_record r = parse(&record, is_copied);
        apply_record(h, &r);
        json_decref(r.key);
        json_decref(r.value);
    }
    if (h->copy.complete_state == STATE_NEVER && h->end >= h->copy.end) complete_copy(h);
    return true;
}

struct validated_reading {
    struct schema_history *h;
    int32_t number;
};

static bool was_registered(const struct schema_history *h, int32_t id)
{
    for (uint32_t i = 0; i < h->version_count; i++) {
        if (h->versions[i].subject == SUBJECT_VALIDATED && h->versions[i].id == id) return true;
    }
    return false;
}

static bool visit_validated(void *reading, struct slice batch,
                            const struct record_batch_header *header)
{
    struct validated_reading *r = reading;
    if (header->base_offset < r->h->validated_ends[r->number]) return true;

    r->h->validated_ends[r->number] = batch_last_offset(header) + 1;
    struct record_cursor cursor = kafka_batch_records(batch);
    for (struct record record; kafka_record_next(&cursor, &record);) {
        struct reader value = reader_of(record.value);
        (void)read_i8(&value);
        int32_t id = read_i32(&value);
        if (record.key.data[0] != schema_history_key(r->h) || was_registered(r->h, id)) continue;
        sim_violation(r->h->cluster->sim,
                      "[unvalidated] offset %" PRId64 " of " VALIDATED_TOPIC
                      "-%d has ID %d, which its subject has never had",
                      record.offset, r->number, id);
    }
    return true;
}

/* What a new leader loads. */
struct loaded {
    int64_t record_count;
    int64_t end;
    int32_t highest_id;
};

static bool visit_loaded(void *loaded, struct slice batch, const struct record_batch_header *header)
{
    struct loaded *l = loaded;
    l->record_count += header->record_count;
    l->end = batch_last_offset(header) + 1;
    struct record_cursor cursor = kafka_batch_records(batch);
    for (struct record record; kafka_record_next(&cursor, &record);) {
        struct parsed_record r = parse(&record, true);
        if (has_type(&r, "SCHEMA") && r.subject != SUBJECT_CONTEXT &&
            number_of(r.value, "id") > l->highest_id)
            l->highest_id = number_of(r.value, "id");
        json_decref(r.key);
        json_decref(r.value);
    }
    return true;
}

static void read_log(struct cluster_node *n, const struct partition *p, int64_t from, int64_t to,
                     disk_log_visit *visit, void *arg)
{
    char dir[FS_PATH_MAX];
    struct disk_log log = {.next = from, .is_compacted = true};
    cluster_directory(n, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    (void)disk_log_read(&log, sim_node_fs(n->node), dir, to, visit, arg);
}

static void count_failover(struct schema_history *h, struct cluster_node *n,
                           const struct partition *p)
{
    struct loaded loaded = {0};
    h->leader_epoch = p->replica.leader_epoch;
    read_log(n, p, 0, h->end, visit_loaded, &loaded);
    if (h->end == 0 || loaded.end < h->end) return;

    h->counts->failovers++;
    h->counts->compacted_failovers += loaded.record_count < h->end;
    h->counts->highest_compacted += loaded.highest_id < h->ids[0].highest;
}

static const struct partition *replica_of(const struct shard *s, const char *topic, int32_t number)
{
    const struct meta_topic *t = meta_topic_by_name(&s->image, slice_of_text(topic));
    const struct partition *p = t == NULL ? NULL : shard_partition(s, t->id, number);
    return p != NULL && p->state == PARTITION_READY ? p : NULL;
}

struct search {
    const struct stored_version *version;
    int64_t committed_end;
    bool is_found;
};

static bool visit_searched(void *search, struct slice batch,
                           const struct record_batch_header *header)
{
    (void)header;
    struct search *s = search;
    const struct stored_version *v = s->version;
    if (kafka_batch_check_crc(batch) != BATCH_OK) {
        s->is_found = false;
        return false;
    }
    struct record_cursor cursor = kafka_batch_records(batch);
    for (struct record record; kafka_record_next(&cursor, &record);) {
        struct parsed_record r = parse(&record, true);
        if (has_type(&r, "SCHEMA") && r.subject == v->subject &&
            number_of(r.key, "version") == v->number && !is_misplaced(&r))
            s->is_found = number_of(r.value, "id") == v->id && r.offset < s->committed_end;
        json_decref(r.key);
        json_decref(r.value);
    }
    return true;
}

static const struct partition *leader_at(const struct cluster_node *n)
{
    for (uint32_t i = 0; i < n->cluster->options.shard_count; i++) {
        const struct shard *s = n->broker.shards[i];
        const struct partition *p = s == NULL ? NULL : replica_of(s, SCHEMAS_TOPIC, 0);
        if (p != NULL && partition_leads(p)) return p;
    }
    return NULL;
}

struct schema_leader schema_history_leader(const struct schema_history *h, uint32_t broker)
{
    const struct partition *p = leader_at(&h->cluster->brokers[broker]);
    if (p == NULL) return (struct schema_leader){0};
    return (struct schema_leader){broker, p->replica.leader_epoch, p->replica.high_watermark};
}

bool schema_history_leader_has(const struct schema_history *h, struct schema_leader leader,
                               uint32_t context, int32_t id)
{
    struct cluster_node *n = &h->cluster->brokers[leader.broker];
    const struct partition *p = leader_at(n);
    if (p == NULL || p->replica.leader_epoch != leader.epoch) return false;

    for (const struct stored_version *v = h->versions; v < h->versions + h->version_count; v++) {
        if (v->id != id || subject_context(v->subject) != context) continue;
        struct search s = {.version = v, .committed_end = leader.committed_end};
        read_log(n, p, partition_log_start(p), INT64_MAX, visit_searched, &s);
        if (s.is_found && version_exists(v, h->state)) return true;
    }
    return false;
}

/* A follower of a copy may have an outdated log. */
static bool is_readable(const struct schema_history *h, const struct partition *p)
{
    if (p == NULL || h->copy.origin == NULL) return p != NULL;

    return partition_leads(p) && p->replica.leader_epoch >= h->copy.own_epoch &&
           !partition_needs_download(p);
}

void schema_history_follow(struct schema_history *h, struct cluster_node *n, uint32_t shard)
{
    const struct shard *s = n->broker.shards[shard];
    if (s == NULL || s->is_halted || h->copy.is_mirrored) return;

    const struct partition *p = replica_of(s, SCHEMAS_TOPIC, 0);
    if (is_readable(h, p)) {
        if (p->replica.high_watermark > h->end)
            read_log(n, p, h->end, p->replica.high_watermark, visit_schemas, h);
        if (partition_leads(p) && p->replica.leader_epoch > h->leader_epoch)
            count_failover(h, n, p);
    }
    for (int32_t i = 0; i < VALIDATED_PARTITIONS; i++) {
        p = replica_of(s, VALIDATED_TOPIC, i);
        if (p == NULL || !partition_leads(p) || p->replica.high_watermark <= h->validated_ends[i])
            continue;
        read_log(n, p, h->validated_ends[i], p->replica.high_watermark, visit_validated,
                 &(struct validated_reading){h, i});
    }
}

void schema_history_close(struct schema_history *h)
{
    free(h->versions);
    free(h->refused);
    for (uint32_t i = 0; i < SCHEMA_CONTEXTS; i++) free(h->ids[i].given);
    *h = (struct schema_history){0};
}

void first_cluster_watch(struct first_cluster *f, const struct cluster *c)
{
    for (uint32_t i = 0; i < c->options.broker_count && i < CLUSTER_BROKERS_MAX; i++) {
        const struct shard *s = c->brokers[i].broker.shards[0];
        if (s == NULL || s->image.cluster_id[0] == '\0') continue;
        if (f->id[0] == '\0') memcpy(f->id, s->image.cluster_id, sizeof f->id);
        if (strcmp(f->id, s->image.cluster_id) != 0) f->left_us[i] = sim_now_us(c->sim);
    }
}

bool first_cluster_excuses(struct first_cluster *f, const struct cluster *c, uint32_t broker,
                           uint64_t sent_us, int32_t id)
{
    CHECK(broker < CLUSTER_BROKERS_MAX);
    first_cluster_watch(f, c);
    return f->left_us[broker] != 0 && f->left_us[broker] >= sent_us &&
           exception_use(EXCEPTION_new_cluster, (struct excused){c, SCHEMAS_TOPIC, -1, id, id});
}
