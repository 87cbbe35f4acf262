/* profile.h -- reads a profile in the files of AWS, ~/.aws/credentials and ~/.aws/config. Pure. */
#ifndef COMMON_STORE_PROFILE_H
#define COMMON_STORE_PROFILE_H

#include "common/base/bytes.h"

/* Returns the last value of `key` in the sections [NAME] and [profile NAME]; absent if there is
 * none. It points into `file`. The letter case of keys does not matter. */
struct slice profile_value(struct slice file, const char *name, const char *key);

#endif
