/* plain.c -- runs the tests of a program one after the other, each in a process of its own, and
 * counts as Criterion does (README.md says why). */
#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static struct plain_test *tests;
static bool has_failed; /* In the test's own process. */
static struct capture {
    char *text;
    size_t size;
} captured_stdout, captured_stderr;

void plain_add(struct plain_test *test)
{
    struct plain_test **at = &tests;
    while (*at != NULL) at = &(*at)->next;
    *at = test;
}

void plain_fail(bool is_fatal, const char *file, int line, const char *what, const char *format,
                ...)
{
    (void)dprintf(STDERR_FILENO, "%s:%d: not true: %s;", file, line, what);
    va_list arguments;
    va_start(arguments, format);
    (void)vdprintf(STDERR_FILENO, format, arguments);
    va_end(arguments);
    (void)dprintf(STDERR_FILENO, "\n");
    has_failed = true;
    if (is_fatal) _exit(EXIT_FAILURE);
}

static FILE *capture_open(struct capture *c)
{
    FILE *stream = open_memstream(&c->text, &c->size);
    cr_assert_not_null(stream, "it cannot be captured");
    return stream;
}

static bool capture_is(const struct capture *c, FILE *stream, const char *text)
{
    return fflush(stream) == 0 && c->text != NULL && strcmp(c->text, text) == 0;
}

void cr_redirect_stdout(void)
{
    stdout = capture_open(&captured_stdout);
}

void cr_redirect_stderr(void)
{
    stderr = capture_open(&captured_stderr);
}

bool plain_stdout_is(const char *text)
{
    return capture_is(&captured_stdout, stdout, text);
}

bool plain_stderr_is(const char *text)
{
    return capture_is(&captured_stderr, stderr, text);
}

static const struct plain_test *suite_of(const struct plain_test *test)
{
    const struct plain_test *t = tests;
    while (t != NULL && (t->name != NULL || strcmp(t->suite, test->suite) != 0)) t = t->next;
    return t;
}

static void run_here(const struct plain_test *test)
{
    const struct plain_test *suite = suite_of(test);
    if (suite != NULL && suite->init != NULL) suite->init();
    if (test->init != NULL) test->init();
    test->run();
    if (test->fini != NULL) test->fini();
    if (suite != NULL && suite->fini != NULL) suite->fini();
    exit(has_failed ? EXIT_FAILURE : EXIT_SUCCESS);
}

static bool passes(const struct plain_test *test)
{
    pid_t child = fork();
    if (child == 0) run_here(test);
    int status = 0;
    if (child < 0 || waitpid(child, &status, 0) != child) return false;
    bool ok = test->signal == 0 ? WIFEXITED(status) && WEXITSTATUS(status) == EXIT_SUCCESS
                                : WIFSIGNALED(status) && WTERMSIG(status) == test->signal;
    if (!ok) (void)fprintf(stderr, "FAILED %s::%s (status %x)\n", test->suite, test->name, status);
    return ok;
}

static bool matches(const struct plain_test *test, const char *filter)
{
    char name[512];
    (void)snprintf(name, sizeof name, "%s/%s", test->suite, test->name);
    return fnmatch(filter, name, 0) == 0;
}

int main(int argc, char **argv)
{
    const char *filter = argc > 2 && strcmp(argv[1], "--filter") == 0 ? argv[2] : "*";
    unsigned count = 0;
    unsigned failed = 0;
    for (const struct plain_test *t = tests; t != NULL; t = t->next) {
        if (t->name == NULL || t->disabled || !matches(t, filter)) continue;
        count++;
        if (!passes(t)) failed++;
    }
    (void)printf("Tested: %u | Passing: %u | Failing: %u | Crashing: 0\n", count, count - failed,
                 failed);
    return failed == 0 && count > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
