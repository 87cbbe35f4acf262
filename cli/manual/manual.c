#include "cli/manual/manual.h"

#define X(name, group, summary) {#name, group, summary, verb_##name},
const struct verb verbs[VERB_COUNT] = {ALL_VERBS(X)};
#undef X
