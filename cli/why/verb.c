/* `jackdaw why group NAME`: shows the reason of the group's last rebalance, from its
 * coordinator. `jackdaw why TOPIC/PARTITION` is in txn/show.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/args.h"
#include "cli/clock.h"
#include "cli/group_wire.h"
#include "cli/reach.h"
#include "cli/verbs.h"
#include "cli/where.h"
#include "cli/wire.h"
#include "proto/kafka_apis.h"
#include "proto/kafka_errors.h"
#include "proto/msg/describe_groups.h"

#define DESCRIBE_VERSION 5
#define RETRY (-1)
#define SAME_STATE(s, text) slice_equal((s), slice_of_text(text))

struct why_options {
    struct where where;
    int64_t timeout_s;
    bool json;
};

static void print_rebalance(struct slice why, int64_t age_ms, int64_t took_ms, bool is_rebalancing)
{
    if (age_ms < 0) {
        puts("No rebalance since this broker became the coordinator.");
        return;
    }
    printf("Last rebalance %.1f s ago: %.*s\n", (double)age_ms / 1000, (int)why.size,
           (const char *)why.data);
    if (is_rebalancing) {
        puts("The rebalance is still in progress.");
    } else if (took_ms >= 0) {
        printf("The rebalance took %.1f s.\n", (double)took_ms / 1000);
    }
}

static void print_classic(const char *group, const char *coordinator,
                          const struct describe_groups_response_group *g)
{
    bool is_rebalancing = SAME_STATE(g->group_state, "PreparingRebalance") ||
                          SAME_STATE(g->group_state, "CompletingRebalance");
    printf("%s: %.*s, generation %d, %d members, coordinator %s\n", group, (int)g->group_state.size,
           (const char *)g->group_state.data, g->generation, g->members.count, coordinator);
    print_rebalance(g->why, g->why_age_ms, g->members.count > 0 ? g->rebalance_took_ms : -1,
                    is_rebalancing);
}

/* Shows a group of the consumer protocol. Marks members that have not completed the rebalance. */
static void print_consumers(const char *group, const char *coordinator,
                            const struct consumer_group_describe_group *g)
{
    bool is_rebalancing =
        SAME_STATE(g->group_state, "Assigning") || SAME_STATE(g->group_state, "Reconciling");
    printf("%s: %.*s, epoch %d, %d members, consumer protocol, coordinator %s\n", group,
           (int)g->group_state.size, (const char *)g->group_state.data, g->group_epoch,
           g->members.count, coordinator);
    print_rebalance(g->why, g->why_age_ms, g->members.count > 0 ? g->rebalance_took_ms : -1,
                    is_rebalancing);
    const struct consumer_group_describe_member *m = g->members.items;
    for (int32_t i = 0; is_rebalancing && i < g->members.count; i++) {
        if (m[i].member_epoch == g->group_epoch) continue;
        printf("  waiting for member %.*s (client %.*s at %.*s), which is at epoch %d\n",
               (int)m[i].member_id.size, (const char *)m[i].member_id.data,
               (int)m[i].client_id.size, (const char *)m[i].client_id.data,
               (int)m[i].client_host.size, (const char *)m[i].client_host.data, m[i].member_epoch);
    }
}

static int describe_consumers(const struct why_options *o, const char *coordinator,
                              const char *group)
{
    struct wire wire;
    struct consumer_group_describe_group g;
    bool ok = group_consumer_describe(&wire, coordinator, (uint32_t)o->timeout_s * 1000, group, &g);
    if (ok) print_consumers(group, coordinator, &g);
    wire_close(&wire);
    return ok ? EXIT_OK : EXIT_FAILED;
}

static int describe(const struct why_options *o, const char *coordinator, const char *group,
                    uint64_t end_ms)
{
    struct describe_groups_request q;
    struct describe_groups_response a;
    struct slice name = slice_of_text(group);
    kafka_defaults(&schema_describe_groups_request, &q);
    q.groups = (struct array){.items = &name, .count = 1};
    q.include_why = true;
    struct wire wire;
    wire_init(&wire, coordinator, (uint32_t)o->timeout_s * 1000);
    int rc = wire_call(&wire, KAFKA_API_DESCRIBE_GROUPS, DESCRIBE_VERSION, &q, &a);
    int status = EXIT_OK;
    const struct describe_groups_response_group *g = a.groups.items;
    if (rc == 0 && a.groups.count != 1) rc = -ERR_MALFORMED;
    if (rc != 0) {
        status = fail("%s does not answer: %s", coordinator, wire_error_text(rc));
    } else if (group_may_retry(g->error_code, end_ms)) {
        status = RETRY;
    } else if (g->error_code != KAFKA_NONE) {
        status = fail("%s: %s", group, kafka_error_text(g->error_code));
    } else if (SAME_STATE(g->group_state, "Dead")) {
        status = describe_consumers(o, coordinator, group);
    } else {
        print_classic(group, coordinator, g);
    }
    wire_close(&wire);
    return status;
}

static int explain_group(const struct why_options *o, const char *bootstrap, const char *group)
{
    uint32_t timeout_ms = (uint32_t)o->timeout_s * 1000;
    uint64_t end_ms = clock_ms() + timeout_ms;
    int status;
    do {
        char *coordinator = group_coordinator(bootstrap, timeout_ms, group);
        status = coordinator != NULL ? describe(o, coordinator, group, end_ms) : EXIT_FAILED;
        free(coordinator);
    } while (status == RETRY);
    return status;
}

static int run(const struct why_options *o, const struct strings *operands)
{
    int32_t partition = 0;
    bool is_group = operands->count == 2 && strcmp(operands->items[0], "group") == 0;
    if (!is_group && (operands->count != 1 || !split_partition(operands->items[0], &partition)))
        return usage_error(
            "why: expected `jackdaw why group NAME` or `jackdaw why TOPIC/PARTITION`");
    if (is_group && o->json) return usage_error("why: --json applies only to TOPIC/PARTITION");

    char *bootstrap = reach_bootstrap(&o->where, o->timeout_s, REACH_RUNNING);
    if (bootstrap == NULL) return EXIT_FAILED;
    int status = is_group ? explain_group(o, bootstrap, operands->items[1])
                          : why_partition(bootstrap, (uint32_t)o->timeout_s * 1000,
                                          operands->items[0], partition, o->json);
    free(bootstrap);
    return status;
}

int verb_why(int argc, char **argv)
{
    struct why_options o = {.timeout_s = 10};
    const struct option_row rows[] = {
        ROW_BOOTSTRAP(&o.where),
        ROW_WHERE_DIR(&o.where),
        ROW_COMMAND_CONFIG(&o.where),
        OPT_NUMBER("timeout", 0, &o.timeout_s, "SECONDS", 1, 3600, "request timeout (default: 10)"),
        OPT_FLAG("json", 0, &o.json, "TOPIC/PARTITION: print JSON"),
    };
    const struct usage usage = {
        .verb = "why",
        .operands = "group NAME | TOPIC/PARTITION",
        .operand_max = 2,
        .summary =
            "Shows the last rebalance of a consumer group: the member that caused it, the reason\n"
            "and the duration. This information is lost when the group's coordinator changes.\n\n"
            "For a partition, shows the open transactions that hold back consumers with\n"
            "read_committed: their producers, their ages, and how to end them.",
        ROWS(rows),
        .example = "jackdaw why group billing\n  jackdaw why orders/0",
        .statuses = "0 success, 1 not found or no response, 2 usage error",
    };
    struct strings operands = {0};
    enum args_result result = args_parse(&usage, argc, argv, &operands);
    int status = result == ARGS_RUN ? run(&o, &operands) : args_status(result);
    strings_close(&operands);
    return status;
}
