/* topic_names.h -- validates the names of new topics. */
#ifndef PROTO_META_TOPIC_NAMES_H
#define PROTO_META_TOPIC_NAMES_H

#include "proto/meta/meta.h"

#define SHARE_STATE_TOPIC "__share_group_state"

/* Returns a description of the error, or NULL if the name is valid. */
const char *topic_name_fault(struct slice name);

/* Is it the name of the metadata log, which is not a topic? */
bool topic_name_is_metadata(struct slice name);

/* Is it one of the topics of the coordinators? */
bool topic_name_is_internal(struct slice name);

/* Names that differ only in '.' and '_' collide: their metrics would have the same name. */
bool topic_names_collide(struct slice a, struct slice b);

/* The topic that the name collides with, or NULL. */
const struct meta_topic *topic_name_collision(const struct meta_image *image, struct slice name);

/* Names that are equal or collide have the same hash. The name has at most META_NAME_MAX bytes. */
uint64_t topic_name_folded_hash(struct slice name);

#endif
