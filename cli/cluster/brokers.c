/* `jackdaw brokers`: lists, drains, cordons and removes brokers. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/args.h"
#include "cli/base/clock.h"
#include "cli/base/json.h"
#include "cli/base/table.h"
#include "cli/client/reach.h"
#include "cli/client/where.h"
#include "cli/cluster/cordon.h"
#include "cli/cluster/plan.h"
#include "cli/verbs.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/msg/cluster/unregister_broker.h"

#define POLL_US 50000
#define UNPLACED_PRINTED_MAX 20u
#define SIZES_TIMEOUT_MS 2000
#define EXIT_STILL_UP 3
#define DRAINED "broker.drained"

struct brokers_options {
    struct where where;
    bool json;
    bool plan;
    bool wait;
    int64_t timeout_s;
};

/* The context of a subcommand. */
struct call {
    const struct brokers_options *o;
    struct wire w;
    struct view v;
    json_t *brokers;
    json_int_t id; /* The broker that the command names; -1: none. */
};

static int refresh(struct call *c)
{
    view_close(&c->v);
    json_decref(c->brokers);
    c->brokers = NULL;
    int rc = moves_view(&c->v, &c->w);
    if (rc == 0) rc = view_brokers(&c->v, &c->w, &c->brokers);
    return rc;
}

static int list(struct call *c)
{
    view_add_cordons(c->brokers);
    if (c->o->json) {
        json_print(c->brokers);
        return EXIT_OK;
    }
    bool is_terminal = isatty(STDOUT_FILENO) == 1;
    size_t i = 0;
    const json_t *b = NULL;
    int width = state_width(c->brokers, 9);
    printf("ID     EPOCH   ADDRESS                RACK        %-*s LEADERS  REPLICAS  "
           "UNDER-REPLICATED\n",
           width, "STATE");
    json_array_foreach(c->brokers, i, b)
    {
        char address[288], state[STATE_SIZE];
        const char *rack = text_in(b, "rack");
        state_cell(b, broker_state_name(b), state);
        bool has_address = *text_in(b, "host") != 0; /* Otherwise it has no such listener. */
        snprintf(address, sizeof address, "%.200s:%lld", text_in(b, "host"), number_in(b, "port"));
        if (!has_address) snprintf(address, sizeof address, "-");
        const char *colour = !is_terminal                    ? ""
                             : flag_in(b, "fenced")          ? "\033[31m"
                             : strcmp(state, "serving") != 0 ? "\033[33m"
                                                             : "";
        table_row(colour, "%-6lld %-7lld %-22s %-11s %-*s %-8lld %-9lld %lld", number_in(b, "id"),
                  number_in(b, "epoch"), address, *rack != 0 ? rack : "-", width, state,
                  number_in(b, "leaders"), number_in(b, "replicas"),
                  number_in(b, "under_replicated"));
    }
    return EXIT_OK;
}

/* ---- Draining. ---- */

/* A NULL value restores the default. `why` (malloc'd) is set if the cluster refuses. Returns 0 or
 * -ERR_X. */
static int set_drained(struct call *c, const char *value, char **why)
{
    return broker_set_key(&c->w, c->id, DRAINED, value, why);
}

static int must_set_drained(struct call *c, const char *value)
{
    if (wire_is_foreign(&c->w))
        return fail("brokers: " WIRE_FOREIGN ", and cannot drain a broker; its brokers hand "
                    "leadership over when they shut down");

    char *why = NULL;
    int status = set_drained(c, value, &why) == 0 ? EXIT_OK : fail("%s", why);
    free(why);
    return status;
}

static int wait_until_drained(struct call *c)
{
    uint64_t end_ms = clock_ms() + (uint64_t)c->o->timeout_s * 1000;
    long long leaders = -1;
    while (true) {
        if (refresh(c) == 0) leaders = number_in(node_row(c->brokers, c->id), "leaders");
        if (leaders == 0) break;
        if (clock_ms() >= end_ms) {
            return fail("broker %lld is drained but still leads %lld partitions: no other replica "
                        "can take over",
                        (long long)c->id, leaders);
        }
        pause_us(view_poll_us(&c->v, POLL_US));
    }
    return EXIT_OK;
}

static int drain(struct call *c)
{
    int status = must_set_drained(c, "true");
    if (status == EXIT_OK) status = wait_until_drained(c);
    if (status != EXIT_OK) return status;
    printf(
        "broker %lld is drained: it leads no partitions until `jackdaw brokers%s undrain %lld`\n",
        (long long)c->id, where_options(), (long long)c->id);
    return EXIT_OK;
}

static int undrain(struct call *c)
{
    if (must_set_drained(c, NULL) != EXIT_OK) return EXIT_FAILED;
    printf("broker %lld can lead again; run `jackdaw topics%s elect` to restore its preferred "
           "leaders now\n",
           (long long)c->id, where_options());
    return EXIT_OK;
}

static int cordon(struct call *c)
{
    return cordon_broker(&c->w, node_row(c->brokers, c->id), true);
}

static int uncordon(struct call *c)
{
    return cordon_broker(&c->w, node_row(c->brokers, c->id), false);
}

/* ---- Removing. ---- */

/* User topics first. */
static void print_unplaced(const struct call *c, const json_t *unplaced)
{
    size_t i = 0, count = 0;
    const json_t *row = NULL;
    for (int internal = 0; internal < 2; internal++) {
        json_array_foreach(unplaced, i, row)
        {
            if ((strncmp(text_in(row, "topic"), "__", 2) == 0) != internal) continue;
            if (count++ >= UNPLACED_PRINTED_MAX) continue;
            fail(
                "%s-%lld has %zu replicas, and no other broker is available to replace broker %lld",
                text_in(row, "topic"), number_in(row, "partition"),
                json_array_size(json_object_get(row, "replicas")), (long long)c->id);
        }
    }
    if (count > UNPLACED_PRINTED_MAX) fail("... and %zu more", count - UNPLACED_PRINTED_MAX);
}

static int refuse_removal(const struct call *c, const json_t *unplaced)
{
    print_unplaced(c, unplaced);
    return fail(
        "broker %lld cannot be removed: first add a broker, start or undrain one that `jackdaw "
        "brokers` shows as fenced or drained, or reduce the replication factor of these topics",
        (long long)c->id);
}

static json_t *make_plan(struct call *c)
{
    json_t *unplaced = json_array(), *sizes = view_sizes(c->brokers, SIZES_TIMEOUT_MS);
    json_t *plan = plan_removal(&c->v, c->brokers, sizes, c->id, unplaced);
    if (plan == NULL) refuse_removal(c, unplaced);
    json_decref(unplaced);
    json_decref(sizes);
    return plan;
}

/* Repeats until the broker has no replicas: topics may be created meanwhile. */
static int move_everything(struct call *c)
{
    while (true) {
        /* Other brokers may be leaving, too, and accept no replicas. */
        if (refresh(c) != 0) return fail("no broker answers any more");
        json_t *plan = make_plan(c);
        if (plan == NULL) return EXIT_FAILED;
        bool is_done = json_array_size(plan) == 0;
        int status = EXIT_OK;
        if (!is_done) {
            print_plan(plan);
            status = moves_submit(&c->w, plan, (uint32_t)c->o->timeout_s * 1000);
            if (status == EXIT_OK) status = moves_wait(&c->w, plan, c->o->timeout_s);
        }
        json_decref(plan);
        if (is_done || status != EXIT_OK) return status;
    }
}

static int wait_until_down(struct call *c)
{
    uint64_t end_ms = clock_ms() + (uint64_t)c->o->timeout_s * 1000;
    if (is_down(c->brokers, c->id)) return EXIT_OK;
    printf("broker %lld has no replicas left: stop it now%s\n", (long long)c->id,
           c->o->wait ? "" : ", then run this command again");
    fflush(stdout);
    while (c->o->wait && clock_ms() < end_ms) {
        pause_us(POLL_US);
        if (refresh(c) == 0 && is_down(c->brokers, c->id)) return EXIT_OK;
    }
    return EXIT_STILL_UP;
}

static int unregister(struct call *c)
{
    struct unregister_broker_request request = {.broker_id = (int32_t)c->id};
    struct unregister_broker_response response;
    int rc = wire_call(&c->w, KAFKA_API_UNREGISTER_BROKER, 0, &request, &response);
    if (rc != 0) return fail("no broker answers: %s", wire_error_text(rc));
    if (response.error_code != 0) {
        return fail("%.*s", (int)response.error_message.size,
                    (const char *)response.error_message.data);
    }
    printf("broker %lld is removed\n", (long long)c->id);
    return EXIT_OK;
}

/* Drains the broker, so that it gets no new replicas. If the cluster refuses, no other broker has
 * its data: the replicas are copied first, and then the broker is drained again. */
static int evacuate(struct call *c)
{
    if (wire_is_foreign(&c->w)) return move_everything(c);

    char *why = NULL;
    if (!is_down(c->brokers, c->id)) (void)set_drained(c, "true", &why);
    free(why);
    int status = move_everything(c);
    bool is_excluded =
        flag_in(node_row(c->brokers, c->id), "drained") || is_down(c->brokers, c->id);
    if (status != EXIT_OK || is_excluded) return status;

    status = must_set_drained(c, "true");
    return status == EXIT_OK ? move_everything(c) : status;
}

static int remove_broker(struct call *c)
{
    json_t *plan = make_plan(c);
    if (plan == NULL) return EXIT_FAILED;
    if (c->o->plan) print_plan(plan);
    json_decref(plan);
    if (c->o->plan) return EXIT_OK;

    int status = evacuate(c);
    if (status == EXIT_OK) status = wait_until_down(c);
    if (status == EXIT_OK) return unregister(c);
    if (status == EXIT_FAILED && flag_in(node_row(c->brokers, c->id), "drained"))
        fail("broker %lld stays drained (jackdaw brokers undrain)", (long long)c->id);
    return status;
}

/* ---- The verb. ---- */

static const struct subcommand {
    struct subcommand_row row;
    int (*run)(struct call *c);
} subcommands[] = {
    {{"list", 0, 0, NULL}, list},
    {{"drain", 1, 1, "one broker ID"}, drain},
    {{"undrain", 1, 1, "one broker ID"}, undrain},
    {{"cordon", 1, 1, "one broker ID"}, cordon},
    {{"uncordon", 1, 1, "one broker ID"}, uncordon},
    {{"remove", 1, 1, "one broker ID"}, remove_broker},
};

static int run(struct call *c, const struct subcommand *subcommand)
{
    char *bootstrap = reach_bootstrap(&c->o->where, c->o->timeout_s, REACH_RUNNING);
    if (bootstrap == NULL) return EXIT_FAILED;

    wire_init(&c->w, bootstrap, (uint32_t)c->o->timeout_s * 1000);
    int status = EXIT_FAILED;
    int rc = refresh(c);
    if (rc != 0) {
        status = fail("no broker at %s answers: %s", bootstrap, wire_error_text(rc));
    } else if (json_array_size(c->brokers) == 0) {
        status = fail("the broker at %s has no cluster metadata: it has not reached a controller "
                      "since it started; check that the controllers are running",
                      bootstrap);
    } else if (c->id >= 0 && node_row(c->brokers, c->id) == NULL) {
        status = fail("no broker %lld is registered (jackdaw brokers list)", (long long)c->id);
    } else {
        status = subcommand->run(c);
    }
    view_close(&c->v);
    json_decref(c->brokers);
    wire_close(&c->w);
    free(bootstrap);
    return status;
}

static int dispatch(struct brokers_options *o, const struct subcommand *s,
                    const struct strings *operands)
{
    int64_t id = -1;
    if (operands->count > 0 && !number_of(operands->items[0], 0, INT32_MAX, &id))
        return usage_error("brokers %s: expected a broker ID", s->row.name);
    if (s->run == drain || s->run == cordon || (s->run == remove_broker && !o->plan))
        where_set_destructive(&o->where, "brokers", s->row.name);
    return run(&(struct call){.o = o, .id = id}, s);
}

int verb_brokers(int argc, char **argv)
{
    struct brokers_options o = {.timeout_s = 600};
    const struct option_row rows[] = {
        ROW_BOOTSTRAP(&o.where),
        ROW_WHERE_DIR(&o.where),
        ROW_COMMAND_CONFIG(&o.where),
        OPT_FLAG("plan", 0, &o.plan, "remove: only print the reassignment plan", .of = "remove",
                 .harmless = "list"),
        OPT_FLAG("wait", 0, &o.wait, "remove: wait until the broker has been stopped",
                 .of = "remove", .harmless = EVERY, .excludes = "plan"),
        OPT_NUMBER("timeout", 0, &o.timeout_s, "SECONDS", 1, 1000000,
                   "timeout of each step (default: 600)", .of = EVERY),
        OPT_FLAG("json", 0, &o.json, "list: print JSON", .of = "list", .harmless = EVERY),
    };
    size_t chosen = 0;
    const struct usage usage = {
        .verb = "brokers",
        .operands = "[list | drain ID | undrain ID | cordon ID | uncordon ID | remove ID]",
        SUBCOMMANDS(subcommands, &chosen),
        .defaults = "list",
        .summary =
            "Lists, drains, cordons and removes brokers without losing records.\n\n"
            "  list        show ID, epoch, address, rack, state and partition counts (default)\n"
            "  drain ID    move leadership to other brokers; the replicas stay in sync.\n"
            "              Fails if a partition has no other in-sync replica, or would\n"
            "              violate min.insync.replicas\n"
            "  undrain ID  let the broker lead partitions again\n"
            "  cordon ID   place no new replicas on the broker, which may be down; it keeps\n"
            "              its replicas and its leadership\n"
            "  uncordon ID let all its log directories take new replicas again\n"
            "  remove ID   reassign its replicas to other brokers, balanced by rack and load,\n"
            "              and unregister the broker once it is stopped",
        ROWS(rows),
        .example = "jackdaw brokers remove 4 --plan && jackdaw brokers remove 4",
        .statuses = "0 success, 1 rejected or timed out, 2 usage error,\n"
                    "  3 (remove) the broker is empty: stop it and run the command again",
    };
    struct strings operands = {0};
    enum args_result result = args_parse(&usage, argc, argv, &operands);
    int status =
        result == ARGS_RUN ? dispatch(&o, &subcommands[chosen], &operands) : args_status(result);
    strings_close(&operands);
    return status;
}
