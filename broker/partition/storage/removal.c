#include "broker/partition/storage/removal.h"

#include "broker/partition/steps/steps.h"
#include "broker/partition/storage/holes.h"
#include "broker/partition/storage/recorded_history.h"
#include "common/base/check.h"
#include "proto/meta/meta_holes.h"

static const struct meta_partition *state_of(const struct partition *p)
{
    return meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
}

/* Returns whether the topic can be restored, or was restored already. */
static bool is_restorable(const struct partition *p)
{
    if (CANARY(delete_early)) return false;
    if (meta_deleted_find(p->host->image, p->key.topic_id) != NULL) return true;
    const struct meta_partition *state = state_of(p);
    return state != NULL && id_set_has(&state->replicas, p->host->options->id);
}

/* Whether an added replica has joined the ISR, or this one was being added. Another reassignment
 * may remove a replica and give up the added ones, which have then synced nothing. */
static bool is_replaced_or_surplus(const struct partition *p, const struct meta_partition *state)
{
    const struct id_set *adding = &p->first_sync.adding;
    if (id_set_has(adding, p->host->options->id)) return true;
    return id_set_without(adding, &state->isr).count < adding->count;
}

/* The sync of an added replica need not cover the records that were written during the move. Here
 * they may be durable although the journal does not know it: by a running sync, by one of the whole
 * file system, or by the kernel's write-back. */
static bool was_written_in_move(const struct partition *p)
{
    return journal_assigned(p->journal) > p->first_sync.added_at;
}

/* Returns whether the log waits as a leaving one (maintenance/surplus_replicas.h). */
static bool must_wait(const struct partition *p, const struct meta_partition *state)
{
    if (state->leader == META_NOBODY || removal_relies_on_bucket(p->host, state)) return true;
    if (CANARY(join_unsynced)) return false;
    if (!is_replaced_or_surplus(p, state) || was_written_in_move(p)) return true;
    /* Only a replica that was in sync a moment ago knows that the others are alive. */
    return !id_set_has(&p->replica.isr, p->host->options->id) || p->deletion.is_late;
}

static void set_aside(struct partition *p)
{
    p->deletion.sets_aside = true;
    env_random(p->host->env, &p->deletion.aside_id, sizeof p->deletion.aside_id);
}

void removal_on_late_metadata(struct partition *p)
{
    const struct meta_partition *state = state_of(p);
    if (p->deletion.is_requested || state == NULL) return;
    if (!id_set_has(&state->replicas, p->host->options->id)) p->deletion.is_late = true;
}

bool removal_relies_on_bucket(const struct partition_host *host, const struct meta_partition *state)
{
    return state->tier != NULL && !state->tier->is_copy && host->tier.uploads != NULL;
}

void removal_decide(struct partition *p)
{
    CHECK(p->deletion.is_requested);
    CHECK(p->journal != NULL);

    struct partition_deletion *d = &p->deletion;
    const struct meta_partition *state = state_of(p);
    d->keeps_files = d->doubt == NULL && is_restorable(p);
    if (d->keeps_files || journal_size_bytes(p->journal) == 0) return;
    if (d->doubt != NULL) {
        set_aside(p);
        return;
    }
    if (state == NULL || id_set_has(&state->replicas, p->host->options->id)) return;

    struct holes holes = holes_statement(p).holes;
    d->doubt = partition_doubt(p);
    if (d->doubt == NULL &&
        meta_holes_may_fill(state, &holes, journal_start(p->journal), journal_assigned(p->journal)))
        d->doubt = META_HOLES_DOUBT;
    if (d->doubt != NULL || must_wait(p, state)) set_aside(p);
}

enum proof_kind removal_proof(const struct partition *p)
{
    CHECK(!p->deletion.keeps_files && !p->deletion.sets_aside);

    bool has_topic = meta_topic_by_id(p->host->image, p->key.topic_id) != NULL;
    return has_topic ? PROOF_DURABLE_ELSEWHERE : PROOF_REQUESTED;
}

void removal_decide_failed(struct partition *p)
{
    CHECK(p->deletion.is_requested);

    const struct meta_partition *state = state_of(p);
    bool has_left = state != NULL && !id_set_has(&state->replicas, p->host->options->id);
    p->deletion.keeps_files = true;
    if (has_left || p->deletion.doubt != NULL) set_aside(p);
}

/* The epochs of the log are unknown here. surplus_replicas.h reads them, and decides. */
bool removal_replaces_truncation(struct partition *p)
{
    CHECK(p->state == PARTITION_FAILED);
    if (verdict_doubt(state_of(p), recorded_history_of(p), -1, INT64_MAX) == NULL) return false;

    set_aside(p);
    partition_mark_changed(p);
    return true;
}
