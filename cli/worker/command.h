/* command.h -- runs the command of `consume --exec` for one record. */
#ifndef CLI_WORKER_COMMAND_H
#define CLI_WORKER_COMMAND_H

#include <sys/types.h>

#include "cli/worker/held.h"

/* Starts `sh -c line` with `input` as its standard input. -1: an error has been printed. */
pid_t command_start(const char *line, const struct held_item *record, struct slice input);

/* Waits for up to `wait_ms`. True: it has ended, and *status is as from waitpid(). */
bool command_wait(pid_t pid, uint32_t wait_ms, int *status);

#endif
