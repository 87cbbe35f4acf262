#include "cli/cluster/controller_program.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/local/local_process.h"

static void become_daemon(char *program, char *const *arguments, size_t count, int out)
{
    char **words = get_memory((count + 2) * sizeof *words);
    words[0] = program;
    for (size_t i = 0; i < count; i++) words[i + 1] = arguments[i];
    if (dup2(out, STDOUT_FILENO) >= 0) (void)execv(program, words);
    _exit(127);
}

int controller_program_run(char *const *arguments, size_t count, char **output)
{
    char program[LOCAL_PATH_SIZE];
    int ends[2];
    size_t size = 0;
    if (!process_program("controller", program))
        return fail("quorum recover: jackdaw-controller not found beside this program");
    if (pipe(ends) != 0) return fail("quorum recover: cannot run jackdaw-controller");
    pid_t pid = fork();
    if (pid == 0) become_daemon(program, arguments, count, ends[1]);
    (void)close(ends[1]);
    FILE *out = fdopen(ends[0], "r");
    if (out == NULL || getdelim(output, &size, '\0', out) < 0) {
        free(*output);
        *output = copy_text("");
    }
    if (out != NULL) (void)fclose(out);
    int status = 0;
    if (pid < 0 || waitpid(pid, &status, 0) != pid)
        return fail("quorum recover: cannot run jackdaw-controller");
    return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? EXIT_OK : EXIT_FAILED;
}
