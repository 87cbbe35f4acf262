#include <criterion/criterion.h>

#include "broker/partition/replica/verdict_record.h"
#include "common/base/prng.h"
#include "proto/meta/meta_history.h"

#define SELF 1
#define ALL INT64_MAX
#define RANDOM_FACTS 100000

/* Broker 1 is out of sync. It has the offsets 10 to 19, and the last one is of leader epoch 3. The
 * log of the leader of epoch 7 has the offsets 5 to 29. */
static struct log_facts facts;
static struct meta_partition state;
static struct histories ancestors, recorded;

static void given(enum log_event event)
{
    state = (struct meta_partition){.leader = 2,
                                    .leader_epoch = 7,
                                    .replicas = {.count = 3, .ids = {1, 2, 3}},
                                    .isr = {.count = 2, .ids = {2, 3}}};
    facts = (struct log_facts){.event = event,
                               .self = SELF,
                               .state = &state,
                               .log = {.start = 10,
                                       .log_start = 10,
                                       .end = 20,
                                       .fetch_offset = 20,
                                       .high_watermark = 12,
                                       .comparable_end = INT64_MAX,
                                       .last_epoch = 3,
                                       .local_epoch = 3},
                               .answer = {.log_start = 5, .high_watermark = 30}};
}

/* The leader of epoch 5 may have lacked any committed record. */
static void after_unclean_election(void)
{
    ancestors = (struct histories){.count = 1};
    state.ancestors = &ancestors;
    state.history = (struct log_history){.first_epoch = 5, .cause = HISTORY_ELECTION};
}

static void with_all_deleted(void)
{
    facts.log.start = facts.log.log_start = facts.log.high_watermark = facts.log.end;
}

static void with_bucket(int64_t end)
{
    facts.tier = (struct tier_facts){.is_on = true, .end = end, .end_epoch = 4, .first_open = -1};
    facts.log.log_start = 0;
}

static void diverging_at(int64_t offset)
{
    given(LOG_EVENT_DIVERGED);
    facts.answer.has_common_epoch = true;
    facts.answer.offset = offset;
}

static void expect_at(int line, struct verdict wanted)
{
    char is[256], should[256];
    struct verdict v = verdict_of(&facts);
    verdict_format(&v, is, sizeof is);
    verdict_format(&wanted, should, sizeof should);
    cr_expect(verdict_equal(&v, &wanted), "line %d: \"%s\" (%lld), not \"%s\" (%lld)", line, is,
              (long long)v.offset, should, (long long)wanted.offset);
}

#define EXPECT(a, r, at, kind, below)                           \
    expect_at(__LINE__, (struct verdict){.action = VERDICT_##a, \
                                         .reason = REASON_##r,  \
                                         .offset = (at),        \
                                         .proof = {PROOF_##kind, (below)}})
#define EXPECT_CONTINUE() EXPECT(CONTINUE, NONE, -1, NONE, 0)
#define EXPECT_WAIT(reason, at) EXPECT(WAIT, reason, at, NONE, 0)

/* ---- Accepted fetches ---- */

Test(verdict, a_log_that_fits_continues_also_after_an_unclean_election)
{
    given(LOG_EVENT_RECORDS);
    EXPECT_CONTINUE();
    after_unclean_election();
    EXPECT_CONTINUE();
}

Test(verdict, a_new_replica_asks_for_the_tier_end_if_that_is_configured)
{
    given(LOG_EVENT_RECORDS);
    with_bucket(25);
    facts.log = (struct local_facts){.last_epoch = -1, .local_epoch = -1};
    EXPECT_CONTINUE();
    facts.tier.starts_at_end = true;
    EXPECT_WAIT(NEW_REPLICA, INT64_MAX);
    facts.event = LOG_EVENT_MOVED;
    EXPECT_WAIT(NEW_REPLICA, INT64_MAX);
    facts.tier.starts_at_end = false;
    EXPECT_WAIT(IN_BUCKET, 0);
}

Test(verdict, an_empty_log_asks_for_the_producers_of_the_bucket)
{
    given(LOG_EVENT_RECORDS);
    with_all_deleted();
    with_bucket(20);
    facts.tier.lacks_producers = true;
    EXPECT_WAIT(LACKS_PRODUCERS, 20);
}

Test(verdict, an_open_transaction_below_the_tier_end_waits_if_the_epoch_changes)
{
    given(LOG_EVENT_RECORDS);
    with_bucket(20);
    facts.tier.first_open = 15;
    facts.answer.has_batch = true;
    facts.answer.first_epoch = 3;
    EXPECT_CONTINUE();
    facts.answer.first_epoch = 7;
    EXPECT_WAIT(MAY_MISS_MARKER, 20);
}

Test(verdict, a_batch_that_does_not_fit_shows_another_history_only_after_an_unclean_election)
{
    given(LOG_EVENT_RECORDS);
    facts.answer.is_misfit = true;
    EXPECT_CONTINUE();
    after_unclean_election();
    EXPECT(SET_ASIDE, OTHER_HISTORY, 0, NONE, 0);
    facts.log.is_disk_full = true;
    EXPECT(START_AGAIN, OTHER_HISTORY, 5, NONE, 0);
    state.elr = (struct id_set){.count = 1, .ids = {SELF}};
    EXPECT_CONTINUE();
}

Test(verdict, a_log_for_which_compaction_has_not_waited_starts_again_at_a_gap)
{
    given(LOG_EVENT_RECORDS);
    facts.answer.removed_below = 25;
    EXPECT_CONTINUE();
    facts.answer.has_gap = true;
    EXPECT(START_AGAIN, MISSED_REMOVALS, 5, DURABLE_ELSEWHERE, ALL);
    state.isr.count = 1;
    EXPECT(START_AGAIN, MISSED_REMOVALS, 5, REQUESTED, 5);
    facts.log.is_proven = true;
    EXPECT_CONTINUE();
}

Test(verdict, an_empty_log_forgets_the_later_epoch_of_its_deleted_records)
{
    given(LOG_EVENT_RECORDS);
    with_all_deleted();
    facts.answer.has_batch = true;
    facts.answer.first_epoch = 2;
    EXPECT(START_AGAIN, DELETED_TAIL, 20, REQUESTED, ALL);
}

Test(verdict, only_an_empty_log_starts_again_with_a_batch_that_overlaps_it)
{
    given(LOG_EVENT_RECORDS);
    facts.answer.is_misfit = facts.answer.overlaps = true;
    facts.answer.offset = 18;
    EXPECT_CONTINUE();
    with_all_deleted();
    EXPECT(START_AGAIN, SPLIT_BATCH, 18, REQUESTED, ALL);
}

/* ---- Divergence ---- */

Test(verdict, the_tail_of_an_ordinary_failover_was_never_committed)
{
    diverging_at(15);
    EXPECT(TRUNCATE, DIVERGED, 15, NEVER_COMMITTED, ALL);
    cr_expect_null(verdict_of(&facts).doubt);
    diverging_at(20);
    EXPECT_CONTINUE();
}

Test(verdict, a_tail_that_may_be_committed_has_no_proof)
{
    diverging_at(11);
    EXPECT(TRUNCATE, DIVERGED, 11, NONE, 0);
    diverging_at(15);
    facts.log.is_mirror = true;
    EXPECT(TRUNCATE, DIVERGED, 15, NONE, 0);
    diverging_at(15);
    state.leader_epoch = 2; /* The controllers were restored. */
    EXPECT(TRUNCATE, DIVERGED, 15, NONE, 0);
    diverging_at(15);
    after_unclean_election();
    EXPECT(TRUNCATE, DIVERGED, 15, NONE, 0);
    cr_expect_not_null(verdict_of(&facts).doubt);
}

Test(verdict, a_log_without_a_common_record_is_set_aside_if_it_may_be_the_last_copy)
{
    given(LOG_EVENT_DIVERGED);
    facts.answer.log_start = 15;
    EXPECT(START_AGAIN, NO_COMMON_RECORD, 15, REQUESTED, 15);
    after_unclean_election();
    EXPECT(SET_ASIDE, NO_COMMON_RECORD, 0, NONE, 0);
    diverging_at(10);
    after_unclean_election();
    EXPECT(SET_ASIDE, NO_COMMON_RECORD, 0, NONE, 0);
}

Test(verdict, a_trim_after_an_unclean_election_is_no_proof_for_the_records_that_it_lost)
{
    given(LOG_EVENT_DIVERGED);
    after_unclean_election();
    facts.answer.log_start = 20;
    EXPECT(START_AGAIN, NO_COMMON_RECORD, 20, NONE, 0);
    state.history.fork_offset = 14;
    EXPECT(START_AGAIN, NO_COMMON_RECORD, 20, REQUESTED, 14);
}

Test(verdict, a_log_is_not_truncated_below_its_compacted_offset)
{
    diverging_at(15);
    facts.log.compacted_below = 15;
    EXPECT(TRUNCATE, DIVERGED, 15, NEVER_COMMITTED, ALL);
    facts.log.compacted_below = 16;
    EXPECT(START_AGAIN, COMPACTED_TAIL, 5, NONE, 0);
    facts.log.is_mirror = true;
    EXPECT(START_AGAIN, COMPACTED_REWIND, 5, NONE, 0);
}

Test(verdict, an_eligible_replica_keeps_the_records_that_its_leader_keeps_in_a_rewind)
{
    diverging_at(15);
    facts.log.compacted_below = 16;
    facts.log.is_mirror = true;
    (void)id_set_add(&state.isr, SELF);
    EXPECT(WAIT, COMPACTED_REWIND, -1, NONE, 0);
    facts.answer.log_start = 15;
    EXPECT(START_AGAIN, COMPACTED_REWIND, 15, NONE, 0);
}

/* ---- Other responses ---- */

Test(verdict, a_log_below_the_start_of_its_leader_is_kept_only_in_doubt)
{
    given(LOG_EVENT_OUT_OF_RANGE);
    facts.answer.log_start = 25;
    EXPECT(START_AGAIN, BEHIND_LEADER, 25, REQUESTED, ALL);
    after_unclean_election();
    EXPECT(START_AGAIN, BEHIND_LEADER, 25, NONE, 0);
    recorded = meta_histories(&state);
    facts.log.recorded = &recorded;
    EXPECT(START_AGAIN, BEHIND_LEADER, 25, REQUESTED, ALL);
}

Test(verdict, only_an_empty_log_goes_back_for_an_offset_that_is_out_of_range)
{
    given(LOG_EVENT_OUT_OF_RANGE);
    EXPECT_WAIT(OUT_OF_RANGE, -1);
    with_all_deleted();
    EXPECT(START_AGAIN, AHEAD_OF_LEADER, 5, REQUESTED, ALL);
    facts.log.is_in_repair = true;
    EXPECT_WAIT(OUT_OF_RANGE, -1);
}

Test(verdict, a_log_in_repair_starts_again_if_its_leader_starts_above_their_common_end)
{
    given(LOG_EVENT_OUT_OF_RANGE);
    facts.log.is_in_repair = true;
    facts.answer.log_start = 15;
    EXPECT_WAIT(OUT_OF_RANGE, -1);
    after_unclean_election();
    state.history.fork_offset = 15;
    EXPECT_WAIT(OUT_OF_RANGE, -1);
    state.history.fork_offset = 14;
    EXPECT(SET_ASIDE, NO_COMMON_RECORD, 0, NONE, 0);
    facts.log.is_disk_full = true;
    EXPECT(START_AGAIN, NO_COMMON_RECORD, 15, NONE, 0);
    state.elr = (struct id_set){.count = 1, .ids = {SELF}};
    EXPECT_WAIT(OUT_OF_RANGE, -1);
}

Test(verdict, a_log_in_repair_starts_again_if_it_starts_above_the_common_end)
{
    given(LOG_EVENT_OUT_OF_RANGE);
    facts.log.is_in_repair = true;
    facts.log.fetch_offset = 10;
    after_unclean_election();
    state.history.fork_offset = 10;
    EXPECT_WAIT(OUT_OF_RANGE, -1);
    state.history.fork_offset = 9;
    EXPECT(SET_ASIDE, NO_COMMON_RECORD, 0, NONE, 0);
    facts.log.is_disk_full = true;
    EXPECT(START_AGAIN, NO_COMMON_RECORD, 5, NONE, 0);
}

Test(verdict, a_tiered_log_is_in_doubt_also_below_the_fork_of_an_election)
{
    struct meta_tier tier = {.is_copy = true};
    given(LOG_EVENT_RECORDS);
    state.tier = &tier;
    after_unclean_election();
    state.history.fork_offset = 25;
    cr_expect_null(verdict_doubt(&state, NULL, 3, 20));
    tier.is_copy = false;
    cr_expect_not_null(verdict_doubt(&state, NULL, 3, 20));
    recorded = meta_histories(&state);
    cr_expect_null(verdict_doubt(&state, &recorded, 3, 20));
}

static void fork_at(int64_t offset, enum history_cause cause)
{
    ancestors = meta_histories(&state);
    state.ancestors = &ancestors;
    state.history = (struct log_history){
        .id = ancestors.count, .first_epoch = 5, .fork_offset = offset, .cause = (int32_t)cause};
}

Test(verdict, a_tiered_log_is_not_in_doubt_below_the_forks_of_switches)
{
    struct meta_tier tier = {0};
    given(LOG_EVENT_RECORDS);
    state.tier = &tier;
    fork_at(20, HISTORY_REWIND);
    fork_at(25, HISTORY_PROMOTION);
    cr_expect_null(verdict_doubt(&state, NULL, 3, 20));
    cr_expect_not_null(verdict_doubt(&state, NULL, 3, 21));
    fork_at(25, HISTORY_RECOPY);
    fork_at(25, HISTORY_PROMOTION);
    cr_expect_not_null(verdict_doubt(&state, NULL, 3, 20));
}

static void given_start_after(int64_t fork_offset, enum history_cause cause)
{
    given(LOG_EVENT_START);
    with_bucket(50);
    facts.tier.end_epoch = 4;
    facts.answer.offset = facts.answer.tier_end = 50;
    fork_at(fork_offset, cause);
}

Test(verdict, the_bucket_has_the_records_below_the_fork_of_a_takeover)
{
    given_start_after(20, HISTORY_TAKEOVER);
    EXPECT(START_AGAIN, IN_BUCKET, 50, DURABLE_ELSEWHERE, 50);
    given_start_after(20, HISTORY_ADOPTION);
    EXPECT(START_AGAIN, IN_BUCKET, 50, DURABLE_ELSEWHERE, 50);
    facts.tier.start = facts.log.start + 1;
    EXPECT(START_AGAIN, IN_BUCKET, 50, NONE, 0);
    given_start_after(19, HISTORY_ADOPTION);
    EXPECT(START_AGAIN, IN_BUCKET, 50, NONE, 0);
    given_start_after(20, HISTORY_ELECTION);
    fork_at(20, HISTORY_ADOPTION);
    EXPECT(START_AGAIN, IN_BUCKET, 50, NONE, 0);
}

Test(verdict, a_start_above_the_bucket_needs_the_same_tier_end)
{
    given(LOG_EVENT_START);
    with_bucket(25);
    facts.answer.offset = 15;
    facts.answer.tier_end = 26;
    EXPECT_WAIT(OTHER_TIER_END, -1);
    facts.answer.tier_end = 24;
    EXPECT_WAIT(OTHER_TIER_END, -1);
    facts.answer.tier_end = 25;
    EXPECT(START_AGAIN, IN_BUCKET, 15, DURABLE_ELSEWHERE, 15);
    after_unclean_election();
    EXPECT(START_AGAIN, IN_BUCKET, 15, NONE, 0);
}

Test(verdict, a_start_that_would_change_nothing_is_left_out)
{
    given(LOG_EVENT_START);
    with_all_deleted();
    with_bucket(20);
    facts.tier.lacks_producers = true;
    facts.answer.offset = facts.answer.tier_end = 20;
    EXPECT(START_AGAIN, IN_BUCKET, 20, DURABLE_ELSEWHERE, 20);
    facts.answer.has_same_producers = true;
    EXPECT_CONTINUE();
}

Test(verdict, a_corrupt_batch_is_removed_with_all_later_ones)
{
    given(LOG_EVENT_CORRUPT);
    facts.log.corrupt_offset = 13;
    EXPECT(TRUNCATE, CORRUPT_BATCH, 13, NONE, 0);
    facts.log.corrupt_offset = 9;
    EXPECT(START_AGAIN, CORRUPT_START, 10, NONE, 0);
    after_unclean_election();
    EXPECT(START_AGAIN, CORRUPT_START, 5, NONE, 0);
    facts.log.corrupt_offset = 13;
    EXPECT(TRUNCATE, CORRUPT_BATCH, 13, NONE, 0);
}

/* ---- Assignments ---- */

Test(verdict, an_empty_log_that_has_missed_an_election_starts_at_0_unless_it_has_fetched)
{
    given(LOG_EVENT_ASSIGNED);
    after_unclean_election();
    EXPECT_CONTINUE();
    with_all_deleted();
    EXPECT(START_AGAIN, MISSED_FORK, 0, REQUESTED, ALL);
    facts.log.reported_epoch = 5;
    EXPECT_CONTINUE();
}

Test(verdict, records_whose_epochs_prove_nothing_are_removed_before_the_first_fetch)
{
    given(LOG_EVENT_ASSIGNED);
    after_unclean_election();
    facts.log.comparable_end = 15;
    EXPECT(TRUNCATE, OTHER_EPOCHS, 15, NONE, 0);
    facts.log.compacted_below = 16;
    EXPECT(START_AGAIN, OTHER_EPOCHS, 0, NONE, 0);
    facts.log.compacted_below = 0;
    facts.log.comparable_end = 10;
    EXPECT(SET_ASIDE, OTHER_EPOCHS, 0, NONE, 0);
    facts.log.is_mirror = true;
    EXPECT(START_AGAIN, OTHER_EPOCHS, 0, NONE, 0);
    state.leader = META_NOBODY;
    EXPECT_CONTINUE();
}

Test(verdict, an_empty_log_above_a_new_copy_starts_at_0_also_if_it_is_tiered)
{
    given(LOG_EVENT_ASSIGNED);
    after_unclean_election();
    with_all_deleted();
    with_bucket(20);
    EXPECT_CONTINUE();
    facts.log.comparable_end = 0;
    EXPECT(START_AGAIN, MISSED_FORK, 0, REQUESTED, ALL);
    facts.log.reported_epoch = 5;
    EXPECT_CONTINUE();
}

/* ---- A mirror's source ---- */

static void with_source(int64_t position, enum batch_match match, int64_t agreed_end)
{
    given(LOG_EVENT_SOURCE);
    facts.source =
        (struct source_facts){.position = position, .last_batch = match, .agreed_end = agreed_end};
}

Test(verdict, a_copy_stops_if_the_epochs_or_the_last_batch_of_the_source_differ)
{
    with_source(19, BATCH_MATCH_SAME, ALL);
    EXPECT_WAIT(OTHER_SOURCE, -1);
    with_source(20, BATCH_MATCH_DIFFERS, ALL);
    EXPECT_WAIT(OTHER_SOURCE, -1);
}

Test(verdict, a_copy_stops_at_a_fork_of_the_source_unless_the_last_batch_is_the_same)
{
    with_source(20, BATCH_MATCH_NONE, 19);
    EXPECT_WAIT(OTHER_SOURCE, -1);
    with_source(20, BATCH_MATCH_SAME, 0);
    EXPECT_CONTINUE();
    with_source(20, BATCH_MATCH_NONE, 20);
    EXPECT_CONTINUE();
    with_source(20, BATCH_MATCH_NONE, -1);
    EXPECT_CONTINUE();
}

Test(verdict, an_empty_copy_stops_at_a_fork_only_if_the_source_has_records_below_it)
{
    with_source(20, BATCH_MATCH_NONE, 5);
    with_all_deleted();
    facts.source.log_start = 19;
    EXPECT_WAIT(OTHER_SOURCE, -1);
    facts.source.log_start = 20;
    EXPECT_CONTINUE();
}

Test(verdict, a_rewind_keeps_only_what_a_batch_or_the_histories_prove)
{
    static const struct {
        int64_t position;
        enum batch_match match;
        int64_t agreed_end, cut;
    } cases[] = {
        {20, BATCH_MATCH_SAME, 0, 20},      {15, BATCH_MATCH_SAME, -1, 15},
        {20, BATCH_MATCH_NONE, ALL, 20},    {18, BATCH_MATCH_NONE, 15, 15},
        {15, BATCH_MATCH_NONE, 18, 15},     {18, BATCH_MATCH_NONE, 3, 10},
        {20, BATCH_MATCH_NONE, -1, 10},     {4, BATCH_MATCH_NONE, -1, 4},
        {19, BATCH_MATCH_DIFFERS, ALL, 10},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        with_source(cases[i].position, cases[i].match, cases[i].agreed_end);
        facts.source.is_rewinding = true;
        EXPECT(TRUNCATE, REWIND, cases[i].cut, NONE, 0);
        facts.source.must_not_cut = true;
        if (cases[i].cut == 20) EXPECT(TRUNCATE, REWIND, 20, NONE, 0);
        if (cases[i].cut < 20) EXPECT_WAIT(OTHER_SOURCE, cases[i].cut);
    }
}

Test(verdict, the_rewind_of_an_empty_log_needs_no_consent)
{
    with_source(0, BATCH_MATCH_NONE, -1);
    with_all_deleted();
    facts.source.is_rewinding = facts.source.must_not_cut = true;
    EXPECT(TRUNCATE, REWIND, 0, NONE, 0);
}

/* ---- Random facts ---- */

static int32_t draw(struct prng *prng, int64_t min, int64_t max)
{
    return (int32_t)(min + (int64_t)prng_range(prng, 0, (uint64_t)(max - min)));
}

static bool flip(struct prng *prng)
{
    return prng_chance(prng, 1, 3);
}

static void draw_log(struct prng *prng, struct local_facts *log)
{
    log->start = log->log_start = draw(prng, 0, 3);
    log->end = log->fetch_offset = draw(prng, log->start, 5);
    log->high_watermark = draw(prng, log->start, log->end);
    log->compacted_below = draw(prng, 0, log->high_watermark);
    log->removed_below = draw(prng, 0, 6);
    log->corrupt_offset = draw(prng, -1, log->end - 1);
    log->last_epoch = log->local_epoch = draw(prng, 0, 8);
    log->reported_epoch = draw(prng, 0, 7);
    log->is_proven = flip(prng);
    log->is_added = flip(prng);
    log->is_in_repair = flip(prng);
    log->is_disk_full = flip(prng);
    log->gets_gaps = flip(prng);
    log->is_mirror = flip(prng);
    if (flip(prng)) log->comparable_end = draw(prng, 0, 5);
}

static void draw_facts(struct prng *prng)
{
    given((enum log_event)draw(prng, 0, LOG_EVENT_ASSIGNED));
    draw_log(prng, &facts.log);
    state.isr = (struct id_set){.count = (uint32_t)draw(prng, 1, 3), .ids = {2, 3, SELF}};
    if (flip(prng)) {
        after_unclean_election();
        state.history.fork_offset = draw(prng, 0, 5);
        recorded = meta_histories(&state);
        if (flip(prng)) facts.log.recorded = &recorded;
    }
    if (prng_chance(prng, 1, 20)) facts.state = NULL;
    if (flip(prng)) {
        with_bucket(draw(prng, 0, 6));
        facts.tier.first_open = draw(prng, -1, 3);
        facts.tier.starts_at_end = flip(prng);
        facts.tier.lacks_producers = flip(prng);
        facts.tier.is_newer_than_start = flip(prng);
    }
    struct answer_facts *a = &facts.answer;
    a->log_start = draw(prng, -1, 6);
    a->high_watermark = draw(prng, 0, 6);
    a->epoch_start = draw(prng, 0, 6);
    a->removed_below = draw(prng, 0, 6);
    a->has_batch = !flip(prng);
    a->first_epoch = draw(prng, -1, 7);
    a->is_misfit = a->has_batch && flip(prng);
    a->overlaps = a->is_misfit && flip(prng);
    a->has_gap = flip(prng);
    a->has_common_epoch = !flip(prng);
    a->tier_end = draw(prng, 0, 6);
    a->has_same_producers = flip(prng);
    a->offset = draw(prng, 0, 6);
}

static void draw_source(struct prng *prng)
{
    facts.event = LOG_EVENT_SOURCE;
    facts.source.position = draw(prng, 0, 6);
    facts.source.agreed_end = draw(prng, -1, 6);
    facts.source.log_start = draw(prng, 0, 6);
    facts.source.last_batch = (enum batch_match)draw(prng, 0, BATCH_MATCH_DIFFERS);
    facts.source.is_rewinding = flip(prng);
    facts.source.must_not_cut = flip(prng);
}

static void check_removal(const struct verdict *v)
{
    const struct local_facts *log = &facts.log;
    cr_assert_geq(v->offset, 0);
    if (v->action == VERDICT_TRUNCATE) cr_assert(log->start <= v->offset && v->offset < log->end);
    if (v->action == VERDICT_TRUNCATE && v->reason != REASON_CORRUPT_BATCH)
        cr_assert_geq(v->offset, log->compacted_below);
    if (v->action == VERDICT_SET_ASIDE) cr_assert(!id_set_has(&state.isr, SELF));
    if (v->proof.kind == PROOF_NEVER_COMMITTED) {
        cr_assert_eq(v->action, VERDICT_TRUNCATE);
        cr_assert_geq(v->offset, log->high_watermark);
    }
    /* A last copy goes only if the leader has accepted its end, or if the bucket has it. */
    int64_t keep_from = proof_keep_from(v->proof, log->start);
    bool destroys = log->start < log->end && keep_from > log->start &&
                    keep_from > meta_log_match(&state, log->recorded, log->last_epoch).common_end;
    if (v->doubt != NULL && destroys)
        cr_assert(v->reason == REASON_MISSED_REMOVALS || facts.tier.is_on, "%s",
                  verdict_reason_text(v->reason));
}

Test(verdict, any_facts_give_a_safe_verdict)
{
    struct prng prng = prng_from_seed(1);
    uint32_t counts[REASON_COUNT] = {0};
    for (int i = 0; i < RANDOM_FACTS; i++) {
        draw_facts(&prng);
        struct verdict v = verdict_of(&facts);
        counts[v.reason]++;
        cr_assert_eq(v.action == VERDICT_CONTINUE, v.reason == REASON_NONE);
        if (v.action != VERDICT_CONTINUE && v.action != VERDICT_WAIT) check_removal(&v);
    }
    for (enum verdict_reason r = 0; r < REASON_BEHIND_CHECKPOINT; r++)
        cr_expect_gt(counts[r], 0, "never: %s", verdict_reason_text(r));
}

Test(verdict, recorded_facts_give_the_same_verdict)
{
    struct prng prng = prng_from_seed(2);
    for (int i = 0; i < RANDOM_FACTS / 10; i++) {
        draw_facts(&prng);
        if (i % 8 == 0) draw_source(&prng);
        struct verdict_record put = {
            .verdict = verdict_of(&facts), .has_facts = true, .facts = facts};
        struct verdict_record got = {0};
        put.topic = slice_of_text("events");
        struct writer out = writer_with(4096);
        struct serializer to = serialize_to(&out);
        verdict_serialize(&to, &put);
        struct reader in = reader_of(writer_slice(&out));
        struct serializer from = serialize_from(&in);
        verdict_serialize(&from, &got);
        cr_assert(reader_ok(&in) && reader_left(&in) == 0);

        struct verdict again = verdict_of(&got.facts);
        cr_assert(verdict_equal(&again, &put.verdict) && verdict_equal(&got.verdict, &again));
        writer_close(&out);
    }
}
