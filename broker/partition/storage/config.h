/* config.h -- reads the configuration of a partition from the metadata image. Runs on the thread of
 * the shard that owns the partition. */
#ifndef BROKER_PARTITION_STORAGE_CONFIG_H
#define BROKER_PARTITION_STORAGE_CONFIG_H

#include "broker/partition/batch/validate.h"
#include "broker/partition/state/types.h"

/* Sets p->config to the topic's own values, else those of the cluster, else the default values.
 * Reading them takes longer than a change of the leader. So a partition does it only at first and
 * after partition_config_invalidate(), and consecutive partitions of a topic share the work. */
void partition_config_update(struct partition *p);
void partition_config_invalidate(struct partition *p);

void partition_config_close(struct host_config *c);

/* Sets the journal options that depend on the topic's configuration. */
void partition_journal_options(const struct partition_config *c, struct journal_options *out);

static inline struct batch_rules partition_batch_rules(const struct partition *p)
{
    const struct partition_config *c = &p->config;
    return (struct batch_rules){.max_message_bytes = c->max_message_bytes,
                                .schemas = c->schemas,
                                .max_record_bytes = c->max_record_bytes,
                                .plain_max_bytes = p->host->options->memory.produced_max_bytes,
                                .compression_level = c->compression_level,
                                .codec = c->codec,
                                .is_compacted = c->is_compacted,
                                .trusts_compressed = c->trusts_compressed,
                                .is_log_append_time = c->is_log_append_time,
                                .needs_oldest = c->timestamp_before_max_ms < INT64_MAX};
}

#endif
