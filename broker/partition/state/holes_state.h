/* holes_state.h -- the state that holes.c keeps in a partition. */
#ifndef BROKER_PARTITION_STATE_HOLES_STATE_H
#define BROKER_PARTITION_STATE_HOLES_STATE_H

#include "journal/format/statement.h"

/* Only a partition that has stated something has it. */
struct partition_holes {
    struct log_statement statement;
    uint32_t version, stored_version;
    struct statement_job *job; /* In flight, or NULL. */
    /* The leader of this epoch has sent valid batches from the hole at `from` up to `checked`. */
    struct {
        int32_t leader_epoch;
        int64_t from, checked;
        int64_t first_gap; /* Where it lacks records of this log; INT64_MAX: nowhere. */
    } copies;
};

#endif
