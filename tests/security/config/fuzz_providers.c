/* Fuzzes references to config providers. Only a provider of a made-up environment is defined, so no
 * input reaches a file. A variable outside the allow list is never read. */
#include <string.h>

#include "security/config/providers.h"
#include "tests/security/config/fuzz_text.h"

static const char *const words[] = {"${e:A}", "${", "e:", "}", "A", ":", "${e:B}", "${x:", "$"};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* No input can contain these values: fuzz_text() replaces their bytes. */
    static char a[] = "A=\1${e:B}", b[] = "B=\2";
    char *const environment[] = {a, b, NULL};
    struct providers *p = providers_new(environment);
    providers_configure(p, "config.providers", "e,x");
    providers_configure(p, "config.providers.e.class",
                        "org.apache.kafka.common.config.provider.EnvVarConfigProvider");
    providers_configure(p, "config.providers.e.param.allowlist.pattern", "A*");

    char *text = fuzz_text("", data, size > 300 ? size : size % 10, words, 9), *out;
    char why[CONFIG_ERROR_MAX] = "";
    struct slice reference;
    int rc = providers_expand(p, text, &out, why);
    CHECK((rc == 0) == (out != NULL));
    CHECK(strpbrk(why, "\1\2\n") == NULL);
    CHECK(IMPLIES(rc == 0, strchr(out, '\2') == NULL));
    CHECK(IMPLIES(!config_find_reference(text, &reference), strcmp(out, text) == 0));
    free(out);
    free(text);
    providers_free(p);
    return 0;
}
