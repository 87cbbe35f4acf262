/* The reference page of a node's keys, printed from their table. */
#include <inttypes.h>
#include <string.h>

#include "common/base/check.h"
#include "proto/config/config.h"
#include "proto/config/topic_configs.h"

static const char *const heads[] = {
    [CONFIG_SUPPORTED] = "## Supported\n\n| key | default | range | used by | description |\n"
                         "|---|---|---|---|---|\n",
    [CONFIG_SECURITY] =
        "\n## Security\n\n"
        "A node reads a key only if one of its listeners or its authorizer needs it, and logs the\n"
        "others at startup. A secret is never logged, and DescribeConfigs does not return it.\n"
        "\n| key | default | range | used by | description |\n|---|---|---|---|---|\n",
    [CONFIG_SEED] =
        "\n## Cluster defaults\n\n"
        "Brokers must agree on these keys, so they are stored in the replicated metadata. A file\n"
        "sets the initial value. If a file differs later, the controller logs it. Change them\n"
        "with `jackdaw configs set cluster` (`IncrementalAlterConfigs`).\n"
        "\n| key | default | range | description |\n|---|---|---|---|\n",
    [CONFIG_NO_EFFECT] = "\n## Accepted without effect\n\n"
                         "These keys are logged once at startup. Their values must be valid.\n"
                         "\n| key | reason |\n|---|---|\n",
    [CONFIG_REFUSED] = "\n## Refused\n\n"
                       "The node does not start if a key has any but the accepted value.\n"
                       "\n| key | accepted value | reason and solution |\n|---|---|---|\n",
};

static void print_default(FILE *out, const char *text)
{
    if (text != NULL && text[0] != '\0') (void)fprintf(out, "`%s`", text);
}

static void print_bound(FILE *out, int64_t bound)
{
    if (bound == INT64_MAX || bound == INT64_MIN || bound == INT32_MAX) return;
    (void)fprintf(out, "%" PRId64, bound);
}

/* Omits a bound that is only the limit of the type. */
static void print_range(FILE *out, int64_t min, int64_t max)
{
    print_bound(out, min);
    (void)fputs(" ... ", out);
    print_bound(out, max);
}

static void print_supported(FILE *out, const struct server_key *k)
{
    static const char *const who[] = {"both", "broker", "controller"};
    (void)fprintf(out, "| `%s` | ", k->name);
    print_default(out, k->default_value);
    (void)fputs(" | ", out);
    if (k->kind == CONFIG_NUMBER) print_range(out, k->min, k->max);
    if (k->kind == CONFIG_FLAG) (void)fputs("true, false", out);
    if (k->kind == CONFIG_SECRET) (void)fputs("secret", out);
    (void)fprintf(out, " | %s | %s |\n", who[k->who], k->text);
}

static void print_words(FILE *out, const char *words)
{
    for (; *words != '\0'; words++) {
        (void)fputc(*words, out);
        if (*words == ',') (void)fputc(' ', out);
    }
}

static void print_seed(FILE *out, const char *name)
{
    const struct config_key *k = cluster_config_find(slice_of_text(name));
    CHECK(k != NULL);
    (void)fprintf(out, "| `%s` | ", name);
    print_default(out, k->default_value);
    (void)fputs(" | ", out);
    bool is_number = k->type == CONFIG_INT || k->type == CONFIG_LONG;
    if (is_number && k->valid == NULL) print_range(out, k->min, k->max);
    if (k->type == CONFIG_DOUBLE) (void)fputs("0 ... 1", out);
    if (k->type == CONFIG_BOOLEAN && k->valid == NULL) (void)fputs("true, false", out);
    if (k->valid != NULL) print_words(out, k->valid);
    (void)fprintf(out, " | %s%s", k->doc, k->has_effect ? "" : " (no effect yet)");
    if (topic_config_find(slice_of_text(k->name)) == k)
        (void)fprintf(out, "; topic key: `%s`", k->name);
    (void)fputs(" |\n", out);
}

static void print_key(FILE *out, const struct server_key *k)
{
    switch (k->verdict) {
    case CONFIG_SUPPORTED:
    case CONFIG_SECURITY: print_supported(out, k); return;
    case CONFIG_SEED: print_seed(out, k->name); return;
    case CONFIG_NO_EFFECT: (void)fprintf(out, "| `%s` | %s |\n", k->name, k->text); return;
    case CONFIG_REFUSED:
        (void)fprintf(out, "| `%s` | ", k->name);
        if (k->default_value != NULL)
            (void)fprintf(out, "%s", k->default_value[0] == '\0' ? "(empty)" : k->default_value);
        (void)fprintf(out, " | %s |\n", k->text);
        return;
    }
}

void config_print_page(FILE *out)
{
    (void)fputs("# Configuration reference\n\n"
                "`jackdaw-broker --help-config` generates this page. It lists every key of Apache\n"
                "Kafka 4. Keys are read from `--config FILE`, then from the environment, then\n"
                "from `--set key=value`; the last value wins. `KAFKA_NODE_ID`,\n"
                "`KAFKA_CFG_NODE_ID` and `JACKDAW_NODE_ID` set `node.id` (`_` is `.`, `__` is\n"
                "`_`, `___` is `-`). An unknown key has no effect and is logged at startup. A\n"
                "probable misspelling of a known key is refused.\n\n",
                out);
    for (int verdict = CONFIG_SUPPORTED; verdict <= CONFIG_REFUSED; verdict++) {
        (void)fputs(heads[verdict], out);
        const struct server_key *k;
        for (uint32_t i = 0; (k = config_key_at(i)) != NULL; i++) {
            if ((int)k->verdict == verdict) print_key(out, k);
        }
    }
}
