#include "controller/propose.h"

struct decision decision_begin(struct controller *c, size_t arena_bytes)
{
    return (struct decision){.arena = scratch(c, SCRATCH_WORK, arena_bytes)};
}
