/* log.h -- a model of the journal, and of what a fetch does with two logs. The leader epoch cache
 * (epochs.h) and the verdict (verdict.h) are the real ones. */
#ifndef TESTS_SEARCH_PARTITION_LOG_H
#define TESTS_SEARCH_PARTITION_LOG_H

#include "broker/partition/replica/verdict.h"
#include "journal/format/epochs.h"
#include "tests/search/partition/world.h"

enum response_kind { RESPONSE_RECORDS, RESPONSE_DIVERGES, RESPONSE_OUT_OF_RANGE };

struct response {
    enum response_kind kind;
    struct epoch_end diverging;
    const struct log *leader;
};

/* What the leader answers, as partition_watch() in fetch.c. */
struct response log_respond(const struct node *leader, const struct fetch *fetch);

/* Both collect the facts as follow.c does, and return the real verdict_of(). No other function of
 * the model decides what a follower does with its log. */
struct verdict log_verdict(const struct node *follower, const struct response *response);
struct verdict log_verdict_on_assign(const struct node *follower, const struct metadata *m);

/* p->ancestors is valid until the next call. */
void log_fill_histories(struct meta_partition *p, uint8_t unclean_epoch, struct forks forks);
/* A log of a history that is merged counts as one of the first history. */
struct histories log_recorded(const struct log *log, const struct meta_partition *p);

/* The result points into `items`. */
struct epochs log_epochs(const struct log *log, struct epoch_start items[RECORDS_MAX]);

/* 0: there is none. */
uint8_t log_last_epoch(const struct log *log);

void log_append(struct log *log, uint8_t epoch);
void log_truncate(struct log *log, uint8_t end);
void log_trim(struct log *log, uint8_t start);

/* Returns the history that an election has begun in that epoch; 0: the first one. */
struct log_history log_history_of(uint8_t epoch, uint8_t offset);

#endif
