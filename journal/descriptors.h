/* descriptors.h -- limits the number of open segment files of many journals (LRU).
 *
 * Each shard has one `struct descriptors` for all of its journals, and uses it on its own thread.
 *
 * A file stays open while it is being read, written or sent to a client, so the number of open
 * files can exceed `max` by what one turn uses. A job that needs a closed file opens it again.
 *
 * A file with unsynced bytes is closed at once if its journal has unsynced_closes.h. Otherwise a
 * write-back error could go unnoticed, so descriptors_turn() syncs the file and closes it later.
 *
 * Waiting: while `limit` files are open or being opened, jobs that open files wait here in FIFO
 * order. Each file that is closed frees a slot. If nothing is being synced or opened,
 * one job proceeds although the limit is reached: all open files may be held by waiting jobs, or by
 * clients that do not read. Code that already holds files and wants more checks
 * descriptors_at_limit() first, and does without.
 */
#ifndef JOURNAL_DESCRIPTORS_H
#define JOURNAL_DESCRIPTORS_H

#include <stdint.h>
#include <sys/queue.h>

struct segment;
TAILQ_HEAD(segment_list, segment);
struct work;
TAILQ_HEAD(work_list, work);

struct descriptors {
    uint32_t max;
    uint32_t limit; /* Above `max`, so that closing files frees a slot. */
    uint32_t count;
    uint32_t opening;         /* Files that running jobs open. */
    uint64_t closed_count;    /* Files closed since the start. */
    uint64_t short_count;     /* How often a caller had to wait or do without. */
    struct segment_list used; /* Least recently used first. */
    struct work_list waiting;
};

#endif
