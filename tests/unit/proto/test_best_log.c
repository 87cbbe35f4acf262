/* Which log is elected when no replica is known to be complete (DESIGN 6.10). */
#include <criterion/criterion.h>
#include <string.h>

#include "proto/meta/best_log.h"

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

/* `exits` has pairs of digits, the broker and the epoch, in the order in which they left. */
static struct meta_partition partition_of(const char *exits, int32_t unclean_epoch)
{
    struct meta_partition p = {.unclean_epoch = unclean_epoch};
    for (; *exits != 0; exits += exits[2] == ' ' ? 3 : 2)
        p.isr_exits[p.isr_exit_count++] = (struct isr_exit){exits[0] - '0', exits[1] - '0'};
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
        {"a log from before a mirror's rewind loses", {"0111|", "08", ""}, "11 28", 0, 2},
        {"a watermark below the difference proves nothing", {"01", "0|2", ""}, "22 13", 0, 1},
        {"an unclean election stays in force", {"01", "022|", ""}, "22 13", 3, 1},
        {"a later log start is no difference", {"11", "___22", ""}, "22 13", 0, 2},
        {"offsets of deleted records are not used again", {"___", "11", ""}, "21 13", 0, 1},
        {"a stale tail loses to expired records", {"___", "11|22", ""}, "22 13", 0, 1},
        {"records after the expired ones are supplied", {"___", "111|1", ""}, "22 13", 0, 2},
        {"a stale tail of many epochs loses", {"0", "1234567888", ""}, "28 19", 0, 1},
        {"also one of more than are reported", {"00", "01234567888", ""}, "28 19", 0, 1},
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

/* The first log is elected. The last leader had epoch 8. */
Test(best_log, the_loss_begins_after_what_the_logs_prove)
{
    static const struct {
        const char *claim;
        const char *logs[2];
        int64_t offset;
        struct meta_loss last, earlier; /* Unclean elections. */
        int32_t matched_epoch;
        const char *exits;
    } cases[] = {
        {"a record of the last leader proves the whole log", {"1|188"}, .offset = 4},
        {"later leaders may have replaced an older tail", {"1|111"}, .offset = 1},
        {"another high watermark counts", {"1|111", "111|"}, .offset = 3},
        {"but not beyond the elected log", {"1|1", "111|"}, .offset = 2},
        {"and only while the logs are equal", {"1|133", "1122|"}, .offset = 2},
        {"the last ISR member proves its whole log", {"1|111"}, .offset = 4, .exits = "27 18"},
        {"also for an equal log", {"1|111", "1|111"}, .offset = 4, .exits = "17 28"},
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
        {"even without a record", {"1111|"}, .offset = 4, .last = {5, 2}, .matched_epoch = 5},
        {"an earlier release records no offset", {"1111|"}, .offset = 0, .last = {5, 0}},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct meta_partition p = {.leader = META_NOBODY,
                                   .leader_epoch = 9,
                                   .unclean_epoch = cases[i].last.epoch,
                                   .loss_offset = cases[i].last.offset,
                                   .earlier_losses = {cases[i].earlier},
                                   .earlier_loss_count = cases[i].earlier.epoch > 0};
        struct meta_partition left = partition_of(cases[i].exits != NULL ? cases[i].exits : "", 0);
        p.isr_exit_count = left.isr_exit_count;
        memcpy(p.isr_exits, left.isr_exits, sizeof p.isr_exits);
        const struct meta_topic topic = {.partitions = &p, .partition_count = 1};
        struct candidate_log logs[2];
        uint32_t count = 0;
        for (; count < 2 && cases[i].logs[count] != NULL; count++)
            logs[count] = log_of((int32_t)count + 1, cases[i].logs[count]);
        logs[0].matched_epoch = cases[i].matched_epoch;
        int64_t offset =
            best_log_loss_offset(&(struct meta_image){0}, &topic, 0, logs, logs, count);
        cr_expect_eq(offset, cases[i].offset, "%s: %lld", cases[i].claim, (long long)offset);
    }
}
