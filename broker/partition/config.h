/* config.h -- reads the configuration of a partition from the metadata image. Runs on the thread of
 * the shard that owns the partition. */
#ifndef BROKER_PARTITION_CONFIG_H
#define BROKER_PARTITION_CONFIG_H

#include "broker/partition/types.h"
#include "broker/partition/validate.h"

/* Returns the current configuration of the topic: its own values, else those of the cluster, else
 * the default values. Options that list single replicas are evaluated for this broker. */
void partition_config_read(const struct meta_image *image, const char *topic, int32_t partition,
                           int32_t broker, struct partition_config *out);

/* Sets the journal options that depend on the topic's configuration. */
void partition_journal_options(const struct partition_config *c, struct journal_options *out);

static inline struct batch_rules partition_batch_rules(const struct partition_config *c)
{
    return (struct batch_rules){.max_message_bytes = c->max_message_bytes,
                                .max_record_bytes = c->max_record_bytes,
                                .compression_level = c->compression_level,
                                .codec = c->codec,
                                .is_compacted = c->is_compacted,
                                .is_log_append_time = c->is_log_append_time,
                                .needs_oldest = c->timestamp_before_max_ms < INT64_MAX};
}

#endif
