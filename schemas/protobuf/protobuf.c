#include "schemas/base/format.h"

/* PLACEHOLDER */
const struct schema_format protobuf_format = {0};
