#include "tests/search/raft/checks.h"

#include <string.h>

#include "tests/search/raft/core.h"

static bool are_equal_up_to(const struct entry *a, const struct entry *b, int index)
{
    return memcmp(a + 1, b + 1, (size_t)index * sizeof *a) == 0;
}

/* Thesis, figure 3.2: logs with the same term at an index are equal up to there. */
static bool logs_match(const struct stored *a, const struct stored *b)
{
    int index = a->last_index < b->last_index ? a->last_index : b->last_index;
    while (a->log[index].term != b->log[index].term) index--;
    return are_equal_up_to(a->log, b->log, index);
}

static bool is_later(const struct stored *a, const struct stored *b)
{
    int terms = a->log[a->last_index].term - b->log[b->last_index].term;
    return terms > 0 || (terms == 0 && a->last_index > b->last_index);
}

/* The reason for leader completeness (thesis §3.6.3): if all nodes crashed now, a majority would
 * refuse each node that lacks a committed entry. A violation shows a term earlier than a loss. The
 * check knows only fixed voters and disks. */
static bool could_elect_incomplete_log(const struct world *w)
{
    if (w->change_count + w->wipe_count + w->return_count + w->snapshot_count > 0) return false;

    for (int i = 0; i < raft_bounds.voters; i++) {
        const struct stored *own = &w->nodes[i].disk.stored;
        if (are_equal_up_to(own->log, w->committed, w->commit_index)) continue;

        int votes = 0;
        for (int k = 0; k < raft_bounds.voters; k++) {
            votes += !is_later(&w->nodes[k].disk.stored, own);
        }
        if (votes > raft_bounds.voters / 2) return true;
    }
    return false;
}

const char *checks_find_violation(const void *state)
{
    const struct world *w = state;
    if (memchr(w->leader_counts, 2, sizeof w->leader_counts) != NULL) {
        return "two leaders in one term";
    }
    for (int i = 0; i < raft_bounds.nodes; i++) {
        const struct node *n = &w->nodes[i];
        const struct stored *stored = stored_of(n);
        for (int k = 0; k < i; k++) {
            if (!logs_match(stored, stored_of(&w->nodes[k]))) {
                return "log matching: two logs have the same entry, but differ before it";
            }
        }
        if (n->core.commit_index > w->commit_index ||
            !are_equal_up_to(stored->log, w->committed, n->core.commit_index)) {
            return "a committed entry has changed";
        }
        if (n->core.role != RAFT_LEADER) continue;

        int index = w->commit_index;
        while (w->committed_in[index] > stored->term) index--;
        if (!are_equal_up_to(stored->log, w->committed, index)) {
            return "leader completeness: a leader lacks a committed entry";
        }
    }
    if (could_elect_incomplete_log(w)) return "a node without a committed entry could be elected";
    if (raft_bounds.steady && w->nodes[0].core.role != RAFT_LEADER) {
        return "a node has deposed a leader that the majority hears";
    }
    return NULL;
}

/* ---- The goal. ---- */

static bool is_on_its_disk(const struct world *w, const struct raft_member *m)
{
    const struct disk *disk = &w->nodes[m->id - 1].disk;
    return m->disk[0] == 0 ? disk->may_vote : m->disk[0] == disk->id;
}

bool checks_has_majority(const struct world *w, const struct raft_members *set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        count += set->items[i].voter && is_on_its_disk(w, &set->items[i]);
    }
    return count > raft_members_voter_count(set) / 2;
}

/* Have wiped disks left the last committed set, or a later one, without a majority? Then the
 * cluster may need `jackdaw quorum recover`. */
static bool is_quorum_lost(const struct world *w)
{
    if (w->wipe_count + w->return_count == 0) return false;

    int first = w->commit_index;
    while (w->committed[first].set == 0) first--;
    if (!checks_has_majority(w, core_set(w->committed[first].set))) return true;
    for (int i = 0; i < raft_bounds.nodes; i++) {
        const struct stored *stored = stored_of(&w->nodes[i]);
        for (int k = w->commit_index + 1; k <= stored->last_index; k++) {
            uint8_t set = stored->log[k].set;
            if (set != 0 && !checks_has_majority(w, core_set(set))) return true;
        }
    }
    return false;
}

/* What a member lacks. Only the speed of the search depends on the weights. */
static int member_distance(const struct world *w, const struct node *leader,
                           const struct raft_member *m)
{
    const struct node *n = &w->nodes[m->id - 1];
    const struct stored *own = stored_of(n), *wanted = stored_of(leader);
    int distance = m->disk[0] != n->disk.id ? 200 : m->voter ? 0 : 100;
    if (distance > 0) {
        struct heard heard = leader->heard[m->id - 1];
        distance -= 4 * (heard.disk == n->disk.id) + 4 * heard.may_vote + 4 * n->disk.may_vote;
    }
    if (n == leader) return distance;

    int shared = wanted->last_index;
    while (own->log[shared].term != wanted->log[shared].term) shared--;
    const struct peer *p = &leader->core.peers[m->id - 1];
    if (p->match_index < wanted->last_index) distance += 6;
    if (shared < wanted->last_index) {
        distance += 8 + wanted->last_index - shared + 2 * (p->next_index > shared + 1);
        distance -= (n->wanted_from != 0) + 2 * (n->fetched_index > shared);
    }
    return distance + 3 * (n->core.commit_index < wanted->last_index) + n->unsynced_count;
}

static int leader_distance(const struct world *w, const struct node *leader)
{
    const struct raft_members *set = core_members(leader);
    int distance = 10 * (leader->core.commit_index < stored_of(leader)->last_index) +
                   (leader->core.transfer_to != RAFT_NOBODY) + leader->unsynced_count;
    for (uint32_t i = 0; i < set->count; i++)
        distance += member_distance(w, leader, &set->items[i]);
    return distance;
}

static bool has_latest_log(const struct world *w, int id)
{
    const struct stored *own = stored_of(&w->nodes[id - 1]);
    for (int i = 0; i < raft_bounds.nodes; i++) {
        if (is_later(stored_of(&w->nodes[i]), own)) return false;
    }
    return true;
}

/* How far the best campaign has come, from 0 to 4. */
static int campaign_progress(const struct world *w, int top_term)
{
    int best = 0;
    for (const struct message *m = w->messages; m < w->messages + w->message_count; m++) {
        int stage = m->kind <= RAFT_MSG_VOTE_REPLY ? m->kind + 1 : 0;
        if (m->place == LATE || m->term < top_term + (m->kind < RAFT_MSG_VOTE)) continue;
        bool is_request = m->kind == RAFT_MSG_PREVOTE || m->kind == RAFT_MSG_VOTE;
        if (stage > best && has_latest_log(w, is_request ? m->from : m->to)) best = stage;
    }
    return best;
}

unsigned checks_distance(const void *state)
{
    const struct world *w = state;
    if (is_quorum_lost(w)) return 0;

    int top_term = 0;
    for (int i = 0; i < raft_bounds.nodes; i++) {
        if (stored_of(&w->nodes[i])->term > top_term) top_term = stored_of(&w->nodes[i])->term;
    }
    for (const struct node *n = w->nodes; n < w->nodes + raft_bounds.nodes; n++) {
        if (n->core.role != RAFT_LEADER) continue;

        bool is_outdated = n->core.commit_index < w->commit_index &&
                           w->committed_in[w->commit_index] > stored_of(n)->term;
        const struct raft_members *set = core_members(n);
        for (uint32_t i = 0; i < set->count; i++) {
            is_outdated |= stored_of(&w->nodes[set->items[i].id - 1])->term > stored_of(n)->term;
        }
        if (!is_outdated) return (unsigned)leader_distance(w, n);
    }
    return (unsigned)(2000 + 3 * top_term - 4 * campaign_progress(w, top_term));
}
