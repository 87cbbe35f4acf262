/* run_state.h -- one cluster with its clients, faults and oracles. For the phases of a run. */
#ifndef TESTS_SIM_RUN_STATE_H
#define TESTS_SIM_RUN_STATE_H

#include "tests/sim/clients/clients.h"
#include "tests/sim/faults/absences_state.h"
#include "tests/sim/faults/nemesis.h"
#include "tests/sim/oracles/full_disk.h"
#include "tests/sim/oracles/rings.h"
#include "tests/sim/security/access_clients.h"
#include "tests/sim/tiered/store_faults.h"

#define CLIENTS_MAX 16

struct mirror_run;
struct player;
struct schema_run;

struct run {
    struct run *peer;          /* The other cluster of a run with a mirror; or NULL. */
    struct mirror_run *mirror; /* Only in the first cluster of such a run. */
    struct run *beside;        /* The next cluster of run_open_beside(); or NULL. */
    struct cluster cluster;
    struct history history;
    struct oracles oracles;
    struct nemesis nemesis;
    struct absences absences;
    struct player *player;   /* NULL: its faults are drawn, ... */
    struct schedule *record; /* ... and recorded here, unless this is NULL. */
    struct client *admin;
    uint32_t producer_count;
    struct client *producers[CLIENTS_MAX];
    uint32_t consumer_count;
    struct client *consumers[CLIENTS_MAX];
    uint32_t member_count;
    struct client *members[CLIENTS_MAX];
    uint32_t txn_producer_count;
    struct client *txn_producers[CLIENTS_MAX];
    struct client *txn_observer;
    struct client *access_admin; /* NULL: the run has no security. */
    struct client *token_user;   /* The same, or the other cluster has it. */
    uint32_t user_count;
    struct client *users[USER_CLIENTS];
    struct client *share_admin; /* NULL: the run has no share groups. */
    uint32_t worker_count;
    struct client *workers[CLIENTS_MAX];
    struct client *tier_client;    /* NULL: the run has no tiered storage. */
    struct client *restore_client; /* NULL: nothing is restored. */
    struct client *reader;         /* NULL: the scenario of a canary has none. */
    struct schema_run *schemas;    /* NULL: the run has no schema registry. */
    struct mistakes *mistakes;     /* NULL before that phase, and in a peer. */
    struct store_faults store_faults;
    struct group_history groups;
    struct rings rings;
    uint64_t turn_count; /* Of its nodes. The first cluster also counts those of all clients. */
    /* Of the liveness phase. */
    struct full_disk full_disk;
    bool is_settled;
    uint64_t settled_us;
    uint64_t stopped_us;  /* When the transactional producers had stopped. */
    uint64_t timeouts_us; /* From when the timeouts of their transactions count. */
    char waits_for[256];
};

#endif
