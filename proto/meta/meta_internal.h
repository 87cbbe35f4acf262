/* meta_internal.h -- declarations shared by the files that implement meta.h: meta_lookup.c
 * (lookups), meta_check.c (validation), meta_image.c (changes), meta_wire.c (encoding),
 * meta_snapshot.c (snapshots), meta_security*.c and meta_mirror*.c. No other file includes it. */
#ifndef PROTO_META_META_INTERNAL_H
#define PROTO_META_META_INTERNAL_H

#include "proto/meta/meta.h"

#define META_CONFIG_TOPIC 2
#define META_CONFIG_BROKER 4
#define META_CONFIG_ID_MAX (4 + 1 + META_NAME_MAX + 1 + META_KEY_MAX)

/* ---- meta_lookup.c ---- */

/* Returns the partition state in a record. */
struct meta_partition meta_partition_of(const struct meta_record *record, uint64_t index);

/* Returns NULL if the key is not set. */
struct meta_config *meta_config_entry(const struct meta_image *image, int8_t type,
                                      struct slice name, struct slice key);

void *meta_allocate(size_t size); /* Zeroed. */
char *meta_duplicate_text(struct slice from);

/* Copies text into an array, which must be large enough for it and the NUL. */
#define COPY_TEXT(to, from) meta_copy_text((to), sizeof(to), (from))
void meta_copy_text(char *to, size_t capacity, struct slice from);

/* ---- meta_image.c; meta_visit() is in meta_snapshot.c ---- */

/* Applies one record, which must pass meta_record_fault() and meta_conflict(). The caller checks
 * whether it is a legal next record, because a snapshot has no history. */
void meta_apply_record(struct meta_image *image, uint64_t index, const struct meta_record *record);

/* Calls `visit` with the records that recreate the image, in a valid order, each with the index of
 * the decision that last changed it (0: unknown). */
void meta_visit(const struct meta_image *image,
                void (*visit)(void *context, uint64_t index, const struct meta_record *record),
                void *context);

/* ---- meta_terms_image.c ---- */

void meta_terms_apply(struct meta_image *image, uint64_t index, const struct meta_record *record);
/* The image has got the index and the term of a batch. */
void meta_terms_on_batch(struct meta_image *image, bool is_recovery);

/* ---- meta_check.c: each returns NULL, or a text valid until the thread's next call ---- */

/* The error in the record itself, independent of the image. */
const char *meta_record_fault(const struct meta_record *record);

/* Why the record cannot be applied: its object does not exist, or exists already. */
const char *meta_conflict(const struct meta_image *image, const struct meta_record *record);

/* The invariant that the image violates. */
const char *meta_image_fault(const struct meta_image *image);

/* ---- meta_security_image.c and meta_security_check.c: the same for META_SECURITY_KINDS ---- */

void meta_security_apply(struct meta_security *security, uint64_t index,
                         const struct meta_record *record);
void meta_security_visit(const struct meta_security *security,
                         void (*visit)(void *context, uint64_t index,
                                       const struct meta_record *record),
                         void *context);
void meta_security_close(struct meta_security *security);
struct meta_quota_entity meta_quota_entity_of(const struct meta_quota_value *value);

/* These return NULL or a constant text, which contains nothing of the record. */
const char *meta_security_record_fault(const struct meta_record *record);
const char *meta_security_conflict(const struct meta_security *security,
                                   const struct meta_record *record);
const char *meta_security_fault(const struct meta_image *image);

/* ---- meta_mirror_image.c and meta_mirror_check.c: the same for META_MIRROR_KINDS ---- */

void meta_mirror_apply(struct meta_image *image, uint64_t index, const struct meta_record *record);
void meta_mirrors_close(struct meta_image *image);
/* The partition has changed. */
void meta_mirror_on_partition(struct meta_topic *topic, uint32_t number, int64_t link_end_max);

/* Returns the index of the key, or that of the first greater one. */
uint32_t meta_mirror_setting_index(const struct meta_mirror *mirror, struct slice key,
                                   bool *is_found);

const char *meta_mirror_record_fault(const struct meta_record *record);
const char *meta_mirror_conflict(const struct meta_image *image, const struct meta_record *record);
const char *meta_mirror_next_fault(const struct meta_image *image,
                                   const struct meta_record *record);
const char *meta_mirror_fault(const struct meta_image *image);

/* ---- meta_wire.c ---- */

/* One row of a snapshot. */
void meta_item_encode(uint64_t index, const struct meta_record *record, struct writer *out);
MUST_USE int meta_item_decode(struct slice in, struct arena *arena, uint64_t *index,
                              struct meta_record *record);

#endif
