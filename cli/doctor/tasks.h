/* tasks.h -- runs functions at the same time, each in a child process, and collects their output.
 *
 * A child can be ended wherever it blocks, even in a name lookup. The process must have no other
 * threads than that of wait_notice.h. */
#ifndef CLI_DOCTOR_TASKS_H
#define CLI_DOCTOR_TASKS_H

#include <sys/types.h>

#include "cli/base/pool.h"
#include "proto/kafka/kafka_schema.h"

struct task {
    int (*run)(const void *arg); /* Returns the exit status. */
    const void *arg;
    uint32_t timeout_ms; /* It is ended after this time without output. */
    const char *subject; /* What the command waits for while it runs. NULL: the nodes. */

    struct writer output, errors; /* Standard output and standard error. */
    int status;                   /* The exit status; -1: it was ended, or could not start. */
    bool has_timed_out;

    pid_t pid;  /* 0: not running. */
    int fds[2]; /* -1: closed. */
    uint64_t began_ms, due_ms;
};

/* Returns when all tasks have ended. */
void tasks_run(struct task *tasks, size_t count);
void task_close(struct task *t);

/* In a task: sends its result so far, which replaces an earlier one. The message has no field that
 * ends at some version. Returns an exit status. */
int task_send(const struct schema *schema, const void *message);

/* Copies the last complete message of a task into the pool, as message_copy() does, also if the
 * task was ended. False: there is none, and *message has its default values. */
bool task_receive(const struct task *t, struct pool *pool, const struct schema *schema,
                  void *message);

#endif
