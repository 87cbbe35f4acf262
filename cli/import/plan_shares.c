/* Plans the state of share groups. Kafka stores snapshots and later updates, and deletes old
 * records itself. Here the topic is compacted, which would keep only the last update. So the import
 * appends one complete snapshot for each share-partition. */

#include "broker/share/state/snapshot.h"
#include "cli/import/plan.h"
#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "journal/format/scan.h"
#include "proto/config/server_keys.h"
#include "proto/kafka/kafka_compress.h"

#define ARENA_BYTES ((size_t)32 << 20)
#define BYTES_MAX ((size_t)1 << 30)

struct logged_share {
    struct writer key; /* Of its snapshots. */
    struct share_snapshot snapshot;
    bool has_updates;
    UT_hash_handle hh;
};

struct share_log {
    struct logged_share *shares;
    struct arena arena;
};

static void remove_share(struct share_log *log, struct logged_share *s)
{
    CHECK(log->shares != NULL);
    HASH_DEL(log->shares, s);
    share_snapshot_close(&s->snapshot);
    writer_close(&s->key);
    free(s);
}

static int apply_record(struct share_log *log, const struct record *record)
{
    enum share_log_type type;
    struct share_key key;
    int rc = snapshot_decode_key(record->key, &type, &key);
    if (rc != 0) return rc;

    struct logged_share *s = NULL;
    struct writer bytes = writer_with(BYTES_MAX);
    snapshot_encode_key(&key, &bytes);
    HASH_FIND(hh, log->shares, bytes.base, bytes.size, s);
    if (s == NULL && type == SHARE_LOG_SNAPSHOT) {
        s = get_memory(sizeof *s);
        s->key = bytes;
        HASH_ADD_KEYPTR(hh, log->shares, bytes.base, bytes.size, s);
    } else {
        writer_close(&bytes);
    }
    if (s == NULL) return 0; /* Kafka has deleted the snapshot, because a later one follows. */
    if (record->value.data == NULL) {
        if (type == SHARE_LOG_SNAPSHOT) remove_share(log, s);
        return 0;
    }
    s->has_updates = type != SHARE_LOG_SNAPSHOT;
    return snapshot_replay(&s->snapshot, type, record->value, log->arena);
}

static int apply_batch(void *log, const struct record_batch_header *h, struct slice batch)
{
    if (batch_is_control(h) || h->record_count == 0) return 0;

    int rc = 0;
    struct writer plain = writer_with(BYTES_MAX);
    struct slice records = slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE);
    if (batch_codec(h) != BATCH_CODEC_NONE) {
        if (!kafka_decompress(batch_codec(h), records, &plain)) rc = -ERR_MALFORMED;
        records = writer_slice(&plain);
    }
    struct record_cursor cursor = kafka_records_of(records, h);
    for (struct record record; rc == 0 && kafka_record_next(&cursor, &record);)
        rc = apply_record(log, &record);
    if (rc == 0 && !record_cursor_ok(&cursor)) rc = -ERR_MALFORMED;
    writer_close(&plain);
    return rc;
}

static void append_snapshot(const struct plan *p, struct partition_plan *x,
                            const struct logged_share *s, int64_t offset)
{
    struct writer value = writer_with(BYTES_MAX);
    snapshot_encode(&s->snapshot, &value);
    struct record_spec record = {
        .key = writer_slice(&s->key), .value = writer_slice(&value), .timestamp_ms = p->time_ms};
    struct batch_spec spec = batch_spec_of(&record, 1);
    spec.base_offset = offset;
    spec.partition_leader_epoch = x->leader_epoch;
    kafka_batch_build(&spec, &x->snapshots);
    writer_close(&value);
}

/* Returns the number of share-partitions. */
static uint32_t plan_share_partition(struct plan *p, struct partition_plan *x,
                                     struct share_log *log)
{
    const struct replica_plan *leader = plan_leader(x);
    if (leader == NULL) return 0;

    struct path path;
    int rc = plan_read_batches(p, leader, apply_batch, log, &path);
    if (rc == 0 && x->marker_count > 0) rc = -ERR_MALFORMED; /* Kafka has no transactions here. */
    uint32_t count = HASH_COUNT(log->shares);
    int64_t offset = leader->log.end;
    x->snapshots = writer_with(BYTES_MAX);
    while (log->shares != NULL) {
        if (rc == 0 && log->shares->has_updates) {
            if (offset == leader->log.end) plan_append(x);
            append_snapshot(p, x, log->shares, offset++);
        }
        remove_share(log, log->shares);
    }
    if (rc == 0 && !writer_ok(&x->snapshots)) rc = -ERR_LIMIT;
    if (rc != 0)
        plan_add(&p->errors,
                 "%s: cannot read the state of share groups: %s; with --without " SHARE_STATE_TOPIC
                 ", each needs `jackdaw groups reset`",
                 path.text, err_text(rc));
    return count;
}

void plan_share_state(struct plan *p, struct topic_plan *t)
{
    if (strcmp(t->kafka->name, SHARE_STATE_TOPIC) != 0) return;
    if (t->left_out != NULL) {
        plan_add(&p->warnings,
                 "share groups lose their offsets. They start at share.auto.offset.reset, "
                 "unless you set new ones with `jackdaw groups reset`");
        return;
    }
    struct share_log log = {.arena = {.base = grow_memory(NULL, ARENA_BYTES), .size = ARENA_BYTES}};
    uint32_t count = 0;
    for (uint32_t i = 0; i < t->partition_count; i++)
        count += plan_share_partition(p, &t->partitions[i], &log);
    free(log.arena.base);
    kafka_topic_config_set(&p->metadata, SHARE_STATE_TOPIC, "cleanup.policy", "compact");
    kafka_topic_config_set(
        &p->metadata, SHARE_STATE_TOPIC, "segment.bytes",
        config_key_find("share.coordinator.state.topic.segment.bytes")->default_value);
    kafka_topic_config_set(&p->metadata, SHARE_STATE_TOPIC, "max.message.bytes",
                           SHARE_STATE_MESSAGE_BYTES);
    plan_add(&p->notes,
             "share groups resume in %u partitions; " SHARE_STATE_TOPIC " becomes compacted",
             count);
}
