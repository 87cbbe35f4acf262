/* loss_state.h -- the state that loss.c keeps in a partition. */
#ifndef BROKER_PARTITION_STATE_LOSS_STATE_H
#define BROKER_PARTITION_STATE_LOSS_STATE_H

#include <stdbool.h>
#include <stdint.h>

struct partition_loss {
    int64_t expected_end; /* A log that ends below this offset has lost records. */
    bool is_detected;     /* It does, and no broker has led since. */
    bool is_reported;     /* The metadata have shown it. This replica may be elected anyway. */
    bool was_missing;     /* Its directory has existed in an earlier run, and was gone. */
    bool awaits_report;   /* It is FAILED until the metadata no longer count on that directory. */
    bool is_unopened;     /* It is counted in log_dirs.unopened. */
};

#endif
