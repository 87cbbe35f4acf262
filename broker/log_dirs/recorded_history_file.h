/* recorded_history_file.h -- reads and writes HISTORY_FILE in a replica's directory. */
#ifndef BROKER_LOG_DIRS_RECORDED_HISTORY_FILE_H
#define BROKER_LOG_DIRS_RECORDED_HISTORY_FILE_H

#include "common/fs.h"
#include "proto/meta/history.h"

/* For jobs. A directory without a valid file has an empty list. */
MUST_USE int recorded_history_read(struct fs *fs, const char *dir, struct histories *out);
MUST_USE int recorded_history_write(struct fs *fs, const char *dir, const struct histories *h);

#endif
