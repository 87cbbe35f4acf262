#include "common/base/pages.h"

#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

void pages_return(void *memory, size_t size)
{
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    size_t skip = (0 - (uintptr_t)memory) % page_bytes;
    if (size < skip + page_bytes) return;

    (void)madvise((uint8_t *)memory + skip, (size - skip) / page_bytes * page_bytes, MADV_DONTNEED);
}
