/* The tables of the checks' results, and those results as JSON. Pure. */
#include "cli/client/message_json.h"
#include "cli/client/queries/log_dirs.h"
#include "cli/health/crashes.h"
#include "cli/health/mismatch.h"
#include "cli/health/replicas.h"
#include "cli/health/tiers.h"
#include "cli/health/transactions.h"

DEFINE(REPLICA_NAME, replica_name);
DEFINE(SET_ASIDE, set_aside);
DEFINE(CRASH_FIELDS, crash);
DEFINE(MISMATCH_FIELDS, mismatch);
DEFINE(TIERED_PARTITION, tiered_partition);
DEFINE(TIERED_BROKER, tiered_broker);
DEFINE(TIERS_HEALTH, tiers_health);
DEFINE(DISK_HEALTH, disk_health);
DEFINE(REPLICA_HOLES, replica_holes);
DEFINE(REPLICAS_HEALTH, replicas_health);
DEFINE(LATE_TXN, late_txn);
DEFINE(TRANSACTIONS_HEALTH, transactions_health);

json_t *mismatch_json(const struct mismatch *m)
{
    json_t *row = message_json(&schema_mismatch, m), *commands = json_array();
    for (int32_t i = 0; i < m->commands.count; i++)
        json_array_append_new(commands, slice_json(m->commands.items[i]));
    json_object_set_new(row, "brokers", ids_json(m->brokers));
    json_object_set_new(row, "commands", commands);
    return row;
}

/* ---- Tiered storage. ---- */

static json_t *tiered_broker_json(const struct tiered_broker *b)
{
    json_t *row = message_json(&schema_tier_shard_state, &b->state);
    json_object_set_new(row, "id", json_integer(b->id));
    json_object_set_new(
        row, "store", b->store != NULL ? message_json(&schema_tier_store, b->store) : json_null());
    if (b->check != NULL)
        json_object_set_new(row, "check", message_json(&schema_tier_check, b->check));
    if (b->check_error.data != NULL)
        json_object_set_new(row, "check_error", slice_json(b->check_error));
    return row;
}

json_t *tiers_health_json(const struct tiers_health *h)
{
    if (!h->has_store) return json_pack("{sb sn}", "has_store", false, "error");

    json_t *partitions = json_array(), *brokers = json_array();
    for (int32_t i = 0; i < h->partitions.count; i++) {
        json_t *row = message_json(&schema_tier_partition, &h->partitions.items[i].tier);
        json_object_set_new(row, "leader", json_integer(h->partitions.items[i].leader));
        json_array_append_new(partitions, row);
    }
    for (int32_t i = 0; i < h->brokers.count; i++)
        json_array_append_new(brokers, tiered_broker_json(&h->brokers.items[i]));
    return json_pack("{sb so so so}", "has_store", true, "partitions", partitions, "brokers",
                     brokers, "error", slice_json(h->error));
}

/* ---- Replicas. ---- */

json_t *disk_health_json(const struct disk_health *disk)
{
    struct describe_log_dirs_response_result dir = {.error_code = disk->error_code,
                                                    .log_dir = disk->directory,
                                                    .total_bytes = disk->total_bytes,
                                                    .usable_bytes = disk->usable_bytes,
                                                    .is_cordoned = disk->is_cordoned,
                                                    .is_full = disk->is_full};
    json_t *row = log_dir_json(disk->broker, &dir);
    json_object_set_new(row, "replicas", json_integer(disk->replica_count));
    json_object_set_new(row, "bytes", json_integer(disk->size_bytes));
    json_object_del(row, "moving_here"); /* It could name hidden topics. */
    return row;
}

/* ---- Transactions. ---- */

json_t *late_txn_json(const struct late_txn *t)
{
    json_t *row = message_json(&schema_late_txn, t);
    json_object_set_new(row, "age_ms", known_json(t->age_ms));
    return row;
}
