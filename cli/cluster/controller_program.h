/* controller_program.h -- runs the jackdaw-controller that is installed beside this program, for
 * `quorum recover`. Main thread. */
#ifndef CLI_CLUSTER_CONTROLLER_PROGRAM_H
#define CLI_CLUSTER_CONTROLLER_PROGRAM_H

#include <stddef.h>

/* Waits until it has ended, and returns an exit status. *output is its standard output, which the
 * caller frees; it stays NULL if the program is not found. */
int controller_program_run(char *const *arguments, size_t count, char **output);

#endif
