/* manifest.h -- the list of a partition's data objects. Pure except for memory; any thread.
 *
 * A manifest never changes: a leader writes a new one, and commits its name (meta_tier.h). Its
 * oldest entries are *pages*, objects that list data objects, so it stays small.
 *
 *   (1) Entries are in offset order and do not overlap. Pages come first.
 *   (2) A gap between two entries means that records are missing. Compaction leaves none.
 *   (3) The first entries may have records below `start`. Those are deleted.
 *   (4) A manifest or a page has version 1, which earlier releases read, unless it has histories
 *       or an entry with a nonce.
 *
 * manifest.c has the format.
 */
#ifndef JOURNAL_REMOTE_MANIFEST_H
#define JOURNAL_REMOTE_MANIFEST_H

#include "journal/remote/layout.h"
#include "journal/remote/object.h"
#include "proto/meta/history.h"
#include "proto/meta/meta_terms.h"

#define MANIFEST_PAGE_ENTRIES 512
#define MANIFEST_MAX_BYTES (64u << 20) /* Of a manifest or a page. */

/* A zeroed struct is empty. */
struct object_entries {
    struct object_entry *items;
    uint32_t count;
};

/* A zeroed struct is empty. */
struct manifest {
    struct remote_dir dir; /* Where it is stored. */
    char topic[250];
    int64_t written_ms;
    int64_t start;
    int64_t end;
    /* At that time; a restore reports the records up to it as missing. A new leader's may be too
     * low, so it is at least the start of the leader's epoch, except in an empty copy. */
    int64_t high_watermark;
    bool is_copy;
    struct epochs epochs; /* Of [start, end). */
    struct remote_dir *origins;
    uint16_t origin_count;
    struct object_entries pages;
    struct object_entries objects; /* Those after the pages. */

    /* Who wrote it. Version 1 has none of these. */
    struct histories histories;    /* The partition's. A count of 0: the writer is unknown. */
    struct meta_position position; /* meta_position_of() the writer's image. */
    uint64_t generation;           /* The number of that image's. */
    struct object_id previous;     /* The manifest that was committed in that image. */
};

static inline bool manifest_is_empty(const struct manifest *m)
{
    return m->pages.count == 0 && m->objects.count == 0;
}

/* ---- Reading. Decoders return 0, -ERR_CORRUPT, or -ERR_UNSUPPORTED for a later format. ---- */

/* Decodes the manifest that is stored in `dir`; NULL: in any. If `committed` is not NULL, it must
 * be that one. */
MUST_USE int manifest_decode(struct slice bytes, const char *dir, const struct meta_tier *committed,
                             struct manifest *out);

/* Verifies and decodes a page. The origins of its entries then refer to `m`, too. */
MUST_USE int manifest_page_decode(const struct manifest *m, const struct object_entry *page,
                                  struct slice bytes, struct object_entries *out);

struct remote_key manifest_key_of(const struct manifest *m, enum object_kind kind,
                                  const struct object_entry *entry);

/* Returns the first entry that ends after `offset`; list->count if there is none. */
uint32_t object_entries_find(const struct object_entries *list, int64_t offset);

/* ---- Writing ---- */

/* Adds an object after the last one, with the epochs of its batches, and raises `end`. */
void manifest_append(struct manifest *m, const struct object_entry *entry,
                     const struct epochs *epochs);

/* Raises `start`, and removes the entries that end at or below it. A page with some deleted entries
 * stays; the caller replaces it. */
void manifest_set_start(struct manifest *m, int64_t start);

/* Appends a page with these entries to `out`, and returns its entry. count > 0. */
struct object_entry manifest_page_encode(const struct object_entry *entries, uint32_t count,
                                         struct object_id id, struct writer *out);

/* Makes `m` a manifest of another directory. Its objects become inherited ones. */
void manifest_inherit(struct manifest *m, const struct remote_dir *dir);

void manifest_encode(const struct manifest *m, struct writer *out);

/* Returns whether its version is 2 (4). */
bool manifest_is_extended(const struct manifest *m);

/* Returns the metadata of `m`, which is stored as `bytes` with the name `id`. `first` is its first
 * data object, which may be in a page; NULL: unknown, and the page counts in its place. */
struct meta_tier manifest_summary(const struct manifest *m, struct object_id id, struct slice bytes,
                                  const struct object_entry *first);

void object_entries_add(struct object_entries *list, const struct object_entry *entry);
void object_entries_drop(struct object_entries *list, uint32_t count); /* The first ones. */
void object_entries_close(struct object_entries *list);
void manifest_close(struct manifest *m);

#endif
