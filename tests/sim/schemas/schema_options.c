/* Draws the options of a run with the schema registry. */
#include "tests/sim/cluster/options_draw.h"

void cluster_options_schemas(struct cluster_options *o)
{
    struct prng p = prng_from_seed(o->seed ^ 0x736368656d61u);
    struct schema_run_options *s = &o->schemas;
    s->pause_ms = (uint32_t)PICK(&p, 150, 400, 1000);
    s->foreign_pause_ms = (uint32_t)PICK(&p, 500, 2000, 8000);
    s->move_pause_ms = (uint32_t)PICK(&p, 0, 3000, 10000);
    s->calm_ms = (uint32_t)PICK(&p, 0, 4000, 8000);
    s->delete_retention_ms = (uint32_t)PICK(&p, 1, 500, 3000);
    s->checks_payloads = prng_chance(&p, 1, 2);

    struct broker_options *b = &o->broker;
    if (b->cleaner_backoff_ms > 1000) b->cleaner_backoff_ms = 1000;
    if (b->groups.topic_replication > o->broker_count)
        b->groups.topic_replication = o->broker_count;
}

void print_schemas(const struct cluster_options *o, FILE *to)
{
    const struct schema_run_options *s = &o->schemas;
    (void)fprintf(to,
                  "schemas: pauses <= %u ms, of another registry <= %u ms, of moves <= %u ms; no "
                  "new ID for %u ms; tombstones stay %u ms; validation of %s\n",
                  s->pause_ms, s->foreign_pause_ms, s->move_pause_ms, s->calm_ms,
                  s->delete_retention_ms, s->checks_payloads ? "payloads" : "IDs");
}
