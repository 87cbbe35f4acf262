/* core.h -- converts between the product's structures and the bytes of the model. */
#ifndef TESTS_SEARCH_RAFT_CORE_H
#define TESTS_SEARCH_RAFT_CORE_H

#include "tests/search/raft/world.h"

#define NOW_MS 1000000

/* Fills `r` so that no timer but its deadline has expired, and it has heard all peers just now.
 * Only a steady follower has heard its leader recently. */
void core_load(struct raft *r, const struct node *n, int id);

/* Stores `r` in n->core. The node's log and vote must agree with it. */
void core_save(const struct raft *r, struct node *n);

struct raft_config core_config(const struct node *n, int id);

/* Sets are numbered from 1, in the order of their first use. */
uint8_t core_set_number(const struct raft_members *set);
const struct raft_members *core_set(uint8_t number);
const struct raft_members *core_members(const struct node *n);

struct message core_message(const struct raft_msg *m);
struct raft_msg core_msg(const struct message *m);

#endif
