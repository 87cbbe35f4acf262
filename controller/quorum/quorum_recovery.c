#include "controller/quorum/quorum_recovery.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/check.h"
#include "common/text/strbuf.h"
#include "controller/decide/quorum_recovery.h"
#include "controller/net/members.h"
#include "controller/quorum/quorum.h"
#include "controller/quorum/voters.h"
#include "proto/meta/voter_ids.h"

#define BROKERS_LOGGED_MAX 10u

static struct strbuf report_of(struct controller *c)
{
    return (struct strbuf){.to = c->report, .size = sizeof c->report, .used = strlen(c->report)};
}

/* The last set of members in the log, committed or not: the lost controllers may have committed
 * it. */
static struct raft_membership last_set(struct controller *c)
{
    struct raft_membership set = members_of_image(c, &c->committed);
    for (uint64_t i = c->committed.index + 1; i < metalog_next(&c->log); i++) {
        struct raft_membership found[RAFT_MEMBERSHIPS_KEPT];
        if (members_of_entries(c, metalog_at(&c->log, i), 1, i, found) > 0) set = found[0];
    }
    return set;
}

/* cli/cluster/quorum_recover.c parses these lines, including "(learns)" and "(this one)". */
static void report_members(struct strbuf *w, struct controller *c, const struct raft_members *set)
{
    for (uint32_t i = 0; i < set->count; i++) {
        const struct raft_member *m = &set->items[i];
        const struct node_voter *at = members_address(c, m->id);
        strbuf_printf(w, "    controller %u%s%s at %s:%u\n", node_of_voter(m->id),
                      m->voter ? "" : " (learns)", m->id == c->options.node_id ? " (this one)" : "",
                      at == NULL ? "?" : at->host, at == NULL ? 0u : at->port);
    }
}

/* Lists the brokers. They know whether another quorum is active by now: `jackdaw quorum recover`
 * asks them. */
void quorum_recovery_report_brokers(struct strbuf *w, const struct meta_image *image)
{
    uint32_t count = 0;
    strbuf_printf(w, "  brokers:\n");
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        for (uint32_t i = 0; i < b->listener_count; i++) {
            const struct meta_image_listener *l = &b->listeners[i];
            if (strcmp(l->name, b->replication_listener) != 0) continue;
            if (++count > BROKERS_LOGGED_MAX) return;
            /* A broker without an advertised host is reachable on its own host only. */
            strbuf_printf(w, "    broker %d at %s:%u\n", b->id,
                          l->host[0] == '\0' ? "127.0.0.1" : l->host, l->port);
        }
    }
}

bool quorum_recovery_plan(struct controller *c, uint64_t term)
{
    uint64_t last = metalog_next(&c->log) - 1;
    if (last == 0 || c->cluster_id[0] == 0) {
        controller_halt(c, "log.dirs %s contains no metadata: nothing to recover",
                        c->options.log_dir);
        return false;
    }
    const struct metalog_entry *e = metalog_at(&c->log, last);
    struct raft_membership set = last_set(c);
    struct strbuf w = report_of(c);
    strbuf_printf(&w, "cluster %s, controller %u, log.dirs %s\n", c->cluster_id,
                  node_of_voter(c->options.node_id), c->options.log_dir);
    strbuf_printf(&w,
                  "  metadata: up to decision %" PRIu64 " of term %" PRIu64 " (snapshot at %" PRIu64
                  "; highest known term %" PRIu64 ")\n",
                  last, e == NULL ? c->committed.term : e->term, c->committed.index, term);
    strbuf_printf(&w, "  quorum members:\n");
    report_members(&w, c, &set.members);
    if (c->options.recover == CONTROLLER_RECOVER_PLAN) {
        quorum_apply_uncommitted(c);
        quorum_recovery_report_brokers(&w, &c->tentative);
    }
    strbuf_printf(
        &w,
        "  what would be done: everything up to decision %" PRIu64 " is committed, and\n"
        "    controller %u becomes the only voter\n"
        "  what would be lost: all later decisions (topics, reassignments, configurations).\n"
        "    A topic that was tiered later starts at its local segments, and its mirrors then\n"
        "    delete the earlier records: pause the mirrors of this cluster first.\n"
        "    Compare this plan on every controller that still has its disk, and choose the one\n"
        "    with the highest term, then the highest decision.\n"
        "    If brokers may have newer metadata, pass --from-broker\n" QUORUM_RECOVERY_AFTERWARDS,
        last, node_of_voter(c->options.node_id));
    return true;
}

struct raft_membership quorum_recovery_membership(const struct controller *c)
{
    struct raft_membership set = {.index = c->committed.index};
    struct raft_member self = {.id = c->options.node_id, .voter = true};
    memcpy(self.disk, c->disk.bytes, sizeof self.disk);
    CHECK(raft_members_put(&set.members, &self));
    return set;
}

/* Proposes the next part of the recovery. The last part contains the new set of members. Until then
 * the quorum is unchanged, and an interrupted recovery has to be started again. */
static int propose_next(struct controller *c)
{
    struct decision d = decision_begin(c, 0);
    uint64_t index = 0;
    bool is_last = decide_quorum_recovery(decision_image(c), c->led_since_index, &d);
    decision_cause(&d, "quorum recovery: all replicas must report their log end offsets");
    if (is_last) voters_write_sole_voter(c, &d);
    int rc = quorum_propose(c, &d, &index);
    decision_close(&d);
    if (rc == 0 && is_last) c->recovered_index = index;
    return rc;
}

bool quorum_recovery_run(struct controller *c)
{
    CHECK(c->options.recover == CONTROLLER_RECOVER_DO);
    if (!c->is_leading) return false;
    if (c->recovered_index == 0) {
        int rc = 0;
        while (rc == 0 && c->recovered_index == 0) rc = propose_next(c);
        /* If it cannot be proposed now, a later turn tries again. */
        if (rc != 0 && rc != -ERR_AGAIN)
            controller_halt(c, "the quorum cannot be recovered: %s", err_text(rc));
        return false;
    }
    if (c->committed.index < c->recovered_index) return false;
    struct strbuf w = report_of(c);
    strbuf_printf(&w,
                  "done: controller %u is the only voter as of decision %" PRIu64
                  " of term %" PRIu64 "\n",
                  node_of_voter(c->options.node_id), c->recovered_index, c->raft.vote.term);
    return true;
}
