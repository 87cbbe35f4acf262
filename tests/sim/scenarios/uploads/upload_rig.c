#include "tests/sim/scenarios/uploads/upload_rig.h"

#include <criterion/criterion.h>

#include "broker/tier/bucket.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/saved_tier.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/admin/restore_backup.h"
#include "proto/msg/data/delete_records.h"
#include "proto/msg/data/produce.h"

#define SETTINGS_MAX 8
#define ERASED_MS 20000 /* Two marks and their sweeps take less. */

struct cluster_options upload_rig_options(uint32_t broker_count)
{
    struct cluster_options o = cluster_rig_options(broker_count, 2);
    o.tier = (struct tier_run_options){.is_on = true, .timeout_ms = 2000, .page_keys = 7};
    o.broker.retention_first_ms = o.broker.retention_check_ms = UPLOAD_CHECK_MS;
    o.broker.cleaner_backoff_ms = 200;
    o.broker.scrub_bytes_per_s = 0;
    struct tier_options *t = &o.broker.tier;
    t->task_interval_ms = 100;
    t->object_bytes = 3000;
    t->part_bytes = 700;
    t->block_bytes = 1000;
    t->page_entries = 4;
    t->sweep_interval_ms = UPLOAD_SWEEP_MS;
    struct node_options *node = &o.broker.node;
    (void)snprintf(node->seeds[node->seed_count++], sizeof node->seeds[0], "log.segment.bytes=%d",
                   UPLOAD_SEGMENT_BYTES);
    /* The topic's file.delete.delay.ms applies. */
    (void)snprintf(node->seeds[node->seed_count++], sizeof node->seeds[0],
                   REMOTE_DELETE_DELAY "=0");
    return o;
}

void upload_rig_open(struct cluster_rig *r, const struct cluster_options *o, uint32_t partitions)
{
    cluster_rig_open(r, o);
    cluster_rig_create_topic(r, partitions);
    upload_rig_set(r, "remote.upload.interval.ms=-1 file.delete.delay.ms=1000");
    cr_assert_neq(cluster_rig_owner(r, 0)->image.bucket_id, 0);
}

void upload_rig_set(struct cluster_rig *r, const char *settings)
{
    struct incremental_alter_configs_request_config configs[SETTINGS_MAX];
    int32_t count = 0;
    for (const char *at = settings; *at != '\0'; at += strspn(at, " ")) {
        size_t key_size = strcspn(at, "="), size = strcspn(at, " ");
        cr_assert(count < SETTINGS_MAX && key_size < size);
        configs[count++] = (struct incremental_alter_configs_request_config){
            .name = slice_of(at, key_size),
            .value = slice_of(at + key_size + 1, size - key_size - 1)};
        at += size;
    }
    struct incremental_alter_configs_request_resource resource = {
        .resource_type = CONFIG_RESOURCE_TOPIC,
        .resource_name = slice_of_text(CLUSTER_RIG_TOPIC),
        .configs = {configs, count}};
    struct incremental_alter_configs_request q = {.resources = {&resource, 1}};
    cluster_rig_send(r, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE, "%s", settings);
    cluster_rig_run_ms(r, 50);
}

void upload_rig_take_over(struct cluster_rig *r)
{
    upload_rig_take_over_keeping(r, "bucket");
}

void upload_rig_take_over_keeping(struct cluster_rig *r, const char *keep)
{
    upload_rig_take_generation(r, 1, keep);
}

void upload_rig_take_generation(struct cluster_rig *r, uint64_t generation, const char *keep)
{
    char number[24];
    (void)snprintf(number, sizeof number, "%llu", (unsigned long long)generation);
    struct incremental_alter_configs_request_config configs[] = {
        {slice_of_text(REMOTE_TAKEOVER), CONFIG_OP_SET, slice_of_text(number)},
        {slice_of_text(REMOTE_TAKEOVER_KEEP), CONFIG_OP_SET, slice_of_text(keep)}};
    struct incremental_alter_configs_request_resource cluster = {
        CONFIG_RESOURCE_BROKER, slice_of_text(""), {configs, 2}};
    struct incremental_alter_configs_request q = {.resources = {&cluster, 1}};
    cluster_rig_send(r, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
}

void upload_rig_put(struct cluster_rig *r, int32_t partition, int key, bool is_tombstone)
{
    const struct partition *p = cluster_rig_partition(r, partition);
    int64_t value[UPLOAD_VALUE_BYTES / sizeof(int64_t)] = {journal_assigned(p->journal)};
    uint8_t key_byte = (uint8_t)key;
    struct record_spec record = {.timestamp_ms = env_wall_ms(p->host->env)};
    if (key >= 0) record.key = slice_of(&key_byte, 1);
    if (!is_tombstone) record.value = slice_of(value, sizeof value);
    struct batch_spec spec = batch_spec_of(&record, 1);
    struct writer batch = writer_with(2 * UPLOAD_VALUE_BYTES);
    kafka_batch_build(&spec, &batch);
    struct produce_request_partition part = {
        .index = partition, .records = {.data = batch.base, .size_bytes = (uint32_t)batch.size}};
    struct produce_request_topic topic = {.topic_id = r->topic_id, .partition_data = {&part, 1}};
    struct produce_request q = {.acks = -1, .timeout_ms = 10000, .topic_data = {&topic, 1}};
    cluster_rig_send(r, KAFKA_API_PRODUCE, &q);
    writer_close(&batch);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
}

void upload_rig_fill(struct cluster_rig *r, int32_t partition, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) upload_rig_put(r, partition, -1, false);
}

void upload_rig_delete_records(struct cluster_rig *r, int64_t offset)
{
    struct delete_records_request_partition part = {.offset = offset};
    struct delete_records_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                 .partitions = {&part, 1}};
    struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = 10000};
    cluster_rig_send(r, KAFKA_API_DELETE_RECORDS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
}

const struct meta_tier *upload_rig_tier(struct cluster_rig *r, int32_t partition)
{
    const struct meta_tier *t = cluster_rig_partition(r, partition)->tier.committed;
    cr_assert_not_null(t);
    return t;
}

struct remote_dir upload_rig_dir(struct cluster_rig *r, int32_t partition)
{
    return tier_partition_dir(cluster_rig_partition(r, partition));
}

/* ---- The bucket ---- */

static struct slice bytes_of(struct cluster_rig *r, struct remote_key key)
{
    const struct sim_object *object = sim_bucket_find(&r->cluster.s3.bucket, key.text);
    cr_assert_not_null(object, "%s", key.text);
    return buf_slice(object->bytes);
}

static void read_batches(struct slice rest, struct bucket_log *log)
{
    struct slice batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h)) {
        cr_assert_eq(kafka_batch_check_crc(batch), BATCH_OK);
        struct record_cursor cursor = kafka_records_of(
            slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE), &h);
        struct record record;
        while (kafka_record_next(&cursor, &record)) {
            int64_t offset = -1;
            if (record.value.data != NULL) memcpy(&offset, record.value.data, sizeof offset);
            cr_assert(offset == -1 || offset == record.offset);
            log->record_count += record.offset >= log->start;
            if (record.key.data != NULL) log->latest[record.key.data[0]] = offset;
        }
    }
    cr_assert_eq(rest.size, 0);
}

static void read_objects(struct cluster_rig *r, const struct manifest *m,
                         const struct object_entries *list, struct bucket_log *log)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const struct object_entry *e = &list->items[i];
        struct slice all = bytes_of(r, manifest_key_of(m, OBJECT_DATA, e));
        struct object_index index;
        cr_assert_eq(all.size, e->bytes + e->size);
        cr_assert_eq(object_index_decode(e, slice_of(all.data + e->bytes, e->size), &index), 0);
        for (const struct object_block *b = index.blocks; b < index.blocks + index.block_count; b++)
            cr_assert(object_block_is_valid(b, slice_of(all.data + b->at, b->size)));
        object_index_close(&index);
        cr_assert(e->base_offset <= log->end && e->end_offset > log->end);
        log->end = e->end_offset;
        log->key_count++;
        read_batches(slice_of(all.data, e->bytes), log);
    }
}

struct bucket_log upload_rig_read(struct cluster_rig *r, const char *dir, struct slice manifest)
{
    struct manifest m;
    cr_assert_eq(manifest_decode(manifest, dir, NULL, &m), 0);
    struct bucket_log log = {.start = m.start, .end = m.start, .key_count = 1 + m.pages.count};
    memset(log.latest, 0xff, sizeof log.latest);
    for (uint32_t i = 0; i < m.pages.count; i++) {
        const struct object_entry *page = &m.pages.items[i];
        struct object_entries list;
        struct slice bytes = bytes_of(r, manifest_key_of(&m, OBJECT_PAGE, page));
        cr_assert_eq(manifest_page_decode(&m, page, bytes, &list), 0);
        read_objects(r, &m, &list, &log);
        object_entries_close(&list);
    }
    read_objects(r, &m, &m.objects, &log);
    cr_assert_eq(log.end, m.end);
    manifest_close(&m);
    return log;
}

struct bucket_log upload_rig_committed(struct cluster_rig *r, int32_t partition)
{
    struct remote_dir dir = upload_rig_dir(r, partition);
    struct object_id id = upload_rig_tier(r, partition)->manifest;
    return upload_rig_read(r, dir.text, bytes_of(r, layout_object(dir.text, OBJECT_MANIFEST, id)));
}

uint32_t upload_rig_count_keys(struct cluster_rig *r, const char *prefix)
{
    const struct sim_bucket *b = &r->cluster.s3.bucket;
    uint32_t count = 0;
    for (uint32_t i = 0; i < b->count; i++) {
        const struct sim_object *object = b->objects[i];
        count += object->bytes != NULL && strncmp(object->key, prefix, strlen(prefix)) == 0;
    }
    return count;
}

void upload_rig_newest_backup(struct cluster_rig *r, char name[UPLOAD_BACKUP_NAME_SIZE])
{
    const struct sim_bucket *b = &r->cluster.s3.bucket;
    name[0] = '\0';
    for (uint32_t i = 0; i < b->count; i++) {
        const char *key = b->objects[i]->key, *last_part = strrchr(key, '/') + 1;
        if (strstr(key, "/backups/") != NULL && strcmp(last_part, name) > 0)
            (void)snprintf(name, UPLOAD_BACKUP_NAME_SIZE, "%s", last_part);
    }
}

void upload_rig_lose_pages(struct cluster_rig *r)
{
    const struct sim_s3 *s3 = &r->cluster.s3;
    struct remote_key pages = layout_objects(upload_rig_dir(r, 0).text, OBJECT_PAGE);
    for (uint32_t i = s3->bucket.count; i > 0; i--) {
        struct sim_object *object = s3->bucket.objects[i - 1];
        if (strncmp(object->key, pages.text, strlen(pages.text)) == 0) sim_object_delete(object);
    }
    cr_assert_eq(upload_rig_count_keys(r, pages.text), 0);
}

static bool has_leftovers(struct cluster_rig *r, int32_t partition)
{
    return upload_rig_count_keys(r, upload_rig_dir(r, partition).text) !=
               upload_rig_committed(r, partition).key_count ||
           !TAILQ_EMPTY(&r->cluster.s3.uploads);
}

void upload_rig_expect(struct cluster_rig *r, int32_t partition, int64_t start, int64_t end)
{
    cluster_rig_run_ms(r, UPLOAD_DELETE_DELAY_MS + 1000);
    struct bucket_log log = upload_rig_committed(r, partition);
    cr_assert(log.start == start && log.end == end, "%lld to %lld, not %lld to %lld",
              (long long)log.start, (long long)log.end, (long long)start, (long long)end);
    cr_assert_eq(log.record_count, end - start);
    for (uint32_t ms = 0; has_leftovers(r, partition); ms += 100) {
        cr_assert_lt(ms, ERASED_MS, "the directory has %u objects, and the manifest lists %u",
                     upload_rig_count_keys(r, upload_rig_dir(r, partition).text),
                     upload_rig_committed(r, partition).key_count);
        cluster_rig_run_ms(r, 100);
    }
}

struct bucket_entries upload_rig_entries(struct cluster_rig *r, int32_t partition, int reason)
{
    const struct sim_bucket *b = &r->cluster.s3.bucket;
    struct remote_key prefix = layout_entries(upload_rig_dir(r, partition).text);
    struct bucket_entries sum = {.start = INT64_MAX};
    for (uint32_t i = 0; i < b->count; i++) {
        const struct sim_object *object = b->objects[i];
        struct kept_name name;
        if (object->bytes == NULL || strstr(object->key, prefix.text) != object->key) continue;
        if (!kept_parse_key(object->key, &name) || name.is_dropped) continue;
        struct kept_entry entry;
        cr_assert_eq(kept_decode(buf_slice(object->bytes), &entry), 0);
        const struct manifest *m = &entry.manifest;
        if (reason == UPLOAD_ANY_REASON || reason == (int)entry.reason) {
            sum.count++;
            sum.last_copy_count += entry.is_last_copy;
            sum.object_count += m->objects.count;
            for (uint32_t k = 0; k < m->pages.count; k++)
                sum.object_count += m->pages.items[k].object_count;
            if (m->start < sum.start) sum.start = m->start;
            if (m->end > sum.end) sum.end = m->end;
            sum.key = name.key;
        }
        kept_entry_close(&entry);
    }
    return sum;
}

static uint32_t plant(struct cluster_rig *r, struct remote_dir to, bool is_foreign)
{
    struct sim_s3 *s3 = &r->cluster.s3;
    struct remote_dir from = upload_rig_dir(r, 1);
    for (uint32_t i = 0; i < s3->bucket.count; i++) {
        const struct sim_object *object = s3->bucket.objects[i];
        enum object_kind kind;
        struct object_id id;
        if (object->bytes == NULL || strncmp(object->key, from.text, strlen(from.text)) != 0)
            continue;
        cr_assert(layout_parse_object(object->key, &kind, &id));
        struct remote_key key = layout_object(to.text, kind, id);
        bool was_different;
        if (sim_bucket_find(&s3->bucket, key.text) != NULL) continue;
        struct writer bytes = writer_with(MANIFEST_MAX_BYTES);
        struct slice content = buf_slice(object->bytes);
        if (kind == OBJECT_MANIFEST) {
            struct manifest m;
            cr_assert_eq(manifest_decode(content, from.text, NULL, &m), 0);
            m.dir = to;
            m.histories = (struct histories){0}; /* They are another partition's. */
            if (is_foreign) m.position.term_id++;
            if (is_foreign) m.generation += 1000;
            manifest_encode(&m, &bytes);
            manifest_close(&m);
            content = writer_slice(&bytes);
        }
        (void)sim_bucket_put(&s3->bucket, key.text, content, &was_different);
        writer_close(&bytes);
    }
    return upload_rig_count_keys(r, layout_objects(to.text, OBJECT_DATA).text);
}

uint32_t upload_rig_plant_copy(struct cluster_rig *r, struct remote_dir to)
{
    return plant(r, to, false);
}

uint32_t upload_rig_plant_foreign(struct cluster_rig *r, struct remote_dir to)
{
    return plant(r, to, true);
}

/* ---- Restored topics ---- */

const struct meta_topic *upload_rig_topic(struct cluster_rig *r, const char *name)
{
    const struct meta_topic *t =
        meta_topic_by_name(&cluster_rig_owner(r, 0)->image, slice_of_text(name));
    cr_assert_not_null(t, "%s", name);
    return t;
}

struct remote_dir upload_rig_topic_dir(struct cluster_rig *r, const char *name)
{
    const struct meta_topic *t = upload_rig_topic(r, name);
    struct remote_dir dir = tier_bucket_dir(cluster_rig_partition(r, 0)->host);
    dir = layout_topic(&dir, t->id, t->created_index);
    return layout_partition(&dir, 0);
}

int16_t upload_rig_try_restore(struct cluster_rig *r, const char *source, struct meta_tier state,
                               const char *name)
{
    memcpy(state.origin, upload_rig_topic_dir(r, source).text, sizeof state.origin);
    struct saved_tier saved = saved_tier_of(&state);
    struct saved_partition partition = {.tier = &saved};
    struct create_topics_request_config config = {slice_of_text("remote.storage.enable"),
                                                  slice_of_text("true")};
    if (state.is_copy) {
        config.name = slice_of_text("cleanup.policy");
        config.value = slice_of_text("compact");
    }
    struct saved_topic topic = {.name = slice_of_text(name),
                                .topic_id = upload_rig_topic(r, source)->id,
                                .replication_factor = 1,
                                .configs = {&config, 1},
                                .partitions = {&partition, 1}};
    struct restore_backup_request q = {.timeout_ms = 3000, .topics = {&topic, 1}};
    cluster_rig_send(r, KAFKA_API_RESTORE_BACKUP, &q);
    int16_t error = cluster_rig_await(r);
    cluster_rig_run_ms(r, 100);
    return error;
}

void upload_rig_restore(struct cluster_rig *r, const char *source, struct meta_tier state,
                        const char *name)
{
    cr_assert_eq(upload_rig_try_restore(r, source, state, name), KAFKA_NONE);
}

uint32_t upload_rig_count_data(struct cluster_rig *r, const char *name)
{
    return upload_rig_count_keys(
        r, layout_objects(upload_rig_topic_dir(r, name).text, OBJECT_DATA).text);
}
