#include "tests/search/raft/network.h"

#include <string.h>

#include "tests/search/raft/core.h"
#include "tests/search/raft/shell.h"
#include "tests/search/raft/words.h"

static bool may_change_disks(const struct world *w)
{
    return w->wipe_count < raft_bounds.wipes || w->return_count < raft_bounds.returns;
}

/* Would the response change only a time in its receiver? Such a message is lost at once. */
static bool is_idle_response(const struct world *w, const struct message *m)
{
    bool is_vote = m->kind == RAFT_MSG_PREVOTE_REPLY || m->kind == RAFT_MSG_VOTE_REPLY;
    bool is_ack = m->kind == RAFT_MSG_APPEND_REPLY || m->kind == RAFT_MSG_HEARTBEAT_REPLY;
    if (!is_vote && !is_ack) return false;

    const struct node *n = &w->nodes[m->to - 1];
    uint8_t term = n->disk.stored.term;
    if (m->term > term) return false;
    bool has_content = is_vote ? m->granted : m->kind == RAFT_MSG_APPEND_REPLY;
    if (has_content && (m->term == term || may_change_disks(w))) return false;
    if (m->place == HELD) return false;

    struct heard heard = shell_heard(n, m);
    return memcmp(&heard, &n->heard[m->from - 1], sizeof heard) == 0;
}

static void update_request(const struct world *w, struct message *m)
{
    if (m->kind != RAFT_MSG_PREVOTE && m->kind != RAFT_MSG_VOTE) return;
    if (m->place != FRESH && m->place != OPEN) return;

    const struct node *n = &w->nodes[m->from - 1];
    bool is_prevote = m->kind == RAFT_MSG_PREVOTE;
    bool is_running = n->core.role == (is_prevote ? RAFT_PRECANDIDATE : RAFT_CANDIDATE) &&
                      m->term == stored_of(n)->term + is_prevote;
    m->place = is_running ? OPEN : m->place == FRESH ? FRESH : 0;
}

/* Sorts the messages, and removes those without a place, idle ones and equal ones. */
static void sort_messages(struct world *w)
{
    struct message *all = w->messages;
    int count = 0;
    for (int i = 0; i < w->message_count; i++) {
        struct message m = all[i];
        update_request(w, &m);
        if (m.place == 0 || is_idle_response(w, &m)) continue;

        int at = 0;
        while (at < count && memcmp(&all[at], &m, sizeof m) < 0) at++;
        if (at < count && memcmp(&all[at], &m, sizeof m) == 0) continue;
        memmove(&all[at + 1], &all[at], (size_t)(count++ - at) * sizeof m);
        all[at] = m;
    }
    memset(&all[count], 0, (size_t)(w->message_count - count) * sizeof *all);
    w->message_count = (uint8_t)count;
}

/* No node can return to a term that all disks have left. So the checks need no history of it. */
static void forget_history(struct world *w)
{
    if (may_change_disks(w)) return;

    uint8_t floor = UINT8_MAX;
    for (int i = 0; i < raft_bounds.nodes; i++) {
        if (w->nodes[i].disk.stored.term < floor) floor = w->nodes[i].disk.stored.term;
    }
    memset(w->leader_counts, 0, floor);
    for (int i = 1; i <= w->commit_index && w->committed_in[i] <= floor; i++) {
        w->committed_in[i] = 0;
    }
}

void network_end_step(struct search *s, struct world *w, bool is_beyond_bounds)
{
    bool is_full = false;
    for (int i = 0; i < raft_bounds.nodes; i++) {
        const struct stored *stored = stored_of(&w->nodes[i]);
        is_beyond_bounds |= stored->term > raft_bounds.terms;
        is_beyond_bounds |= raft_bounds.entries > 0 && stored->last_index > raft_bounds.entries;
        is_full |= stored->term == TERMS_MAX || stored->last_index == LOG_MAX;
    }
    /* The check of liveness must find its way without such states. */
    if (is_full) {
        CHECK(is_beyond_bounds);
        return;
    }
    sort_messages(w);
    forget_history(w);
    if (is_beyond_bounds) {
        search_cut(s);
    } else {
        search_end(s);
    }
}

static void deliver(struct search *s, const struct world *w, int index, enum step_kind kind)
{
    const struct message *m = &w->messages[index];
    const char *which = kind == STEP_DUPLICATE ? "a copy of the" : "the";
    struct world *next = search_begin(s, (int)kind, "node %d gets %s %s", m->to, which,
                                      m->place == LATE ? "late " : "");
    if (next == NULL) return;

    words_note_message(s, m);
    if (kind == STEP_DELIVER_LATE) next->messages[index].place = 0;
    for (int i = 0; next->messages[i].place == FRESH && i < w->message_count; i++) {
        next->messages[i].place = 0;
    }
    shell_receive(s, next, m);
    network_end_step(s, next, false);
}

static void delay(struct search *s, const struct world *w, int index)
{
    const struct message *m = &w->messages[index];
    struct world *next = search_begin(s, STEP_DELAY, "node %d does not yet get the ", m->to);
    if (next == NULL) return;

    words_note_message(s, m);
    if (m->place == OPEN) {
        CHECK(w->message_count < MESSAGES_MAX);
        next->messages[next->message_count++] = *m;
    }
    next->messages[index].place = LATE;
    network_end_step(s, next, false);
}

static void lose(struct search *s, const struct world *w, int index)
{
    const struct message *m = &w->messages[index];
    struct world *next = search_begin(s, STEP_LOSE, "node %d will never get the ", m->to);
    if (next == NULL) return;

    words_note_message(s, m);
    next->messages[index].place = 0;
    network_end_step(s, next, false);
}

bool network_successors(struct search *s, const struct world *w)
{
    int fresh_count = 0, late_count = 0;
    for (int i = 0; i < w->message_count; i++) {
        fresh_count += w->messages[i].place == FRESH;
        late_count += w->messages[i].place == LATE;
    }
    for (int i = 0; i < fresh_count; i++) {
        deliver(s, w, i, STEP_DELIVER);
        if (late_count < raft_bounds.late) delay(s, w, i);
    }
    if (fresh_count > 0) {
        struct world *next = search_begin(s, STEP_LOSE, "the messages of the last step are lost");
        if (next == NULL) return false;
        for (int i = 0; i < fresh_count; i++) next->messages[i].place = 0;
        network_end_step(s, next, false);
        return false;
    }
    for (int i = 0; i < late_count; i++) {
        deliver(s, w, i, STEP_DELIVER_LATE);
        if (raft_bounds.duplicates) deliver(s, w, i, STEP_DUPLICATE);
        lose(s, w, i);
    }
    for (int i = late_count; i < w->message_count && w->messages[i].place == OPEN; i++) {
        deliver(s, w, i, STEP_DELIVER);
        if (late_count < raft_bounds.late) delay(s, w, i);
    }
    return true;
}

void network_drain(struct world *w)
{
    for (sort_messages(w); w->message_count > 0; sort_messages(w)) {
        struct message m = w->messages[0];
        w->messages[0].place = 0;
        shell_receive(NULL, w, &m);
    }
}
