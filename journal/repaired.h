/* repaired.h -- tells a journal's owner what `jackdaw log repair` has given up. */
#ifndef JOURNAL_REPAIRED_H
#define JOURNAL_REPAIRED_H

#include <stdint.h>

/* Losses within this time are reported together, from their lowest offset. For this long,
 * `jackdaw doctor` reports a loss. */
#define LOSS_MERGE_MS 86400000

struct fs;
struct journal;

/* Returns the first offset that the repair at journal_repaired_ms() may have lost; 0 if the repair
 * has not noted one. */
int64_t journal_repaired_from(const struct journal *j);

/* Reads both from the log's directory. They are 0 where that fails. */
void repaired_load(struct fs *fs, const char *dir, int64_t *wall_ms, int64_t *offset);

#endif
