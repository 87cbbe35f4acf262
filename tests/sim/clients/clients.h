/* clients.h -- the client types of a run. run.c opens and owns the clients. Each starts when it is
 * opened; client_close() frees it after its process has ended. */
#ifndef TESTS_SIM_CLIENTS_CLIENTS_H
#define TESTS_SIM_CLIENTS_CLIENTS_H

#include <stdio.h>

#include "tests/sim/clients/client.h"
#include "tests/sim/oracles/group_history.h"
#include "tests/sim/oracles/txn_history.h"

struct mirror_counts;

/* Writes records with the acks and retries that it draws. */
struct client *producer_open(struct cluster *cluster, struct history *history, uint32_t number);

struct producer_kind {
    int8_t acks;
    bool is_idempotent; /* Only such a one retries. */
};

/* Writes only what producer_write() gives it. */
struct client *producer_open_idle(struct cluster *cluster, struct history *history, uint32_t number,
                                  struct producer_kind own);
/* Queues a batch, and tells the producer the leader. Returns false if its queue is full. */
bool producer_write(struct client *c, const struct meta_topic *topic, int32_t number,
                    uint32_t count);
/* The producer closes its connections and abandons its batches, as if its process had ended. */
void producer_vanish(struct client *c);
bool producer_is_idle(const struct client *c); /* Every record is acknowledged or abandoned. */
void producer_print(const struct client *c, FILE *to);

/* Writes records and offsets in transactions. Once quiet, it stops before its next EndTxn. */
struct client *txn_producer_open(struct cluster *cluster, struct txn_history *txns, uint32_t index);
bool txn_producer_is_idle(const struct client *c);
void txn_producer_print(const struct client *c, FILE *to);

/* Polls the offsets that transactions commit, and last stable offsets. */
struct client *txn_observer_open(struct cluster *cluster, struct txn_history *txns);

/* Reads every partition from its beginning, by assignment. */
struct client *consumer_open(struct cluster *cluster, struct txn_history *txns, uint32_t number);
/* A consumer that takes its positions and epochs from one of the other cluster. */
struct client *consumer_open_moved(struct cluster *cluster, struct txn_history *txns,
                                   const struct client *origin, struct mirror_counts *counts);
int64_t consumer_position(const struct client *c, uint32_t part); /* -1: not started. */
bool consumer_reads_committed(const struct client *c);
/* Reads all partitions again, or only every second one. */
void consumer_rewind(struct client *c, bool is_partial);
void consumer_rewind_soon(struct client *c); /* All partitions, in one of the next turns. */
void consumer_print(const struct client *c, FILE *to);

/* A group member that uses the classic protocol (group_history.h). */
struct client *member_open(struct cluster *cluster, struct history *history,
                           struct group_history *note, uint32_t number);
uint32_t member_group(const struct client *c);
bool member_is_stopped(const struct client *c); /* Stopped permanently, without leaving. */
/* The member has its assignment and, unless that is empty, has committed an offset. */
bool member_is_stable(const struct client *c, int32_t *generation, uint32_t *assigned_count);
void member_print(const struct client *c, FILE *to);

/* A member that uses the consumer protocol. The four functions above dispatch to these. */
struct client *consumer_member_open(struct cluster *cluster, struct history *history,
                                    struct group_history *note, uint32_t number);
bool consumer_member_is(const struct client *c);
uint32_t consumer_member_group(const struct client *c);
bool consumer_member_is_stopped(const struct client *c);
bool consumer_member_is_stable(const struct client *c, int32_t *epoch, uint32_t *assigned_count);
void consumer_member_print(const struct client *c, FILE *to);

/* clang-format off */
#define ADMIN_ACTIONS(X) \
    X(create) X(delete) X(grow) X(config) X(delete_records) X(elect) X(move) X(undelete) \
    X(voters) X(drain)
/* clang-format on */

enum admin_action {
#define X(name) ACTION_##name,
    ADMIN_ACTIONS(X)
#undef X
        ACTION_COUNT
};

/* Creates the run's topics, then performs random admin actions. */
struct client *admin_open(struct cluster *cluster, struct history *history);

/* A request of a schedule. Each action reads the members that it needs. */
struct admin_order {
    enum admin_action action;
    bool is_drawn; /* The client draws the rest, ... */
    uint32_t draw; /* ... from this seed. */
    bool is_detached; /* It has a connection of its own, and its response is discarded. */
    uint32_t broker;
    struct client_topic topic; /* Its name and ID. */
    int32_t number;
    struct id_set replicas; /* None: the move is cancelled. */
    int64_t offset;
    const char *key; /* These two outlive the client. */
    const char *value;
};

/* The client sends it in its next turn. Returns false if too many wait for that. */
bool admin_order(struct client *c, const struct admin_order *order);
/* Returns whether the last order is over. `refusal` is NULL if it has succeeded. */
bool admin_has_answer(const struct client *c, const char **refusal);
enum admin_action admin_find_action(const char *name); /* ACTION_COUNT: unknown. */
bool admin_is_ready(const struct client *c);         /* The run's topics exist. */
const uint64_t *admin_actions(const struct client *c); /* Request count per action. */
void admin_print(const struct client *c, FILE *to);

#endif
