/* jackdaw-controller: runs one controller of the quorum in the real environment. */
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/disk/fs_real.h"
#include "common/loop/textlog.h"
#include "common/ring/crash_dump.h"
#include "common/world/service.h"
#include "common/world/world.h"
#include "controller/configure.h"
#include "controller/controller.h"
#include "controller/metrics/status.h"
#include "controller/net/members.h"
#include "controller/quorum/broker_copies.h"
#include "controller/state/files.h"
#include "proto/config/node_config.h"
#include "proto/meta/voter_ids.h"
#include "security/config/configure.h"
#include "security/config/image_variables.h"
#include "security/config/private_files.h"
#include "security/contexts.h"
#include "web/host.h"
#include "web/web.h"

#define REPORT_BYTES (256u * 1024)

static const struct node_program PROGRAM = {
    .name = "jackdaw-controller",
    .usage = "usage: jackdaw-controller [--config FILE] [--set KEY=VALUE]...\n"
             "\n"
             "  --config FILE      a properties file with Kafka's keys (server.properties)\n"
             "  --set KEY=VALUE    set a key, overriding the file and the environment\n"
             "  --check-config     read the configuration and its certificates, and exit: with\n"
             "                     status 0 if they are valid, and otherwise with 2\n"
             "  --roles            print process.roles as it is configured and exit\n"
             "  --help-config      print the reference page of all keys and exit\n"
             "  --version          print the version and exit\n"
             "  --recover-quorum   after permanent loss of the majority: print the plan for a\n"
             "                     recovery from this node's disk and exit\n"
             "  --yes              with --recover-quorum: make this node the only voter, and exit\n"
             "  --from-broker DIR  with --recover-quorum: use the copy of the metadata in this\n"
             "                     log directory of a broker; of several, the newest\n"
             "\n"
             "  jackdaw-controller --config controller.properties --set node.id=101\n",
};

static void warn(const struct server_config *c, const struct controller_options *o,
                 const struct web_options *web)
{
    node_log_ignored_keys(&PROGRAM, c);
    security_warn_open(&PROGRAM, o->node.security, "can change the cluster");
    web_warn_open(&PROGRAM, web);
}

static void name_controller(const struct controller *c, struct web_controller *out)
{
    uint32_t id = known_leader(c) != RAFT_NOBODY ? known_leader(c) : c->options.node_id;
    const struct node_voter *at = members_dial_address(c, id);
    if (at == NULL) return;

    *out = (struct web_controller){.id = (int32_t)node_of_voter(id), .port = at->port};
    (void)snprintf(out->host, sizeof out->host, "%s", at->host);
}

static bool answer_web(void *controller, struct web_question *q)
{
    struct controller *c = controller;
    switch (q->kind) {
    case WEB_STARTED: return controller_is_up(c);
    case WEB_HEALTH:
        q->is_healthy = status_is_healthy(c);
        write_slice(&q->text, slice_of_text(q->is_healthy ? "ok\n" : "no leader is known\n"));
        return true;
    case WEB_READY: {
        const char *why = status_not_ready(c);
        q->is_healthy = why == NULL;
        write_slice(&q->text, slice_of_text(why == NULL ? "ready" : why));
        write_slice(&q->text, slice_of_text("\n"));
        return true;
    }
    case WEB_STATUS: status_write_status(c, &q->text); return true;
    case WEB_METRICS:
    case WEB_METRICS_WITH_NAMES: status_write_metrics(c, &q->text); return true;
    case WEB_BROKERS:
        name_controller(c, &q->controller);
        web_answer_brokers(q, controller_image(c));
        return true;
    }
    UNREACHABLE();
}

/* `web_options` is NULL if the process does not serve HTTP. */
static int run(const struct controller_options *o, struct web_options *web_options)
{
    /* All files of a controller are private, also those that the journal creates. */
    (void)umask(S_IRWXG | S_IRWXO);
    char error[TLS_ERROR_MAX];
    if (security_open_contexts(o->node.security, error) != 0 ||
        (web_options != NULL && web_open_context(web_options, error) != 0)) {
        security_close_contexts(o->node.security);
        (void)fprintf(stderr, "%s%s: %s\n", priority_prefix(PRIORITY_ERROR), PROGRAM.name, error);
        return service_refusal_status(EXIT_FAILURE);
    }

    char prefix[32];
    (void)snprintf(prefix, sizeof prefix, "controller-%u", node_of_voter(o->node_id));
    struct world *world = world_open(
        &(struct world_options){.actor_count = web_options != NULL ? 2 : 1,
                                .has_web_actor = web_options != NULL,
                                .log_prefix = prefix,
                                .log_min = LOG_INFO,
                                .connection_max = o->node.connection_max,
                                .connection_rules = o->node.connection_rules,
                                .connection_max_per_address = o->node.connection_max_per_address});
    struct controller *c = controller_open(world_env(world, 0), o);
    env_turn_fn *turns[] = {controller_turn, web_turn};
    void *actors[] = {c, NULL};
    struct web_host host;
    struct web *web = NULL;
    if (web_options != NULL) {
        web_host_wrap(&host, world_env(world, 0), answer_web, &turns[0], &actors[0]);
        actors[1] = web = web_open(world_env(world, 1), web_options, 0);
        service_watch(world_env(world, 1), web_service_state, web, &turns[1], &actors[1]);
    }
    service_watch(world_env(world, 0), status_service_state, c, &turns[0], &actors[0]);
    int rc = world_run(world, turns, actors);
    (void)fputs(controller_report(c), stdout);
    controller_close(c, false);
    world_close(world);
    web_close(web);
    if (web_options != NULL) web_close_context(web_options);
    security_close_contexts(o->node.security);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Is log.dirs the directory of a controller? A mistyped one must not be created. */
static bool has_directory(const struct controller_options *o)
{
    char path[FS_PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/meta.properties", o->log_dir);
    if (access(path, R_OK) == 0) return true;
    (void)fprintf(stderr,
                  "%s: log.dirs %s is not a controller directory: meta.properties is missing\n",
                  PROGRAM.name, o->log_dir);
    return false;
}

static void prepare_directory(const struct controller_options *o)
{
    /* The parent may be a broker's log directory, so it is created with the usual mode. The
     * controller reports an error when it creates its own directory. */
    char parent[sizeof o->log_dir];
    memcpy(parent, o->log_dir, sizeof parent);
    int rc = fs_make_directories(fs_real(), dirname(parent));
    MAYBE(rc != 0);
    private_files_protect_rings(PROGRAM.name, o->log_dir);
    private_files_protect_metadata(PROGRAM.name, o->log_dir, JOURNAL_DIRECTORY);
}

/* Removes each "--from-broker DIR" from the arguments. The result is never freed. */
static const char **take_brokers(int *argc, char **argv, uint32_t *count)
{
    const char **paths = calloc((size_t)*argc, sizeof *paths);
    CHECK(paths != NULL);
    int kept = 1;
    for (int i = 1; i < *argc; i++) {
        if (strcmp(argv[i], "--from-broker") == 0 && i + 1 < *argc)
            paths[(*count)++] = argv[++i];
        else
            argv[kept++] = argv[i];
    }
    *argc = kept;
    argv[kept] = NULL;
    return paths;
}

/* Runs in a child process, because a directory stays locked until its process ends. */
static bool adopt_copy(struct broker_copies_request *request)
{
    static char text[REPORT_BYTES];
    int status = 0;
    CHECK(getrandom(&request->disk, sizeof request->disk, 0) == sizeof request->disk);
    pid_t pid = fork();
    if (pid != 0) return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;

    struct strbuf report = {.to = text, .size = sizeof text};
    (void)umask(S_IRWXG | S_IRWXO);
    int rc = broker_copies_adopt(fs_real(), request, &report);
    if (rc != 0) (void)fprintf(stderr, "%s: %s\n", PROGRAM.name, text);
    if (rc == 0) (void)fputs(text, stdout);
    (void)fflush(stdout);
    _exit(rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE);
}

static int recover(struct controller_options *o, struct broker_copies_request *copies)
{
    o->recover = copies->is_confirmed ? CONTROLLER_RECOVER_DO : CONTROLLER_RECOVER_PLAN;
    if (copies->count > 0 && !adopt_copy(copies)) return EXIT_FAILURE;
    if (copies->count > 0 && !copies->is_confirmed) return EXIT_SUCCESS;
    return has_directory(o) ? run(o, NULL) : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    static struct server_config config = {.resolve = image_variables_resolve};
    static struct controller_options options;
    static struct web_options web;
    int status;
    textlog_open();
    crash_dump_install(PROGRAM.name);
    bool is_recovery = node_take_flag(&argc, argv, "--recover-quorum");
    static struct broker_copies_request copies = {.options = &options};
    copies.is_confirmed = is_recovery && node_take_flag(&argc, argv, "--yes");
    if (is_recovery) copies.paths = take_brokers(&argc, argv, &copies.count);
    bool is_check = node_take_flag(&argc, argv, "--check-config");
    if (!node_begin(&PROGRAM, argc, argv, environ, &config, &status)) return status;
    textlog_set_masks(&config.masks);
    if (controller_configure(&config, &options) != 0) return node_refused(&PROGRAM, &config);

    if (is_recovery && !is_check) {
        status = recover(&options, &copies);
        config_close(&config);
        return status;
    }
    if (web_configure(&config, &options.node, (int32_t)node_of_voter(options.node_id), false,
                      &web) != 0)
        return node_refused(&PROGRAM, &config);
    warn(&config, &options, &web);
    if (is_check) return web_finish_check(&PROGRAM, &config, options.node.security, &web);

    prepare_directory(&options);
    options.node.last_crash =
        crash_dump_open(options.log_dir, true, (int32_t)node_of_voter(options.node_id));
    status = run(&options, options.node.http_count > 0 ? &web : NULL);
    config_close(&config);
    return status;
}
