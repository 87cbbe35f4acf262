/* jackdaw-broker: reads the configuration, and runs the controller link and the shards. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "broker/configure.h"
#include "broker/controller_link/link.h"
#include "broker/log_dirs/dirs.h"
#include "broker/shard.h"
#include "common/world.h"
#include "proto/node_config.h"
#include "security/config/configure.h"
#include "security/config/private_files.h"
#include "security/config/providers.h"
#include "security/contexts.h"

#define RESERVED_DESCRIPTORS 512u /* For outgoing connections and temporary files. */
#define MIN_DESCRIPTORS 240u      /* Startup needs a third; the rest allows for growth. */
#define SHARD_DESCRIPTORS 16u

static const struct node_program PROGRAM = {
    .name = "jackdaw-broker",
    .usage = "usage: jackdaw-broker [--config FILE] [--set KEY=VALUE]... [--shards N]\n"
             "\n"
             "  --config FILE      a properties file with Kafka's keys (server.properties)\n"
             "  --set KEY=VALUE    set a key; overrides the file and the environment\n"
             "  --shards N         threads that own partitions (num.shards)\n"
             "  --roles            print process.roles as it is configured and exit\n"
             "  --help-config      print the reference page of all keys and exit\n"
             "  --version          print the version and exit\n"
             "\n"
             "  jackdaw-broker --config server.properties --set node.id=1\n",
};

static void warn(const struct server_config *c, const struct broker_options *o)
{
    node_log_ignored_keys(&PROGRAM, c);
    security_warn_open(&PROGRAM, o->node.security, "can read and write everything");
    if (o->node.http_port != 0)
        node_warn_open(&PROGRAM, "http.listeners", o->node.http_host, "sees this node's state");
}

static int run(const struct broker_options *o)
{
    char error[TLS_ERROR_MAX];
    if (security_open_contexts(o->node.security, error) != 0) {
        security_close_contexts(o->node.security);
        (void)fprintf(stderr, "%s: %s\n", PROGRAM.name, error);
        return EXIT_FAILURE;
    }

    char prefix[32];
    (void)snprintf(prefix, sizeof prefix, "broker-%d", o->id);
    _Static_assert(RPC_SHARDS_MAX + 1 <= ENV_ACTORS_MAX, "the link is an actor too");
    uint32_t actor_count = o->shard_count + 1;
    uint64_t small_write_threads = 0;
    for (uint32_t dir = 0; dir < o->log_dir_count; dir++)
        small_write_threads |= 1ull << dir_small_lane(o, dir, 0);
    struct world *world = world_open(
        &(struct world_options){.actor_count = actor_count,
                                .io_thread_count = o->log_dir_count * DIR_LANES,
                                .background_count = o->log_dir_count * 2, /* dir_write_out() */
                                .private_count = o->log_dir_count,
                                .urgent_threads = small_write_threads,
                                .log_prefix = prefix,
                                .log_min = LOG_INFO,
                                .connection_max = o->node.connection_max,
                                .connection_rules = o->node.connection_rules,
                                .connection_max_per_address = o->node.connection_max_per_address});
    env_turn_fn *turns[RPC_SHARDS_MAX + 1];
    void *actors[RPC_SHARDS_MAX + 1];
    turns[0] = link_turn;
    actors[0] = link_open(world_env(world, 0), o);
    for (uint32_t n = 1; n < actor_count; n++) {
        turns[n] = shard_turn;
        actors[n] = shard_open(world_env(world, n), o);
    }
    int rc = world_run(world, turns, actors);
    for (uint32_t n = 1; n < actor_count; n++) shard_close(actors[n], false);
    link_close(actors[0], false);
    world_close(world);
    security_close_contexts(o->node.security);
    return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Divides the file descriptor limit. Logs get half, and slow down rather than exceed it. Clients
 * get the rest, less a reserve; a refused client retries. Returns false if the limit is too low. */
static bool share_descriptors(struct broker_options *o)
{
    uint32_t all = world_descriptors_max();
    uint32_t least = MIN_DESCRIPTORS + o->shard_count * SHARD_DESCRIPTORS;
    if (all < least) {
        (void)fprintf(
            stderr,
            "%s: the open file limit is %u (ulimit -n, LimitNOFILE); at least %u is required\n",
            PROGRAM.name, all, least);
        return false;
    }
    uint32_t reserved = all / 4 < RESERVED_DESCRIPTORS ? all / 4 : RESERVED_DESCRIPTORS;
    o->open_files_limit = all / 2;
    uint32_t kept = o->open_files_limit - o->open_files_limit / 4;
    if (o->open_files_max > kept) o->open_files_max = kept;
    uint32_t rest = all - o->open_files_limit - reserved;
    o->connection_limit = rest;
    if (o->node.connection_max > rest) o->node.connection_max = rest;
    return true;
}

int main(int argc, char **argv)
{
    static struct server_config config = {.resolve = providers_resolve};
    static struct broker_options options;
    int status;
    if (!node_begin(&PROGRAM, argc, argv, environ, &config, &status)) return status;
    if (broker_configure(&config, &options) != 0) return node_refused(&PROGRAM, &config);

    if (!share_descriptors(&options)) return EXIT_FAILURE;
    if (options.dirty_bytes_max == 0) options.dirty_bytes_max = world_dirty_bytes_max();
    warn(&config, &options);
    for (uint32_t i = 0; i < options.log_dir_count; i++)
        private_files_protect_rings(PROGRAM.name, options.log_dirs[i]);
    status = run(&options);
    config_close(&config);
    return status;
}
