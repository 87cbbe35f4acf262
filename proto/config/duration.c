#include "proto/config/duration.h"

#define PREFIX "by_duration:"
#define FRACTION_DIGITS_MAX 9

static const struct {
    char letter;
    int64_t ms;
} UNITS[] = {{'D', 86400000}, {'H', 3600000}, {'M', 60000}, {'S', 1000}};

#define UNIT_COUNT (sizeof UNITS / sizeof UNITS[0])

/* Letters may be in lower case. */
static bool take(struct slice *rest, char c)
{
    int other = c >= 'A' && c <= 'Z' ? c + 'a' - 'A' : c;
    if (rest->size == 0 || (rest->data[0] != c && rest->data[0] != other)) return false;

    *rest = slice_of(rest->data + 1, rest->size - 1);
    return true;
}

/* Returns -1 if no digit follows. */
static int take_digit(struct slice *rest)
{
    if (rest->size == 0 || rest->data[0] < '0' || rest->data[0] > '9') return -1;

    int digit = rest->data[0] - '0';
    *rest = slice_of(rest->data + 1, rest->size - 1);
    return digit;
}

static int take_sign(struct slice *rest)
{
    return !take(rest, '+') && take(rest, '-') ? -1 : 1;
}

/* Takes a number with this unit, if one follows and fits. */
static bool take_part(struct slice *rest, size_t unit, int64_t *sum_ms)
{
    struct slice at = *rest;
    int sign = take_sign(&at), digit = take_digit(&at);
    if (digit < 0) return false;

    int64_t ms = 0;
    for (; digit >= 0; digit = take_digit(&at)) {
        if (ms > INT64_MAX / 100) return false;
        ms = 10 * ms + digit * UNITS[unit].ms;
    }
    if (UNITS[unit].letter == 'S' && (take(&at, '.') || take(&at, ','))) {
        for (int i = 0, scale = 100; i < FRACTION_DIGITS_MAX && (digit = take_digit(&at)) >= 0;
             i++, scale /= 10)
            ms += digit * scale;
    }
    if (!take(&at, UNITS[unit].letter)) return false;

    *sum_ms += sign * ms;
    *rest = at;
    return true;
}

bool reset_duration_parse(struct slice text, int64_t *out_ms)
{
    size_t prefix_size = sizeof PREFIX - 1;
    if (text.size < prefix_size || memcmp(text.data, PREFIX, prefix_size) != 0) return false;

    struct slice rest = slice_of(text.data + prefix_size, text.size - prefix_size);
    int sign = take_sign(&rest);
    if (!take(&rest, 'P')) return false;

    int64_t sum_ms = 0;
    bool has_part = take_part(&rest, 0, &sum_ms);
    if (take(&rest, 'T')) {
        has_part = false;
        for (size_t unit = 1; unit < UNIT_COUNT; unit++)
            has_part |= take_part(&rest, unit, &sum_ms);
    }
    *out_ms = sign * sum_ms;
    return has_part && rest.size == 0 && *out_ms >= 0;
}
