/* unlisted.h -- reads a data object that no intact manifest lists, for `jackdaw restore` and
 * the sweep.
 *
 * The index is at the end of the object, and its size follows from its two counts. Its checksum is
 * only in the manifest, so it is accepted if its blocks cover exactly the bytes before it.
 */
#ifndef JOURNAL_REMOTE_UNLISTED_H
#define JOURNAL_REMOTE_UNLISTED_H

#include "journal/remote/inventory.h"

/* Makes the entry of an object. It blocks, and returns as the functions of load.h do. */
MUST_USE int unlisted_load_entry(struct store_call *c, const char *key,
                                 const struct stored_object *object, struct object_entry *out);

/* Adds the leader epochs of the object's batches. It reads the first and the last block, and the
 * others only if the epoch changes. */
MUST_USE int unlisted_load_epochs(struct store_call *c, const char *key,
                                  const struct object_entry *entry, struct epochs *epochs);

/* Sets *out to whether `whole` begins with the batches of `part`, by the checksums of their blocks.
 * Both are in `dir`. It reads the indexes and one block. */
MUST_USE int unlisted_is_prefix(struct store_call *c, const char *dir,
                                const struct object_entry *part, const struct object_entry *whole,
                                bool *out);

/* Pure. `tail` is the end of the object. Returns false if it does not have the whole index. */
MUST_USE bool unlisted_find_index(struct slice tail, const struct stored_object *object,
                                  struct object_entry *out);

#endif
