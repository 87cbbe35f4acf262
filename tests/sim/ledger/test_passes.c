/* Tests when a pass may read a value without its tombstone. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "tests/sim/ledger/passes.h"

static bool is_violated;

/* ---- In place of the rest of the simulator. No node has reported a loss. ---- */

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
/* clang-format off */
void sim_violation(struct sim *sim, const char *format, ...) { is_violated = true; }
uint64_t sim_now_us(const struct sim *sim) { return 1; }
bool asked_is_replaced(const struct ledger_entry *e, uint32_t place) { return false; }
bool asked_is_unsettled(const struct ledger_entry *e) { return false; }
uint16_t asked_to_keep(const struct ledger_entry *e, uint16_t records) { return 0; }
uint16_t ledger_excuse(const struct ledger_entry *e, uint16_t records) { return records; }
bool ledger_use(enum exception x, const struct ledger_entry *e, uint16_t records) { return true; }
bool reports_cover(const struct ledger_entry *e, int64_t offset) { return false; }
bool reports_cover_outcome(const struct ledger_entry *e) { return false; }
bool reports_have_any_since(const struct ledger_log *log, uint64_t since_us) { return false; }
uint16_t reports_omit(const struct ledger_entry *e, uint16_t records) { return records; }
struct ledger_cluster *ledger_cluster(const struct cluster *c) { abort(); }
struct ledger_record *ledger_record(const struct ledger *l, uint64_t id) { abort(); }
uint32_t ledger_key(const struct ledger_batch *batch, uint32_t place) { abort(); }
bool ledger_parse_next(struct ledger_parser *p, struct ledger_batch *out) { abort(); }
struct ledger_parser ledger_parser(const struct ledger *l, struct slice batch,
                                   struct ledger_log *log) { abort(); }
struct ledger_entry *ledger_add(struct ledger_log *log, const struct ledger_batch *batch,
                                const struct record_batch_header *header,
                                int32_t leader_epoch) { abort(); }
/* clang-format on */
#pragma GCC diagnostic pop

/* ---- The tests. ---- */

static struct ledger ledger;
static struct cluster cluster = {.ledger = &ledger, .is_past_guarantees = true};
static struct ledger_log partition = {.ledger = &ledger, .cluster = &cluster};
static struct ledger_entry value = {.log = &partition, .batch.records = 1};
static struct ledger_entry tombstone = {
    .log = &partition, .batch = {.records = 1, .tombstones = 1}, .index = 1, .base_offset = 1};

static void read_value_without_tombstone(void)
{
    static struct ledger_log *logs[] = {&partition};
    static struct ledger_entry *entries[] = {&value, &tombstone};
    static struct ledger_deletion deletion = {
        .entry = &tombstone, .offset = 1, .value = &value, .records = 1};
    ledger.logs = logs;
    ledger.log_count = 1;
    partition.entries = entries;
    partition.count = 2;
    partition.deletions = &deletion;
    partition.deletion_count = 1;

    struct pass p = pass_begin(&partition, 1, 0, false);
    deletion.pass = p.number;
    p.position = 2;
    pass_end(&p);
}

Test(passes, a_tombstone_that_is_gone_from_the_only_history_fails_at_once)
{
    read_value_without_tombstone();
    cr_expect(is_violated);
}

/* Restored controllers elect a log that had used the offset before, while its leader goes on. */
Test(passes, the_report_of_a_tombstone_of_a_second_history_is_due_at_the_end)
{
    tombstone.reuses_offset = true;
    read_value_without_tombstone();
    cr_assert(!is_violated);

    passes_conclude(&cluster);
    cr_expect(is_violated);
}
