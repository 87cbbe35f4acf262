/* uthash stops growing a table whose keys collide, and lookups then become slow. */
#include <criterion/criterion.h>

#include "common/base/hash_table.h"

#define BUCKETS 4096u
#define KEY_MAX_BYTES 27u

/* The keys differ in twelve adjacent bits. */
static uint32_t longest_chain(size_t size, size_t first_bit)
{
    uint32_t chains[BUCKETS] = {0}, longest = 0;
    for (uint32_t n = 0; n < BUCKETS; n++) {
        uint8_t key[KEY_MAX_BYTES] = {0};
        for (size_t rest = n, bit = first_bit; rest != 0; rest >>= 1, bit++)
            key[bit / 8] |= (uint8_t)((rest & 1) << bit % 8);
        uint32_t length = ++chains[hash_table_hash(key, size) % BUCKETS];
        if (length > longest) longest = length;
    }
    return longest;
}

Test(hash_table, a_counter_anywhere_in_a_key_spreads_over_the_buckets)
{
    static const size_t sizes[] = {2, 4, 8, 16, 20, KEY_MAX_BYTES};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        for (size_t bit = 0; bit + 12 <= 8 * sizes[i]; bit++)
            cr_assert_leq(longest_chain(sizes[i], bit), 12, "%zu bytes, bit %zu", sizes[i], bit);
    }
}
