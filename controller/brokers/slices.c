#include "controller/brokers/slices.h"

#include "controller/brokers/leader_recovery.h"
#include "controller/decide/brokers.h"
#include "controller/decide/drain.h"
#include "controller/quorum/handovers.h"
#include "controller/quorum/quorum.h"
#include "controller/state/recorder.h"
#include "proto/config/topic_configs.h"

/* A record costs as much time as a look at this many partitions. */
#define VISITS_PER_RECORD 128

bool slices_may_begin(struct controller *c)
{
    if (!turn_has_time(c)) return false;
    c->turn.records += c->tentative.partition_count / VISITS_PER_RECORD;
    return true;
}

/* Decides for the first broker that has something left. */
static void decide_departures(struct controller *c, struct decision *d)
{
    const struct meta_image *image = decision_image(c);
    for (const struct meta_broker *b = image->brokers; b != NULL && d->count == 0; b = b->hh.next) {
        if (b->stopping && b->isr_count > 0) {
            decide_stop(image, b->id, d);
            if (d->count > 0)
                recorder_set_request(
                    c, &(struct record_decision){.request = RECORD_STOP, .broker = b->id});
        } else if (b->leader_count > 0 && broker_is_drained(image, b->id)) {
            decide_drain_handovers(image, b->id, d);
            decision_cause(d, "broker %d is drained, and hands over more partitions", b->id);
            decision_series(d, "%s", d->cause);
        }
    }
}

bool slices_continue(struct controller *c)
{
    if (!c->has_slices || CANARY(slices_forgotten) || !slices_may_begin(c)) return true;

    struct decision d = decision_begin(c, 0);
    uint64_t index;
    decide_departures(c, &d);
    bool is_done = d.count == 0;
    int rc = is_done ? 0 : quorum_propose_bulk(c, &d, &index);
    decision_close(&d);
    if (!is_done) {
        c->turn.is_cut |= rc == 0;
        return rc == 0;
    }
    c->has_slices = false;
    handovers_track_waiting(c);
    leader_recovery_elect(c);
    return true;
}
