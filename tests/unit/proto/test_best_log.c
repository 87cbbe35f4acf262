/* Which log is elected when no replica is known to be complete (DESIGN 6.10). */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/meta/best_log.h"
#include "proto/meta/meta_history.h"

/* A digit is a record of that epoch, `_` a deleted one, and `|` the high watermark. */
static struct candidate_log log_of(int32_t broker, const char *text)
{
    struct candidate_log log = {.broker = broker, .epoch = -1};
    for (; *text != 0; text++) {
        if (*text == '|' || *text == '_') {
            log.end += *text == '_';
            log.high_watermark = log.end;
            continue;
        }
        if (*text - '0' != log.epoch) {
            if (log.epoch_count == LOG_EPOCHS_MAX)
                memmove(log.epochs, log.epochs + 1, --log.epoch_count * sizeof log.epochs[0]);
            log.epoch = *text - '0';
            log.epochs[log.epoch_count++] = (struct log_epoch){log.epoch, log.end};
        }
        log.end++;
    }
    return log;
}

/* `exits` has pairs of digits, the broker and the epoch, in the order in which they left. With a
 * `+`, nothing was committed since. */
static struct meta_partition partition_of(const char *exits, int32_t unclean_epoch)
{
    struct meta_partition p = {.history.first_epoch = unclean_epoch};
    for (; *exits != 0; exits += 2 + strspn(exits + 2, "+ ")) {
        if (exits[2] == '+') p.eligible_exits |= 1u << p.isr_exit_count;
        p.isr_exits[p.isr_exit_count++] = (struct isr_exit){exits[0] - '0', exits[1] - '0'};
    }
    return p;
}

Test(best_log, has_the_most_committed_records)
{
    static const struct {
        const char *claim;
        const char *logs[3];
        const char *exits;
        int32_t unclean_epoch;
        int32_t elected;
    } cases[] = {
        {"a stale tail of a later epoch loses", {"111", "2", "111"}, "22 13 33", 0, 1},
        {"also if it is longer", {"01", "0222", "01"}, "22 13 33", 0, 1},
        {"also if its broker left in the same epoch", {"", "2", "111"}, "23 33 13", 0, 3},
        {"a lost tail is supplied", {"0111", "02", "0"}, "22 13 33", 0, 1},
        {"a wiped disk is supplied", {"111", "2", ""}, "22 13 33", 0, 1},
        {"a log that left early continues the others", {"1", "1122", "11"}, "22 13 34", 0, 2},
        {"a record of an epoch outranks an exit in it", {"1", "22", ""}, "21 12 32", 0, 2},
        {"a replica that never joined counts", {"11", "33", ""}, "12 33", 0, 2},
        {"a known old copy has no rank of its broker", {"011", "011", "00"}, "11 22 30", 0, 1},
        {"nor does its later epoch win", {"000", "000", "01"}, "12 23 30", 0, 1},
        {"an old copy loses to committed records", {"0111", "02|2", "0"}, "32 22 13", 0, 2},
        {"and to a later record of an eligible log", {"01", "022", "0"}, "31 22+ 13+", 0, 2},
        {"unless its own records are committed", {"01|", "022", "0"}, "31 22+ 13+", 0, 1},
        {"an eligible log with an earlier record loses", {"02", "011", ""}, "23+ 13+", 0, 1},
        {"a log from before a mirror's rewind loses", {"0111|", "08", ""}, "11 28", 0, 2},
        {"a watermark below the difference proves nothing", {"01", "0|2", ""}, "22 13", 0, 1},
        {"an unclean election stays in force", {"01", "022|", ""}, "22 13", 3, 1},
        {"a later log start is no difference", {"11", "___22", ""}, "22 13", 0, 2},
        {"offsets of deleted records are not used again", {"___", "11", ""}, "21 13", 0, 1},
        {"also if the last leader has deleted all", {"11", "___", "1"}, "31 11 21", 0, 2},
        {"or its place in the order is unknown", {"11", "___", ""}, "20 11", 0, 2},
        {"records that are left are kept", {"111|", "___", ""}, "11 21", 0, 1},
        {"also those of a log that ranks lower", {"1", "___", "1|222"}, "32 23 14", 0, 3},
        {"a stale tail loses to expired records", {"___", "11|22", ""}, "22 13", 0, 1},
        {"records after the expired ones are supplied", {"___", "111|1", ""}, "22 13", 0, 2},
        {"a stale tail of many epochs loses", {"0", "1234567888", ""}, "28 19", 0, 1},
        {"also one of more than are reported", {"00", "01234567888", ""}, "28 19", 0, 1},
        {"a third log shows that it is no stale tail", {"0", "012345678", "01"}, "39 29 19", 0, 2},
        {"a log that has lost continues the winner", {"01", "0222", "02|"}, "33 23 14", 0, 2},
        {"without exits, the later epoch wins", {"111", "2", "11"}, "", 0, 2},
        {"the preferred replica wins a tie", {"1", "11", "11"}, "12 23 34", 0, 2},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct candidate_log logs[3];
        for (int32_t j = 0; j < 3; j++) logs[j] = log_of(j + 1, cases[i].logs[j]);
        struct meta_partition p = partition_of(cases[i].exits, cases[i].unclean_epoch);
        cr_expect_eq(best_log(&p, logs, 3)->broker, cases[i].elected, "%s", cases[i].claim);
    }
}

Test(best_log, a_log_of_an_earlier_release_must_be_known_to_continue_the_one_in_sync)
{
    struct meta_partition p = partition_of("22 13", 0);
    struct candidate_log logs[] = {log_of(1, "1"), {.broker = 2, .epoch = 2, .end = 5}};
    cr_expect_eq(best_log(&p, logs, 2)->broker, 1);
    logs[0] = (struct candidate_log){.broker = 1, .epoch = 1, .end = 1};
    logs[1] = log_of(2, "22");
    cr_expect_eq(best_log(&p, logs, 2)->broker, 1);
    logs[1] = log_of(2, "12");
    cr_expect_eq(best_log(&p, logs, 2)->broker, 2);
    cr_expect_null(best_log(&p, logs, 0));
}

static struct log_history election(uint64_t id, int32_t epoch, int64_t offset)
{
    return (struct log_history){id, offset, epoch, HISTORY_ELECTION};
}

Test(best_log, an_empty_log_does_not_replace_the_records_after_a_fork_that_it_has_missed)
{
    struct meta_partition p = partition_of("21 12", 2);
    struct candidate_log logs[] = {log_of(1, "122"), log_of(2, "_____")};
    history_fork(&logs[0].histories, election(7, 2, 1));
    cr_expect_eq(best_log(&p, logs, 2)->broker, 1);
    logs[1].histories = logs[0].histories;
    cr_expect_eq(best_log(&p, logs, 2)->broker, 2);
}

static struct meta_partition leaderless(const struct histories *all, int32_t leader_epoch,
                                        struct histories *ancestors)
{
    *ancestors = *all;
    ancestors->count--;
    return (struct meta_partition){.leader = META_NOBODY,
                                   .leader_epoch = leader_epoch,
                                   .history = *history_last(all),
                                   .ancestors = ancestors->count > 0 ? ancestors : NULL};
}

/* The first log is elected. The last leader had epoch 8. */
Test(best_log, the_loss_begins_after_what_the_logs_prove)
{
    static const struct {
        const char *claim;
        const char *logs[2];
        int64_t offset;
        struct {
            int32_t epoch;
            int64_t offset;
        } last, earlier; /* Unclean elections. */
        bool is_current;
        const char *exits;
    } cases[] = {
        {"a record of the last leader proves the whole log", {"1|188"}, .offset = 4},
        {"later leaders may have replaced an older tail", {"1|111"}, .offset = 1},
        {"another high watermark counts", {"1|111", "111|"}, .offset = 3},
        {"but not beyond the elected log", {"1|1", "111|"}, .offset = 2},
        {"and only while the logs are equal", {"1|133", "1122|"}, .offset = 2},
        {"the last ISR member proves its whole log", {"1|111"}, .offset = 4, .exits = "27 18"},
        {"also for an equal log", {"1|111", "1|111"}, .offset = 4, .exits = "17 28"},
        {"but not where a later one differs", {"1|133", "1|12"}, .offset = 2, .exits = "27 18"},
        {"a shorter log does not differ", {"1|133", "1|1"}, .offset = 4, .exits = "27 18"},
        {"an earlier stale tail does not count", {"1|133", "1|12"}, .offset = 4, .exits = "22 18"},
        {"an earlier member does not", {"1|111"}, .offset = 1, .exits = "18 28"},
        {"nor does an old copy of its disk", {"1|111"}, .offset = 1, .exits = "27 10"},
        {"a missed election has used offsets again", {"1111|"}, .offset = 2, .last = {5, 2}},
        {"also for the other log", {"1|166", "1111|"}, .offset = 1, .last = {5, 1}},
        {"so has one before it", {"1111|"}, .offset = 1, .last = {5, 2}, .earlier = {3, 1}},
        {"unless the log has followed it",
         {"1333|"},
         .offset = 2,
         .last = {5, 2},
         .earlier = {3, 1}},
        {"even without a record", {"1111|"}, .offset = 4, .last = {5, 2}, .is_current = true},
        {"an earlier release records no offset", {"1111|"}, .offset = 0, .last = {5, 0}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct histories all = {.count = 1};
        if (cases[i].earlier.epoch > 0)
            history_fork(&all, election(0, cases[i].earlier.epoch, cases[i].earlier.offset));
        if (cases[i].last.epoch > 0)
            history_fork(&all, election(0, cases[i].last.epoch, cases[i].last.offset));
        struct histories ancestors;
        struct meta_partition p = leaderless(&all, 9, &ancestors);
        struct meta_partition left = partition_of(cases[i].exits != NULL ? cases[i].exits : "", 0);
        p.isr_exit_count = left.isr_exit_count;
        memcpy(p.isr_exits, left.isr_exits, sizeof p.isr_exits);
        struct candidate_log logs[2];
        uint32_t count = 0;
        for (; count < 2 && cases[i].logs[count] != NULL; count++) {
            logs[count] = log_of((int32_t)count + 1, cases[i].logs[count]);
            logs[count].histories = meta_log_histories(&p, NULL, logs[count].epoch);
        }
        if (cases[i].is_current) logs[0].histories = all;
        int64_t offset = best_log_loss_offset(&p, logs, logs, count);
        cr_expect_eq(offset, cases[i].offset, "%s: %lld", cases[i].claim, (long long)offset);
    }
}

Test(best_log, offsets_that_a_tiered_copy_has_deleted_are_not_lost)
{
    const struct histories all = {.count = 1};
    struct histories ancestors;
    struct meta_partition p = leaderless(&all, 9, &ancestors);
    struct meta_tier tier = {.start = 50, .end = 80, .is_copy = true};
    p.tier = &tier;
    struct candidate_log log = log_of(1, "11|1");
    log.histories = all;
    cr_expect_eq(best_log_loss_offset(&p, &log, &log, 1), 50);
    tier.start = 3;
    cr_expect_eq(best_log_loss_offset(&p, &log, &log, 1), 2, "the log stays, and has a tail");
}

/* Restored controllers have elected `restored` in epoch 2, which `old` had used before. */
Test(best_log, an_election_after_a_recovery_continues_the_history_of_its_log)
{
    const struct log_history first = {.id = 1}, recovery = {3, 0, 70000, HISTORY_RECOVERY};
    const struct histories all = {3, {first, election(2, 2, 2), recovery}};
    struct histories ancestors;
    const struct meta_partition p = leaderless(&all, 70000, &ancestors);
    struct candidate_log logs[] = {log_of(1, "11222|2"), log_of(2, "1122|")};
    const struct candidate_log *old = &logs[0], *restored = &logs[1];
    logs[0].histories = (struct histories){1, {first}};
    logs[1].histories = ancestors;
    cr_expect_eq(best_log_loss_offset(&p, old, logs, 2), 0, "lost decisions may have lost any");

    for (uint32_t i = 0; i < 2; i++) {
        struct best_log_fork fork = best_log_fork(&p, &logs[i], logs, 2);
        cr_expect_eq(fork.offset, logs[i].high_watermark);
        history_fork(&fork.parent, (struct log_history){4, fork.offset, 70001, fork.cause});
        struct history_match own = history_compare(&fork.parent, &logs[i].histories);
        cr_expect(own.common_end == fork.offset && own.comparable_epoch_end == 70001);
        const struct candidate_log *other = &logs[i] == old ? restored : old;
        struct history_match m = history_compare(&fork.parent, &other->histories);
        cr_expect(m.common_end == 2 && m.comparable_epoch_end == 2, "log %u", i);
    }
}

Test(best_log, a_log_that_has_missed_a_rewind_brings_its_history_back)
{
    const struct histories all = {2, {{.id = 1}, {2, 3, 7, HISTORY_REWIND}}};
    struct histories ancestors;
    const struct meta_partition p = leaderless(&all, 9, &ancestors);
    struct candidate_log log = log_of(1, "11111|");
    log.histories = ancestors;
    struct best_log_fork fork = best_log_fork(&p, &log, &log, 1);
    cr_expect(fork.parent.count == 1 && fork.offset == 3 && fork.cause == HISTORY_ELECTION);

    log = log_of(1, "11|");
    log.histories = ancestors;
    fork = best_log_fork(&p, &log, &log, 1);
    cr_expect(fork.parent.count == 2 && fork.offset == 2, "it has no record above the rewind");
}

Test(best_log, records_that_a_rewind_has_given_up_do_not_replace_a_log_that_has_followed_it)
{
    static const struct {
        const char *claim, *missed, *followed;
        int64_t cut;
        enum history_cause last;
        int32_t elected;
    } cases[] = {
        {"a new copy has just begun", "11111|", "", 0, HISTORY_RECOPY, 2},
        {"it has the same epoch", "11111|", "11|", 0, HISTORY_RECOPY, 2},
        {"it has the same end", "11111|", "11111|", 0, HISTORY_RECOPY, 2},
        {"the log ends at the cut", "11122|", "111|", 3, HISTORY_ELECTION, 2},
        {"the other is empty above the cut", "_____", "111|", 3, HISTORY_ELECTION, 2},
        {"records below the cut are lost", "11111|", "11|", 3, HISTORY_RECOPY, 1},
        {"nothing is copied after a promotion", "11111|", "11|", 0, HISTORY_PROMOTION, 1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct histories all = {
            3,
            {{.id = 1}, {2, cases[i].cut, 7, HISTORY_REWIND}, {3, cases[i].cut, 8, cases[i].last}}};
        struct histories ancestors;
        struct meta_partition p = leaderless(&all, 9, &ancestors);
        p.isr_exits[p.isr_exit_count++] = (struct isr_exit){1, 6};
        p.isr_exits[p.isr_exit_count++] = (struct isr_exit){2, 8};
        struct candidate_log logs[] = {log_of(1, cases[i].missed), log_of(2, cases[i].followed)};
        logs[0].histories = (struct histories){1, {all.list[0]}};
        logs[1].histories = ancestors;
        cr_expect_eq(best_log(&p, logs, 2)->broker, cases[i].elected, "%s", cases[i].claim);
        cr_expect_eq(best_log(&p, logs, 1)->broker, 1);
    }
}

Test(best_log, nor_do_those_that_an_earlier_rewind_has_given_up)
{
    const struct histories all = {
        3, {{.id = 1}, {2, 2, 7, HISTORY_REWIND}, {3, 6, 8, HISTORY_REWIND}}};
    struct histories ancestors;
    struct meta_partition p = leaderless(&all, 9, &ancestors);
    p.isr_exits[p.isr_exit_count++] = (struct isr_exit){1, 6};
    p.isr_exits[p.isr_exit_count++] = (struct isr_exit){2, 8};
    struct candidate_log logs[] = {log_of(1, "11555|"), log_of(2, "112222|")};
    logs[0].histories = (struct histories){1, {all.list[0]}};
    logs[1].histories = all;
    cr_expect_eq(best_log(&p, logs, 2)->broker, 2);
}
