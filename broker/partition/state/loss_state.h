/* loss_state.h -- the state that loss.c keeps in a partition. */
#ifndef BROKER_PARTITION_STATE_LOSS_STATE_H
#define BROKER_PARTITION_STATE_LOSS_STATE_H

#include <stdbool.h>
#include <stdint.h>

enum loss_stage {
    LOSS_NONE,
    LOSS_SUSPECTED, /* OPENING: its directory has existed, and was gone. */
    LOSS_DETECTED,  /* It has lost records, and the metadata may still count on them. */
    LOSS_REPORTED,  /* They no longer do, and no broker has led since. It may be elected anyway. */
};

struct partition_loss {
    enum loss_stage stage;
    int64_t expected_end; /* A log that ends below this offset has lost records. */
    bool is_unopened;     /* It is counted in log_dirs.unopened. */
};

static inline bool loss_is_detected(const struct partition_loss *loss)
{
    return loss->stage == LOSS_DETECTED || loss->stage == LOSS_REPORTED;
}

#endif
