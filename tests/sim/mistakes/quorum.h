/* quorum.h -- the operator of the controllers (docs/operations/controllers.md and lost-quorum.md).
 * It acts on what the nodes and `jackdaw doctor` say, so it serves any mistake. */
#ifndef TESTS_SIM_MISTAKES_QUORUM_H
#define TESTS_SIM_MISTAKES_QUORUM_H

#include "tests/sim/mistakes/bucket.h"

enum quorum_source {
    SOURCE_ALL_BROKERS, /* As the manual recommends. */
    SOURCE_ONE_BROKER,  /* Any, even one that is behind. */
    SOURCE_CONTROLLER,  /* Without --from-broker. */
    SOURCE_KEPT_COPY,   /* metadata.copy.INDEX, to undo a recovery. */
};

struct quorum_remedy {
    enum quorum_source source; /* Of the first attempt. Later ones use all brokers. */
    bool undoes;               /* If that gives up decisions, a second recovery gets them back. */
    bool is_majority_lost;     /* The operator knows it, and does not wait. */
    /* A topic may be missing, as the manual says. Then `doctor` must name it. */
    bool may_lack_topics;
    uint32_t survivor; /* The controller on which the command runs, by index. */
    char cluster_id[META_CLUSTER_ID_SIZE + 1];
    uint64_t trouble_us; /* Since when there is no active controller; 0: there is one. */
    uint64_t next_us;    /* Of the next command. */
    bool keeps_cluster;  /* At a takeover. */
    struct bucket_care care;
};

/* Returns whether all controllers are voters, one is active, and no broker refuses it. */
bool quorum_is_in_order(struct cluster *c);
/* Waits until no controller has a broken disk. Call it before their files are copied: the end of a
 * fault replaces a corrupt log, but not a copy of it. */
void quorum_await_intact_disks(struct mistake *m);

/* Call it before the mistake is made, while the quorum is in order. */
void quorum_remedy_init(struct quorum_remedy *q, struct cluster *c);

/* Waits until no fault holds them, and then holds all controllers. With `in_order`, they get
 * SIGTERM. Returns false, and holds none, if that takes too long. */
bool quorum_hold(struct mistake *m, bool in_order);
void quorum_release(struct cluster *c);

/* Returns whether a broker reports that the controllers have older or other metadata. */
bool quorum_is_refused(const struct cluster *c);

/* As mistake_type.remedy. It includes the two that follow. */
const char *remedy_quorum(struct mistake *m, struct quorum_remedy *q);
/* Empties the directories of nodes that have halted with that advice. */
void quorum_follow_advice(struct mistake *m, const struct quorum_remedy *q);
/* Takes the bucket over, if a copy or lost metadata have left a later generation there. */
const char *remedy_take_bucket(struct mistake *m, struct quorum_remedy *q);

/* A broker has joined a new cluster with an empty disk, and its other disk is back. */
#define QUORUM_HALT_TWO_CLUSTERS "move the contents of the wrong directory"

/* Parts of the messages with which nodes halt if the controllers lose their metadata. */
#define QUORUM_HALTS                                                                   \
    {                                                                                  \
        "Restart this broker", "the controllers refuse this broker", "jackdaw quorum", \
            "but the metadata belongs to cluster", QUORUM_HALT_TWO_CLUSTERS            \
    }

#endif
