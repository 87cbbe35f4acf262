/* remove.h -- `jackdaw brokers remove`: empties brokers, and unregisters them once they are down.
 * Each step continues what an interrupted run has begun. */
#ifndef CLI_CLUSTER_REMOVE_H
#define CLI_CLUSTER_REMOVE_H

#include "cli/client/admin.h"

#define EXIT_STILL_UP 3 /* All are empty, but one of them is running. */

struct remove_options {
    bool is_dry_run; /* Only print the plan. */
    bool wait; /* Until the brokers are down. */
    bool if_exists;
    bool force;          /* Also a broker that cannot be asked, and may have a last copy. */
    int64_t bytes_per_s; /* 0: no throttle. */
    int64_t timeout_ms;  /* Of each step. */
    /* Called with `dir` for each unregistered broker: cluster_forget_broker(). */
    int (*forget)(const char *dir, const char *bootstrap, int32_t id);
    const char *dir;
    /* Stops an empty broker, and returns an exit status. NULL: the user is asked to. */
    int (*stop)(const void *context, int32_t id);
    const void *context;
};

/* `ids` has each broker once. Returns an exit status. */
int remove_brokers(const struct remove_options *o, struct admin *admin, struct i32_array ids);

#endif
