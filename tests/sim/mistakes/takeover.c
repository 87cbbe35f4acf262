/* The operator of a cluster that does not own its bucket. The brokers' memory only tells whether
 * the command is needed. */
#include <string.h>

#include "broker/shard.h"
#include "broker/state/state.h"
#include "broker/tier/bucket.h"
#include "proto/config/key_names.h"
#include "proto/config/topic_configs.h"
#include "tests/sim/command/command.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/mistakes/bucket.h"

#define PATIENCE_US 4000000 /* A broker may find a generation before its metadata have it. */
#define PAUSE_US 1000000
#define KILL_MAX_MS 1500

static uint32_t count_role(const struct cluster *c, enum bucket_role role)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct shard *s = c->brokers[i].broker.shards[0];
        count += s != NULL && !s->is_halted && tier_bucket_role(&s->host) == role;
    }
    return count;
}

static bool is_owner(void *cluster)
{
    return count_role(cluster, BUCKET_OWNER) > 0;
}

bool bucket_is_unowned(const struct cluster *c)
{
    return c->options.tier.is_on && count_role(c, BUCKET_OWNER) == 0 &&
           count_role(c, BUCKET_COPY) + count_role(c, BUCKET_BEHIND) > 0;
}

bool bucket_has_owner(const struct meta_image *image)
{
    return cluster_config_number(image, REMOTE_TAKEOVER) < (int64_t)image->generation.number;
}

static void plan_takeover(struct run *r)
{
    struct cluster *c = &r->cluster;
    uint64_t began_us = sim_now_us(c->sim);
    struct command_result result = command_run(c, "takeover --dry-run --json --timeout 8");
    const json_t *plan = command_json(result), *rows = json_object_get(plan, "partitions");
    const char *role = json_string_value(json_object_get(plan, "role"));
    if (result.status != 0 || role == NULL || strcmp(role, "owner") == 0) return;
    if (json_integer_value(json_object_get(plan, "leaderless_count")) > 0) return;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *name = json_string_value(json_object_get(row, "topic"));
        int32_t number = (int32_t)json_integer_value(json_object_get(row, "partition"));
        const struct meta_topic *t =
            meta_topic_by_name(&r->oracles.committed_image, slice_of_text(name));
        if (t != NULL && ledger_follows(name))
            ledger_takeover_names(ledger_log(c, t->id, name, number), began_us);
    }
    ledger_takeover_planned(c, began_us);
}

static bool run_takeover(struct mistake *m, bool keeps_bucket)
{
    struct cluster *c = &m->run->cluster;
    struct takeover *t = &mistake_remedies(m)->takeover;
    ledger_asked_takeover(c, keeps_bucket);
    if (prng_chance(&m->prng, 1, 4)) command_kill_next(prng_range(&m->prng, 1, KILL_MAX_MS));
    struct command_result r =
        command_run_checked(c, is_owner, c, "takeover --keep %s%s --yes --timeout %d",
                            keeps_bucket ? "bucket" : "cluster",
                            t->accepts_loss ? " --accept-loss" : "", t->waits_longer ? 30 : 8);
    t->waits_longer |= r.status == 1 && strstr(r.err, "a longer --timeout") != NULL;
    t->accepts_loss |= r.status == 1 && strstr(r.err, "pass --accept-loss") != NULL;
    m->counts->killed_takeover += r.status == COMMAND_KILLED;
    m->counts->takeover += r.status == 0;
    m->counts->bucket_kept += r.status == 0 && keeps_bucket;
    /* An earlier takeover has taken effect meanwhile, or `doctor` has the remedy. */
    return r.status == 0 || (r.status == 1 && (strstr(r.err, "that cannot be changed") != NULL ||
                                               strstr(r.err, "records cannot be read") != NULL));
}

static bool shares_bucket_with_copy(const struct run *r)
{
    const struct cluster *c = r->beside != NULL ? &r->beside->cluster : NULL;
    return c != NULL && strcmp(c->options.prefix, MISTAKE_COPY_PREFIX) == 0 &&
           !c->is_stopped_for_good && c->s3.sim == NULL;
}

const char *remedy_takeover(struct mistake *m, bool keeps_bucket)
{
    struct cluster *c = &m->run->cluster;
    struct takeover *t = &mistake_remedies(m)->takeover;
    uint64_t now_us = sim_now_us(c->sim);
    /* A copy would take the bucket of its original. */
    if (mistake_is_in_copy(m) && c->s3.sim == NULL) return NULL;

    /* "Stop the other cluster first." It would go on erasing the objects that this one adopts. */
    bool adopts = t->has_begun ? t->keeps_bucket : keeps_bucket && bucket_is_unowned(c);
    if (adopts && shares_bucket_with_copy(m->run)) return "the copy is not stopped";

    if (!t->has_begun) {
        if (!bucket_is_unowned(c)) {
            t->due_us = 0;
            return NULL;
        }
        if (t->due_us == 0) t->due_us = now_us + PATIENCE_US;
        t->has_begun = now_us >= t->due_us;
        t->keeps_bucket = keeps_bucket;
        if (t->has_begun) plan_takeover(m->run);
    }
    if (now_us < t->due_us) return "the cluster does not own its bucket";

    /* "A second run continues to wait." */
    if (run_takeover(m, t->keeps_bucket)) {
        *t = (struct takeover){0};
        ledger_takeover_planned(c, 0);
        return "the takeover has only just ended";
    }
    t->due_us = sim_now_us(c->sim) + PAUSE_US;
    return "`jackdaw takeover` does not succeed";
}
