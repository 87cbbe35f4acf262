#include "broker/tier/lag.h"

#include <string.h>

#include "common/base/check.h"

static void remove_mark(struct upload_lag *lag, uint32_t index)
{
    CHECK(index < lag->count);
    lag->count--;
    memmove(&lag->marks[index], &lag->marks[index + 1], (lag->count - index) * sizeof *lag->marks);
}

/* Joins the two neighbours that together cover the shortest time, so the marks spread evenly. */
static void join_marks(struct upload_lag *lag, uint64_t now_ms)
{
    uint32_t best = 0;
    uint64_t best_ms = UINT64_MAX;
    for (uint32_t i = 0; i + 1 < lag->count; i++) {
        uint64_t until_ms = i + 2 < lag->count ? lag->marks[i + 2].since_ms : now_ms;
        if (until_ms - lag->marks[i].since_ms >= best_ms) continue;
        best = i;
        best_ms = until_ms - lag->marks[i].since_ms;
    }
    lag->marks[best].end = lag->marks[best + 1].end;
    remove_mark(lag, best + 1);
}

void upload_lag_update(struct upload_lag *lag, int64_t uploaded, int64_t stable, uint64_t now_ms)
{
    uint64_t since_ms = lag->changed_ms != 0 ? lag->changed_ms : now_ms;
    lag->changed_ms = 0;
    while (lag->count > 0 && lag->marks[0].end <= uploaded) remove_mark(lag, 0);
    if (stable <= (lag->count > 0 ? lag->marks[lag->count - 1].end : uploaded)) return;

    if (lag->count == UPLOAD_LAG_MARKS) join_marks(lag, since_ms);
    lag->marks[lag->count].end = stable;
    lag->marks[lag->count++].since_ms = since_ms;
}
