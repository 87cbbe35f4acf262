/* pages.h -- returns the pages of a heap block to the kernel.
 *
 * free() does that only for very large blocks (common/world/world.c). The others stay resident in
 * the heap of their thread, so each thread would keep the memory of its largest burst.
 */
#ifndef COMMON_BASE_PAGES_H
#define COMMON_BASE_PAGES_H

#include <stddef.h>

/* For bytes that are about to be freed: their contents are lost. Only whole pages are returned. */
void pages_return(void *memory, size_t size);

#endif
