/* Checks of replication: the state of partitions, settings, throttles and damage. */
#include <stdio.h>

#include <stdlib.h>

#include "cli/doctor/checks.h"
#include "cli/health/copies.h"
#include "cli/health/crashes.h"
#include "cli/health/health.h"

#define SAFE_FACTOR 3
#define TOPICS_NAMED_MAX 10
#define LOSSES_NAMED_MAX 10
#define KEPT_NAMED_MAX 10

/* Returns the beginning of the command that changes a setting in this cluster. */
static const char *say_alter(struct report *r, const json_t *facts, const char *subcommand)
{
    const char *path = text_in(member(facts, "client"), "command_config");
    char *word = shell_word(slice_of_text(path));
    const char *text = say(r, "jackdaw configs %s -b %s%s%s", subcommand,
                           text_in(member(facts, "cluster"), "address"),
                           *path != '\0' ? " --command-config " : "", *path != '\0' ? word : "");
    free(word);
    return text;
}

/* Without the replicas that a reassignment adds. */
static long long factor_of(const json_t *partition)
{
    return count_in(partition, "replicas") - count_in(partition, "adding");
}

/* Returns -1 if the setting is unknown. */
static long long setting_in(const json_t *configs, const char *key)
{
    int64_t value = -1;
    return number_of(text_in(configs, key), 0, INT64_MAX, &value) ? value : -1;
}

/* ---- The state of partitions. ---- */

enum replica_cause { REPLICA_IN_SYNC, REPLICA_BEHIND, LEADER_UNREACHABLE, REPLICA_DOWN };

/* Returns the most serious cause of a missing replica, and sets the broker to look at. */
static enum replica_cause cause_of(const json_t *facts, const json_t *p, long long *broker)
{
    enum replica_cause worst = REPLICA_IN_SYNC;
    long long leader = number_in(p, "leader");
    FOR_EACH(replica, member(p, "replicas")) {
        json_int_t id = json_integer_value(replica);
        if (ids_have(member(p, "isr"), id) || ids_have(member(p, "adding"), id)) continue;

        enum replica_cause cause = REPLICA_BEHIND;
        if (is_down(member(facts, "brokers"), id) || ids_have(member(p, "offline"), id) ||
            member(find_node(facts, id, false), "probe") == NULL)
            cause = REPLICA_DOWN;
        else if (leader_lost_ms(facts, id, leader) >= 0)
            cause = LEADER_UNREACHABLE;
        if (cause <= worst) continue;
        worst = cause;
        *broker = cause == LEADER_UNREACHABLE ? leader : id;
    }
    return worst;
}

/* `groups` is {key: {cause, broker, is_below_min, partitions, topics}}; each becomes a finding. */
static void add_to_group(json_t *groups, const json_t *facts, json_t *p, long long min_isr)
{
    long long broker = -1;
    enum replica_cause cause = cause_of(facts, p, &broker);
    if (cause == REPLICA_IN_SYNC) return;

    char key[48];
    bool is_below_min = count_in(p, "isr") < min_isr;
    (void)snprintf(key, sizeof key, "%d %d %lld", (int)cause, is_below_min, broker);
    if (member(groups, key) == NULL)
        json_object_set_new(groups, key,
                            json_pack("{s:i, s:I, s:b, s:[], s:{}}", "cause", (int)cause, "broker",
                                      (json_int_t)broker, "is_below_min", is_below_min,
                                      "partitions", "topics"));
    json_array_append(member(member(groups, key), "partitions"), p);
    json_object_set_new(member(member(groups, key), "topics"), text_in(p, "topic"), json_true());
}

static const char *say_topics(struct report *r, json_t *topics)
{
    size_t count = json_object_size(topics), named = 0;
    const char *text = count > 1 ? "topics" : "topic", *name;
    json_t *value;
    json_object_foreach(topics, name, value) {
        if (named == TOPICS_NAMED_MAX) return say(r, "%s and %zu more", text, count - named);
        text = say(r, "%s%s %s", text, named++ > 0 ? "," : "", name);
    }
    return text;
}

static const char *say_remedy(struct report *r, long long cause, long long broker)
{
    if (cause == REPLICA_DOWN)
        return say(r,
                   "Bring back the replica on broker %lld: start the broker, or check its disks "
                   "and its log.",
                   broker);
    if (cause == LEADER_UNREACHABLE)
        return say(r,
                   "Followers cannot reach the leader, broker %lld. Check its inter-broker address "
                   "in advertised.listeners, and the firewall.",
                   broker);
    return say(r,
               "Broker %lld runs and is catching up. If this does not end, check its disks, "
               "throttles, and the advertised inter-broker addresses.",
               broker);
}

static void report_groups(struct report *r, const json_t *facts, json_t *groups)
{
    const struct view all = {.partitions = member(member(facts, "topics"), "partitions")};
    const char *key;
    json_t *g;
    json_object_foreach(groups, key, g) {
        const json_t *rows = member(g, "partitions"), *first = json_array_get(rows, 0);
        long long count = count_in(g, "partitions");
        bool is_below_min = flag_in(g, "is_below_min");
        const char *state = is_below_min ? say(r,
                                               "%s with fewer in-sync replicas than "
                                               "min.insync.replicas, where acks=all fails",
                                               say_count(r, count, "partition"))
                                         : say_count(r, count, "under-replicated partition");
        char *operand = partition_name_operand(text_in(first, "topic"),
                                               number_in(first, "partition"), view_topics(&all));
        report_finding(r, is_below_min ? DOCTOR_UNDER_MIN_ISR : DOCTOR_UNDER_REPLICATED,
                       say_topics(r, member(g, "topics")),
                       say(r, "%s: %s", state, say_partitions(r, rows)),
                       say(r, "%s See: jackdaw why %s%s",
                           say_remedy(r, number_in(g, "cause"), number_in(g, "broker")),
                           operand_prefix(text_in(first, "topic")), operand));
        free(operand);
    }
}

static bool has_broker_down(const json_t *facts, const json_t *partition)
{
    FOR_EACH(id, member(partition, "replicas")) {
        if (is_down(member(facts, "brokers"), json_integer_value(id))) return true;
    }
    return false;
}

static void check_partitions(struct report *r, const json_t *facts, const struct topic_rows *t,
                             long long min_isr, json_t *groups)
{
    json_t *offline = json_array();
    const json_t *crash = NULL;
    bool is_any_down = false;
    const char *object = say(r, "topic %s", t->name);
    for (size_t i = t->first; i < t->end; i++) {
        json_t *p = json_array_get(t->partitions, i);
        is_any_down |= number_in(p, "leader") < 0 && has_broker_down(facts, p);
        if (number_in(p, "leader") < 0 && crash == NULL)
            crash = crashes_of_partition(member(facts, "crashes"), p);
        if (number_in(p, "leader") < 0)
            json_array_append(offline, p);
        else
            add_to_group(groups, facts, p, min_isr);
    }
    if (json_array_size(offline) > 0)
        report_finding(
            r, DOCTOR_PARTITION_OFFLINE, object,
            say(r, "partitions without a leader: %s", say_partitions(r, offline)),
            crash != NULL
                ? say_see_crash(r, crash)
                : say(r, "%s what can be saved: jackdaw partitions recover %s%s",
                      is_any_down
                          ? "Start the brokers of their replicas. If those are lost, this shows"
                          : "Their brokers run, so a disk has failed or a log needs `jackdaw log "
                            "repair`. This shows",
                      operand_prefix(t->name), t->name));
    json_decref(offline);
}

/* ---- Settings. ---- */

/* With fewer than three brokers, no setting gives both durability and availability. */
static void check_min_isr(struct report *r, const json_t *facts, const char *object,
                          long long factor, long long min_isr, const char *command)
{
    bool is_large = count_in(facts, "brokers") >= SAFE_FACTOR;
    if (min_isr > factor || (min_isr == factor && factor > 1 && is_large))
        report_finding(r, DOCTOR_MIN_ISR, object,
                       say(r,
                           "min.insync.replicas is %lld and the replication factor is %lld, so "
                           "acks=all fails while any replica is down%s",
                           min_isr, factor,
                           min_isr > factor ? ", and gets fewer copies than requested" : ""),
                       factor >= SAFE_FACTOR || !is_large
                           ? say(r, "Lower it: %s min.insync.replicas=%lld", command,
                                 factor > 1 ? factor - 1 : 1)
                           : "Use three replicas (`jackdaw topics replicas`, "
                             "default.replication.factor) with min.insync.replicas=2.");
    else if (min_isr == 1 && factor >= SAFE_FACTOR)
        report_finding(r, DOCTOR_MIN_ISR, object,
                       "min.insync.replicas is 1, so acks=all can acknowledge a record that only "
                       "one broker has",
                       say(r, "Raise it: %s min.insync.replicas=2", command));
}

static long long wanted_factor(const json_t *facts, bool is_internal)
{
    long long wanted = is_internal ? SAFE_FACTOR : 2, brokers = count_in(facts, "brokers");
    return brokers < wanted ? brokers : wanted;
}

/* A reassignment needs a leader, and is refused for a broker that is down. */
static const char *say_add_replicas(struct report *r, const json_t *facts, const json_t *partition)
{
    const char *topic = text_in(partition, "topic");
    long long count = count_in(partition, "replicas");
    FOR_EACH(broker, member(facts, "brokers")) {
        long long id = number_in(broker, "id");
        if (count >= SAFE_FACTOR || ids_have(member(partition, "replicas"), id)) continue;
        if (flag_in(broker, "fenced") || flag_in(broker, "stopping")) continue;
        count++;
    }
    if (number_in(partition, "leader") < 0 && !has_broker_down(facts, partition))
        return "When the partitions have leaders, add replicas with `jackdaw topics replicas`.";
    if (count == count_in(partition, "replicas") || number_in(partition, "leader") < 0)
        return "Start the brokers that are down, and then add replicas with `jackdaw topics "
               "replicas`.";
    return say(r, "Add replicas: jackdaw topics replicas --replication-factor %lld %s%s", count,
               operand_prefix(topic), topic);
}

static void check_settings(struct report *r, const json_t *facts, const struct topic_rows *t,
                           const json_t *configs)
{
    const json_t *least = NULL;
    for (size_t i = t->first; i < t->end; i++) {
        const json_t *p = json_array_get(t->partitions, i);
        if (!is_moving(p) && (least == NULL || factor_of(p) < factor_of(least))) least = p;
    }
    if (least == NULL) return;

    const char *object = say(r, "topic %s", t->name);
    long long factor = factor_of(least), min_isr = amount_in(configs, "min_isr");
    bool is_own = member(member(configs, "own"), "min.insync.replicas") != NULL;
    if (factor < wanted_factor(facts, is_internal_topic(t->name)))
        report_finding(r, DOCTOR_REPLICATION_FACTOR, object,
                       say(r, "its replication factor is %lld, so %s", factor,
                           factor == 1 ? "a failed broker takes it offline, and a failed disk "
                                         "loses records"
                                       : "one failed broker can stop groups or transactions"),
                       say_add_replicas(r, facts, least));
    else if (min_isr > 0 && (factor > 1 || is_own))
        check_min_isr(
            r, facts, object, factor, min_isr,
            say(r, "%s topic %s%s", say_alter(r, facts, "set"), operand_prefix(t->name), t->name));
}

/* ---- Defaults. ---- */

/* `topic` is the internal topic that is created with the key; NULL: any other. */
static void check_default_factor(struct report *r, const json_t *facts, const char *object,
                                 const json_t *configs, const char *key, const char *topic)
{
    long long factor = setting_in(configs, key), brokers = count_in(facts, "brokers");
    long long safe = brokers < SAFE_FACTOR ? brokers : SAFE_FACTOR;
    if (factor < 0 || (factor <= brokers && factor >= wanted_factor(facts, topic != NULL))) return;
    if (topic != NULL && has_topic(facts, topic)) return;

    const char *what = topic != NULL ? topic : "a topic with the default settings";
    const char *solution =
        topic != NULL ? say(r, "Set %s=%lld in the broker's file, and restart it.", key, safe)
                      : say(r, "Run: %s cluster %s=%lld", say_alter(r, facts, "set"), key, safe);
    if (factor > brokers)
        report_finding(r, DOCTOR_TOO_FEW_BROKERS, object,
                       say(r, "%s is %lld, but the cluster has %s, so %s cannot be created", key,
                           factor, say_count(r, brokers, "broker"), what),
                       say(r, "Start more brokers, or lower it. %s", solution));
    else
        report_finding(r, DOCTOR_REPLICATION_FACTOR, object,
                       say(r, "%s is %lld, so %s gets too few replicas", key, factor, what),
                       solution);
}

static void check_cluster_defaults(struct report *r, const json_t *facts, const json_t *configs)
{
    static const char object[] = "the cluster's defaults", key[] = "default.replication.factor";
    long long factor = setting_in(configs, key),
              min_isr = setting_in(configs, "min.insync.replicas");
    check_default_factor(r, facts, object, configs, key, NULL);
    if (factor > 1 && min_isr > 0)
        check_min_isr(r, facts, object, factor, min_isr,
                      say(r, "%s cluster", say_alter(r, facts, "set")));
}

/* ---- Throttles. ---- */

static bool has_reassignment(const json_t *partitions, size_t first, size_t end)
{
    for (size_t i = first; i < end; i++) {
        if (is_moving(json_array_get(partitions, i))) return true;
    }
    return false;
}

/* `target` is that of `jackdaw configs`. A key that sets no throttle is empty. */
static void report_throttle(struct report *r, const json_t *facts, const char *object,
                            const char *target, const char *leader, const char *follower)
{
    if (*leader == '\0' && *follower == '\0') return;

    bool has_both = *leader != '\0' && *follower != '\0';
    report_finding(r, DOCTOR_THROTTLE, object,
                   say(r,
                       "replication is throttled (%s%s%s), but no reassignment is in progress; a "
                       "replica that falls behind catches up slowly",
                       leader, has_both ? "," : "", follower),
                   say(r, "Run: %s %s %s%s%s", say_alter(r, facts, "delete"), target, leader,
                       has_both ? " " : "", follower));
}

static void check_topic_throttle(struct report *r, const json_t *facts, const struct topic_rows *t,
                                 const json_t *own)
{
    static const char leader[] = "leader.replication.throttled.replicas";
    static const char follower[] = "follower.replication.throttled.replicas";
    bool has_leader = !has_text(own, leader, ""), has_follower = !has_text(own, follower, "");
    if ((!has_leader && !has_follower) || has_reassignment(t->partitions, t->first, t->end)) return;

    report_throttle(r, facts, say(r, "topic %s", t->name),
                    say(r, "topic %s%s", operand_prefix(t->name), t->name),
                    has_leader ? leader : "", has_follower ? follower : "");
}

static void check_broker_throttle(struct report *r, const json_t *facts, const json_t *node,
                                  const json_t *configs)
{
    static const char *const rates[] = {"leader.replication.throttled.rate",
                                        "follower.replication.throttled.rate"};
    const char *keys[2];
    for (size_t i = 0; i < 2; i++) {
        long long rate = setting_in(configs, rates[i]);
        keys[i] = rate >= 0 && rate < INT64_MAX ? rates[i] : "";
    }
    report_throttle(r, facts, text_in(node, "name"), say(r, "broker %lld", number_in(node, "id")),
                    keys[0], keys[1]);
}

/* ---- The cluster. ---- */

static void check_broker_settings(struct report *r, const json_t *facts, const json_t *partitions)
{
    bool is_idle = !has_reassignment(partitions, 0, json_array_size(partitions)), is_first = true;
    FOR_EACH(node, member(facts, "nodes")) {
        const json_t *probe = member(node, "probe"), *configs = member(probe, "configs");
        const char *name = text_in(node, "name");
        if (flag_in(node, "is_controller")) continue;
        if (configs == NULL) {
            report_not_checked(r, "the settings", name,
                               probe != NULL ? text_in(probe, "configs_error") : why_unknown(node));
            continue;
        }
        if (is_first) check_cluster_defaults(r, facts, configs);
        is_first = false;
        check_default_factor(r, facts, name, configs, "offsets.topic.replication.factor",
                             "__consumer_offsets");
        check_default_factor(r, facts, name, configs, "transaction.state.log.replication.factor",
                             "__transaction_state");
        check_default_factor(r, facts, name, configs,
                             "share.coordinator.state.topic.replication.factor",
                             "__share_group_state");
        if (is_idle) check_broker_throttle(r, facts, node, configs);
    }
}

static void note_kept(struct report *r, const json_t *kept)
{
    size_t count = json_array_size(kept);
    for (size_t i = 0; i < count && i < KEPT_NAMED_MAX; i++) {
        char *text = kept_text_of(json_array_get(kept, i));
        report_note(r, text);
        free(text);
    }
    if (count > KEPT_NAMED_MAX)
        report_note(
            r, say(r, "replicas with saved truncated records: %zu more (see `jackdaw why --json`)",
                   count - KEPT_NAMED_MAX));
}

static const char *say_losses(struct report *r, const json_t *losses)
{
    const char *text = "";
    size_t count = json_array_size(losses);
    for (size_t i = 0; i < count && i < LOSSES_NAMED_MAX; i++) {
        const json_t *loss = json_array_get(losses, i);
        text = say(r, "%s%s%s-%lld", text, i > 0 ? ", " : "", text_in(loss, "topic"),
                   number_in(loss, "partition"));
        if (json_is_integer(member(loss, "from_offset")))
            text = say(r, "%s from offset %lld on", text, number_in(loss, "from_offset"));
    }
    if (count <= LOSSES_NAMED_MAX) return text;
    return say(r, "%s and %zu more", text, count - LOSSES_NAMED_MAX);
}

/* A loss is only a note: nothing can undo it, and it would be a finding for a day. */
static void check_damage(struct report *r, const json_t *replicas)
{
    const json_t *losses = member(replicas, "losses"), *first = json_array_get(losses, 0);
    if (!has_text(replicas, "error", ""))
        report_not_checked(r, "lost records and corruption", "the replicas",
                           text_in(replicas, "error"));
    if (first != NULL)
        report_note(r, say(r,
                           "partitions that may have lost records in the last 24 hours: %s (see "
                           "`jackdaw why %s%s`)",
                           say_losses(r, losses), operand_prefix(text_in(first, "topic")),
                           text_in(first, "topic")));
    note_kept(r, member(replicas, "kept"));
    FOR_EACH(c, member(replicas, "copies")) {
        char *text = copy_text_of(c);
        report_finding(r, DOCTOR_SET_ASIDE, say_partition_object(r, c),
                       say(r, "it may lack records: %s", text),
                       say(r,
                           "Compare or use the copy with `jackdaw partitions recover %s%s-%lld`. "
                           "If you do not need it, remove that directory.",
                           operand_prefix(text_in(c, "topic")), text_in(c, "topic"),
                           number_in(c, "partition")));
        free(text);
    }
    FOR_EACH(c, member(replicas, "corrupt")) {
        report_finding(
            r, DOCTOR_CORRUPT_REPLICA, say_partition_object(r, c),
            say(r, "its replica on broker %lld has a corrupt batch", number_in(c, "broker")),
            "The broker's log names the file. The repair begins when enough other "
            "replicas are in sync. Without another copy: jackdaw log repair --help");
    }
}

void check_topics(struct report *r, const json_t *facts)
{
    const json_t *topics = member(facts, "topics");
    check_damage(r, member(facts, "replicas"));
    if (!has_text(topics, "error", ""))
        report_not_checked(r, "replication and balance", "the topics", text_in(topics, "error"));
    if (member(topics, "partitions") == NULL) return;

    if (!has_text(topics, "configs_error", ""))
        report_not_checked(r, "the settings", "some topics", text_in(topics, "configs_error"));
    if (may_hide_topics(facts))
        report_not_checked(r, "replication and balance", "topics that this user may not describe",
                           "brokers do not list them");
    json_t *groups = json_object();
    for (struct topic_rows t = {0}; next_topic(facts, &t);) {
        const json_t *configs = member(member(topics, "configs"), t.name);
        check_partitions(r, facts, &t, amount_in(configs, "min_isr"), groups);
        check_settings(r, facts, &t, configs);
        check_topic_throttle(r, facts, &t, member(configs, "own"));
    }
    report_groups(r, facts, groups);
    json_decref(groups);
    check_broker_settings(r, facts, member(topics, "partitions"));
}
