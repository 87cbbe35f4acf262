/* bucket.h -- what the mistakes with a bucket share: damage (bucket.c), and the remedies of
 * docs/backup.md and docs/tiered-storage.md (bucket_remedies.c). */
#ifndef TESTS_SIM_MISTAKES_BUCKET_H
#define TESTS_SIM_MISTAKES_BUCKET_H

#include "tests/sim/mistakes/mistake.h"

/* What the operator remembers between the calls of a remedy. Zeroed at first. */
struct bucket_care {
    struct run *run;     /* NULL: that of the mistake. */
    uint64_t doctor_us;  /* When `doctor` has last run. */
    const char *problem; /* Of its last run; NULL: none. */
    char text[320];
};

/* Runs `doctor`, reads the brokers' logs, and follows their advice. A remedy (mistake.h). */
const char *remedy_bucket(struct mistake *m, struct bucket_care *care);
/* The same, from the time at which a partition has lost its manifest, or misses records that are in
 * the bucket's quarantine. Its older records cannot be read until then. */
const char *remedy_conflicts(struct mistake *m, struct bucket_care *care);
/* Runs `jackdaw takeover` until it succeeds, once the cluster has not owned its bucket for a while
 * (takeover.c). The first call that finds that chooses `--keep`. */
const char *remedy_takeover(struct mistake *m, bool keeps_bucket);
/* Returns whether a broker knows that, and none thinks otherwise. */
bool bucket_is_unowned(const struct cluster *c);
/* Raises the upload rate if the metadata have the low one of `hasty_copy`. Older metadata bring it
 * back, and another cluster can inherit it. */
const char *remedy_lift_throttle(struct mistake *m);

enum restore_kind {
    RESTORE_COPY,     /* The source stays in use. */
    RESTORE_REPLACES, /* The source is gone. */
};

/* Runs `jackdaw restore ARGUMENTS` against `to`, again with --accept-loss if it asks for that, and
 * passes its report to the ledger. Returns the exit status; `error` gets the first error. */
int remedy_restore(struct mistake *m, struct run *to, enum restore_kind kind, const char *arguments,
                   char error[256]);

/* Returns a name for a copy. The writers leave it alone. The ledger follows it like its source. */
void bucket_unused_topic(const struct run *r, const char *source, char out[16]);

/* Deletes or damages some objects of the cluster for good. Returns false if it has found none. */
bool bucket_damage(struct mistake *m, bool only_backups);

/* Waits a while for a partition whose records in the bucket end within an aborted transaction.
 * Returns its topic, or NULL. */
const struct meta_topic *bucket_await_open_abort(struct mistake *m, int32_t *number);

/* Empties or deletes the topic, unless it is mirrored. */
void bucket_remove_records(struct mistake *m, const char *topic);

/* Returns whether the metadata have a generation, and no takeover that a copy could complete. */
bool bucket_has_owner(const struct meta_image *image);

/* The cluster has a directory in a bucket. */
bool bucket_applies(const struct mistake *m);

#endif
