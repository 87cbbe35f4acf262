#include "schemas/base/fault.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "common/base/check.h"

#define PART_MAX_BYTES 64

bool payload_fault_set(struct payload_fault *f, int rc, const char *format, ...)
{
    CHECK(rc < 0);

    f->rc = rc;
    f->is_path_cut = false;
    f->path_size = 0;
    va_list args;
    va_start(args, format);
    (void)vsnprintf(f->cause, sizeof f->cause, format, args);
    va_end(args);
    return false;
}

static bool prepend(struct payload_fault *f, const char *before, struct slice name,
                    const char *after)
{
    char part[PART_MAX_BYTES + 8];
    int shown = name.size < PART_MAX_BYTES ? (int)name.size : PART_MAX_BYTES;
    size_t size = (size_t)snprintf(part, sizeof part, "%s%.*s%s", before, shown,
                                   (const char *)slice_or_empty(name).data, after);
    if (size > sizeof f->path - f->path_size) f->is_path_cut = true;
    if (f->is_path_cut) return false;

    memmove(f->path + size, f->path, f->path_size);
    memcpy(f->path, part, size);
    f->path_size += size;
    return false;
}

bool payload_fault_in_field(struct payload_fault *f, struct slice name)
{
    return prepend(f, ".", name, "");
}

bool payload_fault_in_item(struct payload_fault *f, uint64_t index)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%" PRIu64, index);
    return prepend(f, "[", slice_of_text(text), "]");
}

bool payload_fault_in_entry(struct payload_fault *f, struct slice key)
{
    return prepend(f, "[\"", key, "\"]");
}

int payload_fault_explain(const struct payload_fault *f, char why[SCHEMA_WHY_SIZE])
{
    if (f->path_size == 0) {
        (void)snprintf(why, SCHEMA_WHY_SIZE, "%s", f->cause);
    } else {
        int dot = f->path[0] == '.';
        (void)snprintf(why, SCHEMA_WHY_SIZE, "field %s%.*s: %s", f->is_path_cut ? "..." : "",
                       (int)f->path_size - dot, f->path + dot, f->cause);
    }
    for (char *at = why; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') *at = '?';
    }
    return f->rc;
}
