#include "controller/raft/raft_admit.h"

#include <string.h>

#include "common/base/check.h"

/* A disk that was replaced knows neither that nor the votes of its successor (KIP-853). */
static bool is_other_disk(const struct raft *r, uint32_t id, const uint8_t *disk,
                          const uint8_t *initial_disk)
{
    const struct raft_member *m = raft_members_find(raft_members(r), id);
    if (m == NULL || CANARY(replaced_disk_votes)) return false;

    const uint8_t *own = m->voter && !raft_disk_is_known(m->disk) ? initial_disk : m->disk;
    if (!raft_disk_is_known(own) || !raft_disk_is_known(disk)) return false;
    return memcmp(own, disk, RAFT_DISK_ID_SIZE) != 0;
}

/* A response goes to whichever process has the ID now. So a grant may be meant for an earlier one,
 * whose disk had a longer log. */
static bool has_later_log(const struct raft *r, const struct raft_msg *grant)
{
    uint64_t term = raft_term_map_last_term(&r->terms);
    if (CANARY(vote_blindly)) return false;
    if (grant->last_term != term) return grant->last_term > term;
    return grant->last_index > raft_last_index(r);
}

bool raft_admits(const struct raft *r, const struct raft_msg *m, const uint8_t *disk,
                 const uint8_t *initial_disk)
{
    bool is_other = is_other_disk(r, m->from, disk, initial_disk);
    bool is_vote = m->kind == RAFT_MSG_VOTE_REPLY || m->kind == RAFT_MSG_PREVOTE_REPLY;
    if (is_vote && m->granted) return !is_other && !has_later_log(r, m);

    /* The voter's own disk may return, without the entries that this one has acknowledged. A leader
     * cannot always make it a learner at once (raft_can_change_members). */
    bool is_ack = m->kind == RAFT_MSG_APPEND_REPLY || m->kind == RAFT_MSG_HEARTBEAT_REPLY;
    return !is_ack || m->term != r->vote.term || !is_other;
}
