#include "proto/meta/known_loss.h"

#include <string.h>

#include "common/base/check.h"

static const struct {
    const char *name;
    const char *text;
} CAUSES[] = {{"unknown", "the cause is not known to this release"},
#define X(NAME, value, name, text) [value] = {name, text},
              LOSS_CAUSES(X)
#undef X
};

static size_t index_of(int32_t cause)
{
    return cause > 0 && (size_t)cause < sizeof CAUSES / sizeof CAUSES[0] ? (size_t)cause : 0;
}

const char *loss_cause_name(int32_t cause)
{
    return CAUSES[index_of(cause)].name;
}

const char *loss_cause_text(int32_t cause)
{
    return CAUSES[index_of(cause)].text;
}

bool known_loss_is_valid(const struct known_loss *loss)
{
    bool has_range = loss->end_offset == LOSS_END_UNKNOWN || loss->end_offset > loss->from_offset;
    return loss->from_offset >= 0 && has_range && loss->partition_epoch >= 0 && loss->cause > 0;
}

enum loss_state known_losses_state(const struct known_losses *losses)
{
    enum loss_state state = LOSS_STATE_NONE;
    for (uint32_t i = 0; losses != NULL && i < losses->count; i++) {
        if (losses->items[i].is_accepted) continue;
        if (losses->items[i].is_certain) return LOSS_STATE_CERTAIN;
        state = LOSS_STATE_POSSIBLE;
    }
    return state;
}

void known_losses_accept(struct known_losses *losses, int32_t partition_epoch)
{
    for (uint32_t i = 0; i < losses->count; i++)
        losses->items[i].is_accepted |= losses->items[i].partition_epoch <= partition_epoch;
}

/* `later` keeps its partition epoch, so that an acceptance of only `earlier` does not cover it. */
static void merge(const struct known_loss *earlier, struct known_loss *later)
{
    if (earlier->from_offset < later->from_offset) later->from_offset = earlier->from_offset;
    bool ends_later =
        earlier->end_offset == LOSS_END_UNKNOWN || earlier->end_offset > later->end_offset;
    if (ends_later && later->end_offset != LOSS_END_UNKNOWN)
        later->end_offset = earlier->end_offset;
    if (earlier->is_certain && !later->is_certain) later->cause = earlier->cause;
    later->is_certain |= earlier->is_certain;
    /* The range may now include intact records, which that of a hole never does. */
    if (later->cause == LOSS_HOLE) later->cause = LOSS_MISSING;
}

static void make_room(struct known_losses *losses)
{
    struct known_loss *items = losses->items;
    uint32_t at = 0;
    while (at < losses->count && !items[at].is_accepted) at++;
    if (at == losses->count) {
        merge(&items[0], &items[1]);
        at = 0;
    }
    memmove(items + at, items + at + 1, (--losses->count - at) * sizeof *items);
}

void known_losses_add(struct known_losses *losses, struct known_loss loss)
{
    CHECK(known_loss_is_valid(&loss));
    CHECK(losses->count <= KNOWN_LOSSES_MAX);

    if (losses->count == KNOWN_LOSSES_MAX) make_room(losses);
    losses->items[losses->count++] = loss;
}
