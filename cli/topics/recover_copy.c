#include "cli/topics/recover_copy.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/base/table.h"
#include "cli/base/wait_notice.h"
#include "cli/quarantine/listing.h"
#include "proto/msg/cluster/elect_leaders.h"

#define POLL_US 50000
#define END_TEXT_SIZE 48

static void format_end(const struct set_aside *copy, char out[END_TEXT_SIZE])
{
    (void)snprintf(out, END_TEXT_SIZE, "%d:%d:%lld", copy->broker, copy->epoch,
                   (long long)copy->end);
}

const char *recover_copy_id(struct pool *pool, const struct set_aside *copy)
{
    char end[END_TEXT_SIZE];
    format_end(copy, end);
    return pool_text(pool, copy->entry.size > 0 ? copy->entry : slice_of_text(end));
}

bool recover_copy_has_name(const struct set_aside *copy, const char *name)
{
    char end[END_TEXT_SIZE];
    format_end(copy, end);
    return strcmp(end, name) == 0 ||
           (copy->entry.size > 0 && slice_equal(copy->entry, slice_of_text(name)));
}

/* Returns the hash in an ID such as 2-5f3a9c1e; 0: the copy is no entry. */
static int64_t entry_hash(const struct recovery_copy *copy)
{
    const char *dash = copy->found.entry.size > 0 ? strrchr(copy->id, '-') : NULL;
    return dash != NULL ? (uint32_t)strtoul(dash + 1, NULL, 16) : 0;
}

static const struct recovery_copy *find_copy(const struct recovery *r, const char *id)
{
    for (size_t i = 0; i < r->copies.count; i++) {
        if (recover_copy_has_name(&r->copies.items[i].found, id)) return &r->copies.items[i];
    }
    return NULL;
}

/* The end offset decides, not the epoch: a log that began again empty has the later epoch. So a
 * second run does not undo the first. */
static const struct recovery_copy *find_longest(const struct recovery *r)
{
    if (r->is_mirrored) return NULL;
    if (r->log == NULL && r->partition->leader >= 0) return NULL; /* It cannot be compared. */

    const struct replica_log *longest = r->log;
    const struct recovery_copy *best = NULL;
    for (size_t i = 0; i < r->copies.count; i++) {
        const struct recovery_copy *copy = &r->copies.items[i];
        if (copy->found.is_behind_bucket || copy->found.trimmed_end > 0) continue;
        if (longest != NULL && copy->log.end <= longest->end) continue;
        best = copy;
        longest = &copy->log;
    }
    return best;
}

void recover_copy_choose(struct recovery *r, const char *id)
{
    r->chosen = id != NULL ? find_copy(r, id) : find_longest(r);
}

/* Prints the offsets of log `a` that may be missing from log `b`, which may be NULL. Of two logs
 * with the same last epoch, one is a prefix of the other, except for the `gaps` of `b`. */
static void print_missing(const struct replica_log *a, const struct replica_log *b,
                          struct hole gaps)
{
    long long from = a->start, end = a->end;
    if (b != NULL && a->epoch == b->epoch && b->start <= from && b->end > from) from = b->end;
    if (gaps.from < a->start) gaps.from = a->start;
    if (gaps.end > a->end) gaps.end = a->end;
    if (gaps.from < gaps.end) {
        if (from >= end) end = gaps.end;
        if (gaps.from < from) from = gaps.from;
    }
    if (from >= end) {
        printf("none");
    } else {
        printf("offsets %lld to %lld at most", from, end - 1);
    }
}

/* Returns a range with the holes of the partition's log, and with those that are known losses. */
static struct hole find_gaps(const struct recovery *r)
{
    struct hole all = r->log != NULL ? r->log->holes : (struct hole){0};
    for (int32_t i = 0; i < r->partition->losses.count; i++) {
        const struct described_loss *x = &r->partition->losses.items[i];
        if (x->end_offset <= x->from_offset) continue;
        if (all.end == 0 || x->from_offset < all.from) all.from = x->from_offset;
        if (x->end_offset > all.end) all.end = x->end_offset;
    }
    return all;
}

static void print_comparison(const struct recovery *r, const struct replica_log *copy)
{
    printf("    gained: ");
    print_missing(copy, r->log, find_gaps(r));
    printf("\n    at risk: ");
    if (r->log == NULL) {
        printf("the records that only the replicas have");
    } else {
        print_missing(r->log, copy, (struct hole){0});
    }
    if (r->partition->leader >= 0) printf(", and what is written from now on");
    printf("; the replicas save what they give up\n");
    if (r->log == NULL || copy->start >= r->log->start) return;

    int64_t end = copy->end < r->log->start ? copy->end : r->log->start;
    printf("    offsets %lld to %lld would return, although a trim or retention has deleted them\n",
           (long long)copy->start, (long long)end - 1);
}

void recover_copy_print(struct pool *pool, const struct recovery *r)
{
    for (size_t i = 0; i < r->copies.count; i++) {
        const struct recovery_copy *copy = &r->copies.items[i];
        printf("  copy %s: %s\n", copy->id, set_aside_text(pool, &copy->found));
        print_comparison(r, &copy->log);
        const char *print = copy->found.entry.size > 0 ? pool_text(pool, copy->found.command)
                                                       : "jackdaw log dump --json";
        if (r->is_mirrored) {
            printf("    it cannot be used while the topic is mirrored; print it with `%s`\n",
                   print);
        } else if (copy->found.is_behind_bucket) {
            printf("    it cannot be used, because the bucket has later records; print it with "
                   "`%s`\n",
                   print);
        } else if (copy == r->chosen) {
            printf("    broker %d would take it back and be elected\n", copy->log.broker);
        } else {
            printf("    it would not be used; to choose it, add --copy %s%s\n", copy->id,
                   copy->found.trimmed_end > 0 ? " --with-trimmed" : "");
        }
    }
}

/* Returns the partition's leader in a later epoch; -1: there is none, or no answer. `is_offline`
 * tells whether the broker's replica has gone offline since the plan. */
static int32_t find_new_leader(struct admin *admin, const struct partition_info *p, int32_t broker,
                               bool *is_offline)
{
    struct metadata m = {0};
    int32_t leader = -1;
    (void)metadata_read_topic(&m, admin, p->topic->name);
    const struct partition_info *now =
        metadata_partition(&m, slice_of_text(p->topic->name), p->number);
    if (now != NULL && now->leader_epoch > p->leader_epoch) {
        leader = now->leader;
        *is_offline = ids_contain(now->offline, broker) && !ids_contain(p->offline, broker);
    }
    metadata_close(&m);
    return leader;
}

/* A controller of an earlier release names a copy only by its end, as another log may have it. */
static int check_entry_is_gone(struct admin *admin, const struct set_aside *copy)
{
    struct pool pool = {0};
    struct quarantine_listing l = {0};
    int status = EXIT_OK;
    if (copy->entry.size == 0) return status;

    if (!quarantine_read(admin, &pool, copy->broker, &l)) status = admin_report(admin);
    for (int32_t i = 0; i < l.entries.count; i++) {
        if (!slice_equal(l.entries.items[i].entry, copy->entry)) continue;
        status = fail("%.*s-%d: broker %d leads with another log that has the same end. Entry %.*s "
                      "is still in the quarantine; print it with `%.*s`",
                      SLICE_TEXT(copy->topic), copy->partition, copy->broker,
                      SLICE_TEXT(copy->entry), SLICE_TEXT(copy->command));
    }
    pool_close(&pool);
    return status;
}

static int await_leader(struct admin *admin, const struct partition_info *p,
                        const struct recovery_copy *chosen)
{
    const struct replica_log *copy = &chosen->log;
    const char *topic = p->topic->name;
    int32_t number = p->number, broker = copy->broker, leader;
    uint64_t deadline_ms = clock_ms() + admin->timeout_ms;
    bool is_offline = false;
    wait_notice_begin(clock_ms(), "the election of a leader for %s-%d", topic, number);
    while ((leader = find_new_leader(admin, p, broker, &is_offline)) < 0 && !is_offline &&
           clock_ms() < deadline_ms)
        pause_us(POLL_US);
    wait_notice_end(false);
    if (leader < 0 && is_offline)
        return fail("%s-%d has no leader: its replica on broker %d is offline; see that "
                    "broker's log. If the copy is corrupt, stop the broker and run `jackdaw log "
                    "repair`. Then, or to do without the copy, run `jackdaw partitions recover "
                    "%s-%d` again",
                    topic, number, broker, topic, number);
    if (leader < 0)
        return fail("%s-%d has no leader until broker %d takes the copy back; see its log. "
                    "Without that copy, run `jackdaw partitions recover %s-%d` again",
                    topic, number, broker, topic, number);
    if (leader != broker)
        return fail("%s-%d: broker %d was elected, not broker %d; run `jackdaw partitions "
                    "recover %s-%d` to see whether the copy is still needed",
                    topic, number, leader, broker, topic, number);
    if (check_entry_is_gone(admin, &chosen->found) != EXIT_OK) return EXIT_FAILED;

    table_printf(
        "%s-%d has a leader again: broker %d has taken back offsets %lld to %lld. The "
        "other replicas save what they give up. Check the offsets of its consumer groups\n",
        topic, number, broker, (long long)copy->start, (long long)copy->end - 1);
    return EXIT_OK;
}

int recover_copy_use(struct admin *admin, const struct recovery *r)
{
    const struct replica_log *copy = &r->chosen->log;
    const char *name = r->partition->topic->name;
    int32_t number = r->partition->number;
    struct elect_leaders_request_topic topic = {.topic = slice_of_text(name),
                                                .partitions = {&number, 1},
                                                .copy_broker = copy->broker,
                                                .copy_epoch = copy->epoch,
                                                .copy_end = copy->end,
                                                .copy_entry = entry_hash(r->chosen),
                                                .leader_epoch = r->partition->leader_epoch};
    struct elect_leaders_request q = {.election_type = ELECTION_COPY,
                                      .topic_partitions = {&topic, 1},
                                      .timeout_ms = (int32_t)admin->timeout_ms};
    struct elect_leaders_response a;
    if (!ADMIN_CALL(admin, ADMIN_ANY, elect_leaders, 2, &q, &a)) return admin_report(admin);
    if (a.error_code == KAFKA_INVALID_REQUEST)
        return fail("%s-%d: the active controller cannot use a copy; upgrade it first", name,
                    number);
    if (a.error_code != KAFKA_NONE)
        return fail("%s-%d: %s", name, number, kafka_error_name(a.error_code));

    const struct elect_leaders_response_topic *t = a.replica_election_results.items;
    if (a.replica_election_results.count != 1 || t->partition_result.count != 1)
        return fail("%s-%d: the response has no result", name, number);
    const struct elect_leaders_response_partition *p = t->partition_result.items;
    if (p->error_code == KAFKA_NONE) return await_leader(admin, r->partition, r->chosen);
    if (p->error_message.data == NULL)
        return fail("%s-%d: %s", name, number, kafka_error_name(p->error_code));
    if (p->error_code == KAFKA_INVALID_REQUEST && r->partition->leader < 0)
        return fail("%s-%d: %.*s. To elect a replica without the copy, add --copy none", name,
                    number, SLICE_TEXT(p->error_message));
    return fail("%s-%d: %.*s", name, number, SLICE_TEXT(p->error_message));
}
