/* redirect.h -- captures what a test writes to `stdout` or `stderr`. The descriptors stay as they
 * are, so that the reports of a sanitizer remain visible. */
#ifndef TESTS_UNIT_PLAIN_CRITERION_REDIRECT_H
#define TESTS_UNIT_PLAIN_CRITERION_REDIRECT_H

#include <criterion/criterion.h>

void cr_redirect_stdout(void);
void cr_redirect_stderr(void);
bool plain_stdout_is(const char *text);
bool plain_stderr_is(const char *text);

#define cr_assert_stdout_eq_str(a, ...) \
    PLAIN_CHECK(true, plain_stdout_is(a), "stdout reads " #a, __VA_ARGS__)
#define cr_assert_stderr_eq_str(a, ...) \
    PLAIN_CHECK(true, plain_stderr_is(a), "stderr reads " #a, __VA_ARGS__)
#define cr_expect_stderr_eq_str(a, ...) \
    PLAIN_CHECK(false, plain_stderr_is(a), "stderr reads " #a, __VA_ARGS__)

#endif
