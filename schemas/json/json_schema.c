#include "schemas/base/format.h"

/* PLACEHOLDER */
const struct schema_format json_schema_format = {0};
