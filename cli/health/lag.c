#include "cli/health/lag.h"

#include <stdlib.h>

int64_t lag_of(const struct lag_entry *row)
{
    int64_t from = row->committed >= 0 ? row->committed : row->log->start;
    return from >= 0 && row->log->end > from ? row->log->end - from : 0;
}

int64_t lag_add(int64_t a, int64_t b)
{
    return a > INT64_MAX - b ? INT64_MAX : a + b;
}

void lag_close(struct lag *l)
{
    for (size_t i = 0; i < l->group_count; i++) {
        free(l->groups[i].id);
        free(l->groups[i].state);
        json_decref(l->groups[i].shares);
        json_decref(l->groups[i].why_not_ready);
        json_decref(l->groups[i].topics);
        json_decref(l->groups[i].committed);
    }
    free(l->groups);
    free(l->logs);
    free(l->rows);
    json_decref(l->first_logs);
    view_close(&l->view);
    *l = (struct lag){0};
}
