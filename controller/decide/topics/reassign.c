#include "controller/decide/topics/reassign.h"

#include <stdio.h>

#include "common/base/check.h"
#include "controller/decide/leader_election.h"
#include "controller/decide/partitions.h"
#include "controller/decide/topics/assignment.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_holes.h"

static bool is_moving(const struct meta_partition *p)
{
    return p->adding.count > 0 || p->removing.count > 0;
}

/* Would committed records be lost without these replicas? If the ISR is empty, the ELR has all of
 * them. Of the replicas in last_known_elr, each one may be the only one that has them. */
static bool are_needed(const struct meta_partition *p, const struct id_set *away)
{
    const struct id_set *last = p->isr.count > 0 ? &p->isr : &p->elr;
    if (id_set_without(&p->last_known_elr, away).count < p->last_known_elr.count) return true;

    struct id_set remaining = id_set_without(last, away);
    struct holes before = meta_holes_common(p, last), after = meta_holes_common(p, &remaining);
    return (last->count > 0 && remaining.count == 0) || !holes_within(&after, &before);
}

/* Removes replicas that an earlier reassignment had added. If one of them is the leader, they are
 * removed after it has handed over (DESIGN 6.12), as after any reassignment: records that only it
 * has acknowledged would be lost. */
static void revert_adding(struct meta_partition *p, const struct id_set *unwanted)
{
    p->adding = id_set_without(&p->adding, unwanted);
    if (p->leader != META_NOBODY && id_set_has(unwanted, p->leader)) {
        for (uint32_t i = 0; i < unwanted->count; i++)
            (void)id_set_add(&p->removing, unwanted->ids[i]);
        return;
    }
    p->isr = id_set_without(&p->isr, unwanted);
    p->elr = id_set_without(&p->elr, unwanted);
}

/* Orders the replicas: first those that stay, in order of preference, then those to be removed. */
static void order_replicas(struct meta_partition *p, const struct id_set *target)
{
    p->replicas = *target;
    for (uint32_t i = 0; i < p->removing.count; i++)
        (void)id_set_add(&p->replicas, p->removing.ids[i]);
}

/* Cancels a reassignment. */
static struct refusal cancel(struct partition_change *c, struct decision *d)
{
    struct meta_partition *p = &c->to;
    if (!is_moving(p))
        return REFUSE(d, KAFKA_NO_REASSIGNMENT_IN_PROGRESS, "no reassignment is in progress");

    struct id_set before = id_set_without(&p->replicas, &p->adding), unwanted = p->adding;
    if (are_needed(p, &unwanted))
        return REFUSE(
            d, KAFKA_INVALID_REPLICA_ASSIGNMENT,
            "none of the original replicas is in sync or known to have all acknowledged records");
    p->removing = (struct id_set){0};
    revert_adding(p, &unwanted);
    order_replicas(p, &before);
    partition_elect(c);
    return GRANTED;
}

static struct refusal move_to(struct partition_change *c, const struct id_set *target,
                              bool may_change_count, struct decision *d)
{
    struct meta_partition *p = &c->to;
    struct id_set before = id_set_without(&p->replicas, &p->adding);
    if (!may_change_count && before.count != target->count)
        return REFUSE(d, KAFKA_INVALID_REPLICATION_FACTOR,
                      "the replication factor would change from %u to %u", before.count,
                      target->count);

    struct id_set removing = id_set_without(&before, target);
    /* Replicas that an earlier reassignment added and this one does not name are removed at
     * once. */
    struct id_set unwanted = id_set_without(&p->adding, target);
    uint32_t most = target->count + removing.count + unwanted.count;
    if (most > META_REPLICAS_MAX)
        return REFUSE(d, KAFKA_INVALID_REPLICA_ASSIGNMENT,
                      "%u replicas during the reassignment exceed the maximum of %d", most,
                      META_REPLICAS_MAX);
    if (are_needed(p, &unwanted))
        return REFUSE(d, KAFKA_INVALID_REPLICA_ASSIGNMENT,
                      "none of the remaining replicas would be in sync or known to have all "
                      "acknowledged records");

    p->adding = id_set_without(target, &before);
    p->removing = removing;
    revert_adding(p, &unwanted);
    order_replicas(p, target);
    partition_elect(c);
    return GRANTED;
}

/* A broker that is down cannot create its replica, and the reassignment would never complete. */
static struct refusal check_alive(const struct meta_image *image, const struct meta_partition *p,
                                  const struct id_set *target, struct decision *d)
{
    for (uint32_t i = 0; i < target->count; i++) {
        const struct meta_broker *broker = meta_broker_find(image, target->ids[i]);
        bool is_dead = broker == NULL || broker->fenced;
        if (!is_dead || id_set_has(&p->replicas, target->ids[i])) continue;
        return REFUSE(d, KAFKA_INVALID_REPLICA_ASSIGNMENT,
                      "broker %d is down, and cannot take a replica: start it first",
                      target->ids[i]);
    }
    return GRANTED;
}

/* Has the user chosen these brokers? Not so if the request only changes the number of replicas, or
 * empties a cordoned broker, or cancels moves of a balancer that is paused. */
static bool is_users_choice(const struct meta_image *image, const struct meta_partition *from,
                            const struct id_set *target)
{
    if (target == NULL)
        return from->move_reason != META_MOVE_NONE &&
               !cluster_config_number(image, BALANCER_PAUSED);

    struct id_set before = id_set_without(&from->replicas, &from->adding);
    struct id_set leaving = id_set_without(&before, target);
    for (uint32_t i = 0; i < leaving.count; i++) {
        if (broker_is_cordoned(image, leaving.ids[i])) return false;
    }
    return before.count == target->count;
}

static struct refusal alter(const struct meta_image *image, const struct meta_topic *topic,
                            const struct alter_reassignments_request_partition *requested,
                            bool may_change_count, struct decision *d)
{
    int32_t number = requested->partition_index;
    if (topic == NULL || number < 0 || (uint32_t)number >= topic->partition_count)
        return REFUSE(d, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "there is no such partition");
    if (decision_has_partition(d, topic->id, number))
        return REFUSE(d, KAFKA_INVALID_REQUEST, "the partition is in the request twice");

    struct partition_change c = partition_change_of(image, topic, number);
    struct refusal refusal;
    struct id_set target;
    bool cancels = requested->replicas.count < 0;
    if (cancels) {
        refusal = cancel(&c, d);
    } else {
        refusal = assignment_parse(image, &requested->replicas, 0, &c.to.replicas, &target, d);
        if (refusal.error == KAFKA_NONE) refusal = check_alive(image, &c.to, &target, d);
        if (refusal.error == KAFKA_NONE) refusal = move_to(&c, &target, may_change_count, d);
    }
    if (refusal.error != KAFKA_NONE) return refusal;

    c.to.move_reason = META_MOVE_NONE;
    if (is_users_choice(image, &topic->partitions[number], cancels ? NULL : &target))
        c.to.assigned_ms = d->wall_ms;
    partition_change_end(d, &c, false);
    return GRANTED;
}

bool decide_balancer_move(const struct meta_image *image, const struct meta_topic *topic,
                          int32_t number, const struct id_set *target, int32_t reason,
                          struct decision *d)
{
    uint32_t count = d->count;
    struct partition_change c = partition_change_of(image, topic, number);
    if (move_to(&c, target, true, d).error != KAFKA_NONE) return false;

    c.to.move_reason = reason;
    partition_change_end(d, &c, false);
    return d->count > count;
}

int decide_alter_reassignments(const struct meta_image *image,
                               const struct alter_reassignments_request *request,
                               struct decision *d, struct alter_reassignments_response *reply)
{
    CHECK(d->count == 0);
    int32_t count = request->topics.count < 0 ? 0 : request->topics.count;
    const struct alter_reassignments_request_topic *topics = request->topics.items;
    struct alter_reassignments_response_topic *results =
        decision_alloc(d, (uint32_t)count, sizeof *results);
    if (results == NULL) return -ERR_LIMIT;
    bool may_change_count = request->allow_replication_factor_change;
    *reply =
        (struct alter_reassignments_response){.allow_replication_factor_change = may_change_count,
                                              .responses = {.items = results, .count = count}};

    for (int32_t i = 0; i < count; i++) {
        const struct alter_reassignments_request_partition *requested = topics[i].partitions.items;
        int32_t requested_count = topics[i].partitions.count < 0 ? 0 : topics[i].partitions.count;
        struct alter_reassignments_response_partition *parts =
            decision_alloc(d, (uint32_t)requested_count, sizeof *parts);
        if (parts == NULL) return -ERR_LIMIT;
        const struct meta_topic *topic = meta_topic_by_name(image, topics[i].name);
        for (int32_t j = 0; j < requested_count; j++) {
            struct refusal refusal = alter(image, topic, &requested[j], may_change_count, d);
            parts[j] = (struct alter_reassignments_response_partition){
                .partition_index = requested[j].partition_index,
                .error_code = refusal.error,
                .error_message = refusal.text};
        }
        results[i] = (struct alter_reassignments_response_topic){
            .name = topics[i].name, .partitions = {.items = parts, .count = requested_count}};
    }
    decision_cause(d, "reassignment of %u partitions requested", d->count);
    return 0;
}

/* ---- Unregistering a broker. ---- */

static void delete_configs(const struct meta_image *image, int32_t id, struct decision *d)
{
    char name[16];
    (void)snprintf(name, sizeof name, "%d", id);
    for (const struct meta_config *c = image->configs; c != NULL; c = c->hh.next) {
        if (c->type != CONFIG_RESOURCE_BROKER || strcmp(c->name, name) != 0) continue;
        struct meta_record *r = decision_add(d, META_CONFIG);
        r->config.type = c->type;
        r->config.name = decision_text(d, "%s", name);
        r->config.key = decision_text(d, "%s", c->key); /* A copy: the image frees its own. */
        r->config.value = (struct slice){0};
    }
}

static struct refusal unregister(const struct meta_image *image, int32_t id, struct decision *d)
{
    const struct meta_broker *broker = meta_broker_find(image, id);
    if (broker == NULL)
        return REFUSE(d, KAFKA_BROKER_ID_NOT_REGISTERED, "no broker %d is registered", id);

    uint32_t count = broker->replica_count;
    if (count > 0)
        return REFUSE(d, KAFKA_INVALID_REQUEST,
                      "broker %d holds replicas of %u partitions: move them first with `jackdaw "
                      "brokers remove %d`",
                      id, count, id);
    if (!broker->fenced)
        return REFUSE(d, KAFKA_INVALID_REQUEST, "broker %d is alive: stop it first", id);

    decision_cause(d, "broker %d is removed", id);
    delete_configs(image, id, d);
    decision_add(d, META_BROKER_REMOVED)->broker_removed.id = id;
    return GRANTED;
}

void decide_unregister(const struct meta_image *image,
                       const struct unregister_broker_request *request, struct decision *d,
                       struct unregister_broker_response *reply)
{
    CHECK(d->count == 0);
    struct refusal refusal = unregister(image, request->broker_id, d);
    *reply = (struct unregister_broker_response){.error_code = refusal.error,
                                                 .error_message = refusal.text};
}
