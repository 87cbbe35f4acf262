#include "common/canary.h"

enum canary canary_active = CANARY_NONE;
