#include "controller/decide/drain.h"

#include <stdio.h>

#include "controller/decide/partitions.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"

#define LIST_BYTES 4096

/* A list of partition names, as many as fit. */
struct names {
    char text[LIST_BYTES];
    size_t used;
    uint32_t count;
    uint32_t left_out;
};

static void add_name(struct names *n, const struct meta_topic *topic, int32_t number)
{
    size_t free_bytes = sizeof n->text - n->used;
    int size = snprintf(n->text + n->used, free_bytes, "%s%s-%d", n->count > 0 ? ", " : "",
                        topic->name, number);
    n->count++;
    if (size < 0 || (size_t)size >= free_bytes) {
        n->text[n->used] = '\0';
        n->left_out++;
        return;
    }
    n->used += (size_t)size;
}

static struct refusal refuse(struct decision *d, int32_t id, const char *why,
                             const struct names *names)
{
    size_t size = sizeof names->text + 256;
    char *text = arena_take(d->arena, size, 1);
    if (text == NULL) return REFUSE(d, KAFKA_INVALID_REQUEST, "broker %d: %s", id, why);

    char more[32] = "";
    if (names->left_out > 0) (void)snprintf(more, sizeof more, " and %u more", names->left_out);
    (void)snprintf(text, size, "broker %d cannot be drained: %s: %s%s", id, why, names->text, more);
    return (struct refusal){KAFKA_INVALID_REQUEST, slice_of_text(text)};
}

/* Counts the other members of the ISR that are neither fenced nor stopping. */
static uint32_t others_in_sync(const struct meta_image *image, const struct meta_partition *p,
                               int32_t id)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->isr.count; i++)
        count += p->isr.ids[i] != id && broker_is_usable(image, p->isr.ids[i]);
    return count;
}

/* Can another member of the ISR take over leadership? Drained brokers cannot. */
static bool has_successor(const struct meta_image *image, const struct meta_partition *p,
                          int32_t id)
{
    for (uint32_t i = 0; i < p->isr.count; i++) {
        int32_t other = p->isr.ids[i];
        if (other == id || !broker_is_usable(image, other)) continue;
        if (!broker_is_drained(image, other)) return true;
    }
    return false;
}

/* Checks that the ISRs do not need the broker. If it is already drained, only the partitions that
 * it leads again (because another broker failed) are checked. */
static struct refusal check_others(const struct meta_image *image, int32_t id, struct decision *d)
{
    bool is_drained = broker_is_drained(image, id);
    struct names alone = {0};
    struct names few = {0};
    struct names no_successor = {0};
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            if (!id_set_has(&p->isr, id) || (is_drained && p->leader != id)) continue;
            uint32_t others = others_in_sync(image, p, id);
            if (others == 0)
                add_name(&alone, t, (int32_t)i);
            else if (others < topic_min_isr(image, t->name, meta_replication_factor(p)))
                add_name(&few, t, (int32_t)i);
            else if (!has_successor(image, p, id))
                add_name(&no_successor, t, (int32_t)i);
        }
    }
    if (alone.count > 0) return refuse(d, id, "no other replica is in sync", &alone);
    if (few.count > 0)
        return refuse(d, id, "without it fewer than min.insync.replicas would be in sync", &few);
    if (no_successor.count > 0)
        return refuse(d, id, "all other in-sync replicas are drained as well", &no_successor);
    return GRANTED;
}

void decide_drain_handovers(const struct meta_image *image, int32_t id, struct decision *d)
{
    bool is_drained = broker_is_drained(image, id);
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            if (p->leader != id && !id_set_has(&p->successor, id)) continue;
            /* If it still becomes a leader, it is asked to hand over again. */
            if (is_drained && p->successor.count > 0) continue;
            if (decision_is_full(d)) return;

            struct partition_change c = partition_change_of(image, t, (int32_t)i);
            c.draining = id;
            partition_change_end(d, &c, false);
        }
    }
}

struct refusal decide_drain(const struct meta_image *image, int32_t id, struct decision *d)
{
    if (meta_broker_find(image, id) == NULL)
        return REFUSE(d, KAFKA_BROKER_ID_NOT_REGISTERED, "no broker %d is registered", id);
    struct refusal refusal = check_others(image, id, d);
    if (refusal.error == KAFKA_NONE) decide_drain_handovers(image, id, d);
    return refusal;
}
