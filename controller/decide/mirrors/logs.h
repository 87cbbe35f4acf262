/* logs.h -- decides what the metadata hold about the logs of mirrored partitions (struct
 * meta_mirror_log): gaps, doubts, links, and the rewinds that leaders ask for. Pure. */
#ifndef CONTROLLER_DECIDE_MIRRORS_LOGS_H
#define CONTROLLER_DECIDE_MIRRORS_LOGS_H

#include "controller/decide/mirrors/change.h"
#include "proto/meta/best_log.h"

/* MIRROR_REPORT and MIRROR_ACCEPT_GAPS, for a topic that belongs to the mirror. */
struct refusal mirror_logs_report(const struct mirror_change *c, uint32_t index);
void mirror_logs_accept_gaps(const struct mirror_change *c, uint32_t index);

/* Adds the record of a log. It keeps the cut of the last rewind. */
void mirror_log_write(const struct meta_topic *topic, uint32_t number, int64_t rewind_offset,
                      const struct meta_mirror_log *log, struct decision *d);

/* Adds the records that follow the beginning of a requested rewind. Its leader epochs are at least
 * `epoch_min`. */
void mirror_logs_on_rewind(const struct mirror_change *c, const struct meta_topic *topic,
                           int32_t epoch_min);

/* Returns the next state of a log after MIRROR_REWIND_TO. If its cut_epoch is above the partition's
 * leader epoch, that epoch must begin. */
struct meta_mirror_log mirror_log_after_rewind(const struct meta_image *image,
                                               const struct meta_topic *topic,
                                               const struct alter_mirror_partition *p);

/* Returns whether `p` ends a rewind that leader epochs do not show to an absent replica. */
bool mirror_rewind_is_recopy(const struct meta_image *image, const struct meta_topic *topic,
                             const struct alter_mirror_partition *p);

/* For an election from outside the ISR and the ELR. It records what the log has missed, because the
 * partition then takes the log's histories, and forgets those rewinds. After a missed new copy, the
 * log is unproved. After a missed cut, it has a link that ends there or lower. */
void mirror_log_on_election(const struct meta_image *image, const struct meta_topic *topic,
                            uint32_t number, const struct candidate_log *chosen,
                            struct decision *d);

/* A log that is being copied again ends below offsets that groups have, and new records will take
 * those. This stores its end as a cut, which lowers them. `ends` has an alter_mirror_partition for
 * each partition, in their order, or none. */
void mirror_logs_on_promotion(const struct meta_image *image, const struct meta_topic *topic,
                              struct alter_mirror_partition_array ends, struct decision *d);

#endif
