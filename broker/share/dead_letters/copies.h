/* copies.h -- reads the records of a batch of dead letters from their partition, on its shard.
 *
 * A letter has no copy if its record is gone, cannot be decoded, or is too large for the topic. */
#ifndef BROKER_SHARE_DEAD_LETTERS_COPIES_H
#define BROKER_SHARE_DEAD_LETTERS_COPIES_H

#include "broker/partition/read/batch_reader.h"
#include "broker/share/dead_letters/letters.h"

struct copies {
    struct letters letters;
    struct batch_reader reader;
    uint32_t done_count;
    bool is_fixed; /* All letters must stay. Otherwise those that do not fit are removed. */
};

enum copies_result {
    COPIES_DONE,
    COPIES_WAIT,  /* For the reader's `wake`. */
    COPIES_AGAIN, /* In a moment. */
    COPIES_FAILED,
};

enum copies_result copies_continue(struct copies *c);

#endif
