/* yield.h -- points in long computations at which a thread may let others have its CPU.
 *
 * A low priority limits the share of a thread, but not how long it keeps a CPU once it has one.
 * Linux often takes it away only at a timer tick, after up to 4 ms, and requests wait that long. So
 * code that handles much data calls yield_point() between steps of about 0.1 ms. This has no effect
 * on any result, so cores may call it. It does nothing unless the thread has selected a function
 * (yield_real.h).
 */
#ifndef COMMON_YIELD_H
#define COMMON_YIELD_H

#include <stdbool.h>

void yield_point(void);

/* Returns whether the calling thread may yield. If not, it need not divide its work. */
bool yield_is_selected(void);

/* For the calling thread. NULL: none. */
void yield_select(void (*fn)(void));

#endif
