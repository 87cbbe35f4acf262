/* numbers.h -- converts floating-point numbers to and from text, as Java does. Pure: any thread. */
#ifndef SCHEMAS_BASE_NUMBERS_H
#define SCHEMAS_BASE_NUMBERS_H

#include "common/base/bytes.h"

#define NUMBER_TEXT_SIZE 32
#define NUMBER_DIGITS_MAX 1000 /* Jackson's limit. */

/* Returns JSON with the fewest digits that identify the value, like Java 19 and later: 0.5, 1.0E7.
 * "NaN", "Infinity" and "-Infinity" have quotes. The result may point into `buffer`. */
struct slice number_to_text(double value, bool is_float, char buffer[NUMBER_TEXT_SIZE]);

/* Accepts what Double.parseDouble() does, and the results of number_to_text(). */
bool number_from_text(struct slice text, bool is_float, double *out);

/* Whether a number of JSON has neither a fraction nor an exponent. */
bool number_is_integer(struct slice text);

#endif
