/* times.h -- parses timestamps and durations, also in the formats of Apache Kafka's tools. It has
 * no state. */
#ifndef CLI_BASE_TIMES_H
#define CLI_BASE_TIMES_H

#include <stdbool.h>
#include <stdint.h>

/* Parses "2026-12-24T09:00:00.000", with or without seconds and fraction, with a blank instead of
 * the T, and with a time zone (Z, +01, +0100, +01:00; default: UTC); "2026-12-24"; or milliseconds
 * since 1970. False: the text has another format, or the date does not exist. */
bool time_of(const char *text, int64_t *ms);

#define TIME_TEXT_SIZE 32

/* Writes and returns "2026-12-24T09:00:00Z", or "-" for a negative or impossible time. */
const char *time_to_text(int64_t ms, char out[TIME_TEXT_SIZE]);

/* Returns whether the number is probably in seconds, not in milliseconds. */
bool time_looks_like_seconds(const char *text);

/* Returns whether the number has eight digits: probably a date, not a time on 1 January 1970. */
bool time_looks_like_date(const char *text);

/* Parses an ISO 8601 duration as Java does: "P1DT2H30M", "PT0.5S". False: it is invalid. */
bool duration_of(const char *text, int64_t *ms);

/* Parses a length of time with units: "7d", "1h30m", "1.5 hours". The units are ms, s, m, h, d and
 * w, or their names, in any letter case but for "M". An ISO 8601 duration is accepted, too. False:
 * the text is invalid, negative or without a unit. */
bool span_of(const char *text, int64_t *ms);

/* Parses a time as time_of() does, "now", or a span before `now_ms`, such as "-15m". An @ may
 * precede it, as in the offsets of `consume`. */
bool moment_of(const char *text, int64_t now_ms, int64_t *ms);

#endif
