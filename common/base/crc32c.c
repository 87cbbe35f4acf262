#include "common/base/crc32c.h"

#include <isa-l/crc.h>

#include "common/base/check.h"

/* The library takes the size as an int. */
#define PIECE_SIZE_MAX ((size_t)1 << 30)
#define POLYNOMIAL 0x82f63b78u /* Reflected. */

uint32_t crc32c_more(uint32_t crc, const void *bytes, size_t size)
{
    if (size == 0) return crc;
    CHECK(bytes != NULL);

    /* ISA-L computes the remainder without the inversions before and after. It does not write
     * through the pointer, although its type is not const. */
    uintptr_t at = (uintptr_t)bytes;
    uint32_t remainder = ~crc;
    for (; size > PIECE_SIZE_MAX; size -= PIECE_SIZE_MAX, at += PIECE_SIZE_MAX)
        remainder = crc32_iscsi((unsigned char *)at, (int)PIECE_SIZE_MAX, remainder);
    return ~crc32_iscsi((unsigned char *)at, (int)size, remainder);
}

uint32_t crc32c(const void *bytes, size_t size)
{
    if (size == 0 || size > PIECE_SIZE_MAX) return crc32c_more(0, bytes, size);

    return ~crc32_iscsi((unsigned char *)(uintptr_t)bytes, (int)size, UINT32_MAX);
}

bool crc32c_tail_can_explain(uint32_t actual, uint32_t expected, size_t count)
{
    if (count >= sizeof actual) return true;

    /* A CRC is linear: run backwards, the difference of the checksums becomes that of the bytes. */
    uint32_t difference = actual ^ expected;
    for (size_t bit = 0; bit < 8 * count; bit++)
        difference = difference >> 31 != 0 ? (difference ^ POLYNOMIAL) << 1 | 1 : difference << 1;
    return difference >> (8 * count) == 0;
}
