/* text.h -- converts numbers, ids and strings to and from text, in Kafka's formats. */
#ifndef COMMON_TEXT_TEXT_H
#define COMMON_TEXT_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/bytes.h"

#define UUID_TEXT_SIZE 23 /* 22 characters of base64url without padding, and a terminating zero. \
                           */

/* The format of Kafka's Uuid.toString(). */
void uuid_to_text(struct uuid id, char out[UUID_TEXT_SIZE]);

/* Reads 22 characters and ignores the rest. Returns false if they are not base64url. */
bool uuid_from_text(const char *text, struct uuid *out);

/* Parses the whole slice as a decimal integer with an optional minus sign. Returns false if it is
 * not one. */
bool text_to_i64(struct slice text, int64_t *out);

bool text_ends_with(const char *text, const char *ending);

/* Removes the next entry from a comma-separated list. Returns false if the list is empty. */
bool text_next_entry(struct slice *list, struct slice *entry);

/* Decodes the next UTF-8 character; there must be at least one byte. Invalid bytes are decoded as
 * U+FFFD, as in Java. */
uint32_t text_next_character(const uint8_t **at, const uint8_t *end);

/* Returns the length of the text as Java counts it: in UTF-16 code units. */
size_t text_utf16_units(struct slice text);

#endif
