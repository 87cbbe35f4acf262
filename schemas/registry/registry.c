#include "schemas/registry/registry.h"

/* PLACEHOLDER */
