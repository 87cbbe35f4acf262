#include "cli/base/times.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cli/base/text.h"

#define SECOND_MS INT64_C(1000)
#define MINUTE_MS (60 * SECOND_MS)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)

/* Exactly `count` digits. */
static bool parse_digits(const char **at, int count, int64_t *out)
{
    int64_t value = 0;
    for (int i = 0; i < count; i++, (*at)++) {
        if (**at < '0' || **at > '9') return false;
        value = value * 10 + (**at - '0');
    }
    *out = value;
    return true;
}

/* One or two digits: Kafka's tools do not require a leading zero. */
static bool parse_field(const char **at, int64_t *out)
{
    bool has_two = **at != '\0' && (*at)[1] >= '0' && (*at)[1] <= '9';
    return parse_digits(at, has_two ? 2 : 1, out);
}

static bool parse_char(const char **at, const char *any_of)
{
    if (**at == '\0' || strchr(any_of, **at) == NULL) return false;
    (*at)++;
    return true;
}

/* ".5", ",500" or ".500123": to the millisecond. */
static bool parse_fraction(const char **at, int64_t *ms)
{
    int64_t unit = 100;
    *ms = 0;
    if (!parse_char(at, ".,")) return true;
    if (**at < '0' || **at > '9') return false;
    for (; **at >= '0' && **at <= '9'; (*at)++, unit /= 10) *ms += (**at - '0') * unit;
    return true;
}

/* Nothing, "Z", "+01", "+0100" or "+01:00". */
static bool parse_zone(const char **at, int64_t *ms)
{
    int64_t hours = 0, minutes = 0;
    *ms = 0;
    if (**at == '\0' || parse_char(at, "Zz")) return true;
    bool is_west = **at == '-';
    if (!parse_char(at, "+-") || !parse_digits(at, 2, &hours)) return false;
    if (**at != '\0') {
        (void)parse_char(at, ":");
        if (!parse_digits(at, 2, &minutes)) return false;
    }
    *ms = hours * HOUR_MS + minutes * MINUTE_MS;
    if (is_west) *ms = -*ms;
    return hours <= 23 && minutes <= 59;
}

static bool parse_clock(const char **at, int64_t *ms)
{
    int64_t hours, minutes, seconds = 0, fraction = 0, zone;
    if (!parse_field(at, &hours) || !parse_char(at, ":") || !parse_field(at, &minutes))
        return false;
    if (parse_char(at, ":") && (!parse_field(at, &seconds) || !parse_fraction(at, &fraction)))
        return false;
    if (hours > 23 || minutes > 59 || seconds > 59 || !parse_zone(at, &zone)) return false;
    *ms = hours * HOUR_MS + minutes * MINUTE_MS + seconds * SECOND_MS + fraction - zone;
    return true;
}

static bool parse_day(const char **at, int64_t *ms)
{
    int64_t year, month, day;
    bool good = parse_digits(at, 4, &year) && parse_char(at, "-") && parse_field(at, &month) &&
                parse_char(at, "-") && parse_field(at, &day);
    if (!good || month < 1 || month > 12 || day < 1) return false;
    struct tm t = {
        .tm_year = (int)year - 1900, .tm_mon = (int)month - 1, .tm_mday = (int)day, .tm_hour = 0};
    *ms = (int64_t)timegm(&t) * SECOND_MS;
    return t.tm_mday == day; /* timegm() turns 30 February into a day in March. */
}

bool time_of(const char *text, int64_t *ms)
{
    char *copy = copy_text(text);
    const char *at = trim(copy);
    int64_t day = 0, clock = 0;
    /* "+5" looks like a relative time. */
    if (*at != '+' && number_of(at, 0, INT64_MAX, ms)) {
        free(copy);
        return true;
    }
    bool good = parse_day(&at, &day);
    if (good && *at != '\0') good = parse_char(&at, "Tt ") && parse_clock(&at, &clock);
    good = good && *at == '\0';
    free(copy);
    *ms = day + clock;
    return good && *ms >= 0;
}

static char *without_at_sign(char *text)
{
    text = trim(text);
    return trim(text + (*text == '@'));
}

static bool is_number_within(const char *text, int64_t min, int64_t max)
{
    int64_t number;
    char *copy = copy_text(text);
    bool is_within = number_of(without_at_sign(copy), min, max, &number);
    free(copy);
    return is_within;
}

bool time_looks_like_seconds(const char *text)
{
    /* In seconds: 2001 to 2286; in milliseconds: January to April 1970. */
    return is_number_within(text, 1000000000, 9999999999);
}

bool time_looks_like_date(const char *text)
{
    return is_number_within(text, 10000000, 99999999);
}

/* Parses a number and its unit. The units must be in order. */
static bool parse_part(const char **at, const char *units, const int64_t *sizes, int *next,
                       int64_t *ms)
{
    int64_t number = 0, fraction = 0, part;
    bool is_minus = **at == '-';
    (void)parse_char(at, "+-");
    if (**at < '0' || **at > '9') return false;
    for (; **at >= '0' && **at <= '9'; (*at)++) {
        if (__builtin_mul_overflow(number, 10, &number) ||
            __builtin_add_overflow(number, **at - '0', &number))
            return false;
    }
    bool has_fraction = **at == '.' || **at == ',';
    if (!parse_fraction(at, &fraction) || !isalpha((uint8_t) * *at)) return false;
    const char upper = (char)(**at & ~0x20);
    const char *unit = strchr(units + *next, upper);
    if (unit == NULL || (has_fraction && upper != 'S')) return false;
    (*at)++;
    *next = (int)(unit - units) + 1;
    if (__builtin_mul_overflow(number, sizes[unit - units], &part) ||
        __builtin_add_overflow(part, fraction, &part))
        return false;
    return !__builtin_add_overflow(*ms, is_minus ? -part : part, ms);
}

bool duration_of(const char *text, int64_t *ms)
{
    static const int64_t days[] = {DAY_MS}, clock[] = {HOUR_MS, MINUTE_MS, SECOND_MS};
    char *copy = copy_text(text);
    const char *at = trim(copy);
    int next = 0, count = 0;
    bool is_minus = *at == '-';
    (void)parse_char(&at, "+-");
    bool good = parse_char(&at, "Pp");
    *ms = 0;
    if (good && *at != 'T' && *at != 't') {
        good = parse_part(&at, "D", days, &next, ms);
        count++;
    }
    if (good && parse_char(&at, "Tt")) {
        next = 0;
        do {
            good = parse_part(&at, "HMS", clock, &next, ms);
            count++;
        } while (good && *at != '\0');
    }
    good = good && *at == '\0' && count > 0;
    free(copy);
    if (is_minus) *ms = -*ms;
    return good;
}

/* Returns the milliseconds of the unit, or 0. */
static int64_t parse_unit(const char **at)
{
    static const struct {
        const char *names[4];
        int64_t ms;
    } units[] = {
        {{"ms"}, 1},
        {{"s", "sec", "second", "seconds"}, SECOND_MS},
        {{"m", "min", "minute", "minutes"}, MINUTE_MS},
        {{"h", "hour", "hours"}, HOUR_MS},
        {{"d", "day", "days"}, DAY_MS},
        {{"w", "week", "weeks"}, 7 * DAY_MS},
    };
    const char *word = *at;
    while (isalpha((uint8_t) * *at)) (*at)++;
    size_t size = (size_t)(*at - word);
    if (size == 1 && *word == 'M') return 0; /* It may mean months. */

    for (size_t i = 0; i < sizeof units / sizeof units[0]; i++) {
        for (size_t k = 0; k < 4 && units[i].names[k] != NULL; k++) {
            const char *name = units[i].names[k];
            if (strlen(name) == size && strncasecmp(word, name, size) == 0) return units[i].ms;
        }
    }
    return 0;
}

/* Adds a number with its unit to `ms`. */
static bool parse_span_part(const char **at, int64_t *ms)
{
    int64_t number = 0, thousandths = 0, part;
    if (**at < '0' || **at > '9') return false;
    for (; **at >= '0' && **at <= '9'; (*at)++) {
        if (__builtin_mul_overflow(number, 10, &number) ||
            __builtin_add_overflow(number, **at - '0', &number))
            return false;
    }
    /* A comma may separate thousands, and a fourth decimal would be lost. */
    const char *point = *at;
    if (**at == ',' || !parse_fraction(at, &thousandths) || *at - point > 4) return false;
    *at += strspn(*at, " \t");
    int64_t unit = parse_unit(at);
    *at += strspn(*at, " \t");
    return unit != 0 && thousandths * unit % 1000 == 0 &&
           !__builtin_mul_overflow(number, unit, &part) &&
           !__builtin_add_overflow(part, thousandths * unit / 1000, &part) &&
           !__builtin_add_overflow(*ms, part, ms);
}

bool span_of(const char *text, int64_t *ms)
{
    if (duration_of(text, ms)) return *ms >= 0;
    char *copy = copy_text(text);
    const char *at = trim(copy);
    bool good;
    *ms = 0;
    do good = parse_span_part(&at, ms);
    while (good && *at != '\0');
    free(copy);
    return good;
}

bool moment_of(const char *text, int64_t now_ms, int64_t *ms)
{
    char *copy = copy_text(text);
    const char *at = without_at_sign(copy);
    int64_t span = 0;
    bool is_relative = strcasecmp(at, "now") == 0 || (*at == '-' && span_of(at + 1, &span));
    bool good = is_relative || time_of(at, ms);
    free(copy);
    if (is_relative) *ms = span < now_ms ? now_ms - span : 0;
    return good;
}

const char *time_to_text(int64_t ms, char out[TIME_TEXT_SIZE])
{
    time_t seconds = (time_t)(ms / SECOND_MS);
    struct tm parts;
    if (ms < 0 || gmtime_r(&seconds, &parts) == NULL ||
        strftime(out, TIME_TEXT_SIZE, "%FT%TZ", &parts) == 0)
        memcpy(out, "-", sizeof "-");
    return out;
}
