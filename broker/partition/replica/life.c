#include "broker/partition/replica/life.h"

#include "common/base/check.h"

#define IN(state) (1u << PARTITION_##state)

/* clang-format off */
static const struct {
    enum partition_state to;
    unsigned from; /* The states in which the event can occur. */
} transitions[LIFE_EVENT_COUNT] = {
    [LIFE_PREPARE]   = {PARTITION_PREPARING,  IN(WAITING) | IN(FAILED)},
    [LIFE_PREPARED]  = {PARTITION_OPENING,    IN(PREPARING)},
    [LIFE_OPENED]    = {PARTITION_READY,      IN(OPENING)},
    [LIFE_TRUNCATE]  = {PARTITION_TRUNCATING, IN(READY)},
    [LIFE_TRUNCATED] = {PARTITION_READY,      IN(TRUNCATING)},
    [LIFE_STOP]      = {PARTITION_STOPPING,   IN(READY)},
    [LIFE_DELETE]    = {PARTITION_UNLISTING,  IN(READY)},
    [LIFE_UNLISTED]  = {PARTITION_DELETING,   IN(UNLISTING)},
    [LIFE_RENAME]    = {PARTITION_RENAMING,   IN(DELETING)},
    [LIFE_RENAMED]   = {PARTITION_RENAMED,    IN(RENAMING)},
    [LIFE_FAIL]      = {PARTITION_FAILED,     ~(IN(FAILED) | IN(GONE))},
    [LIFE_CLOSED]    = {PARTITION_GONE,       IN(STOPPING) | IN(DELETING) | IN(RENAMED) |
                                              IN(FAILED)},
};
/* clang-format on */

enum partition_state life_next(enum partition_state state, enum life_event event)
{
    CHECK(state < PARTITION_STATE_COUNT);
    CHECK(event < LIFE_EVENT_COUNT);

    bool is_legal = (transitions[event].from >> state & 1) != 0;
    return is_legal ? transitions[event].to : PARTITION_STATE_COUNT;
}
