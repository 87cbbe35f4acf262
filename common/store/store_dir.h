/* store_dir.h -- the store in a directory, which several hosts may share. Private to common/store/.
 *
 * An object is a file, and its key is its path. A writer fills a temporary file KEY~ID, syncs it
 * and renames it. Such a file is an unfinished upload, also if store_put() has left it behind.
 *
 *   (1) The store's own directory is never created: it may be on a disk that is not mounted.
 *   (2) Deletions remove the directories below it that they leave empty.
 */
#ifndef COMMON_STORE_STORE_DIR_H
#define COMMON_STORE_STORE_DIR_H

#include "common/store/store_backend.h"

/* The caller sets the URL and the size of pages. */
struct store *store_dir_open(void);

#endif
