/* health.h -- checks that `why` and `doctor` share. They change nothing in the cluster.
 *
 * Each takes an admin whose attempt has started, and returns a message in the caller's pool. Its
 * `error` is null, or says why the result may be incomplete; the admin has no failure afterwards.
 * Ages are by the clock of this host. web/page/health.js has the same definitions. */
#ifndef CLI_HEALTH_HEALTH_H
#define CLI_HEALTH_HEALTH_H

#include <stdlib.h>

#include "cli/client/queries/metadata.h"

#define LONG_TRANSACTION_MS 60000LL /* The default of transaction.timeout.ms. */
#define GROUP_BEHIND_MS 300000LL    /* The default of max.poll.interval.ms. */
#define GROUP_UNUSED_MS 86400000LL
#define GROUP_WATCH_MS 6000u      /* Consumers commit every 5 s by default. */
#define GROUP_ALERT_RECORDS 10000 /* As in the alert JackdawGroupLag. */
#define DISK_FREE_PERCENT 15 /* As in the alert JackdawDiskNearlyFull. */

/* Returns what must precede a name or a shell word in a command, so that it is no option. */
static inline const char *operand_prefix(const char *word)
{
    return word[strspn(word, "$'")] == '-' ? "-- " : "";
}

/* Returns the `error` of a result, and forgets the admin's failure. */
struct slice health_take_error(struct admin *admin, struct pool *pool);

#endif
