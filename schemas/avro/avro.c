#include "schemas/base/format.h"

/* PLACEHOLDER */
const struct schema_format avro_format = {0};
