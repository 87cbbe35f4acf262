#include "tests/search/partition/log.h"

struct epochs log_epochs(const struct log *log, struct epoch_start items[RECORDS_MAX])
{
    struct epochs e = {.capacity = RECORDS_MAX, .items = items};
    if (log->deleted_epoch != 0)
        items[e.count++] = (struct epoch_start){log->deleted_epoch, log->start};
    for (uint8_t i = log->start; i < log->end; i++) {
        if (i == log->start || log->epochs[i] != log->epochs[i - 1])
            items[e.count++] = (struct epoch_start){log->epochs[i], i};
    }
    return e;
}

uint8_t log_last_epoch(const struct log *log)
{
    return log->end > log->start ? log->epochs[log->end - 1] : log->deleted_epoch;
}

void log_append(struct log *log, uint8_t epoch)
{
    CHECK(log->end < RECORDS_MAX);
    CHECK(epoch >= log_last_epoch(log));

    log->deleted_epoch = 0;
    log->epochs[log->end++] = epoch;
}

void log_truncate(struct log *log, uint8_t end)
{
    CHECK(log->start <= end);
    CHECK(end <= log->end);

    while (log->end > end) {
        log->epochs[--log->end] = 0;
        if (log->unsynced > 0) log->unsynced--;
    }
}

void log_trim(struct log *log, uint8_t start)
{
    CHECK(log->start < start);
    CHECK(start <= log->end - log->unsynced);

    if (start == log->end) log->deleted_epoch = log_last_epoch(log);
    while (log->start < start) log->epochs[log->start++] = 0;
}

static struct epoch_end end_of_epoch(const struct log *log, int32_t epoch)
{
    struct epoch_start items[RECORDS_MAX];
    struct epochs epochs = log_epochs(log, items);
    struct epoch_end end = {-1, log->start};
    (void)epochs_end_of(&epochs, epoch, log->end, &end.epoch, &end.end_offset);
    return end;
}

static bool is_known_prefix(const struct leading *l, const struct fetch *fetch)
{
    uint8_t id = fetch->follower;
    if (has(l->isr, id)) return true;
    return has(l->outdated, id) == fetch->is_outdated && l->ends[id - 1] >= fetch->offset;
}

struct response log_respond(const struct node *node, const struct fetch *fetch)
{
    const struct log *leader = &node->log;
    if (fetch->last_epoch != 0) {
        struct epoch_end end = end_of_epoch(leader, fetch->last_epoch);
        bool is_prefix = end.epoch == fetch->last_epoch && end.end_offset >= fetch->offset;
        if (end.epoch < 0 && fetch->offset == leader->start)
            is_prefix = is_known_prefix(&node->leading, fetch);
        bool is_outdated = end.epoch < 0 && fetch->offset < leader->start;
        if (!is_prefix && !is_outdated) return (struct response){RESPONSE_DIVERGES, end, leader};
    }
    bool is_in_range = leader->start <= fetch->offset && fetch->offset <= leader->end;
    return (struct response){.kind = is_in_range ? RESPONSE_RECORDS : RESPONSE_OUT_OF_RANGE,
                             .leader = leader};
}

/* The replica then begins again in a new directory. */
static bool is_set_aside(const struct node *follower, const struct log *leader)
{
    const struct log *log = &follower->log;
    if (follower->is_counted || log->end == log->start || log->end <= leader->start) return false;
    return log_last_epoch(log) < follower->unclean_epoch;
}

struct verdict log_verdict(const struct node *follower, const struct response *response)
{
    const struct log *log = &follower->log, *leader = response->leader;
    if (response->kind == RESPONSE_OUT_OF_RANGE) {
        bool resets = log->end < leader->start || log->start == log->end;
        return (struct verdict){resets ? VERDICT_RESET : VERDICT_WAIT, leader->start};
    }
    if (response->kind == RESPONSE_RECORDS) {
        bool has_deleted_tail =
            log->end < leader->end && leader->epochs[log->end] < log->deleted_epoch;
        return (struct verdict){has_deleted_tail ? VERDICT_RESET : VERDICT_CONTINUE, log->end};
    }

    int64_t end = -1;
    if (response->diverging.epoch >= 0) {
        end = end_of_epoch(log, response->diverging.epoch).end_offset;
        if (response->diverging.end_offset < end) end = response->diverging.end_offset;
    }
    if (end <= log->start && is_set_aside(follower, leader))
        return (struct verdict){VERDICT_RESET, 0};
    if (end < log->start) return (struct verdict){VERDICT_RESET, leader->start};
    return (struct verdict){end < log->end ? VERDICT_TRUNCATE : VERDICT_WAIT, (uint8_t)end};
}

bool log_misses_election(const struct node *follower)
{
    const struct log *log = &follower->log;
    if (log->start == 0 || log->start < log->end || follower->is_counted) return false;
    return follower->matched_epoch < follower->unclean_epoch &&
           log->deleted_epoch < follower->unclean_epoch;
}
