#include "common/yield.h"

#include <stddef.h>

static _Thread_local void (*selected)(void);

void yield_select(void (*fn)(void))
{
    selected = fn;
}

bool yield_is_selected(void)
{
    return selected != NULL;
}

void yield_point(void)
{
    if (selected != NULL) selected();
}
