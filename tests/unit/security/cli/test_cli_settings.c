#include "cli/base/amounts.h"
#include "cli/client/command_config.h"
#include "security/kerberos/kerberos.h"
#include "tests/unit/security/config/scratch.h"

#define PLAIN "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"

TestSuite(settings, .init = scratch_open, .fini = scratch_close);

static int load(const char *text, const char *override)
{
    struct strings overrides = {0};
    if (override != NULL) strings_add(&overrides, override);
    save("client.properties", text);
    int status = command_config_load("client.properties", &overrides);
    strings_close(&overrides);
    return status;
}

Test(settings, every_way_of_saving_gives_the_same_login)
{
    for (enum saving how = 0; how < SAVING_COUNT; how++) {
        save_as("client.properties",
                "security.protocol = sasl_plaintext \nsasl.mechanism: scram-sha-512\n"
                "sasl.jaas.config=m required \\\n  username=\"a b\" \\\n  password='p;q';\n",
                how);
        cr_assert(command_config_load("client.properties", NULL) == EXIT_OK);
        const struct command_config *c = command_config();
        cr_assert(c->has_sasl && !c->has_tls && c->mechanism == SASL_SCRAM_SHA_512);
        cr_assert(strcmp(c->username, "a b") == 0 && strcmp(c->password, "p;q") == 0);
    }
}

Test(settings, an_override_wins_in_either_spelling)
{
    cr_assert(load(PLAIN "sasl.jaas.config=m required username=a password=b;", "sasl.password=c") ==
              EXIT_OK);
    cr_assert(strcmp(command_config()->username, "a") == 0);
    cr_assert(strcmp(command_config()->password, "c") == 0);
    cr_assert(load(PLAIN "sasl.username=a\nsasl.password=b",
                   "sasl.jaas.config=m required username=c password=d;") == EXIT_OK);
    cr_assert(strcmp(command_config()->password, "d") == 0);
}

Test(settings, the_jaas_file_of_kafka_opts_is_the_fallback)
{
    save("jaas", "KafkaServer { m required username=a password=b; };\n"
                 "KafkaClient { m required username=c password=d tokenauth=true; };");
    setenv("KAFKA_OPTS", "-Xmx1g -Djava.security.auth.login.config=jaas", 1);
    cr_assert(load(PLAIN, NULL) == EXIT_OK);
    unsetenv("KAFKA_OPTS");
    cr_assert(strcmp(command_config()->username, "c") == 0);
    cr_assert(command_config()->is_delegation_token);
}

Test(settings, an_invalid_file_is_refused)
{
    static const char *const texts[] = {
        "security.protocol=TLS",
        "security.protocol=SASL_PLAINTEXT",
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI\nsasl.kerberos.keytab=missing",
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER",
        PLAIN "sasl.username=a",
        PLAIN "sasl.jaas.config=m required username=a password=b",
        "security.protocol=SSL\nssl.truststore.location=missing",
        "security.protocol=SSL\nssl.ca.location=.",
        "security.protocol=SSL\nenable.ssl.certificate.verification=false",
        "security.protocol=SSL\nssl.endpoint.identification.algorithm=htps",
    };
    for (size_t i = 0; i < COUNT(texts); i++)
        cr_assert(load(texts[i], NULL) == EXIT_FAILED, "%s", texts[i]);
}

Test(settings, librdkafka_still_gets_what_only_it_supports)
{
    cr_assert(load("security.protocol=SASL_PLAINTEXT", "sasl.mechanisms=OAUTHBEARER") == EXIT_OK);
    cr_assert(command_config()->unsupported != NULL);
    cr_assert(!command_config_has_key("sasl.mechanisms"));
    if (!kerberos_is_built()) return;

    cr_assert(load("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI",
                   "sasl.kerberos.kinit.cmd=true") == EXIT_OK);
    cr_assert(!command_config_has_key("sasl.kerberos.kinit.cmd"));
}

Test(amounts, sizes_have_decimal_and_binary_units)
{
    static const struct {
        const char *text;
        double bytes; /* 0: invalid. */
    } rows[] = {
        {"1", 1},    {"10MB", 1e7}, {" 10 mb/s ", 1e7},  {"1.5KiB", 1536},
        {"2G", 2e9}, {"0.1k", 100}, {"1TiB", 1ll << 40}, {"", 0},
        {"0", 0},    {"-1", 0},     {"0.5", 0},          {"1e3", 0},
        {"0x10", 0}, {"nan", 0},    {"1,5MB", 0},        {"10Mbit", 0},
        {"MB", 0},   {"1.2.3", 0},  {"9999999TB", 0},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        double bytes = 0;
        bool is_valid = amount_of_bytes(rows[i].text, &bytes);
        cr_assert((is_valid ? bytes : 0) == rows[i].bytes, "%s", rows[i].text);
    }
}
