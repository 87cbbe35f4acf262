/* words.h -- describes messages, sets and states of the Raft model for a trace. */
#ifndef TESTS_SEARCH_RAFT_WORDS_H
#define TESTS_SEARCH_RAFT_WORDS_H

#include "tests/search/raft/world.h"

/* These two add to the text of the step. */
void words_note_message(struct search *s, const struct message *m);
void words_note_set(struct search *s, uint8_t set);

void words_print(const void *state, FILE *out);

#endif
