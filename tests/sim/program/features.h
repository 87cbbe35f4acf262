/* features.h -- the features that a seed draws. Each is a row of one table, which also gives the
 * flags, the help and the replay command. */
#ifndef TESTS_SIM_PROGRAM_FEATURES_H
#define TESTS_SIM_PROGRAM_FEATURES_H

#include "tests/sim/cluster/cluster.h"

/* What the flags have decided; the seed decides the rest. The sets have a bit per row. */
struct feature_choice {
    uint32_t forced;
    uint32_t forbidden;
    bool is_only; /* All that are not forced are forbidden. */
};

struct cluster_options features_options(struct feature_choice choice, uint64_t seed);
/* Adds the features to other options than those that o->seed draws. */
void features_add(struct feature_choice choice, struct cluster_options *o);

/* Takes --NAME, --no-NAME or --only. Returns false for any other argument. */
bool features_take_flag(struct feature_choice *choice, const char *arg);
/* Returns whether any seed can have the feature. */
bool features_may_have(struct feature_choice choice, const char *name);

/* Prints the flags that force exactly the features of this seed, each after a space. */
void features_print_flags(struct feature_choice choice, uint64_t seed, FILE *to);
void features_print_help(FILE *to);

#endif
