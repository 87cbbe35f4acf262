/* fault.h -- why a payload cannot be decoded or encoded, and where. Pure: any thread.
 *
 * The path grows from its end while the error returns, so a valid payload does not pay for it.
 * Except for the last, the functions return false.
 */
#ifndef SCHEMAS_BASE_FAULT_H
#define SCHEMAS_BASE_FAULT_H

#include "schemas/base/format.h"

struct payload_fault {
    int rc;
    bool is_path_cut;
    size_t path_size;
    char path[160];
    char cause[320];
};

/* Replaces any earlier fault. `f` need not be initialized. */
bool payload_fault_set(struct payload_fault *f, int rc, const char *format, ...)
    __attribute__((format(printf, 3, 4), cold));

bool payload_fault_in_field(struct payload_fault *f, struct slice name) __attribute__((cold));
bool payload_fault_in_item(struct payload_fault *f, uint64_t index) __attribute__((cold));
bool payload_fault_in_entry(struct payload_fault *f, struct slice key) __attribute__((cold));

/* Writes "field lines[2].price: cause" in printable ASCII, and returns the error code. */
int payload_fault_explain(const struct payload_fault *f, char why[SCHEMA_WHY_SIZE]);

#endif
