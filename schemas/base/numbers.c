#include "schemas/base/numbers.h"

#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"

/* digits * 10^exponent */
struct decimal {
    uint64_t digits;
    int exponent;
};

static double parse(const char *text, bool is_float, char **end)
{
    return is_float ? strtof(text, end) : strtod(text, end);
}

static double value_of(struct decimal d, bool is_float)
{
    char text[48];
    (void)snprintf(text, sizeof text, "%" PRIu64 "e%d", d.digits, d.exponent);
    return parse(text, is_float, NULL);
}

static struct decimal rounded(double value, int digit_count)
{
    char text[48];
    (void)snprintf(text, sizeof text, "%.*e", digit_count - 1, value);
    struct decimal d = {0};
    const char *at = text;
    for (; *at != 'e'; at++) {
        if (*at >= '0' && *at <= '9') d.digits = d.digits * 10 + (uint64_t)(*at - '0');
    }
    d.exponent = atoi(at + 1) - (digit_count - 1);
    return d;
}

/* If fewer than DBL_DIG digits identify a normal number, rounding to DBL_DIG appends only zeros. */
static struct decimal shortest(double value, bool is_float)
{
    CHECK(value > 0);

    int digit_count = is_float ? FLT_DIG : DBL_DIG;
    if (value < (is_float ? FLT_MIN : DBL_MIN)) digit_count = 2;
    for (;; digit_count++) {
        CHECK(digit_count <= DBL_DECIMAL_DIG);
        struct decimal d = rounded(value, digit_count);
        double found = value_of(d, is_float);
        if (found < value) {
            /* The gap above a power of two is wider than the gap below it. */
            d.digits++;
            found = value_of(d, is_float);
        }
        if (found != value) continue;
        for (; d.digits % 10 == 0; d.digits /= 10) d.exponent++;
        return d;
    }
}

struct slice number_to_text(double value, bool is_float, char buffer[NUMBER_TEXT_SIZE])
{
    if (isnan(value)) return slice_of_text("\"NaN\"");
    if (isinf(value)) return slice_of_text(value > 0 ? "\"Infinity\"" : "\"-Infinity\"");
    if (value == 0) return slice_of_text(signbit(value) ? "-0.0" : "0.0");

    struct decimal d = shortest(value < 0 ? -value : value, is_float);
    char digits[24], *to = buffer;
    int count = snprintf(digits, sizeof digits, "%" PRIu64, d.digits);
    int power = count - 1 + d.exponent;
    bool has_exponent = power < -3 || power > 6;
    int point = has_exponent ? 1 : power + 1; /* The digits before it. */

    if (value < 0) *to++ = '-';
    for (int i = point > 0 ? 0 : point - 1; i < count || i <= point; i++) {
        if (i == point) *to++ = '.';
        *to++ = i >= 0 && i < count ? digits[i] : '0';
    }
    if (has_exponent) to += snprintf(to, sizeof "E-324", "E%d", power % 1000);
    return slice_of(buffer, (size_t)(to - buffer));
}

bool number_from_text(struct slice text, bool is_float, double *out)
{
    if (text.size > 2 && text.data[0] == '"') text = slice_of(text.data + 1, text.size - 2);
    while (text.size > 0 && text.data[0] <= ' ') text = slice_of(text.data + 1, text.size - 1);
    while (text.size > 0 && text.data[text.size - 1] <= ' ') text.size--;
    if (text.size == 0 || text.size > NUMBER_DIGITS_MAX) return false;

    char copy[NUMBER_DIGITS_MAX + 1], *end;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    *out = parse(copy, is_float, &end);
    if (end == copy) return false;

    const char *word = copy + (copy[0] == '-' || copy[0] == '+');
    size_t left = text.size - (size_t)(end - copy);
    if (word[0] > '9')
        return left == 0 && (strcmp(word, "NaN") == 0 || strcmp(word, "Infinity") == 0);
    if (strpbrk(word, "xX") != NULL && strpbrk(word, "pP") == NULL) return false;
    return left == 0 || (left == 1 && strspn(end, "fFdD") == 1);
}

bool number_is_integer(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != '-' && (text.data[i] < '0' || text.data[i] > '9')) return false;
    }
    return true;
}
