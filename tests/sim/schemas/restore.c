/* Restores _schemas from the bucket in a new cluster. */
#include "proto/msg/node/call_registry.h"
#include "tests/sim/command/command.h"
#include "tests/sim/run.h"
#include "tests/sim/run_conditions.h"
#include "tests/sim/schemas/schema_run.h"

#define RESTORE_MAX_MS 60000u
#define RESTORE_ATTEMPTS_MAX 10
#define RESTORE_RETRY_MS 3000 /* Only the next backup may have the topic. */

static bool is_uploaded(struct run *r)
{
    const struct meta_topic *t =
        meta_topic_by_name(&r->oracles.committed_image, slice_of_text(SCHEMAS_TOPIC));
    const struct meta_tier *tier = t->partitions[0].tier;
    (void)snprintf(r->waits_for, sizeof r->waits_for, "the bucket lacks records");
    return tier != NULL && tier->end == schema_run_history(r->schemas)->end;
}

static bool has_progress(struct run *r)
{
    const char *left = schema_run_lacks_progress(r);
    if (left != NULL) (void)snprintf(r->waits_for, sizeof r->waits_for, "%s", left);
    return left == NULL;
}

/* It has one broker and one controller, and only the oracles of the registry. */
static struct run *open_new_cluster(struct run *old)
{
    struct cluster_options o = old->cluster.options;
    (void)snprintf(o.prefix, sizeof o.prefix, "n.");
    o.salt += 700000;
    o.broker_count = o.controller_count = 1;
    o.first_broker_count = 0;
    struct run *r = run_open_beside(old, &o);
    r->cluster.is_past_guarantees = true;
    cluster_start_all(&r->cluster);
    return r;
}

static bool restore_topic(const struct run *old, struct run *r)
{
    struct command_result result = {0};
    for (uint32_t i = 0; i < RESTORE_ATTEMPTS_MAX; i++) {
        if (!sim_run_for_ms(r->cluster.sim, RESTORE_RETRY_MS)) return false;
        result =
            command_run(&r->cluster,
                        "restore --config broker.properties --cluster %s --topic " SCHEMAS_TOPIC
                        " --without offsets --replication-factor 1",
                        old->oracles.committed_image.cluster_id);
        if (result.status == 0) return true;
    }
    sim_violation(r->cluster.sim, "[command] `jackdaw restore` keeps failing: %s", result.err);
    return false;
}

bool schema_run_restore(struct run *r)
{
    const struct cluster_options *o = &r->cluster.options;
    if (r->schemas == NULL || !o->tier.is_on || o->mirror.is_on || o->mistake_count > 0)
        return true;
    if (!run_until(r, is_uploaded, RESTORE_MAX_MS, "[settled] the upload of " SCHEMAS_TOPIC))
        return false;

    struct run *restored = open_new_cluster(r);
    if (!restore_topic(r, restored)) return false;

    schema_run_open_restored(restored, schema_run_history(r->schemas));
    if (!run_until(restored, has_progress, RESTORE_MAX_MS, "[liveness] the restored registry"))
        return false;

    schema_run_history(r->schemas)->counts->restored++;
    return true;
}
