/* library.h -- the wrapper for libprotobuf. Any thread, after protobuf_library_once().
 *
 * The library's recursion has no limit for an Any in an Any, and it relies on the fields of the
 * well-known types. The caller checks both. It never logs.
 */
#ifndef SCHEMAS_PROTOBUF_LIBRARY_H
#define SCHEMAS_PROTOBUF_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

struct library_bytes {
    const void *data;
    size_t size;
};

struct library_output {
    void *context;
    bool (*write)(void *context, const void *data, size_t size); /* False if it is full. */
};

struct library_conversion {
    bool is_to_json;
    struct library_bytes type_url;
    struct library_bytes input;
    struct library_output output;
    void *context;
    /* Returns a google.protobuf.Type or Enum, which is valid until the next call; or NULL. */
    struct library_bytes (*describe)(void *context, struct library_bytes url, bool is_enum);
};

/* Converts between the binary format and JSON. Returns false with the library's message. */
bool protobuf_library_convert(const struct library_conversion *c, char *why, size_t why_size);

/* Writes the FileDescriptorProto of a file of google/protobuf/. Returns false after the last. */
bool protobuf_library_file(size_t index, struct library_output output);

void protobuf_library_to_base64(struct library_bytes input, struct library_output output);
bool protobuf_library_from_base64(struct library_bytes input, struct library_output output);

/* The first call sets the library up and calls `make`. Each returns that result. */
const void *protobuf_library_once(const void *(*make)(void));

#ifdef __cplusplus
}
#endif

#endif
