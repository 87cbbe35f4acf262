/* raft_members.h -- a set of Raft members: voters, learners, and their disks.
 *
 * Sets are small, passed by value and sorted by id. Thus equal sets have equal items, and nothing
 * depends on the order in which members were added.
 */
#ifndef CONTROLLER_RAFT_RAFT_MEMBERS_H
#define CONTROLLER_RAFT_RAFT_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

#define RAFT_VOTERS_MAX 7
#define RAFT_MEMBERS_MAX 10 /* Voters and learners. */
#define RAFT_NOBODY 0       /* No node has this id. */
#define RAFT_DISK_ID_SIZE 16

struct raft_member {
    uint32_t id;                     /* A node id; never RAFT_NOBODY. */
    bool voter;                      /* False: a learner, which gets the log but does not vote. */
    uint8_t disk[RAFT_DISK_ID_SIZE]; /* All zero: not known yet (a set from configuration). */
};

struct raft_members {
    uint32_t count;
    struct raft_member items[RAFT_MEMBERS_MAX]; /* By rising id. */
};

/* NULL if `id` is not a member. */
const struct raft_member *raft_members_find(const struct raft_members *m, uint32_t id);
bool raft_members_has_voter(const struct raft_members *m, uint32_t id);
uint32_t raft_members_voter_count(const struct raft_members *m);

/* Adds the member, or replaces the one with its id. False: the set is full and unchanged. */
bool raft_members_put(struct raft_members *m, const struct raft_member *member);

/* Does nothing if there is no such member. */
void raft_members_remove(struct raft_members *m, uint32_t id);

/* Is the set valid: sorted, ids unique and not RAFT_NOBODY, at most RAFT_VOTERS_MAX voters? For
 * sets from other nodes or from disk. */
bool raft_members_are_valid(const struct raft_members *m);

/* Is the change from `from` to `to` a single step? It adds or removes at most one voter (Raft
 * thesis §4.1), at least one voter remains, and no voter changes its disk: another disk is another
 * voter. */
bool raft_members_one_step(const struct raft_members *from, const struct raft_members *to);

/* Is the disk id set? */
bool raft_disk_is_known(const uint8_t disk[RAFT_DISK_ID_SIZE]);

#endif
