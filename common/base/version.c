#include "common/base/version.h"

const char *node_version = JACKDAW_VERSION;
