/* meta_ring.h -- the metadata as an event ring keeps them: without the settings of mirrors, which
 * have the passwords of other clusters. No decision that a replay repeats depends on them. */
#ifndef PROTO_META_META_RING_H
#define PROTO_META_META_RING_H

#include "proto/meta/meta.h"

void meta_snapshot_write_for_ring(const struct meta_image *image, struct writer *out);

/* Returns false, and writes nothing, if the ring can take the batch as it is. */
bool meta_batch_encode_for_ring(const struct meta_batch *batch, struct writer *out);

#endif
