/* criterion.h -- as much of Criterion as our tests use (../README.md says why).
 * Each test runs in a process of its own here too; a report of a
 * sanitizer ends that process with a status that is not 0.
 */
#ifndef TESTS_UNIT_PLAIN_CRITERION_CRITERION_H
#define TESTS_UNIT_PLAIN_CRITERION_CRITERION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct plain_test {
    struct plain_test *next;
    const char *suite;
    const char *name; /* NULL: what all tests of the suite have. */
    void (*run)(void);
    void (*init)(void);
    void (*fini)(void);
    int signal; /* With which the test is expected to end. */
    bool disabled;
    double timeout; /* Not enforced; meson limits the whole program. */
};

void plain_add(struct plain_test *test);
__attribute__((format(printf, 5, 6))) void plain_fail(bool is_fatal, const char *file, int line,
                                                      const char *what, const char *format, ...);

#define PLAIN_ADD(symbol)                                       \
    __attribute__((constructor)) static void add_##symbol(void) \
    {                                                           \
        plain_add(&symbol);                                     \
    }

#define TestSuite(suite_, ...)                                                       \
    static struct plain_test plain_suite_##suite_ = {.suite = #suite_, __VA_ARGS__}; \
    PLAIN_ADD(plain_suite_##suite_)                                                  \
    _Static_assert(true, "a semicolon may follow")

#define Test(suite_, name_, ...)                                                 \
    static void suite_##_##name_(void);                                          \
    static struct plain_test plain_##suite_##_##name_ = {                        \
        .suite = #suite_, .name = #name_, .run = suite_##_##name_, __VA_ARGS__}; \
    PLAIN_ADD(plain_##suite_##_##name_)                                          \
    static void suite_##_##name_(void)

/* The rest is the test's message, if it has one: a literal format and its arguments. */
#define PLAIN_CHECK(fatal, ok, text, ...) \
    ((ok) ? (void)0 : plain_fail(fatal, __FILE__, __LINE__, text, " " __VA_ARGS__))

#define cr_assert(a, ...) PLAIN_CHECK(true, (a), #a, __VA_ARGS__)
#define cr_assert_not(a, ...) PLAIN_CHECK(true, !(a), "not " #a, __VA_ARGS__)
#define cr_assert_fail(...) PLAIN_CHECK(true, false, "fail", __VA_ARGS__)
#define cr_assert_null(a, ...) PLAIN_CHECK(true, (a) == NULL, #a " is null", __VA_ARGS__)
#define cr_assert_not_null(a, ...) PLAIN_CHECK(true, (a) != NULL, #a " is not null", __VA_ARGS__)
#define cr_assert_eq(a, b, ...) PLAIN_CHECK(true, (a) == (b), #a " == " #b, __VA_ARGS__)
#define cr_assert_neq(a, b, ...) PLAIN_CHECK(true, (a) != (b), #a " != " #b, __VA_ARGS__)
#define cr_assert_lt(a, b, ...) PLAIN_CHECK(true, (a) < (b), #a " < " #b, __VA_ARGS__)
#define cr_assert_leq(a, b, ...) PLAIN_CHECK(true, (a) <= (b), #a " <= " #b, __VA_ARGS__)
#define cr_assert_gt(a, b, ...) PLAIN_CHECK(true, (a) > (b), #a " > " #b, __VA_ARGS__)
#define cr_assert_geq(a, b, ...) PLAIN_CHECK(true, (a) >= (b), #a " >= " #b, __VA_ARGS__)
#define cr_assert_str_eq(a, b, ...) \
    PLAIN_CHECK(true, strcmp((a), (b)) == 0, #a " reads " #b, __VA_ARGS__)
#define cr_assert_str_neq(a, b, ...) \
    PLAIN_CHECK(true, strcmp((a), (b)) != 0, #a " reads not " #b, __VA_ARGS__)
#define cr_assert_str_empty(a, ...) PLAIN_CHECK(true, (a)[0] == '\0', #a " is empty", __VA_ARGS__)
#define cr_assert_arr_eq(a, b, size, ...) \
    PLAIN_CHECK(true, memcmp((a), (b), (size)) == 0, #a " is " #b, __VA_ARGS__)
#define cr_expect(a, ...) PLAIN_CHECK(false, (a), #a, __VA_ARGS__)
#define cr_expect_not(a, ...) PLAIN_CHECK(false, !(a), "not " #a, __VA_ARGS__)
#define cr_expect_null(a, ...) PLAIN_CHECK(false, (a) == NULL, #a " is null", __VA_ARGS__)
#define cr_expect_not_null(a, ...) PLAIN_CHECK(false, (a) != NULL, #a " is not null", __VA_ARGS__)
#define cr_expect_eq(a, b, ...) PLAIN_CHECK(false, (a) == (b), #a " == " #b, __VA_ARGS__)
#define cr_expect_neq(a, b, ...) PLAIN_CHECK(false, (a) != (b), #a " != " #b, __VA_ARGS__)
#define cr_expect_lt(a, b, ...) PLAIN_CHECK(false, (a) < (b), #a " < " #b, __VA_ARGS__)
#define cr_expect_leq(a, b, ...) PLAIN_CHECK(false, (a) <= (b), #a " <= " #b, __VA_ARGS__)
#define cr_expect_gt(a, b, ...) PLAIN_CHECK(false, (a) > (b), #a " > " #b, __VA_ARGS__)
#define cr_expect_geq(a, b, ...) PLAIN_CHECK(false, (a) >= (b), #a " >= " #b, __VA_ARGS__)
#define cr_expect_str_eq(a, b, ...) \
    PLAIN_CHECK(false, strcmp((a), (b)) == 0, #a " reads " #b, __VA_ARGS__)
#define cr_expect_str_neq(a, b, ...) \
    PLAIN_CHECK(false, strcmp((a), (b)) != 0, #a " reads not " #b, __VA_ARGS__)
#define cr_expect_str_empty(a, ...) PLAIN_CHECK(false, (a)[0] == '\0', #a " is empty", __VA_ARGS__)
#define cr_expect_arr_eq(a, b, size, ...) \
    PLAIN_CHECK(false, memcmp((a), (b), (size)) == 0, #a " is " #b, __VA_ARGS__)
#define cr_expect_fail(...) PLAIN_CHECK(false, false, "fail", __VA_ARGS__)

#endif
