/* fault.h -- why a payload cannot be decoded or encoded, and where. Pure: any thread.
 *
 * The path grows from its end while the error returns, so a valid payload does not pay for it.
 * Except for the last, the functions return false.
 */
#ifndef SCHEMAS_AVRO_FAULT_H
#define SCHEMAS_AVRO_FAULT_H

#include "schemas/base/format.h"

struct avro_fault {
    int rc;
    bool is_path_cut;
    size_t path_size;
    char path[160];
    char cause[320];
};

/* Replaces any earlier fault. `f` need not be initialized. */
bool avro_fault_set(struct avro_fault *f, int rc, const char *format, ...)
    __attribute__((format(printf, 3, 4), cold));

bool avro_fault_in_field(struct avro_fault *f, struct slice name) __attribute__((cold));
bool avro_fault_in_item(struct avro_fault *f, uint64_t index) __attribute__((cold));
bool avro_fault_in_entry(struct avro_fault *f, struct slice key) __attribute__((cold));

/* Writes "field lines[2].price: cause" in printable ASCII, and returns the error code. */
int avro_fault_explain(const struct avro_fault *f, char why[SCHEMA_WHY_SIZE]);

#endif
