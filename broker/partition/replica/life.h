/* life.h -- the life of a replica: its states, and the events that change them. Pure.
 *
 *   WAITING --> PREPARING --> OPENING --> READY <--> TRUNCATING
 *                   ^                       |
 *                   |                       +--> STOPPING -------------------------------+
 *                   |                       +--> UNLISTING --> DELETING -----------------+
 *                   |                                              +--> RENAMING --> RENAMED
 *                   |                                                                    v
 *                FAILED (from any state but GONE) ------------------------------------> GONE
 *
 *   (1) Only partition_advance() changes the state, and only as life_next() says.
 *   (2) A stop or a deletion begins in READY or FAILED. In other states the request waits.
 */
#ifndef BROKER_PARTITION_REPLICA_LIFE_H
#define BROKER_PARTITION_REPLICA_LIFE_H

#include <stdbool.h>

enum partition_state {
    PARTITION_WAITING,    /* An older partition of this name may still use the directory. */
    PARTITION_PREPARING,  /* A job checks or creates the directory. */
    PARTITION_OPENING,    /* The journal is recovered. */
    PARTITION_READY,      /* It has the role that the metadata assign. */
    PARTITION_TRUNCATING, /* Appends wait for the files, and for a checkpoint that matches them. */
    PARTITION_STOPPING,   /* The journal is synced and closed. */
    PARTITION_UNLISTING,  /* Deleted. Its files stay until no checkpoint lists them. */
    PARTITION_DELETING,   /* The journal removes or closes its files. */
    PARTITION_RENAMING,   /* The directory is kept under another name. */
    PARTITION_RENAMED,    /* Its name is free. It may still wait for a shared sync. */
    PARTITION_FAILED,     /* It is offline, for an enum failure_cause. */
    PARTITION_GONE,       /* Only the struct is left: call partition_close(). */
    PARTITION_STATE_COUNT,
};

enum life_event {
    LIFE_PREPARE, /* The directory is free, or the cause of the failure has ended. */
    LIFE_PREPARED,
    LIFE_OPENED,
    LIFE_TRUNCATE,
    LIFE_TRUNCATED,
    LIFE_STOP,
    LIFE_DELETE,
    LIFE_UNLISTED,
    LIFE_RENAME,
    LIFE_RENAMED,
    LIFE_FAIL,
    LIFE_CLOSED,
    LIFE_EVENT_COUNT,
};

/* Why a replica is FAILED, and so when it is opened again. */
enum failure_cause {
    FAILURE_NONE,
    FAILURE_LASTING,   /* After a restart, or as a new replica in another log directory. */
    FAILURE_DISK_FULL, /* When there is free space. */
    FAILURE_CORRUPT,   /* When another broker leads. */
    FAILURE_MISSING,   /* When the metadata no longer count on its directory (storage/loss.h). */
    FAILURE_REMOVED,   /* The same, for files that were in use (storage/rescue.h). */
};

/* Why a replica is opened. */
enum opening_cause {
    OPENING_PLAIN,
    OPENING_REPAIR,  /* Recovery truncates the log at a corrupt batch. Until the log is open. */
    OPENING_REBUILD, /* It begins again in another log directory. Until it is in the ISR. */
};

/* Returns the state after the event, or PARTITION_STATE_COUNT if the event cannot occur. */
enum partition_state life_next(enum partition_state state, enum life_event event);

static inline bool life_is_opening(enum partition_state state)
{
    return state == PARTITION_WAITING || state == PARTITION_PREPARING || state == PARTITION_OPENING;
}

static inline bool life_is_open(enum partition_state state)
{
    return state == PARTITION_READY || state == PARTITION_TRUNCATING;
}

static inline bool life_is_deleting(enum partition_state state)
{
    return state >= PARTITION_UNLISTING && state <= PARTITION_RENAMED;
}

#endif
