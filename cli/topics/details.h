/* details.h -- the offsets, sizes and settings that `topics describe` shows beside the metadata. */
#ifndef CLI_TOPICS_DETAILS_H
#define CLI_TOPICS_DETAILS_H

#include "cli/client/view.h"
#include "cli/configs/values.h"

/* Adds {start_offset, end_offset, size_bytes, configs} to each partition of the view. What is
 * unknown is null, and `causes` receives why. It waits only briefly for a broker. Unless `at_ms` is
 * -1, it also adds offset_at_time: that of the first record from then on, or else the end. A
 * partition with objects or uploads also gets `tier`, with the fields of DescribeTiers. A
 * mirrored one gets `mirror`: {name, state, source_end_offset, lag_records, lag_ms, fault}. */
void details_add(struct view *v, const char *bootstrap, uint32_t timeout_ms, int64_t at_ms,
                 struct strings *causes);

/* Returns a number of a row as text, or "-" if it is null. */
const char *details_number(const json_t *row, const char *key, char out[VALUE_TEXT_SIZE]);

/* Return the cells of such a partition: "1.5MiB" and "retention.ms=1d segment.bytes=1GiB", or "-".
 * The caller frees the latter. */
const char *details_size(const json_t *row, const char *key, char out[VALUE_TEXT_SIZE]);
char *details_configs(const json_t *row);

#endif
