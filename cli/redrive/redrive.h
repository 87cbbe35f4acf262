/* redrive.h -- sends the dead letters of a share group back to their partitions. */
#ifndef CLI_REDRIVE_REDRIVE_H
#define CLI_REDRIVE_REDRIVE_H

#include <stdbool.h>
#include <stdint.h>

struct redrive_options {
    const char *from; /* NULL: the group's dead-letter topic. */
    bool is_dry_run;
    bool skips_failed;
};

/* Returns the exit status. It gives up after `timeout_ms` without progress. */
int redrive_run(const struct redrive_options *o, const char *bootstrap, uint32_t timeout_ms,
                const char *group, bool is_json);

#endif
