/* refusal.h -- the result of one part of a request: a Kafka error code and a message. */
#ifndef CONTROLLER_DECIDE_REFUSAL_H
#define CONTROLLER_DECIDE_REFUSAL_H

#include "controller/decide/decision.h"

struct refusal {
    int16_t error;     /* 0: granted. */
    struct slice text; /* Absent if granted, unless there is a note for the user. */
};

#define REFUSE(d, code, ...) ((struct refusal){(code), decision_text((d), __VA_ARGS__)})
#define GRANTED ((struct refusal){0})

#endif
