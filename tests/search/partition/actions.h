/* actions.h -- carries out one step: what happens in the brokers, in the controller and between
 * them. steps.c chooses the actions. */
#ifndef TESTS_SEARCH_PARTITION_ACTIONS_H
#define TESTS_SEARCH_PARTITION_ACTIONS_H

#include "tests/search/partition/controller.h"

struct action {
    enum step_kind kind;
    uint8_t id;
    uint8_t value;   /* An offset, a count, a timer or an index, depending on the kind. */
    uint8_t brokers; /* A set. */
    uint8_t fault_count, delay_count, loss_count; /* What it takes from the bounds. */
    bool is_partial;             /* What normally follows at once is left to a later step. */
    bool is_other;               /* The second form of its kind. */
    uint8_t high_watermark;      /* Of the checkpoint, at a start. */
    uint8_t target[BROKERS_MAX]; /* Of a move. */
};

/* Returns false if the action turns out to be impossible. */
bool action_run(struct step *step, const struct action *action);

/* Whether the action can lead to a decision of the controller. */
bool action_may_decide(enum step_kind kind);

/* Writes "leader 1, epoch 2, ISR 1 3". */
void action_print_metadata(const struct metadata *m, char *out, size_t size);

#endif
