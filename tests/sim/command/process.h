/* process.h -- the simulated process of the command that runs. Only this directory uses it.
 *
 *   (1) One command runs at a time, and never within a turn.
 *   (2) Time passes for it only in process_wait(). */
#ifndef TESTS_SIM_COMMAND_PROCESS_H
#define TESTS_SIM_COMMAND_PROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "common/env.h"

#define PROCESS_KILLED (-1)

struct cluster;
struct cluster_node;
struct sim_node;

struct process {
    struct cluster *cluster;
    struct cluster_node *host; /* NULL: that of the operator. */
    struct sim_node *node;
    struct env *env;
    const char *line;
    const char *bootstrap;
    bool (*has_effect)(void *arg); /* NULL: it has had it, or none is expected. */
    void *effect_arg;
};

/* Output that is collected in memory. */
struct capture {
    char *text; /* The caller frees it. */
    size_t size;
};

/* Starts the process, runs main(), and ends it. Returns the exit status or PROCESS_KILLED. */
int process_run(struct process *p, int argc, char **argv, struct capture *out, struct capture *err);

/* Notes whether the command that runs, if any, has its effect now. */
void process_watch_effect(void);

/* The functions below need a command that runs. */
struct process *process_current(void);
struct fs *process_fs(void);

/* Runs the world until is_done(arg), and returns false after the timeout. `is_done` may be NULL.
 * It does not return if the process, or the task that calls it, is killed. */
bool process_wait(bool (*is_done)(void *arg), void *arg, uint64_t timeout_us);

/* The command has called something that would leave the simulator. Fails a CHECK. */
_Noreturn void process_forbid(const char *what);

extern FILE *command_os_stdout, *command_os_stderr;

/* network.c */
void network_on_event(const struct env_event *event);
void network_close(void); /* The process has ended. */

#endif
