#include "cli/cluster/plan.h"

#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "proto/balance/planner.h"

/* The planner's input. Its partitions are those of the view, in the same order. */
struct draft {
    const struct plan_facts *facts;
    struct planner_input input;
};

static const json_t *row_at(const struct draft *d, uint32_t index)
{
    return json_array_get(d->facts->view->partitions, index);
}

/* ---- Brokers. ---- */

static void add_dirs(struct planner_broker *broker, const json_t *dirs)
{
    broker->dir_count =
        json_array_size(dirs) < PLANNER_NO_DIR ? (uint32_t)json_array_size(dirs) : 0;
    broker->dirs = get_memory((broker->dir_count + 1) * sizeof *broker->dirs);
    for (uint32_t i = 0; i < broker->dir_count; i++) {
        const json_t *row = json_array_get(dirs, i);
        int64_t total = number_in(row, "total_bytes"), usable = number_in(row, "usable_bytes");
        bool is_known = usable >= 0 && total >= usable;
        broker->dirs[i] =
            (struct planner_dir){.used_bytes = is_known ? total - usable : 0,
                                 .free_bytes = is_known ? usable : 0,
                                 .is_closed = flag_in(row, "cordoned") ||
                                              strcmp(text_in(row, "health"), "offline") == 0};
    }
}

static bool is_cordoned(const json_t *broker)
{
    const json_t *dirs = json_object_get(broker, "dirs");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(dirs); i++)
        count += flag_in(json_array_get(dirs, i), "cordoned");
    return flag_in(broker, "cordoned") || (count > 0 && count == json_array_size(dirs));
}

static struct planner_broker *add_broker(struct planner_input *in, int32_t id)
{
    in->brokers = grow_memory(in->brokers, (in->broker_count + 1) * sizeof *in->brokers);
    in->brokers[in->broker_count] = (struct planner_broker){.id = id, .state = PLANNER_AWAY};
    return &in->brokers[in->broker_count++];
}

/* Apache Kafka keeps the replicas of a broker that is no longer registered. */
static struct planner_broker *broker_of(struct planner_input *in, int32_t id)
{
    for (uint32_t i = 0; i < in->broker_count; i++) {
        if (in->brokers[i].id == id) return &in->brokers[i];
    }
    return add_broker(in, id);
}

static void add_brokers(struct draft *d, bool with_disks)
{
    size_t i = 0;
    const json_t *row = NULL;
    json_array_foreach(d->facts->brokers, i, row)
    {
        struct planner_broker *b = add_broker(&d->input, (int32_t)number_in(row, "id"));
        if (strcmp(broker_state_name(row), "serving") == 0)
            b->state = is_cordoned(row) ? PLANNER_CORDONED : PLANNER_ACTIVE;
        (void)snprintf(b->rack, sizeof b->rack, "%s", text_in(row, "rack"));
        if (with_disks) add_dirs(b, json_object_get(row, "dirs"));
    }
}

/* ---- Partitions. ---- */

/* Returns the replicas after the running reassignment. */
static struct id_set target_of(const json_t *partition)
{
    struct id_set target = {0};
    size_t i = 0;
    const json_t *id = NULL;
    json_array_foreach(json_object_get(partition, "replicas"), i, id)
    {
        if (ids_have(json_object_get(partition, "removing"), json_integer_value(id))) continue;
        (void)id_set_add(&target, (int32_t)json_integer_value(id));
    }
    return target;
}

static uint16_t mask_of(const struct id_set *set, const json_t *ids)
{
    uint16_t mask = 0;
    for (uint32_t i = 0; i < set->count; i++) mask |= (uint16_t)(ids_have(ids, set->ids[i]) << i);
    return mask;
}

static void add_topic(struct draft *d, const char *name)
{
    const char *racks = text_in(d->facts->leader_racks, name);
    d->input.topics[d->input.topic_count++] = (struct planner_topic){
        .name = copy_text(name), .leader_racks = *racks != 0 ? copy_text(racks) : NULL};
}

/* Only the partitions of `topics` (none: of all) may move. */
static void add_partitions(struct draft *d, const struct strings *topics, const json_t *sizes)
{
    struct planner_input *in = &d->input;
    in->partition_count = (uint32_t)json_array_size(d->facts->view->partitions);
    in->partitions = get_memory((in->partition_count + 1) * sizeof *in->partitions);
    in->topics = get_memory((in->partition_count + 1) * sizeof *in->topics);
    bool is_selected = false;
    for (uint32_t i = 0; i < in->partition_count; i++) {
        const json_t *row = row_at(d, i);
        const char *name = text_in(row, "topic");
        if (i == 0 || strcmp(name, in->topics[in->topic_count - 1].name) != 0) {
            add_topic(d, name);
            is_selected = topics->count == 0 || strings_have(topics, name);
        }
        struct planner_partition *p = &in->partitions[i];
        *p = (struct planner_partition){.topic = in->topic_count - 1,
                                        .number = (int32_t)number_in(row, "partition"),
                                        .leader = (int32_t)number_in(row, "leader"),
                                        .replicas = target_of(row)};
        p->is_fixed = !is_selected || p->replicas.count == 0;
        p->in_sync_mask = mask_of(&p->replicas, json_object_get(row, "isr"));
        p->adding_mask = mask_of(&p->replicas, json_object_get(row, "adding"));
        p->size_bytes = sizes != NULL ? size_of(sizes, p->leader, row) : 0;
        memset(p->dirs, PLANNER_NO_DIR, sizeof p->dirs);
    }
}

/* The planner moves only what it can copy now. A user's reassignment may wait for a leader. */
static void assume_healthy(struct planner_partition *p)
{
    p->leader = p->replicas.ids[0];
    p->in_sync_mask = (uint16_t)((1u << p->replicas.count) - 1);
    p->adding_mask = 0;
}

static struct draft draft_of(const struct plan_facts *facts, const struct strings *topics,
                             bool is_repair)
{
    uint32_t disk_max = facts->disk_percentage_max;
    struct draft d = {.facts = facts,
                      .input = {.is_repair_only = is_repair,
                                .disk_percentage_max = disk_max > 0 ? disk_max : 100}};
    add_brokers(&d, is_repair);
    add_partitions(&d, topics, is_repair ? facts->sizes : NULL);
    return d;
}

/* Gives each partition of the input its planned replicas. */
static void run_planner(const struct planner_input *in)
{
    struct planner_plan plan = {0};
    planner_run(in, &plan);
    for (uint32_t i = 0; i < plan.move_count; i++) {
        CHECK(plan.moves[i].partition < in->partition_count);
        in->partitions[plan.moves[i].partition].replicas = plan.moves[i].to;
    }
    planner_plan_close(&plan);
}

static json_t *array_of(const struct id_set *set)
{
    json_t *ids = json_array();
    for (uint32_t i = 0; i < set->count; i++) json_array_append_new(ids, json_integer(set->ids[i]));
    return ids;
}

static json_t *planned_row(const struct draft *d, uint32_t index)
{
    return move_row(row_at(d, index), array_of(&d->input.partitions[index].replicas));
}

/* Returns the plan if it is complete, and frees the rest. */
static json_t *finish(struct draft *d, json_t *plan, bool is_complete)
{
    planner_input_close(&d->input);
    if (is_complete) return plan;
    json_decref(plan);
    return NULL;
}

/* ---- The plans. ---- */

static bool has_any(const json_t *row, const json_t *ids)
{
    for (size_t i = 0; i < json_array_size(ids); i++) {
        if (ids_have(json_object_get(row, "replicas"), json_integer_value(json_array_get(ids, i))))
            return true;
    }
    return false;
}

/* Replicas that are moving to a broker that is now down go to another one, or wait for it. */
static void replace_down(const struct draft *d, struct planner_partition *p)
{
    for (uint32_t k = 0; k < p->replicas.count; k++) {
        if (is_down(d->facts->brokers, p->replicas.ids[k]))
            p->lost_mask |= (uint16_t)(p->adding_mask & 1u << k);
    }
}

json_t *plan_removal(const struct plan_facts *facts, const json_t *ids, json_t *unplaced)
{
    CHECK(json_array_size(unplaced) == 0);

    struct draft d = draft_of(facts, &(struct strings){0}, true);
    for (size_t i = 0; i < json_array_size(ids); i++) {
        int32_t id = (int32_t)json_integer_value(json_array_get(ids, i));
        broker_of(&d.input, id)->state = PLANNER_LEAVING;
    }
    for (uint32_t i = 0; i < d.input.partition_count; i++) {
        struct planner_partition *p = &d.input.partitions[i];
        p->is_fixed |= !has_any(row_at(&d, i), ids);
        if (p->is_fixed) continue;
        if (p->leader < 0)
            assume_healthy(p);
        else
            replace_down(&d, p);
    }
    run_planner(&d.input);

    json_t *plan = json_array();
    for (uint32_t i = 0; i < d.input.partition_count; i++) {
        const struct planner_partition *p = &d.input.partitions[i];
        if (p->is_fixed) continue;
        if (mask_of(&p->replicas, ids) == 0 && p->replicas.count == target_of(row_at(&d, i)).count)
            json_array_append_new(plan, planned_row(&d, i));
        else
            json_array_append(unplaced, json_array_get(facts->view->partitions, i));
    }
    return finish(&d, plan, json_array_size(unplaced) == 0);
}

json_t *plan_factor(const struct plan_facts *facts, const struct strings *topics, uint32_t count,
                    json_t *unplaced)
{
    CHECK(count >= 1);
    CHECK(count <= META_REPLICAS_MAX);

    struct draft d = draft_of(facts, topics, true);
    for (uint32_t i = 0; i < d.input.partition_count; i++) {
        struct planner_partition *p = &d.input.partitions[i];
        const json_t *row = row_at(&d, i);
        size_t present = json_array_size(json_object_get(row, "replicas")) -
                         json_array_size(json_object_get(row, "adding"));
        p->is_fixed |= present == count && p->replicas.count == count;
        if (p->is_fixed) continue;
        p->wanted_count = (uint8_t)count;
        replace_down(&d, p);
    }
    run_planner(&d.input);

    json_t *plan = json_array();
    for (uint32_t i = 0; i < d.input.partition_count; i++) {
        const struct planner_partition *p = &d.input.partitions[i];
        if (p->is_fixed) continue;
        if (p->replicas.count != count || p->leader < 0) {
            json_array_append(unplaced, json_array_get(facts->view->partitions, i));
            continue;
        }
        json_t *row = planned_row(&d, i);
        json_object_set_new(row, "is_for_count", json_true());
        json_array_append_new(plan, row);
    }
    return finish(&d, plan, json_array_size(unplaced) == 0);
}

/* Replicas leave the brokers that are not named, or that do not serve. */
static void choose_brokers(struct draft *d, const json_t *ids)
{
    struct planner_input *in = &d->input;
    for (uint32_t i = 0; i < in->partition_count; i++) {
        struct planner_partition *p = &in->partitions[i];
        for (uint32_t k = 0; k < p->replicas.count; k++) (void)broker_of(in, p->replicas.ids[k]);
        assume_healthy(p);
    }
    for (struct planner_broker *b = in->brokers; b < in->brokers + in->broker_count; b++) {
        if (ids != NULL ? !ids_have(ids, b->id) : b->state == PLANNER_AWAY)
            b->state = PLANNER_LEAVING;
        else if (b->state == PLANNER_AWAY)
            b->state = PLANNER_ACTIVE;
    }
}

/* The planner evens out the sums of the brokers, so it gets one topic at a time. */
static void spread_topics(const struct planner_input *all)
{
    struct planner_input one = *all;
    one.topic_count = 1;
    for (uint32_t first = 0; first < all->partition_count; first += one.partition_count) {
        uint32_t topic = all->partitions[first].topic;
        one.topics = &all->topics[topic];
        one.partitions = &all->partitions[first];
        one.partition_count = 0;
        while (first + one.partition_count < all->partition_count &&
               one.partitions[one.partition_count].topic == topic)
            one.partitions[one.partition_count++].topic = 0;
        run_planner(&one);
        for (struct planner_partition *p = one.partitions; p < one.partitions + one.partition_count;
             p++) {
            p->topic = topic;
            assume_healthy(p);
        }
    }
}

static bool is_placed(struct draft *d, uint32_t index)
{
    const struct planner_partition *p = &d->input.partitions[index];
    for (uint32_t k = 0; k < p->replicas.count; k++) {
        if (broker_of(&d->input, p->replicas.ids[k])->state != PLANNER_LEAVING) continue;
        fail("%s-%d has %u replicas, but there are fewer brokers; name more in --to",
             d->input.topics[p->topic].name, p->number, p->replicas.count);
        return false;
    }
    return true;
}

json_t *plan_balance(const struct plan_facts *facts, const struct strings *topics,
                     const json_t *ids)
{
    struct draft d = draft_of(facts, topics, false);
    choose_brokers(&d, ids);
    spread_topics(&d.input);
    d.input.keeps_topics = true;
    run_planner(&d.input);

    json_t *plan = json_array();
    bool is_complete = true;
    for (uint32_t i = 0; i < d.input.partition_count && is_complete; i++) {
        if (d.input.partitions[i].is_fixed) continue;
        is_complete = is_placed(&d, i);
        json_t *row = planned_row(&d, i);
        if (!json_equal(json_object_get(row, "to"), json_object_get(row_at(&d, i), "replicas")))
            json_array_append(plan, row);
        json_decref(row);
    }
    return finish(&d, plan, is_complete);
}
