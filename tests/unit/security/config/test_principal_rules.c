/* Tests of ssl.principal.mapping.rules and sasl.kerberos.principal.to.local.rules. */
#include "common/base/prng.h"
#include "security/config/principal_rules.h"
#include "tests/unit/security/config/scratch.h"

static char why[PRINCIPAL_RULES_WHY_SIZE], name[1024];

static int map(const char *text, const char *subject)
{
    struct principal_rules *rules = principal_rules_new(text, why);
    cr_assert(rules != NULL, "%s: %s", text, why);
    int rc = principal_rules_apply(rules, subject, name, sizeof name);
    principal_rules_free(rules);
    return rc;
}

#define SEVERAL \
    "RULE:^CN=(.*?),OU=Services.*$/$1/L, RULE:^CN=(.*?),OU=(.*?),O=.*$/$1@$2/U,\n DEFAULT"

Test(principal_rules, names_equal_those_of_kafka)
{
    /* The rules, the subject and the name; NULL: no rule matches. */
    static const char *const rows[][3] = {
        {"DEFAULT", "CN=a,O=b", "CN=a,O=b"},
        {SEVERAL, "CN=Billing,OU=Services,O=x", "billing"},
        {SEVERAL, "CN=ann,OU=ops,O=x", "ANN@OPS"},
        {SEVERAL, "O=x", "O=x"},
        {"RULE:CN=([^,]+)/$1/", "CN=a,O=b", NULL},
        {",RULE:^CN=([a-z]{1,3}),O=.*$/$1/,,", "CN=a,O=b", "a"},
        {"RULE:^CN=a\\/(.*)$/x\\/$1/", "CN=a/b", "x/b"},
        {"RULE:^CN=(.*)$/$1$2\\$$10/", "CN=a", "a$2$a0"},
        {"RULE:^CN=(a)(b)?$/[$0|$2]/", "CN=a", "[CN=a|]"},
        {"RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/L", "O=x,cn=Host.A,C=y", "host.a"},
        {"RULE:(?i)^cn=(\\w+).*/$1/", "CN=a_1,O=b", "a_1"},
        {"RULE:^CN=(?<n>[(?<a]*)\\Q[[\\E$/${n}/", "CN=a<[[", "a<"},
        {"RULE:(.*)/x$1/", "CN=a", "xCN=ax"},
        {"RULE:^CN=(.*?)/<$1>/", "CN=ab", "<>ab"},
        {"RULE:.*?/-/", "\xc3\xa9z", "-\xc3\xa9-z-"},
        {"RULE:^CN=(.*)$/$1/L", "CN=\xc3\x89\xc4\xb0", "\xc3\xa9i\xcc\x87"},
        {"RULE:^CN=(.*)$/$1/U", "CN=\xc3\xa9\xc3\x9f", "\xc3\x89SS"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        cr_expect_eq(map(rows[i][0], rows[i][1]), rows[i][2] != NULL ? 0 : -ERR_ABSENT);
        cr_expect_str_eq(name, rows[i][2] != NULL ? rows[i][2] : "", "%s: %s", rows[i][0], name);
    }
}

Test(principal_rules, invalid_rules_are_refused_with_their_number)
{
    static const char *const rows[][2] = {
        {" , ", "there is no rule"},
        {"default", "rule 1: DEFAULT or RULE:"},
        {"DEFAULT,RULE:a/b", "rule 2: a slash is missing"},
        {"RULE:a/b\\", "a slash is missing"},
        {"RULE:a/b/LU", "a comma is expected"},
        {"DEFAULT DEFAULT", "a comma is expected"},
        {"RULE:(a/b/", "invalid pattern"},
        {"RULE:(?!a).*/b/", "lookaround"},
        {"RULE:[a-z&&[^b]]/b/", "character class"},
        {"RULE:a/$1/", "names no group"},
        {"RULE:(a)/$/", "names no group"},
        {"RULE:(a)/${n}/", "names no group"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        cr_expect_null(principal_rules_new(rows[i][0], why), "%s", rows[i][0]);
        cr_expect(strstr(why, rows[i][1]) != NULL, "%s: %s", rows[i][0], why);
    }
}

Test(principal_rules, a_name_is_complete_or_refused)
{
    struct principal_rules *rules = principal_rules_new("RULE:^CN=(.*),O=x$/$1.$1/U", why);
    struct prng prng = prng_from_seed(1);
    int refused = 0;
    for (int round = 0; round < 500; round++) {
        char lower[40] = "", upper[40] = "", subject[64], wanted[96];
        for (size_t i = 0, size = prng_range(&prng, 0, sizeof lower - 1); i < size; i++) {
            size_t which = prng_range(&prng, 0, 7);
            lower[i] = "ab$1\\,=/"[which];
            upper[i] = "AB$1\\,=/"[which];
        }
        snprintf(subject, sizeof subject, "CN=%s,O=x", lower);
        snprintf(wanted, sizeof wanted, "%s.%s", upper, upper);
        size_t size = prng_range(&prng, 1, 80);
        bool fits = strlen(wanted) < size;
        cr_assert_eq(principal_rules_apply(rules, subject, name, size), fits ? 0 : -ERR_LIMIT);
        cr_assert_str_eq(name, fits ? wanted : "");
        refused += !fits;
    }
    cr_expect(refused > 0 && refused < 500);
    principal_rules_free(rules);

    static char subject[PRINCIPAL_SUBJECT_MAX + 2];
    memset(subject, 'a', PRINCIPAL_SUBJECT_MAX + 1);
    cr_expect_eq(map("RULE:a+/b/", subject), -ERR_LIMIT);
    cr_expect_eq(map("RULE:a+/b/", subject + 1), 0);
}

/* ---- Kerberos. ---- */

/* Returns the name, or the problem. */
static const char *map_kerberos(const char *text, const char *principal, size_t size)
{
    struct principal_rules *rules = text != NULL ? principal_rules_new_kerberos(text, why) : NULL;
    cr_assert(text == NULL || rules != NULL, "%s: %s", text, why);
    const char *problem = principal_rules_apply_kerberos(rules, "R", principal, name, size);
    principal_rules_free(rules);
    cr_assert((problem == NULL) == (name[0] != '\0'));
    return problem != NULL ? problem : name;
}

#define NO_RULE "matches none of sasl.kerberos.principal.to.local.rules"
#define NO_FORM "does not have the form name@REALM or name/host@REALM"

Test(principal_rules, kerberos_principals_get_kafkas_names)
{
    /* The rules, the principal, and the name or the problem. */
    static const char *const rows[][3] = {
        {NULL, "ann@R", "ann"},
        {"DEFAULT", "kafka/host.a@R", "kafka"},
        {"DEFAULT", "ann@r", NO_RULE},
        {"RULE:[1:$1]", "ann@OTHER", "ann"},
        {"RULE:[1:$1]", "ann/ops@R", NO_RULE},
        {"RULE:[1:$1],  RULE:[2:$2.$1.$0]", "ann/ops@R", "ops.ann.R"},
        {"RULE:[1:$1@$0](.*@AD\\.COM)s/@.*//L,DEFAULT", "Ann@AD.COM", "ann"},
        {"RULE:[1:$1@$0](.*@AD\\.COM)s/@.*///L,DEFAULT", "Ann@R", "Ann"},
        {"RULE:[1:$1](an)", "ann@R", NO_RULE},
        {"RULE:[1:$1]/U", "ann@R", "ANN"},
        {"RULE:[1:$1]s/n/x/", "ann@R", "axn"},
        {"RULE:[1:$1]s/n/x/g/U", "ann@R", "AXX"},
        {"RULE:[1:$1]s/z/x/", "ann@R", "ann"},
        {"RULE:[2:$1_$2](svc.*)s/svc-(.*)_(.*)/$2\\$$1/", "svc-a/b@R", "b$a"},
        {"RULE:[2:$1@$0](k@R)s/.*/kafka/", "k/h@R", "kafka"},
        {"RULE:[1:$1@$0],DEFAULT", "ann@R",
         "keeps a / or an @ after sasl.kerberos.principal.to.local.rules"},
        {"RULE:[1:$1]s/.*//,DEFAULT", "ann@R",
         "gives an empty name with sasl.kerberos.principal.to.local.rules"},
        {"DEFAULT", "a/b/c@R", NO_FORM},
        {"DEFAULT", "admin\\/x@R", NO_FORM},
        {"DEFAULT", "admin\\@R@OTHER", NO_FORM},
        {"DEFAULT", "a\033@R", NO_FORM},
        {"DEFAULT", "ann", NO_FORM},
        {"DEFAULT", "", NO_FORM},
        {"RULE:[2:$2]", "WELLKNOWN/ANONYMOUS@R", "is anonymous"},
    };
    for (size_t i = 0; i < COUNT(rows); i++)
        cr_expect_str_eq(map_kerberos(rows[i][0], rows[i][1], sizeof name), rows[i][2]);
}

Test(principal_rules, invalid_kerberos_rules_are_refused_with_the_cause)
{
    static const char *const rows[][2] = {
        {"default", "rule 1: DEFAULT or RULE:[count:format]"},
        {"DEFAULT,RULE:1:$1]", "rule 2: RULE:[count:format] is expected"},
        {"RULE:[:$1]", "RULE:[count:format] is expected"},
        {"RULE:[1$1]", "RULE:[count:format] is expected"},
        {"RULE:[1:$1,DEFAULT]", "RULE:[count:format] is expected"},
        {"RULE:[1:$2]", "a $ in the format"},
        {"RULE:[1:a$]", "a $ in the format"},
        {"RULE:[1:$4294967297]", "a $ in the format"},
        {"RULE:[1:$1](a{1,2})", "has a comma"},
        {"RULE:[1:$1]((a|b)c)", "invalid pattern"},
        {"RULE:[1:$1](a\\)", "invalid pattern"},
        {"RULE:[1:$1]s/a/b", "s/pattern/replacement/"},
        {"RULE:[1:$1]s/a/b\\/", "ends with a backslash"},
        {"RULE:[1:$1]s/a/$1/", "names no group"},
        {"RULE:[1:$1]/l", "a comma is expected"},
        {"RULE:[1:$1]s/a/b/L/g", "a comma is expected"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        cr_expect_null(principal_rules_new_kerberos(rows[i][0], why), "%s", rows[i][0]);
        cr_expect(strstr(why, rows[i][1]) != NULL, "%s: %s", rows[i][0], why);
    }
}

Test(principal_rules, a_kerberos_name_is_complete_or_refused)
{
    struct prng prng = prng_from_seed(1);
    int refused = 0;
    for (int round = 0; round < 300; round++) {
        char parts[2][12] = {"", ""}, principal[32], wanted[48];
        for (size_t k = 0; k < 2; k++) {
            for (size_t i = 0, size = prng_range(&prng, 1, 11); i < size; i++)
                parts[k][i] = "aB$1,.(]"[prng_range(&prng, 0, 7)];
        }
        snprintf(principal, sizeof principal, "%s/%s@R", parts[0], parts[1]);
        snprintf(wanted, sizeof wanted, "%s-%s", parts[1], parts[0]);
        size_t size = prng_range(&prng, 1, 26);
        bool fits = strlen(wanted) < size;
        cr_assert_str_eq(map_kerberos("RULE:[2:$1@$2]s/(.*)@(.*)/$2-$1/", principal, size),
                         fits ? wanted : "gives a name that is too long");
        refused += !fits;
    }
    cr_expect(refused > 0 && refused < 300);
}
