/* yield_real.h -- decides when a thread that keeps working yields its CPU (yield.h).
 *
 *   (1) A thread yields at most once per YIELD_STEP_US.
 *   (2) After a yield, it works for as long as the others have run before it yields again. So
 *       yielding costs a thread at most half of its time.
 *
 * Private to the real implementation of env.h (world.h).
 */
#ifndef COMMON_YIELD_REAL_H
#define COMMON_YIELD_REAL_H

#include <stdint.h>

#define YIELD_STEP_US 100

/* The calling thread has slept until now_us, so its next step begins. */
void yield_real_on_wake(uint64_t now_us);

/* Yields if the step of the calling thread has ended. */
void yield_real(void);

#endif
