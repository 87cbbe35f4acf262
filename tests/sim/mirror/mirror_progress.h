/* mirror_progress.h -- the conditions for which a run with a mirror waits after its faults. Each
 * returns false and a text if it does not hold yet. */
#ifndef TESTS_SIM_MIRROR_MIRROR_PROGRESS_H
#define TESTS_SIM_MIRROR_MIRROR_PROGRESS_H

#include "tests/sim/mirror/mirror_history.h"

#define PROGRESS_WHY_SIZE 256

/* All permanent topics of the source exist here. */
bool mirror_has_topics(struct mirror_history *m, char why[PROGRESS_WHY_SIZE]);

/* Each topic has the source's partitions, settings and log start offsets, and the records that were
 * committed before `since_us`; or it is stopped, if the source has lost it or its records.
 * UINT64_MAX: the source does not change. */
bool mirror_has_caught_up(struct mirror_history *m, uint64_t since_us, char why[PROGRESS_WHY_SIZE]);

/* Each compacted topic has all records of an idle source, and is proved. */
bool mirror_is_proved(struct mirror_history *m, char why[PROGRESS_WHY_SIZE]);

/* The users have the source's rights on topics, if both clusters have security. */
bool mirror_has_acls(struct mirror_history *m, char why[PROGRESS_WHY_SIZE]);

/* The share groups have the settings and start offsets of an idle source. */
bool mirror_has_share_groups(struct mirror_history *m, char why[PROGRESS_WHY_SIZE]);

/* [promoted] Reports a permanent topic that lacks a committed record of the source. */
void mirror_check_promoted(struct mirror_history *m);

/* Each leader knows of the promotion, for which the command line waits, too. */
bool mirror_accepts_writes(struct mirror_history *m, char why[PROGRESS_WHY_SIZE]);

/* [promoted] No transaction of the source is open. */
bool mirror_has_aborted(struct mirror_history *m, char why[PROGRESS_WHY_SIZE]);

#endif
