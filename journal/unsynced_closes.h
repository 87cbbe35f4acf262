/* unsynced_closes.h -- counts the files of a log directory that were closed with unsynced bytes.
 *
 * Linux keeps the error of a failed write-back in the file's inode, and may evict the inode of a
 * closed file. A sync of the reopened file then succeeds although bytes are lost. The file system
 * keeps the error, too, but only sync_all() reports that one (keeps_write_errors in fs.h).
 *
 *   (1) Each such close gets the next number. Its journal remembers the latest one.
 *   (2) A successful sync_all() *checks* all closes before its start.
 *   (3) A journal's durable offset does not advance while it has an unchecked close.
 *
 * A journal syncs its own file before that, too: before Linux 5.17, sync_all() does not report a
 * failed commit of the file system's journal.
 *
 * So a close costs no sync, and the journals that sync later share one sync_all(). All shards use
 * this object. Only the directory's background lane changes `checked`.
 */
#ifndef JOURNAL_UNSYNCED_CLOSES_H
#define JOURNAL_UNSYNCED_CLOSES_H

#include "common/base/count.h"

struct unsynced_closes {
    const char *path; /* Of the log directory, which is locked. */
    struct count closed;
    struct count checked;
};

#endif
