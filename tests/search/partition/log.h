/* log.h -- a model of the journal, and of what a fetch does with two logs. The leader epoch cache
 * is the real one (epochs.h). */
#ifndef TESTS_SEARCH_PARTITION_LOG_H
#define TESTS_SEARCH_PARTITION_LOG_H

#include "journal/format/epochs.h"
#include "tests/search/partition/world.h"

enum response_kind { RESPONSE_RECORDS, RESPONSE_DIVERGES, RESPONSE_OUT_OF_RANGE };

struct response {
    enum response_kind kind;
    struct epoch_end diverging;
    const struct log *leader;
};

enum verdict_kind { VERDICT_CONTINUE, VERDICT_TRUNCATE, VERDICT_RESET, VERDICT_WAIT };

struct verdict {
    enum verdict_kind kind;
    uint8_t offset; /* The new end, or the new start of the empty log. */
};

/* What the leader answers, as partition_watch() in fetch.c. */
struct response log_respond(const struct node *leader, const struct fetch *fetch);

/* What the follower does with its log, as partition_on_fetch_result() in follow.c. No other
 * function of the model decides that. */
struct verdict log_verdict(const struct node *follower, const struct response *response);

/* Whether the follower begins again at 0 before it takes its role, as follow_maybe_reset(). */
bool log_misses_election(const struct node *follower);

/* The result points into `items`. */
struct epochs log_epochs(const struct log *log, struct epoch_start items[RECORDS_MAX]);

/* 0: there is none. */
uint8_t log_last_epoch(const struct log *log);

void log_append(struct log *log, uint8_t epoch);
void log_truncate(struct log *log, uint8_t end);
void log_trim(struct log *log, uint8_t start);

#endif
