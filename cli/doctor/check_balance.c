/* Checks of how leaders and replicas are spread over brokers, racks and hosts. */
#include <stdlib.h>

#include "cli/configs/leader_racks.h"
#include "cli/doctor/checks.h"
#include "proto/config/key_names.h"

#define DISPLACED_PERCENT 10 /* The default of leader.imbalance.per.broker.percentage. */
#define DIFFERENCE_MIN 4     /* Between two brokers; below it, the ratio means little. */
#define TOPIC_PARTITIONS_MIN 3
#define REBALANCE_MS 300000 /* The default of leader.imbalance.check.interval.seconds. */
#define BALANCE                                                                                    \
    "`jackdaw balance` shows the plan, or what holds it back; `jackdaw balance apply` carries it " \
    "out."

struct load {
    int32_t id;
    bool is_serving;
    bool has_just_started;   /* The controller may not have balanced the leaders since. */
    const char *rack, *host; /* "": unknown. */
    long long preferred;     /* Partitions whose first replica it has, ... */
    long long displaced;     /* ... and those of them that it could lead but does not. */
    long long leaders;       /* As `preferred`, without internal topics. */
    long long replicas;
    long long topic_leaders; /* In the current topic. */
};

struct loads {
    const struct metadata *metadata;
    struct load *items; /* For each of its brokers. */
    size_t count;
    long long serving_count;
    bool has_racks, has_hosts; /* More than one. */
    bool has_skewed_topic;
};

static struct load *load_of(const struct loads *all, int32_t id)
{
    const struct broker_info *b = metadata_broker(all->metadata, id);
    return b != NULL ? &all->items[b - all->metadata->brokers] : NULL;
}

static bool are_different(const char *a, const char *b)
{
    return *a != '\0' && *b != '\0' && strcmp(a, b) != 0;
}

static void loads_init(struct loads *all, struct pool *pool, const struct facts *facts)
{
    const char *rack = "", *host = "";
    const struct metadata *m = &facts->metadata;
    *all = (struct loads){m, .items = pool_take(pool, m->broker_count, sizeof *all->items)};
    EACH_BROKER (m, b) {
        struct load *l = &all->items[all->count++];
        l->id = b->id;
        l->is_serving = strcmp(broker_state(b), "serving") == 0;
        l->rack = b->rack != NULL ? b->rack : "";
        l->host = boot_id_of(find_node(facts, b->id, false));
        int64_t uptime_ms = description_of(find_node(facts, b->id, false))->uptime_ms;
        l->has_just_started = uptime_ms > 0 && uptime_ms < REBALANCE_MS;
        all->serving_count += l->is_serving;
        all->has_racks |= are_different(rack, l->rack);
        all->has_hosts |= are_different(host, l->host);
        if (*rack == '\0') rack = l->rack;
        if (*host == '\0') host = l->host;
    }
}

/* ---- Racks and hosts. ---- */

static bool is_in_one_place(const struct loads *all, const struct partition_info *partition,
                            bool is_rack)
{
    const char *first = NULL;
    EACH (id, partition->replicas) {
        const struct load *l = load_of(all, *id);
        const char *place = l == NULL ? "" : is_rack ? l->rack : l->host;
        if (first == NULL) first = place;
        if (*place == '\0' || strcmp(place, first) != 0) return false;
    }
    return partition->replicas.count > 1;
}

static void check_places(struct report *r, const struct loads *all, const struct topic_info *t,
                         bool is_rack)
{
    struct names found = {0};
    EACH_PARTITION (t, p) {
        if (is_in_one_place(all, p, is_rack)) names_add_partition(r, &found, p);
    }
    if (found.count > 0)
        report_finding(r, is_rack ? DOCTOR_RACKS : DOCTOR_SHARED_HOST, say(r, "topic %s", t->name),
                       say(r, "partitions with all replicas %s: %s",
                           is_rack ? "in one rack" : "on one host", say_names(r, &found)),
                       is_rack ? "Move a replica of each to another rack. " BALANCE
                               : "Give the brokers of each host the same broker.rack, and move a "
                                 "replica to another host. " BALANCE);
}

static void check_missing_racks(struct report *r, const struct loads *all)
{
    bool has_rack = false;
    for (size_t i = 0; i < all->count; i++) has_rack |= *all->items[i].rack != '\0';
    for (size_t i = 0; has_rack && i < all->count; i++) {
        if (*all->items[i].rack != '\0') continue;
        report_finding(
            r, DOCTOR_RACKS, say(r, "broker %d", all->items[i].id),
            "it has no rack, but other brokers do, so replicas may be placed in one rack",
            "Set broker.rack in its file, and restart it.");
    }
}

static void check_leader_racks(struct report *r, const struct facts *facts, const char *topic,
                               struct config_pair_array configs)
{
    const char *key = topic != NULL ? TOPIC_LEADER_RACKS : "default." TOPIC_LEADER_RACKS;
    char *problem = leader_racks_problem(key, value_in(configs, key), &facts->metadata);
    if (problem != NULL)
        report_finding(r, DOCTOR_RACKS,
                       topic != NULL ? say(r, "topic %s", topic) : "the cluster's defaults",
                       say(r, "%s", problem),
                       "Correct it with `jackdaw configs set`, or add brokers with that "
                       "broker.rack. Letter case matters.");
    free(problem);
}

/* Every broker describes the cluster's default. */
static void check_default_racks(struct report *r, const struct facts *facts)
{
    EACH (node, facts->nodes) {
        if (node->probe == NULL || node->probe->configs.count < 0 || node->is_controller) continue;
        check_leader_racks(r, facts, NULL, node->probe->configs);
        return;
    }
}

/* ---- Leaders and replicas. ---- */

#define REORDER                                                                         \
    "Make other brokers the first replica of some partitions (jackdaw partitions move " \
    "PARTITION --to ID,ID,ID), and run: jackdaw topics elect"

static void count_partition(struct loads *all, const struct partition_info *p, bool is_internal)
{
    struct load *first = p->replicas.count > 0 ? load_of(all, p->replicas.items[0]) : NULL;
    EACH (id, p->replicas) {
        struct load *l = load_of(all, *id);
        if (l != NULL) l->replicas++;
    }
    if (first == NULL || partition_is_moving(p)) return;

    long long leader = p->leader;
    first->preferred++;
    first->topic_leaders++;
    first->leaders += !is_internal;
    first->displaced += leader >= 0 && leader != first->id && ids_contain(p->isr, first->id);
}

static void count_topic(struct report *r, struct loads *all, const struct topic_info *t)
{
    long long count = t->partition_count;
    for (size_t i = 0; i < all->count; i++) all->items[i].topic_leaders = 0;
    EACH_PARTITION (t, p) count_partition(all, p, is_internal_topic(t->name));
    if (count < TOPIC_PARTITIONS_MIN || all->serving_count < 2) return;

    long long share = (count + all->serving_count - 1) / all->serving_count;
    for (size_t i = 0; i < all->count; i++) {
        const struct load *l = &all->items[i];
        if (l->topic_leaders < count && l->topic_leaders <= 2 * share) continue;
        all->has_skewed_topic = true;
        report_finding(r, DOCTOR_LEADER_BALANCE, say(r, "topic %s", t->name),
                       say(r,
                           "its leaders are unbalanced: broker %d is the preferred leader of "
                           "%lld of its %lld partitions",
                           l->id, l->topic_leaders, count),
                       REORDER);
    }
}

static long long load_count(const struct load *l, bool of_leaders)
{
    return of_leaders ? l->leaders : l->replicas;
}

static void check_spread(struct report *r, const struct loads *all, bool of_leaders)
{
    const struct load *most = NULL, *least = NULL;
    for (size_t i = 0; i < all->count; i++) {
        const struct load *l = &all->items[i];
        if (!l->is_serving) continue;
        if (most == NULL || load_count(l, of_leaders) > load_count(most, of_leaders)) most = l;
        if (least == NULL || load_count(l, of_leaders) < load_count(least, of_leaders)) least = l;
    }
    if (most == NULL || least == NULL) return;
    long long high = load_count(most, of_leaders), low = load_count(least, of_leaders);
    if (high - low < DIFFERENCE_MIN || high <= 2 * low) return;
    /* Each rack gets a replica of a partition, however few brokers it has. */
    if (!of_leaders && low > 0 && are_different(most->rack, least->rack)) return;

    report_finding(r, of_leaders ? DOCTOR_LEADER_BALANCE : DOCTOR_REPLICA_BALANCE,
                   say(r, "brokers %d and %d", most->id, least->id),
                   say(r, "their %s are unbalanced: broker %d has %lld, and broker %d has %lld",
                       of_leaders ? "preferred leaders" : "replicas", most->id, high, least->id,
                       low),
                   BALANCE);
}

static void check_preferred(struct report *r, const struct load *l)
{
    if (!l->is_serving || l->displaced * 100 <= l->preferred * DISPLACED_PERCENT) return;
    if (l->has_just_started) {
        report_note(r, say(r,
                           "broker %d has just started, and others lead %s of which it is the "
                           "preferred leader; `jackdaw topics elect` returns them at once",
                           l->id, say_count(r, l->displaced, "partition")));
        return;
    }

    report_finding(r, DOCTOR_PREFERRED_LEADERS, say(r, "broker %d", l->id),
                   say(r,
                       "leaders are unbalanced: other brokers lead %lld of the %s of which it is "
                       "the preferred leader",
                       l->displaced, say_count(r, l->preferred, "partition")),
                   "This is normal after a restart. Run `jackdaw topics elect`, or wait: with "
                   "auto.leader.rebalance.enable (the default), the controller ends it within "
                   "leader.imbalance.check.interval.seconds (300 by default).");
}

void check_balance(struct report *r, const struct facts *facts)
{
    struct loads all;
    loads_init(&all, &r->pool, facts);
    EACH_TOPIC (&facts->metadata, t) {
        check_leader_racks(r, facts, t->name, configs_of_topic(facts, t)->own);
        count_topic(r, &all, t);
        if (all.has_racks) check_places(r, &all, t, true);
        if (all.has_hosts) check_places(r, &all, t, false);
    }
    for (size_t i = 0; i < all.count; i++) check_preferred(r, &all.items[i]);
    if (!all.has_skewed_topic) check_spread(r, &all, true);
    check_spread(r, &all, false);
    check_missing_racks(r, &all);
    check_default_racks(r, facts);
}
