/* sim_bucket.h -- the objects of the simulated S3 server (sim_s3.h). The oracles read them
 * directly, without faults. */
#ifndef TESTS_SIM_WORLD_SIM_BUCKET_H
#define TESTS_SIM_WORLD_SIM_BUCKET_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"

#define SIM_KEY_SIZE 256

struct sim_node;

enum sim_damage { DAMAGE_NONE, DAMAGE_LOST, DAMAGE_FLIPPED, DAMAGE_SHORT };

/* It stays after its deletion, so that a second content of its key is noticed. */
struct sim_object {
    struct buf *bytes; /* NULL: deleted. */
    uint32_t crc;
    uint64_t written_us;
    uint64_t created_us;                  /* Of the first request that has stored it, */
    const struct sim_node *writer;        /* and its sender. NULL: the harness has stored it. */
    const struct sim_node *source_writer; /* Of the object that the harness has copied; or NULL. */
    bool is_replaced_by_fault;
    enum sim_damage damage; /* Only requests see it. */
    bool stays_damaged;
    uint64_t damaged_bit;
    /* For the oracles. */
    uint64_t damage_read_us; /* When a request has last seen damage; 0: never. */
    uint64_t found_us;       /* The latest end of a job that has read or listed it; 0: none. */
    uint64_t mark;
    /* The cluster that its writer had joined then. NULL: no broker has written it. */
    const struct cluster *written_for;
    const struct sim_object *label; /* An entry of the quarantine has listed it. NULL: none has. */
    bool is_last_copy;              /* By that entry. */
    bool was_given_up; /* By the original of a cluster, before the harness has copied it. */
    char key[];
};

/* A zeroed struct is empty. */
struct sim_bucket {
    struct sim_object **objects; /* By key. */
    uint32_t count;
    uint32_t capacity;
};

/* Returns NULL if the object does not exist now. */
struct sim_object *sim_bucket_find(const struct sim_bucket *b, const char *key);
/* Returns the index of the first key that is not below `key`. */
uint32_t sim_bucket_seek(const struct sim_bucket *b, const char *key);

/* Stores a copy. *was_different: the key has had another content. */
struct sim_object *sim_bucket_put(struct sim_bucket *b, const char *key, struct slice bytes,
                                  bool *was_different);
void sim_object_delete(struct sim_object *object);
void sim_bucket_close(struct sim_bucket *b);

#endif
