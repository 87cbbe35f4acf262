/* command.h -- runs a command line of `jackdaw`, with the object code that ships, against a
 * simulated cluster. README.md lists what does not run.
 *
 * A command blocks by running the world. So only phases and tests call these functions, never a
 * turn or a callback of sim_at().
 *
 * The line has no "jackdaw". Blanks separate its words, except within '...'. JACKDAW_BOOTSTRAP
 * names all brokers of the cluster. On each host, the files broker.properties and
 * controller.properties describe the cluster's bucket and that host's controller. */
#ifndef TESTS_SIM_COMMAND_COMMAND_H
#define TESTS_SIM_COMMAND_COMMAND_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

struct cluster;
struct cluster_node;
struct sim;

#define COMMAND_KILLED (-1) /* It or its host is killed, or the run has a violation. */
#define COMMAND_ADDRESSES_SIZE 512

/* The texts are valid until the next command ends. */
struct command_result {
    int status; /* The exit status, or COMMAND_KILLED. */
    const char *out;
    const char *err;
};

/* Runs it on the operator's own host. */
struct command_result command_run(struct cluster *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Runs it on the host of a node, with that node's files. A host without power is switched on. */
struct command_result command_run_on(struct cluster_node *n, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* As command_run(). Status 0 is the violation [command] unless has_effect(arg) was true at some
 * time during the command: a late request may undo the effect before the command ends. */
struct command_result command_run_checked(struct cluster *c, bool (*has_effect)(void *arg),
                                          void *arg, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Looks for the effect of the command that runs, if any. That happens between turns anyway. Call it
 * for a state that may not last until then: one turn can commit several decisions. */
void command_watch_effect(void);

/* The next command is killed if it runs for that long. */
void command_kill_next(uint64_t after_ms);

/* Parses the output of --json; NULL: it has none. The value is valid until the next call. */
json_t *command_json(struct command_result result);

/* "broker-1:9092,...", as for --from. */
void command_addresses(const struct cluster *c, char out[COMMAND_ADDRESSES_SIZE]);

/* Copies a file to another host, as an operator fetches a broker's metadata.copy. It creates the
 * directories. False: the file cannot be read, or not be written. */
bool command_copy_file(struct cluster_node *from, const char *from_path, struct cluster_node *to,
                       const char *to_path);

/* Prints the last commands and their output, if there are any. */
void command_print_last(const struct sim *sim, FILE *to);

#endif
