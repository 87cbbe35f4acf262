/* record_json.h -- prints a record as JSON, with everything that an exact copy needs. */
#ifndef CLI_RECORDS_RECORD_JSON_H
#define CLI_RECORDS_RECORD_JSON_H

#include "cli/records/shown_record.h"

/* Prints one line. A key, value, header name or header value that is not UTF-8
 * is in a member whose name ends in _base64. A decoded key or value is nested in one that ends in
 * _decoded. */
void record_json_print(const struct shown_record *r, FILE *to);

#endif
