/* pairs.h -- the keys and values of a small properties file that the command writes. */
#ifndef CLI_BASE_PAIRS_H
#define CLI_BASE_PAIRS_H

#include "cli/base/text.h"

/* Zeroed memory has no keys. */
struct pairs {
    struct strings keys;
    struct strings values;
};

const char *pairs_get(const struct pairs *p, const char *key); /* NULL: it is not set. */
void pairs_set(struct pairs *p, const char *key, const char *value);
void pairs_setf(struct pairs *p, const char *key, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void pairs_remove(struct pairs *p, const char *key);
void pairs_close(struct pairs *p);

enum pairs_file {
    PAIRS_SHARED,
    PAIRS_PRIVATE,
    PAIRS_DURABLE, /* Private, and on the disk before it replaces the old file. */
};

/* Writes PATH.new and renames it when it is complete, so two writers need a lock. After -ERR_IO,
 * errno has the cause. */
int pairs_write(const struct pairs *p, const char *path, enum pairs_file kind, const char *comment);

#endif
