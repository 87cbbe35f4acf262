/* Large buffers are reused, within the limits of buf_cache.h. */
#include "common/base/buf_cache.h"

#include <criterion/criterion.h>
#include <malloc.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/buf.h"

#define LARGE (1024u * 1024)

static struct buf_cache cache;

static void set_up(void)
{
    buf_cache_select(&cache);
}

static void tear_down(void)
{
    buf_cache_select(NULL);
    buf_cache_close(&cache);
}

TestSuite(buf_cache, .init = set_up, .fini = tear_down);

Test(buf_cache, a_buffer_is_reused_for_a_similar_size_only)
{
    buf_unref(buf_new(100));
    cr_assert_eq(cache.count, 0);
    buf_unref(buf_new(LARGE));
    struct buf *small = buf_new(LARGE / 3), *large = buf_new(2 * LARGE);
    cr_assert_eq(cache.count, 1);
    struct buf *similar = buf_new(LARGE + 1000);
    cr_assert_eq(cache.count, 0);
    cr_assert_eq(similar->capacity, LARGE + 1000);
    memset(similar->data, 7, similar->capacity);
    similar = buf_grow(similar, 3 * LARGE);
    cr_assert_eq(similar->data[LARGE + 999], 7);
    buf_unref(small);
    buf_unref(large);
    buf_unref(similar);
    cr_assert_eq(cache.count, 3);
}

Test(buf_cache, its_bytes_and_its_count_are_limited)
{
    struct buf *all[2 * BUF_CACHE_COUNT];
    for (uint32_t size = BUF_CACHE_SMALLEST_BYTES; size <= LARGE; size *= 16) {
        for (uint32_t i = 0; i < 2 * BUF_CACHE_COUNT; i++) all[i] = buf_new(size);
        for (uint32_t i = 0; i < 2 * BUF_CACHE_COUNT; i++) buf_unref(all[i]);
        cr_assert_gt(cache.count, BUF_CACHE_COUNT / 4);
        cr_assert_leq(cache.count, BUF_CACHE_COUNT);
        cr_assert_leq(cache.bytes, BUF_CACHE_BYTES);
    }
}

Test(buf_cache, only_buffers_in_use_outlast_two_periods)
{
    struct buf *used = buf_new(LARGE);
    buf_unref(buf_new(4 * LARGE));
    buf_unref(used);
    uint64_t due_ms = buf_cache_expire(&cache, 1);
    cr_assert_eq(due_ms, 1 + BUF_CACHE_MS);
    buf_unref(buf_new(LARGE));
    while (due_ms < 2 * BUF_CACHE_MS) due_ms = buf_cache_expire(&cache, due_ms);
    cr_assert_eq(cache.count, 1);
    cr_assert_lt(cache.bytes, 2 * LARGE);
    cr_assert_eq(buf_cache_expire(&cache, due_ms), UINT64_MAX);
    cr_assert_eq(cache.bytes, 0);
}

static void expect_short_steps(void)
{
    uint64_t due_ms = buf_cache_expire(&cache, 1);
    while (due_ms != UINT64_MAX) {
        size_t before = cache.bytes;
        cr_assert_lt(due_ms, BUF_CACHE_MS + 100);
        due_ms = buf_cache_expire(&cache, due_ms);
        cr_assert_leq(before - cache.bytes, 3 * LARGE);
    }
    cr_expect_eq(cache.bytes, 0);
}

Test(buf_cache, a_full_cache_expires_in_short_steps)
{
    struct buf *all[16];
    for (uint32_t i = 0; i < 16; i++) all[i] = buf_new(LARGE);
    for (uint32_t i = 0; i < 16; i++) buf_unref(all[i]);
    expect_short_steps();
}

Test(buf_cache, a_huge_buffer_expires_in_short_steps)
{
    buf_unref(buf_new(BUF_CACHE_BYTES / 2 - LARGE));
    cr_assert_eq(cache.count, 1);
    expect_short_steps();
}

static size_t resident_bytes(uintptr_t at, size_t size)
{
    size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE), bytes = 0;
    for (uintptr_t page = at - at % page_bytes; page < at + size; page += page_bytes) {
        unsigned char flags = 0;
        void *address;
        memcpy(&address, &page, sizeof address);
        if (mincore(address, 1, &flags) == 0 && (flags & 1) != 0) bytes += page_bytes;
    }
    return bytes;
}

#ifdef __SANITIZE_ADDRESS__
#define EXPIRED_MAX LARGE /* A larger one shrinks first, and this realloc() keeps the old block. */
#else
#define EXPIRED_MAX (3 * LARGE)
#endif

Test(buf_cache, an_expired_buffer_is_not_resident)
{
    (void)mallopt(M_MMAP_THRESHOLD, 4 * LARGE); /* As in a daemon. */
    (void)mallopt(M_TRIM_THRESHOLD, 8 * LARGE);
    (void)mallopt(M_PERTURB, 0);
    for (uint32_t size = LARGE; size <= EXPIRED_MAX; size += 2 * LARGE) {
        struct buf *b = buf_new(size);
        uintptr_t at = (uintptr_t)b->data;
        memset(b->data, 7, size);
        buf_unref(b);
        cr_assert_geq(resident_bytes(at, size), size);
        expect_short_steps();
        cr_expect_lt(resident_bytes(at, size), size / 4);
        cache.expiry_ms = 0;
    }
}
