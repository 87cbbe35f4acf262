/* The remedies that several mistakes share. The operator runs `jackdaw doctor`, and pastes the
 * commands that it prints. */
#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/stable.h"
#include "common/base/check.h"
#include "proto/meta/meta_history.h"
#include "tests/sim/command/command.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/mistakes/mistake.h"
#include "tests/sim/mistakes/standby.h"
#include "tests/sim/world/sim_files.h"

#define PAUSE_MAX_MS 4000 /* The controller often elects a leader by itself in this time. */
#define TIMEOUT_S 20      /* No mistake ends while a command runs. */
#define ADVICE_SIZE 256
#define ROWS_MAX 64
#define STATUS_USAGE 2

static const char *text_of(const json_t *row, const char *key)
{
    const char *text = json_string_value(json_object_get(row, key));
    return text == NULL ? "" : text;
}

static int64_t number_of(const json_t *row, const char *key)
{
    return json_integer_value(json_object_get(row, key));
}

static const struct meta_partition *state_of(const struct run *r, const char *topic, int64_t number)
{
    const struct meta_topic *t =
        meta_topic_by_name(&r->oracles.committed_image, slice_of_text(topic));
    return t == NULL || number >= t->partition_count ? NULL : &t->partitions[number];
}

/* Copies what follows `before`, up to the first `end` or the end of the line. */
static bool cut(const char *text, const char *before, const char *end, char out[ADVICE_SIZE])
{
    const char *at = strstr(text, before);
    if (at == NULL) return false;

    at += strlen(before);
    (void)snprintf(out, ADVICE_SIZE, "%.*s", (int)strcspn(at, "\n"), at);
    char *stop = strstr(out, end);
    if (stop != NULL) *stop = '\0';
    return true;
}

/* A fault may make it fail, but it must be a valid command. */
static struct command_result judge(struct mistake *m, struct command_result result)
{
    if (result.status == STATUS_USAGE)
        sim_violation(m->run->cluster.sim, "[command] pasted advice is refused: %s", result.err);
    return result;
}

/* ---- log repair ---- */

static bool is_damaged(struct cluster_node *n, const char *dir)
{
    return command_run_on(n, "log dump --summary %s", dir).status == 1;
}

void remedy_repair_log(struct mistake *m, struct cluster_node *n, const char *dir,
                       const char *topic)
{
    if (n->is_full || n->busy > 0 || !is_damaged(n, dir) || n->busy > 0) return;

    mistake_hold(n);
    struct command_result result = command_run_on(n, "log repair %s --yes", dir);
    if (mistake_standby(m) != NULL && strstr(result.out, "lost: offset") != NULL)
        standby_on_repaired(mistake_standby(m), topic);
    /* The broker removes an incomplete tail by itself. */
    bool is_repaired = result.status == 0 && strstr(result.out, " is repaired") != NULL;
    if (is_repaired && is_damaged(n, dir))
        sim_violation(n->cluster->sim, "[command] `log repair %s` has succeeded without its effect",
                      dir);
    m->counts->log_repair += is_repaired;
    mistake_release(n);
}

/* ---- partitions recover ---- */

/* The partitions that a plan gives a leader. */
struct plan {
    const struct run *run;
    uint32_t count;
    uint32_t copy_count;
    struct planned {
        char topic[32];
        int64_t number;
        int64_t leader_epoch;
        int64_t copy_broker; /* 0: no copy is used. */
        bool was_led;
    } rows[ROWS_MAX];
};

static bool is_carried_out(void *arg)
{
    struct plan *plan = arg;
    bool is_done = true;
    for (struct planned *row = plan->rows; row < plan->rows + plan->count; row++) {
        const struct meta_partition *p = state_of(plan->run, row->topic, row->number);
        bool is_led = p != NULL && p->leader != META_NOBODY;
        if (is_led && row->copy_broker != 0)
            is_led = p->leader == row->copy_broker && meta_unclean_epoch(p) > row->leader_epoch;
        row->was_led |= p == NULL || is_led;
        is_done &= row->was_led;
    }
    return is_done;
}

/* Returns false unless the rows are those of the plan with this ID. */
static bool read_plan(struct plan *plan, const json_t *rows, const char *id)
{
    if (strcmp(text_of(json_array_get(rows, 0), "plan"), id) != 0) return false;

    for (size_t i = 0; i < json_array_size(rows) && plan->count < ROWS_MAX; i++) {
        const json_t *row = json_array_get(rows, i);
        bool uses_copy = *text_of(row, "would_use") != '\0';
        if (!uses_copy && number_of(row, "leader") >= 0) continue;

        struct planned *to = &plan->rows[plan->count++];
        (void)snprintf(to->topic, sizeof to->topic, "%.31s", text_of(row, "topic"));
        to->number = number_of(row, "partition");
        to->leader_epoch = number_of(row, "leader_epoch");
        if (uses_copy) to->copy_broker = number_of(row, "would_lead");
        plan->copy_count += uses_copy;
    }
    return true;
}

static void repair_replica(struct mistake *m, struct cluster_node *n, char *name)
{
    for (uint32_t i = 0; i < cluster_dir_count(n) && n->busy == 0; i++) {
        char path[FS_PATH_MAX];
        (void)snprintf(path, sizeof path, "%s/%s", cluster_dir(n, i), name);
        if (!sim_files_exist(n->node, path)) continue;

        *strrchr(name, '-') = '\0';
        remedy_repair_log(m, n, path, name);
        return;
    }
}

/* Returns whether the plan has such advice. It follows the first one. */
static bool fix_offline_replica(struct mistake *m, const char *out)
{
    char id[ADVICE_SIZE], name[ADVICE_SIZE];
    if (!cut(out, "offline on broker ", ":", id)) return false;

    CHECK(cut(out, "search its log for \"", ": ", name));
    repair_replica(m, &m->run->cluster.brokers[strtol(id, NULL, 10) - 1], name);
    return true;
}

/* Returns whether something was to be done, or that is unknown. */
static bool recover(struct mistake *m, const char *operands, bool may_choose_copy)
{
    struct cluster *c = &m->run->cluster;
    char id[ADVICE_SIZE], line[3 * ADVICE_SIZE];
    struct command_result shown = judge(m, command_run(c, "partitions recover %s", operands));
    if (shown.status != 0) return true;

    if (fix_offline_replica(m, shown.out)) return true;

    /* The longest copy is not always the one that the operator wants. */
    if (may_choose_copy && cut(shown.out, "to choose it, add ", "\n", id)) {
        (void)snprintf(line, sizeof line, "%s %s", operands, id);
        return recover(m, line, false);
    }
    if (!cut(shown.out, "run again with --yes --plan ", " ", id)) return false;

    struct plan plan = {.run = m->run};
    const json_t *rows = command_json(command_run(c, "partitions recover %s --json", operands));
    if (!read_plan(&plan, rows, id)) return true;

    struct command_result done = command_run_checked(
        c, is_carried_out, &plan, "partitions recover %s --yes --plan %s --timeout %d", operands,
        id, TIMEOUT_S);
    if (judge(m, done).status != 0) return true;
    m->counts->unclean_election += plan.count - plan.copy_count;
    m->counts->copy_taken_back += plan.copy_count;
    return true;
}

/* ---- txn abort ---- */

static bool names_transaction(const json_t *row, const char *operands)
{
    char own[ADVICE_SIZE];
    (void)snprintf(own, sizeof own, "--start-offset %lld %.31s-%lld",
                   (long long)number_of(row, "start_offset"), text_of(row, "topic"),
                   (long long)number_of(row, "partition"));
    return strcmp(own, operands) == 0;
}

/* Returns the transaction's row of `txn hanging`, which the caller owns; or NULL. */
static json_t *find_hanging(struct mistake *m, const char *operands)
{
    const json_t *rows = command_json(command_run(&m->run->cluster, "txn hanging --json"));
    for (size_t i = 0; i < json_array_size(rows); i++) {
        if (names_transaction(json_array_get(rows, i), operands))
            return json_deep_copy(json_array_get(rows, i));
    }
    return NULL;
}

static int32_t leader_epoch_of(const struct mistake *m, const json_t *row)
{
    const struct meta_partition *p =
        state_of(m->run, text_of(row, "topic"), number_of(row, "partition"));
    return p == NULL ? -1 : p->leader_epoch;
}

/* The operator finds out whether the producer has committed it. */
static const char *subcommand_for(struct run *r, const json_t *row)
{
    const struct meta_topic *t =
        meta_topic_by_name(&r->oracles.committed_image, slice_of_text(text_of(row, "topic")));
    if (t == NULL || !ledger_follows(t->name)) return "abort";

    struct ledger_log *log =
        ledger_log(&r->cluster, t->id, t->name, (int32_t)number_of(row, "partition"));
    return ledger_advises_commit(log, number_of(row, "start_offset")) ? "commit" : "abort";
}

static void end_hanging(struct mistake *m, const char *operands)
{
    struct cluster *c = &m->run->cluster;
    json_t *row = find_hanging(m, operands);
    if (row == NULL) return;

    int32_t epoch = leader_epoch_of(m, row);
    const char *subcommand = subcommand_for(m->run, row);
    if (judge(m, command_run(c, "txn %s %s", subcommand, operands)).status == 0) {
        json_t *again = find_hanging(m, operands);
        /* Another leader may lack the marker. */
        if (again != NULL && leader_epoch_of(m, row) == epoch && m->run->nemesis.is_over)
            sim_violation(c->sim, "[command] `txn %s %s` has succeeded without its effect",
                          subcommand, operands);
        json_decref(again);
        m->counts->transaction_aborted++;
    }
    json_decref(row);
}

const char *remedy_find_open_transaction(struct run *r)
{
    const struct meta_topic *t = r->oracles.committed_image.topics_by_name;
    for (; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count && !meta_topic_is_mirrored(t); i++) {
            int32_t leader = t->partitions[i].leader;
            if (leader == META_NOBODY) continue;
            const struct partition *p =
                cluster_replica(&r->cluster.brokers[leader - 1], t->id, (int32_t)i);
            if (p == NULL || partition_last_stable(p) >= p->replica.high_watermark) continue;
            (void)snprintf(r->waits_for, sizeof r->waits_for,
                           "%.31s-%u has an open transaction at offset %lld", t->name, i,
                           (long long)partition_last_stable(p));
            return r->waits_for;
        }
    }
    return NULL;
}

/* ---- doctor ---- */

/* The operator knows that no disk is unmounted any more, so an empty one is new. */
static void accept_new_disk(struct mistake *m, const char *object)
{
    char id[ADVICE_SIZE], dir[ADVICE_SIZE], path[FS_PATH_MAX];
    if (!cut(object, "broker ", ",", id) || !cut(object, "log directory ", "\n", dir)) return;

    struct cluster_node *n = &m->run->cluster.brokers[strtol(id, NULL, 10) - 1];
    (void)snprintf(path, sizeof path, "%s/meta.properties", dir);
    if (n->busy > 0 || n->is_full || sim_files_exist(n->node, path)) return;

    struct fs *fs = sim_node_fs(n->node);
    (void)snprintf(path, sizeof path, "%s/jackdaw-new-disk", dir);
    mistake_hold(n);
    m->counts->new_disk +=
        fs_make_directories(fs, dir) == 0 && fs_replace_file(fs, path, "", 0) == 0;
    mistake_release(n);
}

/* Returns NULL if nothing was to be done. */
static const char *follow(struct mistake *m, const json_t *finding)
{
    const char *check = text_of(finding, "check"), *solution = text_of(finding, "solution");
    char operands[ADVICE_SIZE];
    if (strcmp(check, "hanging-transaction") == 0) {
        CHECK(cut(solution, "jackdaw txn abort ", "`", operands));
        end_hanging(m, operands);
        return "a transaction hangs";
    }
    if (strstr(solution, "jackdaw-new-disk") != NULL) {
        accept_new_disk(m, text_of(finding, "object"));
        return "a log directory is offline";
    }
    if (cut(solution, "jackdaw partitions accept-loss ", "`", operands)) {
        (void)judge(m, command_run(&m->run->cluster, "partitions accept-loss --yes --timeout %d %s",
                                   TIMEOUT_S, operands));
        return NULL;
    }
    if (!cut(solution, "jackdaw partitions recover ", "`", operands)) return NULL;
    if (strcmp(check, "set-aside") != 0) {
        (void)recover(m, operands, false);
        return "a partition has no leader";
    }
    struct remedies *state = mistake_remedies(m);
    bool chooses = !state->has_chosen_copy && prng_chance(&m->prng, 1, 2);
    state->has_chosen_copy |= chooses;
    return recover(m, operands, chooses) ? "a copy that is set aside is not taken back" : NULL;
}

const char *remedy_ask_doctor(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    json_t *report = json_deep_copy(command_json(command_run(c, "doctor --json")));
    const json_t *findings = json_object_get(report, "findings");
    const char *left = report == NULL ? "doctor prints no report" : NULL;
    m->counts->doctor++;
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const char *own = follow(m, json_array_get(findings, i));
        if (left == NULL) left = own;
    }
    json_decref(report);
    mistake_remedies(m)->next_us =
        sim_now_us(c->sim) + prng_range(&m->prng, PAUSE_MAX_MS / 4, PAUSE_MAX_MS) * 1000;
    return left;
}

const char *remedy_recover_partitions(struct mistake *m)
{
    struct remedies *state = mistake_remedies(m);
    if (m->run->oracles.committed_image.totals.leaderless == 0) return NULL;

    if (sim_now_us(m->run->cluster.sim) >= state->next_us && prng_chance(&m->prng, 1, 4))
        (void)remedy_ask_doctor(m);
    return "a partition has no leader";
}
