#include "tests/search/raft/words.h"

#include "tests/search/raft/core.h"

static const char *set_text(uint8_t number)
{
    static char text[NODES_MAX * 32];
    const struct raft_members *set = core_set(number);
    char *at = text;
    for (const struct raft_member *m = set->items; m < set->items + set->count; m++) {
        at += snprintf(at, 32, "%s%s%u%c", m == set->items ? "" : ", ", m->voter ? "" : "learner ",
                       m->id, "?ABC"[m->disk[0]]);
    }
    return text;
}

void words_note_set(struct search *s, uint8_t set)
{
    if (search_is_tracing(s)) search_note(s, " {%s}", set_text(set));
}

static void note_content(struct search *s, const struct message *m)
{
    const char *verdict = m->granted ? "grant" : "refusal";
    switch ((enum raft_msg_kind)m->kind) {
    case RAFT_MSG_PREVOTE: search_note(s, "request for a pre-vote"); return;
    case RAFT_MSG_PREVOTE_REPLY: search_note(s, "%s of a pre-vote", verdict); return;
    case RAFT_MSG_VOTE: search_note(s, "request for a vote"); return;
    case RAFT_MSG_VOTE_REPLY: search_note(s, "%s of a vote", verdict); return;
    case RAFT_MSG_APPEND:
        search_note(s, "append after index %d up to %d", m->prev_index, m->last_index);
        return;
    case RAFT_MSG_APPEND_REPLY:
        search_note(s, m->granted ? "acknowledgement up to %d" : "refusal of the append after %d",
                    m->granted ? m->match_index : m->prev_index);
        return;
    case RAFT_MSG_HEARTBEAT: search_note(s, "heartbeat"); return;
    case RAFT_MSG_HEARTBEAT_REPLY: search_note(s, "response to a heartbeat"); return;
    case RAFT_MSG_SNAPSHOT: search_note(s, "offer of a snapshot at %d", m->last_index); return;
    case RAFT_MSG_TIMEOUT_NOW: search_note(s, "request to campaign"); return;
    case RAFT_MSG_KIND_COUNT: break;
    }
    UNREACHABLE();
}

void words_note_message(struct search *s, const struct message *m)
{
    if (!search_is_tracing(s)) return;
    note_content(s, m);
    search_note(s, " from %d%c (term %d)", m->from, "?ABC"[m->disk], m -> term);
}

static void print_log(FILE *out, const struct entry *log, int last_index)
{
    for (int i = 1; i <= last_index; i++) {
        fprintf(out, " %d", log[i].term);
        if (log[i].set != 0) fprintf(out, "{%s}", set_text(log[i].set));
    }
    fputc('\n', out);
}

void words_print(const void *state, FILE *out)
{
    const struct world *w = state;
    for (int i = 0; i < raft_bounds.nodes; i++) {
        const struct node *n = &w->nodes[i];
        fprintf(out,
                "  node %d on disk %c, %s in term %d, commit index %d; terms of its log:", i + 1,
                "?ABC"[n->disk.id], raft_role_text(n->core.role), stored_of(n) -> term,
                n -> core.commit_index);
        print_log(out, stored_of(n)->log, stored_of(n)->last_index);
    }
    fputs("  committed:", out);
    print_log(out, w->committed, w->commit_index);
}
