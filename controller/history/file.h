/* file.h -- the history as bytes, for the file beside the snapshot. Pure.
 *
 * The file is optional: without it, the history begins after the snapshot. */
#ifndef CONTROLLER_HISTORY_FILE_H
#define CONTROLLER_HISTORY_FILE_H

#include "controller/history/store.h"

#define HISTORY_FILE_NAME "history"
#define HISTORY_FILE_MAX_BYTES ((size_t)1 << 28)

/* The store must be at the index of the image. */
void history_file_write(const struct history_store *s, const struct meta_image *image,
                        struct writer *out);

/* Fills an empty store. False, and the store is empty: the bytes are damaged, have another version,
 * or belong to another image. */
MUST_USE bool history_file_read(struct history_store *s, const struct meta_image *image,
                                struct slice in);

#endif
