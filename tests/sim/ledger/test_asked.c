/* Tests which records the exception older_retention covers. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define RETENTION_MS 10000

static struct cluster_rig rig, *const r = &rig;

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(asked, .fini = close_rig);

/* ---- In place of the rest of the ledger, which needs the whole simulator. ---- */

void ledger_except(struct ledger_entry *e, uint16_t records, enum exception x)
{
    e->excepted |= records & e->batch.records;
    e->exception = x;
}

struct ledger_cluster *ledger_cluster(const struct cluster *c)
{
    (void)c;
    abort();
}

struct ledger_entry *ledger_same_id(const struct ledger_entry *e)
{
    (void)e;
    abort();
}

uint32_t ledger_key(const struct ledger_batch *batch, uint32_t place)
{
    (void)batch;
    (void)place;
    abort();
}

/* ---- The tests. ---- */

/* A copy that an operator takes back has an uncommitted tail, which its leader then commits. */
Test(asked, an_older_retention_covers_an_old_record_that_is_committed_after_a_new_one)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    cluster_rig_run_ms(r, 2 * RETENTION_MS);

    uint64_t now_us = sim_now_us(r->cluster.sim);
    struct ledger ledger = {.sim = r->cluster.sim};
    struct ledger_log log = {
        .ledger = &ledger, .cluster = &r->cluster, .older = {RETENTION_MS, -1}};
    struct ledger_entry old = {.log = &log, .batch.records = 1, .committed_us = now_us};
    struct ledger_entry recent = old;
    recent.timestamp_ms = SIM_WALL_START_MS + (int64_t)(now_us / 1000);
    old.timestamp_ms = SIM_WALL_START_MS;
    old.index = 1;
    log.entries = (struct ledger_entry *[]){&recent, &old};
    log.count = 2;

    asked_follow_older_retention(&log, cluster_rig_partition(r, 0));
    cr_expect_eq(recent.excepted, 0);
    cr_expect(old.excepted == 1 && old.exception == EXCEPTION_older_retention);
}
