#include "security/options.h"

#include <string.h>

const struct listener_security *security_of_listener(const struct security_options *o,
                                                     const char *name)
{
    for (uint32_t i = 0; o != NULL && i < o->listener_count; i++) {
        if (strcmp(o->listeners[i].name, name) == 0) return &o->listeners[i];
    }
    return NULL;
}
