/* `jackdaw-controller --recover-quorum`, in place of cli/cluster/controller_program.c. It assembles
 * the process as controller/main.c does, with the options of the host's controller. */
#include "cli/cluster/controller_program.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "controller/quorum/broker_copies.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/command/process.h"
#include "tests/sim/command/stand_ins.h"
#include "tests/sim/world/sim_guest.h"

#define COPIES_MAX 32
#define REPORT_BYTES (256u * 1024)

/* Static, because the command may be killed while the program runs. */
static struct program {
    struct controller_options options;
    struct controller *controller;
    struct broker_copies_request copies;
    const char *paths[COPIES_MAX];
    int adopted_rc;
    char text[REPORT_BYTES];
    struct strbuf output;
} program;

static void take_arguments(struct program *p, char *const *arguments, size_t count)
{
    p->copies = (struct broker_copies_request){.options = &p->options, .paths = p->paths};
    for (size_t i = 0; i < count; i++) {
        p->copies.is_confirmed |= strcmp(arguments[i], "--yes") == 0;
        if (strcmp(arguments[i], "--from-broker") != 0) continue;
        CHECK(p->copies.count < COPIES_MAX);
        p->paths[p->copies.count++] = arguments[++i];
    }
    const struct cluster_node *n = process_current()->host;
    CHECK(n != NULL && !n->is_broker);
    struct controller_options *o = &p->options;
    *o = n->cluster->options.controller;
    o->node_id = CLUSTER_CONTROLLER_ID(n->index);
    o->listen_port = CLUSTER_RAFT_PORT;
    o->recover = p->copies.is_confirmed ? CONTROLLER_RECOVER_DO : CONTROLLER_RECOVER_PLAN;
    (void)snprintf(o->listen_host, sizeof o->listen_host, "%s", sim_node_host(n->node));
    (void)snprintf(o->log_dir, sizeof o->log_dir, "%s", CLUSTER_LOG_DIR);
}

static uint64_t stop_at_once(void *env, const struct env_event *events, uint32_t count)
{
    (void)events;
    (void)count;
    env_stop(env);
    return ENV_NEVER;
}

/* A process of its own, because it keeps the directory locked. */
static void open_adoption(void *arg, struct sim_node *node, struct env *const *envs,
                          uint32_t actor_count, struct sim_process *out)
{
    struct program *p = arg;
    CHECK(actor_count == 1);
    env_random(envs[0], &p->copies.disk, sizeof p->copies.disk);
    p->adopted_rc = broker_copies_adopt(sim_guest_fs(node, NULL), &p->copies, &p->output);
    *out = (struct sim_process){.turns = {stop_at_once}, .actors = {envs[0]}};
}

static void close_recovery(void *arg)
{
    struct program *p = arg;
    strbuf_printf(&p->output, "%s", controller_report(p->controller));
    controller_close(p->controller, true);
    p->controller = NULL;
}

static void open_recovery(void *arg, struct sim_node *node, struct env *const *envs,
                          uint32_t actor_count, struct sim_process *out)
{
    struct program *p = arg;
    (void)node;
    CHECK(actor_count == 1);
    p->controller = controller_open(envs[0], &p->options);
    *out = (struct sim_process){.turns = {controller_turn},
                                .actors = {p->controller},
                                .process = p,
                                .close = close_recovery};
}

static bool has_ended(void *node)
{
    return sim_node_state(node) == SIM_DOWN;
}

/* Returns NULL, or why the process has failed. */
static const char *run(struct program *p, sim_open_fn *open)
{
    const struct process *parent = process_current();
    struct sim_node *node =
        sim_guest(parent->cluster->sim, "recovery", sim_node_host(parent->node));
    sim_node_start(node, 1, open, p);
    CHECK(process_wait(has_ended, node, UINT64_MAX / 2));
    const char *why = sim_node_why_down(node);
    return strcmp(why, "stopped in order") == 0 ? NULL : why;
}

static const char *recover(struct program *p)
{
    if (p->copies.count > 0) {
        const char *why = run(p, open_adoption);
        if (p->adopted_rc != 0) return p->text;
        if (why != NULL || !p->copies.is_confirmed) return why;
    }
    if (command_os_access(CLUSTER_LOG_DIR "/meta.properties", 0) != 0)
        return "log.dirs is not a controller directory: meta.properties is missing";
    return run(p, open_recovery);
}

int controller_program_run(char *const *arguments, size_t count, char **output)
{
    struct program *p = &program;
    take_arguments(p, arguments, count);
    p->text[0] = '\0';
    p->output = (struct strbuf){.to = p->text, .size = sizeof p->text};
    const char *why = recover(p);
    if (why != NULL) (void)fprintf(command_os_stderr, "jackdaw-controller: %s\n", why);
    *output = strdup(why == NULL ? p->text : "");
    CHECK(*output != NULL);
    return why == NULL ? EXIT_SUCCESS : EXIT_FAILURE;
}
