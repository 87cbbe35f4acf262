#include "controller/decide/unclean_election.h"

#include <string.h>

#include "common/base/check.h"
#include "controller/decide/leader_election.h"
#include "controller/decide/partitions.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/meta_terms.h"
#include "proto/meta/topic_names.h"
#include "proto/records/txn_records.h"

void unclean_elect(const struct meta_image *image, const struct log_ends *ends,
                   const struct meta_topic *topic, int32_t number, int32_t id,
                   struct election election, struct decision *d)
{
    struct partition_change c = partition_change_of(image, topic, number);
    CHECK(c.to.leader == META_NOBODY);
    CHECK(id_set_has(&c.to.replicas, id));

    d->may_lose_data = true;
    c.to.elr = (struct id_set){0};
    recovery_set_leader(&c, ends, id, election, d);
    partition_change_end(d, &c, false);
    recovery_note_loss(image, topic, number, d);
}

bool topic_allows_unclean_election(const struct meta_image *image, const struct meta_topic *topic)
{
    /* A loss there would break the transactions and share groups of all other topics. */
    if (strcmp(topic->name, TRANSACTIONS_TOPIC) == 0) return false;
    if (strcmp(topic->name, SHARE_STATE_TOPIC) == 0) return false;
    return topic_config_number(image, topic->name, TOPIC_UNCLEAN_ELECTION) != 0 ||
           CANARY(unclean_when_off);
}

/* An operator starts these brokers one by one. After a recovery of the quorum, the setting itself
 * may be one that a lost decision has replaced (DESIGN 6.18). */
static bool awaits_operator(const struct meta_image *image, const struct meta_partition *p)
{
    for (uint32_t i = 0; i < p->last_known_elr.count; i++) {
        if (meta_broker_find(image, p->last_known_elr.ids[i]) == NULL) return true; /* Imported. */
    }
    return p->copy_end > 0 || p->history.cause == HISTORY_RECOVERY;
}

struct replicas_found {
    uint32_t live_count;
    int32_t first_live;
    uint64_t waited_ms; /* The longest time for which one has reported without a silence. */
    bool has_eligible; /* Among the live ones. */
    bool has_stopped;  /* One that had all committed records has had a controlled shutdown. */
};

/* All live replicas must have reported. */
static struct replicas_found inspect_replicas(const struct meta_image *image,
                                              const struct log_ends *ends,
                                              const struct meta_topic *topic, int32_t number,
                                              uint64_t now_ms)
{
    const struct meta_partition *p = &topic->partitions[number];
    const struct partition_change c = partition_change_of(image, topic, number);
    struct replicas_found found = {0};
    for (uint32_t i = 0; i < p->replicas.count; i++) {
        int32_t id = p->replicas.ids[i];
        bool is_eligible = id_set_has(&p->elr, id);
        if (!broker_is_usable(image, id) || id_set_has(&p->offline, id)) {
            const struct meta_broker *b = meta_broker_find(image, id);
            bool was_complete = is_eligible || id_set_has(&p->last_known_elr, id);
            found.has_stopped |= was_complete && b != NULL && b->stopping;
            continue;
        }
        const struct log_end *e = log_ends_find(ends, image, topic->id, number, id);
        CHECK(e != NULL);
        if (found.live_count++ == 0) found.first_live = id;
        bool is_silent = now_ms - e->last_ms > LOG_END_SILENCE_MS;
        uint64_t waited_ms = is_silent ? 0 : now_ms - e->repeated_since_ms;
        if (waited_ms > found.waited_ms) found.waited_ms = waited_ms;
        found.has_eligible |= is_eligible && !partition_awaits_holes(&c, id);
    }
    CHECK(found.live_count > 0);
    return found;
}

void decide_unclean_election(const struct meta_image *image, const struct log_ends *ends,
                             const struct meta_topic *topic, int32_t number,
                             const struct unclean_wait *wait, struct decision *d)
{
    CHECK(wait->failure_ms <= wait->restart_ms);
    const struct meta_partition *p = &topic->partitions[number];
    if (p->leader != META_NOBODY || p->isr.count > 0 || CANARY(unclean_never)) return;
    int32_t id = log_ends_best_replica(ends, image, topic, number, NULL);
    if (id == META_NOBODY || awaits_operator(image, p)) return;
    struct replicas_found found = inspect_replicas(image, ends, topic, number, wait->now_ms);
    if (found.has_eligible) return;

    /* These two would give up all records, or most. */
    bool is_poor = log_ends_find(ends, image, topic->id, number, id)->log.epoch < 0 ||
                   id_set_has(&p->adding, id);
    bool is_restart = wait->has_new_session || found.has_stopped;
    uint64_t wait_ms = is_restart || is_poor ? wait->restart_ms : wait->failure_ms;
    if (found.live_count == p->replicas.count || CANARY(unclean_at_once)) wait_ms = 0;
    if (found.waited_ms < wait_ms) return;

    if (CANARY(unclean_first_log)) id = found.first_live;
    unclean_elect(image, ends, topic, number, id, (struct election){.cause = LOSS_ELECTION}, d);
    decision_series(d, "unclean leader election because unclean.leader.election.enable=true: no "
                       "complete replica has returned, so the most up-to-date other one leads");
    decision_cause(d, "%s", d->series);
}
