/* The image as a sequence of records. Snapshots, copies and the hash all use this sequence, so
 * they cover the same state. A snapshot is (numbers are big endian)
 *
 *   magic (4) | version (4) | index (8) | term (8) | { size (4) | SnapshotItem }... | CRC32C (4)
 *
 * and the checksum covers everything before it. Both versions have this layout. Readers of version
 * 1 do not check the metadata.version, so version 2 is written from level 3 on, which they refuse.
 */
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "proto/meta/meta.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_holes.h"
#include "proto/meta/meta_internal.h"
#include "proto/meta/meta_ring.h"
#include "proto/meta/trim.h"

#define SNAPSHOT_MAGIC 0x4a444157 /* "JDAW" */
#define SNAPSHOT_VERSION_OLD 1
#define SNAPSHOT_VERSION 2
#define SNAPSHOT_HEADER_SIZE 24
#define SNAPSHOT_CRC_SIZE 4
#define ITEM_MAX_BYTES (1024 * 1024) /* Twice the largest record, a mirror's setting. */
#define ITEM_ARENA_SIZE (2 * ITEM_MAX_BYTES)

_Static_assert(ITEM_MAX_BYTES > META_MIRROR_VALUE_MAX + META_KEY_MAX + 256, "it fits");

/* ---- The image as records. ---- */

static struct slice text_or_absent(const char *text)
{
    return text[0] == 0 ? (struct slice){0} : slice_of_text(text);
}

static struct meta_record record_of_broker(const struct meta_broker *b)
{
    struct meta_record r = {.kind = META_BROKER};
    r.broker.id = b->id;
    r.broker.epoch = b->epoch;
    r.broker.intact_since = b->intact_since;
    r.broker.reboot_epoch = b->reboot_epoch;
    r.broker.incarnation = b->incarnation;
    if (!uuid_is_zero(b->dir_incarnation))
        r.broker.dir_incarnation = slice_of(b->dir_incarnation.bytes, sizeof b->dir_incarnation);
    r.broker.is_log_verified = b->is_log_verified;
    r.broker.secret = b->secret;
    r.broker.rack = text_or_absent(b->rack);
    r.broker.shard_count = b->shard_count;
    r.broker.replication_listener = slice_of_text(b->replication_listener);
    r.broker.version = slice_of_text(b->version);
    r.broker.level_max = b->level_max;
    r.broker.has_store = b->has_store;
    r.broker.listener_count = b->listener_count;
    for (uint32_t i = 0; i < b->listener_count; i++) {
        r.broker.listeners[i] = (struct meta_listener){
            .name = slice_of_text(b->listeners[i].name),
            .host = slice_of_text(b->listeners[i].host),
            .port = b->listeners[i].port,
            .protocol = slice_of_text(b->listeners[i].protocol),
        };
    }
    return r;
}

static struct meta_record record_of_voters(const struct meta_image *image)
{
    struct meta_record r = {.kind = META_VOTERS};
    r.voters.count = image->voter_count;
    for (uint32_t i = 0; i < image->voter_count; i++) {
        r.voters.voters[i] = (struct meta_voter){
            .id = image->voters[i].id,
            .disk = image->voters[i].disk,
            .host = slice_of_text(image->voters[i].host),
            .port = image->voters[i].port,
            .is_learner = image->voters[i].is_learner,
        };
    }
    return r;
}

static struct meta_record record_of_partition(const struct meta_topic *t, uint32_t number)
{
    const struct meta_partition *p = &t->partitions[number];
    struct meta_record r = {.kind = META_PARTITION};
    r.partition.topic_id = t->id;
    r.partition.partition = (int32_t)number;
    r.partition.leader = p->leader;
    r.partition.leader_epoch = p->leader_epoch;
    r.partition.partition_epoch = p->partition_epoch;
    r.partition.replicas = p->replicas;
    r.partition.isr = p->isr;
    r.partition.elr = p->elr;
    r.partition.last_known_elr = p->last_known_elr;
    r.partition.adding = p->adding;
    r.partition.removing = p->removing;
    r.partition.successor = p->successor;
    r.partition.offline = p->offline;
    r.partition.restored_epoch = p->restored_epoch;
    r.partition.promoted_epoch = p->promoted_epoch;
    r.partition.move_reason = p->move_reason;
    r.partition.assigned_ms = p->assigned_ms;
    r.partition.clean_epoch_count = p->leader_epoch - meta_unclean_epoch(p);
    const struct histories histories = meta_histories(p);
    r.partition.history_count = histories.count;
    memcpy(r.partition.histories, histories.list, histories.count * sizeof histories.list[0]);
    trim_store(p, &r);
    r.partition.created_index = p->created_index;
    r.partition.break_index = p->break_index;
    r.partition.is_restored = p->is_restored;
    r.partition.removed_mask = p->removed_mask;
    r.partition.isr_exit_count = p->isr_exit_count;
    memcpy(r.partition.isr_exits, p->isr_exits, sizeof p->isr_exits);
    r.partition.copy_epoch = p->copy_epoch;
    r.partition.copy_entry = p->copy_entry;
    r.partition.copy_end = p->copy_end;
    r.partition.replaced_exits = p->replaced_exits;
    r.partition.eligible_exits = p->eligible_exits;
    for (uint32_t i = 0; p->losses != NULL && i < p->losses->count; i++)
        r.partition.losses[r.partition.loss_count++] = p->losses->items[i];
    return r;
}

/* The receiver of the records. */
struct visitor {
    void (*visit)(void *context, uint64_t index, const struct meta_record *record);
    void *context;
};

static void visit_terms(const struct meta_image *image, const struct visitor *v)
{
    for (uint32_t i = 0; i < image->term_count; i++) {
        const struct meta_term *t = &image->terms[i];
        struct meta_record r = {META_NOOP, .noop = {t->id, t->term, t->last_index, t->is_recovery}};
        v->visit(v->context, t->first_index, &r);
    }
}

static void visit_cluster(const struct meta_image *image, const struct visitor *v)
{
    struct meta_record r;
    if (image->cluster_id[0] != 0) {
        r = (struct meta_record){.kind = META_CLUSTER};
        r.cluster.cluster_id = slice_of_text(image->cluster_id);
        v->visit(v->context, 0, &r);
    }
    for (const struct meta_feature *f = image->features; f != NULL; f = f->hh.next) {
        r = (struct meta_record){.kind = META_FEATURE};
        r.feature.name = slice_of_text(f->name);
        r.feature.level = f->level;
        v->visit(v->context, 0, &r);
    }
    if (image->voter_count > 0) {
        r = record_of_voters(image);
        v->visit(v->context, 0, &r);
    }
    if (image->next_producer_id > 0) {
        r = (struct meta_record){.kind = META_PRODUCER_IDS};
        r.producer_ids.next = image->next_producer_id;
        r.producer_ids.skipped = image->skipped_producer_ids;
        v->visit(v->context, 0, &r);
    }
    if (image->bucket_id != 0) {
        r = (struct meta_record){.kind = META_BUCKET,
                                 .bucket = {image->bucket_id, image->generation}};
        v->visit(v->context, 0, &r);
    }
}

static void visit_brokers(const struct meta_image *image, const struct visitor *v)
{
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        struct meta_record r = record_of_broker(b);
        v->visit(v->context, 0, &r);

        r = (struct meta_record){.kind = META_BROKER_STATE};
        r.broker_state.id = b->id;
        r.broker_state.epoch = b->epoch;
        r.broker_state.fenced = b->fenced;
        r.broker_state.stopping = b->stopping;
        v->visit(v->context, 0, &r);
        if (b->is_being_fenced) v->visit(v->context, 0, &r);

        r = (struct meta_record){META_LAST_COPIES, .last_copies = {b->id, .is_complete = true}};
        if (b->has_reported) v->visit(v->context, 0, &r);
        for (uint32_t k = 0; k < b->reported_dir_count; k++) {
            const struct last_copies *x = &b->last_copies[k];
            r = (struct meta_record){META_LAST_COPIES,
                                     .last_copies = {b->id, x->count, x->topic_id, x->partition,
                                                     x->dir_id, x->is_missing, false}};
            v->visit(v->context, 0, &r);
        }
    }
}

static void visit_mirrors(const struct meta_image *image, const struct visitor *v)
{
    for (const struct meta_mirror *m = image->mirrors; m != NULL; m = m->hh.next) {
        struct meta_record r = {META_MIRROR,
                                .mirror = {m->id, slice_of_text(m->name),
                                           slice_of_text(m->source_cluster_id), m->is_promoted}};
        v->visit(v->context, m->changed_index, &r);
        for (uint32_t i = 0; i < m->setting_count; i++) {
            r = (struct meta_record){META_MIRROR_SETTING,
                                     .mirror_setting = {m->id, slice_of_text(m->settings[i].key),
                                                        slice_of_text(m->settings[i].value)}};
            v->visit(v->context, m->changed_index, &r);
        }
    }
}

static void visit_mirror_topic(const struct meta_topic *t, const struct visitor *v)
{
    struct meta_record r = meta_mirror_topic_record(t);
    v->visit(v->context, t->mirror->changed_index, &r);
    for (int32_t i = 0; (uint32_t)i < t->mirror->cut_count; i++) {
        r = (struct meta_record){META_MIRROR_REWIND,
                                 .mirror_rewind = {t->id, i, meta_mirror_rewind_offset(t, i),
                                                   t->mirror->cut_offsets[i], t->mirror->cut_ms,
                                                   t->mirror->logs[i]}};
        v->visit(v->context, 0, &r);
    }
}

static void visit_topic(const struct meta_topic *t, const struct visitor *v)
{
    struct meta_record r = {.kind = META_TOPIC};
    r.topic.id = t->id;
    r.topic.name = slice_of_text(t->name);
    v->visit(v->context, t->created_index, &r);
    for (uint32_t i = 0; i < t->partition_count; i++) {
        r = record_of_partition(t, i);
        v->visit(v->context, t->partitions[i].changed_index, &r);
        const struct meta_holes *m = t->partitions[i].holes;
        for (uint32_t k = 0; m != NULL && k < m->count; k++) {
            r = (struct meta_record){
                META_HOLES, .holes = {t->id, (int32_t)i, m->items[k].broker, m->items[k].holes}};
            v->visit(v->context, 0, &r);
        }
        if (t->partitions[i].tier == NULL) continue;

        r = (struct meta_record){META_TIER, .tier = {t->id, (int32_t)i, *t->partitions[i].tier}};
        v->visit(v->context, 0, &r);
    }
    if (t->mirror != NULL) visit_mirror_topic(t, v);
}

static void visit_topics(const struct meta_image *image, const struct visitor *v)
{
    for (const struct meta_topic *t = image->topics_by_id; t != NULL; t = t->by_id.next)
        visit_topic(t, v);
}

static void visit_configs(const struct meta_config *configs, uint64_t index,
                          const struct visitor *v)
{
    for (const struct meta_config *c = configs; c != NULL; c = c->hh.next) {
        struct meta_record r = {.kind = META_CONFIG};
        r.config.type = c->type;
        r.config.name = slice_of_text(c->name);
        r.config.key = slice_of_text(c->key);
        r.config.value = slice_of_text(c->value);
        v->visit(v->context, index, &r);
    }
}

/* Each is created and then soft-deleted. They precede the existing topics, which may have the same
 * names. */
static void visit_deleted_topics(const struct meta_image *image, const struct visitor *v)
{
    for (const struct meta_deleted *x = image->deleted; x != NULL; x = x->hh.next) {
        visit_topic(x->topic, v);
        visit_configs(x->configs, x->index, v);

        struct meta_record r = {.kind = META_TOPIC_SOFT_DELETED};
        r.topic_soft_deleted.id = x->id;
        r.topic_soft_deleted.wall_ms = x->wall_ms;
        r.topic_soft_deleted.due_ms = x->due_ms;
        v->visit(v->context, x->index, &r);
    }
}

void meta_visit(const struct meta_image *image,
                void (*visit)(void *context, uint64_t index, const struct meta_record *record),
                void *context)
{
    const struct visitor v = {.visit = visit, .context = context};
    visit_terms(image, &v); /* meta_snapshot_read_head() reads these and the cluster ID. */
    visit_cluster(image, &v);
    visit_brokers(image, &v);
    visit_mirrors(image, &v);
    visit_deleted_topics(image, &v);
    visit_topics(image, &v);
    visit_configs(image->configs, 0, &v);
    meta_security_visit(&image->security, visit, context);
}

/* ---- Copy. ---- */

static void visit_copy(void *context, uint64_t index, const struct meta_record *record)
{
    meta_apply_record(context, index, record);
}

void meta_image_copy(struct meta_image *to, const struct meta_image *from)
{
    CHECK(to->index == 0);
    CHECK(to->brokers == NULL);
    CHECK(to->topics_by_id == NULL);

    meta_visit(from, visit_copy, to);
    to->index = from->index;
    to->term = from->term;
    to->topics_index = from->topics_index;
    to->security.revoked_index = from->security.revoked_index;
}

/* ---- Hash. ---- */

struct hashing {
    uint64_t sum;
    struct writer row;
};

static uint64_t hash_losses(const struct meta_record *r, uint64_t hash)
{
    for (uint32_t i = 0; i < r->partition.loss_count; i++) {
        const struct known_loss *x = &r->partition.losses[i];
        const int64_t numbers[] = {x->from_offset, x->end_offset, x->wall_ms,    x->partition_epoch,
                                   x->cause,       x->is_certain, x->is_accepted};
        hash = XXH64(numbers, sizeof numbers, hash);
    }
    const uint32_t exits[] = {r->partition.replaced_exits, r->partition.eligible_exits};
    return XXH64(exits, sizeof exits, hash);
}

/* Most records are partitions and configurations, and the simulator hashes every image. So these
 * two are not encoded. */
static uint64_t hash_partition(uint64_t index, const struct meta_record *r)
{
    const struct id_set *sets[] = {&r->partition.replicas,  &r->partition.isr,
                                   &r->partition.elr,       &r->partition.last_known_elr,
                                   &r->partition.adding,    &r->partition.removing,
                                   &r->partition.successor, &r->partition.offline};
    const int64_t numbers[] = {r->partition.partition,      r->partition.leader,
                               r->partition.leader_epoch,   r->partition.partition_epoch,
                               r->partition.restored_epoch, r->partition.promoted_epoch,
                               r->partition.move_reason,    r->partition.clean_epoch_count,
                               r->partition.copy_epoch,     r->partition.copy_entry,
                               r->partition.copy_end,       r->partition.assigned_ms,
                               r->partition.removed_mask,   r->partition.trim,
                               r->partition.is_restored};
    _Static_assert(sizeof r->partition == 8 * sizeof(struct id_set) + 672, "a new field is hashed");

    uint64_t hash = XXH64(r->partition.topic_id.bytes, sizeof r->partition.topic_id.bytes, index);
    for (size_t i = 0; i < sizeof sets / sizeof sets[0]; i++)
        hash = XXH64(sets[i]->ids, sets[i]->count * sizeof sets[i]->ids[0], hash);
    hash =
        XXH64(r->partition.isr_exits, r->partition.isr_exit_count * sizeof(struct isr_exit), hash);
    _Static_assert(sizeof(struct log_history) == 24, "it has no padding");
    hash = XXH64(r->partition.histories, r->partition.history_count * sizeof(struct log_history),
                 hash);
    hash = XXH64(r->partition.earlier_trims,
                 r->partition.earlier_trim_count * sizeof(struct earlier_trim), hash);
    for (uint32_t i = 0; i < r->partition.inherited_count; i++) {
        const struct inherited_epoch *x = &r->partition.inherited[i];
        hash = XXH64((int64_t[]){x->epoch, x->end, x->trim}, 3 * sizeof(int64_t), hash);
    }
    hash = XXH64(&r->partition.created_index, sizeof r->partition.created_index, hash);
    hash = XXH64(&r->partition.break_index, sizeof r->partition.break_index, hash);
    return XXH64(numbers, sizeof numbers, hash_losses(r, hash));
}

static uint64_t hash_config(uint64_t index, const struct meta_record *r)
{
    uint64_t hash = XXH64(&r->config.type, sizeof r->config.type, index);
    hash = XXH64(r->config.name.data, r->config.name.size, hash);
    hash = XXH64(r->config.key.data, r->config.key.size, hash);
    return XXH64(r->config.value.data, r->config.value.size, hash);
}

static void visit_hash(void *context, uint64_t index, const struct meta_record *record)
{
    struct hashing *h = context;
    if (record->kind == META_PARTITION) {
        h->sum += hash_partition(index, record);
        return;
    }
    if (record->kind == META_CONFIG) {
        h->sum += hash_config(index, record);
        return;
    }
    writer_reset(&h->row);
    meta_item_encode(record->kind == META_SCRAM ? 0 : index, record, &h->row);
    CHECK(writer_ok(&h->row));

    /* A sum makes the hash independent of the order of the records. */
    h->sum += XXH64(h->row.base, h->row.size, 0);
}

uint64_t meta_image_hash(const struct meta_image *image)
{
    struct hashing h = {.row = writer_with(ITEM_MAX_BYTES)};
    meta_visit(image, visit_hash, &h);

    writer_reset(&h.row);
    write_i64(&h.row, (int64_t)image->index);
    write_i64(&h.row, (int64_t)image->term);
    h.sum += XXH64(h.row.base, h.row.size, 0);
    writer_close(&h.row);
    return h.sum;
}

/* ---- Snapshot. ---- */

static void visit_write(void *context, uint64_t index, const struct meta_record *record)
{
    struct writer *out = context;
    if (!writer_ok(out)) return;

    size_t at = out->size;
    write_i32(out, 0);
    meta_item_encode(index, record, out);
    if (!writer_ok(out)) return;

    size_t size = out->size - at - sizeof(int32_t);
    CHECK(size <= ITEM_MAX_BYTES);
    writer_patch_i32(out, at, (int32_t)size);
}

static void visit_write_for_ring(void *context, uint64_t index, const struct meta_record *record)
{
    if (record->kind != META_MIRROR_SETTING) visit_write(context, index, record);
}

static void write_snapshot(const struct meta_image *image, bool is_for_ring, struct writer *out)
{
    size_t start = out->size;
    write_i32(out, SNAPSHOT_MAGIC);
    write_i32(out, meta_has_transactions(image) ? SNAPSHOT_VERSION : SNAPSHOT_VERSION_OLD);
    write_i64(out, (int64_t)image->index);
    write_i64(out, (int64_t)image->term);
    meta_visit(image, is_for_ring ? visit_write_for_ring : visit_write, out);
    if (!writer_ok(out)) return;

    CHECK(out->size - start >= SNAPSHOT_HEADER_SIZE);
    write_i32(out, (int32_t)crc32c(out->base + start, out->size - start));
}

void meta_snapshot_write(const struct meta_image *image, struct writer *out)
{
    write_snapshot(image, false, out);
}

void meta_snapshot_write_for_ring(const struct meta_image *image, struct writer *out)
{
    write_snapshot(image, true, out);
}

int meta_import(struct meta_image *image, uint64_t index, const struct meta_record *record,
                const char **why)
{
    *why = meta_record_fault(record);
    if (*why == NULL) *why = meta_conflict(image, record);
    if (*why != NULL) return -ERR_INVALID;
    meta_apply_record(image, index, record);
    return 0;
}

static int read_items(struct reader *in, bool is_head, struct arena *arena,
                      struct meta_image *image)
{
    while (reader_left(in) > 0) {
        struct slice item = read_slice(in, read_u32(in));
        if (!reader_ok(in) || item.size > ITEM_MAX_BYTES) return -ERR_CORRUPT;

        uint64_t index = 0;
        struct meta_record record;
        arena->used = 0;
        int rc = meta_item_decode(item, arena, &index, &record);
        if (rc == -ERR_UNSUPPORTED) return rc;
        if (rc < 0 || meta_conflict(image, &record) != NULL) return -ERR_CORRUPT;
        if (meta_level_of(&record, 1) > META_LEVEL) return -ERR_UNSUPPORTED;
        if (is_head && record.kind != META_NOOP && record.kind != META_CLUSTER) break;

        /* A snapshot contains each broker and partition once. */
        bool is_repeated =
            (record.kind == META_BROKER && meta_broker_find(image, record.broker.id) != NULL) ||
            (record.kind == META_PARTITION &&
             meta_partition_find(image, record.partition.topic_id, record.partition.partition));
        if (is_repeated) return -ERR_CORRUPT;
        meta_apply_record(image, index, &record);
    }
    return 0;
}

static int read_snapshot(struct slice in, bool is_head, struct meta_image *image)
{
    CHECK(image->index == 0);
    CHECK(image->brokers == NULL);
    CHECK(image->topics_by_id == NULL);

    if (in.size < SNAPSHOT_HEADER_SIZE + SNAPSHOT_CRC_SIZE) return -ERR_CORRUPT;
    size_t size = in.size - SNAPSHOT_CRC_SIZE;
    struct reader tail = reader_of(slice_of(in.data + size, SNAPSHOT_CRC_SIZE));
    if (read_u32(&tail) != crc32c(in.data, size)) return -ERR_CORRUPT;

    struct reader r = reader_of(slice_of(in.data, size));
    if (read_i32(&r) != SNAPSHOT_MAGIC) return -ERR_CORRUPT;
    int32_t version = read_i32(&r);
    if (version != SNAPSHOT_VERSION && version != SNAPSHOT_VERSION_OLD) return -ERR_UNSUPPORTED;
    uint64_t index = read_u64(&r);
    uint64_t term = read_u64(&r);

    struct arena arena = {.size = ITEM_ARENA_SIZE};
    arena.base = malloc(arena.size);
    CHECK(arena.base != NULL);

    int rc = read_items(&r, is_head, &arena, image);
    free(arena.base);
    image->index = index;
    image->term = term;
    /* A snapshot does not show what was removed. */
    image->topics_index = image->security.revoked_index = index;
    if (rc == 0 && meta_image_fault(image) != NULL) rc = -ERR_CORRUPT;
    if (rc < 0) meta_image_close(image);
    return rc;
}

int meta_snapshot_read_head(struct slice in, struct meta_image *image)
{
    return read_snapshot(in, true, image);
}

int meta_snapshot_read(struct slice in, struct meta_image *image)
{
    return read_snapshot(in, false, image);
}
