#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "tests/search/models.h"

static const struct search_model *const MODELS[] = {
    &partition_model,
    &raft_model,
    NULL,
};

static const char USAGE[] =
    "usage: search MODEL                       the standard bounds\n"
    "       search MODEL --smallest | --large  the bounds of that size\n"
    "       search MODEL [--bounds NAME] [--canary NAME] [PARAMETER=VALUE...]\n"
    "       search MODEL --canaries            each canary must cause its violation\n"
    "       search MODEL --help                its parameters, bounds and canaries\n"
    "       search --list                      the models\n";

static _Noreturn void refuse(const char *what, const char *word)
{
    fprintf(stderr, "search: %s: %s\n%s", what, word, USAGE);
    exit(2);
}

static double cpu_seconds(void)
{
    struct rusage u;
    CHECK(getrusage(RUSAGE_SELF, &u) == 0);
    return (double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
           (double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6;
}

static void preset(const struct search_model *m)
{
    for (const struct search_parameter *p = m->parameters; p->name != NULL; p++) {
        *p->value = p->preset;
    }
}

static void assign(const struct search_model *m, const char *values)
{
    while (*(values += strspn(values, " ")) != '\0') {
        size_t size = strcspn(values, "= ");
        const struct search_parameter *p = m->parameters;
        while (p->name != NULL && (strlen(p->name) != size || memcmp(p->name, values, size) != 0)) {
            p++;
        }
        if (p->name == NULL || values[size] != '=') {
            refuse("unknown parameter", values);
        }
        char *end;
        long value = strtol(values + size + 1, &end, 10);
        if (end == values + size + 1 || (*end != ' ' && *end != '\0') || value < 0 ||
            value > INT32_MAX) {
            refuse("invalid value", values);
        }
        *p->value = (int)value;
        values = end;
    }
}

static void print_counts(const struct search_model *m, const uint64_t *counts)
{
    for (size_t i = 0; m->kinds[i].name != NULL; i++) {
        printf("%14" PRIu64 "  %s\n", counts[i], m->kinds[i].name);
    }
}

/* Returns whether the result is the expected one. */
static bool run(const struct search_model *m, const char *name, const struct search_canary *canary,
                uint64_t *counts)
{
    printf("%s, %s%s:", m->name, canary != NULL ? "canary " : "", name);
    for (const struct search_parameter *p = m->parameters; p->name != NULL; p++) {
        if (*p->value != 0) {
            printf(" %s=%d", p->name, *p->value);
        }
    }
    printf("\n");

    struct search_result r;
    double start = cpu_seconds();
    canary_active = canary != NULL ? canary->canary : CANARY_NONE;
    search_run(m, stdout, &r);
    printf("  %" PRIu64 " states, %" PRIu64 " transitions, depth %u, %.1f s; %" PRIu64
           " steps cut, %" PRIu64 " states beyond the bounds\n",
           r.state_count, r.transition_count, r.depth, cpu_seconds() - start, r.cut_count,
           r.beyond_count);
    for (size_t i = 0; i < SEARCH_KINDS_MAX; i++) {
        counts[i] += r.kind_counts[i];
    }

    bool is_violated = r.violation[0] != '\0';
    if (canary == NULL) {
        printf("%s", is_violated ? "  FAILED\n" : "");
        return !is_violated;
    }
    if (!is_violated || strstr(r.violation, canary->violation) == NULL) {
        printf("  FAILED: %s must cause the violation \"%s\"\n", name, canary->violation);
        return false;
    }
    printf("  found %s in %u steps\n", name, r.trace_length);
    return true;
}

static bool run_sizes(const struct search_model *m, enum search_size min, enum search_size max)
{
    uint64_t counts[SEARCH_KINDS_MAX] = {0};
    bool is_ok = true;
    for (const struct search_bounds *b = m->bounds; b->name != NULL; b++) {
        if (b->size >= min && b->size <= max) {
            preset(m);
            assign(m, b->values);
            is_ok &= run(m, b->name, NULL, counts);
        }
    }
    print_counts(m, counts);

    uint64_t total = 0;
    for (size_t i = 0; m->kinds[i].name != NULL; i++) {
        total += counts[i];
        if (max == SEARCH_STANDARD && counts[i] == 0) {
            printf("FAILED: this never occurred: %s\n", m->kinds[i].name);
            is_ok = false;
        }
    }
    if (total == 0) {
        printf("FAILED: the search took no step\n");
    }
    return is_ok && total > 0;
}

static bool run_canaries(const struct search_model *m)
{
    uint64_t counts[SEARCH_KINDS_MAX] = {0};
    bool is_ok = m->canaries[0].name != NULL;
    for (const struct search_canary *c = m->canaries; c->name != NULL; c++) {
        preset(m);
        assign(m, c->values);
        is_ok &= run(m, c->name, c, counts);
    }
    return is_ok;
}

/* A later argument overrides the values of an earlier one. */
static bool run_one(const struct search_model *m, char **arguments)
{
    const char *name = "own bounds";
    const struct search_canary *c = NULL;
    preset(m);
    for (char **a = arguments; *a != NULL; a++) {
        if (strcmp(*a, "--bounds") == 0 && a[1] != NULL) {
            const struct search_bounds *b = m->bounds;
            for (name = *++a; b->name == NULL || strcmp(b->name, name) != 0; b++) {
                if (b->name == NULL) {
                    refuse("unknown bounds", name);
                }
            }
            assign(m, b->values);
        } else if (strcmp(*a, "--canary") == 0 && a[1] != NULL) {
            for (a++, c = m->canaries; c->name == NULL || strcmp(c->name, *a) != 0; c++) {
                if (c->name == NULL) {
                    refuse("unknown canary", *a);
                }
            }
            assign(m, c->values);
        } else {
            assign(m, *a);
        }
    }
    uint64_t counts[SEARCH_KINDS_MAX] = {0};
    bool is_ok = run(m, c != NULL ? c->name : name, c, counts);
    if (c == NULL) {
        print_counts(m, counts);
    }
    return is_ok;
}

static void print_help(const struct search_model *m)
{
    static const char *const SIZES[] = {"smallest", "standard", "large"};
    printf("%s\nparameters:\n", USAGE);
    for (const struct search_parameter *p = m->parameters; p->name != NULL; p++) {
        printf("  %-20s %2d  %s\n", p->name, p->preset, p->help);
    }
    printf("\nbounds:\n");
    for (const struct search_bounds *b = m->bounds; b->name != NULL; b++) {
        printf("  %-20s %-8s  %s\n", b->name, SIZES[b->size], b->values);
    }
    printf("\ncanaries:\n");
    for (const struct search_canary *c = m->canaries; c->name != NULL; c++) {
        printf("  %-30s %s\n", c->name, c->values);
    }
}

int main(int argc, char **argv)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    const char *name = argc > 1 ? argv[1] : "--help";
    if (strcmp(name, "--help") == 0) {
        printf("%s", USAGE);
        return 0;
    }
    bool lists = strcmp(name, "--list") == 0;
    const struct search_model *m = NULL;
    for (const struct search_model *const *row = MODELS; *row != NULL; row++) {
        if (lists) {
            printf("%s\n", (*row)->name);
        } else if (strcmp((*row)->name, name) == 0) {
            m = *row;
        }
    }
    if (lists) {
        return 0;
    }
    if (m == NULL) {
        refuse("unknown model", name);
    }

    const char *option = argc == 3 ? argv[2] : "";
    if (strcmp(option, "--help") == 0) {
        print_help(m);
        return 0;
    }
    bool is_ok = argc == 2 ? run_sizes(m, SEARCH_SMALLEST, SEARCH_STANDARD)
                 : strcmp(option, "--smallest") == 0
                     ? run_sizes(m, SEARCH_SMALLEST, SEARCH_SMALLEST)
                 : strcmp(option, "--large") == 0    ? run_sizes(m, SEARCH_LARGE, SEARCH_LARGE)
                 : strcmp(option, "--canaries") == 0 ? run_canaries(m)
                                                     : run_one(m, argv + 2);
    return is_ok ? 0 : 1;
}
