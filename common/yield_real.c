#include "common/yield_real.h"

#include <sched.h>

#include "common/loop.h"

static _Thread_local uint64_t step_end_us;

void yield_real_on_wake(uint64_t now_us)
{
    if (step_end_us < now_us + YIELD_STEP_US) step_end_us = now_us + YIELD_STEP_US;
}

void yield_real(void)
{
    uint64_t began_us = loop_clock_us();
    if (began_us < step_end_us) return;

    (void)sched_yield();
    uint64_t now_us = loop_clock_us(), away_us = now_us - began_us;
    step_end_us = now_us + (away_us > YIELD_STEP_US ? away_us : YIELD_STEP_US);
}
