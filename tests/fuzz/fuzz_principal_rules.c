/* Fuzzes the mapping rules, and applies valid ones to the input as a subject or a Kerberos
 * principal. A name fits its buffer, and is empty after an error. */
#include <string.h>

#include "security/config/principal_rules.h"
#include "tests/fuzz/fuzz_text.h"

static const char *const words[] = {"(.*)", "/$1/", ".*?", "/a$0$2/L", "(.?)", "/\\//U",  ",RULE:",
                                    "\\",   "[^,]", "/",   "${n}",     "\\Q",  ",DEFAULT"};

static void run(const char *start, const uint8_t *data, size_t size, const char *subject)
{
    char why[PRINCIPAL_RULES_WHY_SIZE] = "", name[200];
    char *text = fuzz_text(start, data, size, words, sizeof words / sizeof words[0]);
    struct principal_rules *rules = principal_rules_new(text, why);
    CHECK((rules != NULL) == (why[0] == '\0'));
    int rc = principal_rules_apply(rules, subject, name, sizeof name);
    CHECK(rc == 0 || rc == -ERR_ABSENT || rc == -ERR_LIMIT);
    CHECK(strnlen(name, sizeof name) < (rc == 0 ? sizeof name : 1));
    principal_rules_free(rules);
    free(text);
}

static void run_kerberos(const char *start, const uint8_t *data, size_t size)
{
    static const char *const parts[] = {"$1", "$0", "]",  "(.*)", "s/",           "/",
                                        "/g", "/L", "\\", "@",    ",RULE:[2:$2]", ",DEFAULT"};
    char why[PRINCIPAL_RULES_WHY_SIZE] = "", name[40];
    char *text = fuzz_text(start, data, size, parts, sizeof parts / sizeof parts[0]);
    char *principal =
        fuzz_text("a", data, size % 5, (const char *const[]){"/b", "@R", "\xc3\xa9"}, 3);
    struct principal_rules *rules = principal_rules_new_kerberos(text, why);
    CHECK((rules != NULL) == (why[0] == '\0'));
    const char *const principals[] = {principal, "a@R", "a/b@R"};
    for (size_t i = 0; i < sizeof principals / sizeof principals[0]; i++) {
        const char *problem =
            principal_rules_apply_kerberos(rules, "R", principals[i], name, sizeof name);
        CHECK((problem == NULL) == (name[0] != '\0'));
        CHECK(strnlen(name, sizeof name) < sizeof name);
        CHECK(strpbrk(name, "/@") == NULL);
    }
    principal_rules_free(rules);
    free(principal);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *subject = fuzz_text("CN=", data, size % 16, (const char *const[]){"\xc3\xa9", ","}, 2);
    run("", data, size, subject);
    run("RULE:", data, size % 6, subject);
    run_kerberos("RULE:[1:", data, size);
    run_kerberos("RULE:[2:$1$2]", data, size % 8);
    free(subject);
    return 0;
}
