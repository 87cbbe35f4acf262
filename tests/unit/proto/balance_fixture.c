#include "tests/unit/proto/balance_fixture.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "proto/balance/placement.h"

static void *resize(void *memory, size_t count, size_t size)
{
    memory = realloc(memory, count * size);
    CHECK(memory != NULL);
    return memory;
}

void cluster_join(struct planner_input *c, const char *racks)
{
    for (; *racks != 0; racks++) {
        c->brokers = resize(c->brokers, ++c->broker_count, sizeof *c->brokers);
        c->brokers[c->broker_count - 1] = (struct planner_broker){
            .id = (int32_t)c->broker_count, .rack = {*racks == '-' ? 0 : *racks}};
    }
}

struct planner_input cluster_of(const char *racks)
{
    struct planner_input c = {
        .tolerance_percentage = 10, .disk_percentage_max = 80, .move_rate = 50 * MIB};
    cluster_join(&c, racks);
    return c;
}

static void use(struct planner_input *c, int32_t id, uint8_t dir, int64_t bytes)
{
    if (id > (int32_t)c->broker_count) return;

    struct planner_broker *b = &c->brokers[id - 1];
    if (dir >= b->dir_count) return;
    b->dirs[dir].used_bytes += bytes;
    b->dirs[dir].free_bytes -= bytes;
}

void cluster_disk(struct planner_input *c, int32_t id, int64_t capacity, int64_t other_bytes)
{
    struct planner_broker *b = &c->brokers[id - 1];
    b->dirs = resize(b->dirs, ++b->dir_count, sizeof *b->dirs);
    b->dirs[b->dir_count - 1] =
        (struct planner_dir){.used_bytes = other_bytes, .free_bytes = capacity - other_bytes};
    if (b->dir_count == 1) use(c, id, 0, cluster_load(c, id).bytes);
}

static void add_topic(struct planner_input *c, const char *racks)
{
    c->topics = resize(c->topics, ++c->topic_count, sizeof *c->topics);
    c->topics[c->topic_count - 1] =
        (struct planner_topic){.leader_racks = racks == NULL ? NULL : strdup(racks)};
}

/* Makes room for the partitions after the others of the topic. */
static struct planner_partition *add_partitions(struct planner_input *c, uint32_t topic,
                                                uint32_t count)
{
    uint32_t at = c->partition_count;
    while (at > 0 && c->partitions[at - 1].topic > topic) at--;
    int32_t number =
        at > 0 && c->partitions[at - 1].topic == topic ? c->partitions[at - 1].number + 1 : 0;
    c->partitions = resize(c->partitions, c->partition_count + count, sizeof *c->partitions);
    struct planner_partition *first = &c->partitions[at];
    memmove(first + count, first, (c->partition_count - at) * sizeof *first);
    c->partition_count += count;
    for (uint32_t i = 0; i < count; i++)
        first[i] = (struct planner_partition){.topic = topic, .number = number++};
    return first;
}

static void start(struct planner_input *c, struct planner_partition *p, int64_t size_bytes)
{
    p->leader = p->replicas.ids[0];
    p->in_sync_mask = (uint16_t)((1U << p->replicas.count) - 1);
    p->size_bytes = size_bytes;
    for (uint32_t i = 0; i < p->replicas.count; i++) use(c, p->replicas.ids[i], 0, size_bytes);
}

static struct planner_partition *place(struct planner_input *c, uint32_t topic, uint32_t count,
                                       uint32_t factor, int64_t size_bytes)
{
    struct placement p = {.brokers = resize(NULL, c->broker_count, sizeof *p.brokers)};
    for (const struct planner_broker *b = c->brokers; b < c->brokers + c->broker_count; b++)
        placement_add(&p, &(struct placement_broker){.id = b->id, .rack = b->rack});
    struct meta_topic old = {0};
    for (uint32_t at = 0; at < c->partition_count; at++) {
        const struct planner_partition *q = &c->partitions[at];
        for (uint32_t i = 0; i < q->replicas.count; i++) p.brokers[q->replicas.ids[i] - 1].holds++;
        p.brokers[q->replicas.ids[0] - 1].leads++;
        if (q->topic != topic) continue;
        old.partitions = resize(old.partitions, ++old.partition_count, sizeof *old.partitions);
        old.partitions[old.partition_count - 1] = (struct meta_partition){.replicas = q->replicas};
    }
    const char *racks = c->topics[topic].leader_racks;
    placement_topic(&p, old.partition_count > 0 ? &old : NULL,
                    slice_of_text(racks == NULL ? "" : racks));
    struct planner_partition *first = add_partitions(c, topic, count);
    for (uint32_t i = 0; i < count; i++) {
        first[i].replicas = placement_next(&p, factor, (uint32_t)first[i].number);
        start(c, &first[i], size_bytes);
    }
    free(old.partitions);
    free(p.brokers);
    return first;
}

struct planner_partition *cluster_topic(struct planner_input *c, uint32_t partition_count,
                                        uint32_t factor, int64_t size_bytes, const char *racks)
{
    add_topic(c, racks);
    return place(c, c->topic_count - 1, partition_count, factor, size_bytes);
}

void cluster_grow(struct planner_input *c, uint32_t topic, uint32_t count)
{
    const struct planner_partition *p = c->partitions;
    while (p->topic != topic) p++;
    (void)place(c, topic, count, p->replicas.count, 0);
}

struct planner_partition *cluster_assign(struct planner_input *c, const char *ids,
                                         int64_t size_bytes)
{
    add_topic(c, NULL);
    struct planner_partition *p = add_partitions(c, c->topic_count - 1, 1);
    for (; *ids != 0; ids++) CHECK(id_set_add(&p->replicas, *ids - '0'));
    start(c, p, size_bytes);
    return p;
}

void cluster_set_state(struct planner_input *c, int32_t id, enum planner_state state)
{
    c->brokers[id - 1].state = state;
    if (state != PLANNER_AWAY && state != PLANNER_LOST) return;

    for (struct planner_partition *p = c->partitions; p < c->partitions + c->partition_count; p++) {
        p->leader = META_NOBODY;
        for (uint32_t i = p->replicas.count; i-- > 0;) {
            if (p->replicas.ids[i] == id) p->in_sync_mask &= (uint16_t) ~(1U << i);
            if (p->in_sync_mask >> i & 1) p->leader = p->replicas.ids[i];
        }
    }
}

static uint8_t emptiest_dir(const struct planner_input *c, int32_t id)
{
    const struct planner_broker *b = &c->brokers[id - 1];
    uint8_t best = 0;
    for (uint8_t i = 1; i < b->dir_count; i++) {
        if (b->dirs[i].free_bytes > b->dirs[best].free_bytes) best = i;
    }
    return best;
}

void cluster_move(struct planner_input *c, const struct planner_move *move)
{
    struct planner_partition *p = &c->partitions[move->partition], old = *p;
    for (uint32_t i = 0; i < old.replicas.count; i++)
        use(c, old.replicas.ids[i], old.dirs[i], -p->size_bytes);
    p->replicas = move->to;
    p->in_sync_mask = p->lost_mask = 0;
    p->leader = META_NOBODY;
    for (uint32_t i = p->replicas.count; i-- > 0;) {
        uint32_t at = 0;
        while (at < old.replicas.count && old.replicas.ids[at] != p->replicas.ids[i]) at++;
        bool is_new = at == old.replicas.count;
        p->dirs[i] = is_new ? emptiest_dir(c, p->replicas.ids[i]) : old.dirs[at];
        use(c, p->replicas.ids[i], p->dirs[i], p->size_bytes);
        if (!is_new && (old.lost_mask >> at & 1)) p->lost_mask |= (uint16_t)(1U << i);
        if (!is_new && (old.in_sync_mask >> at & 1) == 0) continue;
        p->in_sync_mask |= (uint16_t)(1U << i);
        p->leader = p->replicas.ids[i];
    }
}

void cluster_carry_out(struct planner_input *c, const struct planner_plan *plan)
{
    for (uint32_t i = 0; i < plan->dir_move_count; i++) {
        const struct planner_dir_move *move = &plan->dir_moves[i];
        struct planner_partition *p = &c->partitions[move->partition];
        uint32_t slot = 0;
        while (p->replicas.ids[slot] != move->broker) CHECK(++slot < p->replicas.count);
        CHECK(p->dirs[slot] == move->from);
        use(c, move->broker, move->from, -p->size_bytes);
        use(c, move->broker, move->to, p->size_bytes);
        p->dirs[slot] = move->to;
    }
    for (uint32_t i = 0; i < plan->move_count; i++) cluster_move(c, &plan->moves[i]);
}

struct cluster_load cluster_load(const struct planner_input *c, int32_t id)
{
    struct cluster_load load = {0};
    for (uint32_t i = 0; i < c->partition_count; i++) {
        const struct planner_partition *p = &c->partitions[i];
        if (!id_set_has(&p->replicas, id)) continue;
        load.replicas++;
        load.bytes += p->size_bytes;
        load.traffic += p->in_rate;
        if (p->replicas.ids[0] != id) continue;
        load.leaders++;
        load.traffic += p->out_rate + p->in_rate * (p->replicas.count - 1);
    }
    return load;
}

uint32_t cluster_copies(const struct planner_input *c, const struct planner_move *move)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < move->to.count; i++)
        count += !id_set_has(&c->partitions[move->partition].replicas, move->to.ids[i]);
    return count;
}

uint32_t cluster_racks(const struct planner_input *c, const struct id_set *set)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < set->count; i++) {
        const char *rack = c->brokers[set->ids[i] - 1].rack;
        uint32_t first = rack[0] == 0 ? i : 0;
        while (strcmp(c->brokers[set->ids[first] - 1].rack, rack) != 0) first++;
        count += first == i;
    }
    return count;
}
