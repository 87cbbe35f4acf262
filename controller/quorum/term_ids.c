#include "controller/quorum/term_ids.h"

#include "common/base/canary.h"
#include "controller/net/members.h"
#include "proto/meta/voter_ids.h"

/* The first entry of a term has its ID. */
static uint64_t read_id(struct controller *c, uint64_t index)
{
    const struct metalog_entry *e = metalog_at(&c->log, index);
    struct meta_batch batch;
    if (e == NULL || members_decode(c, e, &batch) != 0 || batch.count == 0) return 0;
    return batch.records[0].kind == META_NOOP ? batch.records[0].noop.term_id : 0;
}

uint64_t term_ids_find(struct controller *c, uint64_t term)
{
    const struct meta_image *image = &c->committed;
    for (uint32_t i = image->term_count; i-- > 0 && image->terms[i].term >= term;) {
        if (image->terms[i].term == term) return image->terms[i].id;
    }
    if (term <= image->term) return 0;

    const struct raft_term_map *log = &c->raft.terms;
    for (uint32_t i = log->count; i-- > 0;) {
        if (log->runs[i].term == term) return read_id(c, log->runs[i].first_index);
    }
    return 0;
}

/* Returns the term in which the message differs from the log, or 0. */
static uint64_t find_reused(struct controller *c, const struct raft_msg *m, uint64_t prev_term_id)
{
    uint64_t own_id = prev_term_id == 0 ? 0 : term_ids_find(c, m->prev_term);
    if (own_id != 0 && own_id != prev_term_id) return m->prev_term;

    for (uint32_t i = 0; i < c->arriving_count; i++) {
        const struct metalog_entry *own = metalog_at(&c->log, c->arriving_first + i);
        if (own == NULL || own->term != m->entries_term) continue;
        if (!slice_equal(buf_slice(own->buf), buf_slice(c->arriving[i].buf))) return own->term;
    }
    return 0;
}

/* Returns the term of the entry at `index` if it is committed and `term` is another one, or 0.
 * After a start, Raft does not know what is committed, but the file log-reached does. */
static uint64_t contradicted_at(const struct controller *c, uint64_t index, uint64_t term)
{
    const struct metalog_entry *own = index <= c->reached.index ? metalog_at(&c->log, index) : NULL;
    return own != NULL && own->term != term ? own->term : 0;
}

/* Returns the term of a committed entry that the message would replace, or 0. */
static uint64_t find_replaced(const struct controller *c, const struct raft_msg *m)
{
    if (m->kind == RAFT_MSG_SNAPSHOT) return contradicted_at(c, m->last_index, m->last_term);

    uint64_t term = contradicted_at(c, m->prev_index, m->prev_term);
    for (uint32_t i = 0; i < c->arriving_count && term == 0; i++)
        term = contradicted_at(c, c->arriving_first + i, m->entries_term);
    return term;
}

bool term_ids_admit(struct controller *c, const struct raft_msg *m, uint64_t prev_term_id)
{
    bool changes_log = m->kind == RAFT_MSG_APPEND || m->kind == RAFT_MSG_SNAPSHOT;
    if (!changes_log || m->term < c->raft.vote.term || CANARY(follows_older_leader)) return true;

    uint64_t term = find_replaced(c, m);
    if (term == 0 && m->kind == RAFT_MSG_APPEND) term = find_reused(c, m, prev_term_id);
    if (term == 0) return true;

    controller_halt(c,
                    "controller %u has other decisions in term %llu than the active controller %u: "
                    "the others run on older copies of their directories. To keep these "
                    "decisions, stop all controllers and run `jackdaw quorum recover` here. To "
                    "give them up, start this controller with an empty directory",
                    node_of_voter(c->options.node_id), (unsigned long long)term,
                    node_of_voter(m->from));
    return false;
}
