/* mirror_clients.h -- the clients that each cluster of a run with a mirror has in addition.
 *
 *   [readonly] A mirrored partition refuses Produce, with an error that is not retried.
 *   [mistaken] After the promotion, a producer with the ID of one of the source's is accepted, and
 *              its records are stored once.
 *   [ahead]    A copied group offset is never past the committed log, except while that is copied
 *              again. A promotion lowers it then.
 *   [settings] A group with a copied offset has the setting that it had at the source.
 *   [setback]  No offset is below one that a client has committed here.
 */
#ifndef TESTS_SIM_MIRROR_MIRROR_CLIENTS_H
#define TESTS_SIM_MIRROR_MIRROR_CLIENTS_H

#include "tests/sim/clients/clients.h"
#include "tests/sim/mirror/mirror_history.h"

#define UNCLEAN_TOPIC "u0"

/* Writes to the source's UNCLEAN_TOPIC, and to mirrored and promoted topics. */
struct client *probe_client_open(struct mirror_history *m);
bool probe_client_is_idle(const struct client *c);

/* Commits and fetches offsets of GROUP_TOPIC. The group m0 belongs to the cluster that accepts
 * writes, and is sometimes reset there. The group m1 commits at both. */
struct client *offsets_client_open(struct mirror_history *m);

/* Returns false if it has not fetched m0's offset since then. -1: the group has none. */
bool offsets_client_fetched(const struct client *c, uint32_t number, uint64_t since_us,
                            int64_t *offset);

/* Returns whether wrong clocks can make that group's last commit look later than the rewind that
 * began at `rewound_us`, and then uses the exception. */
bool offsets_client_looks_later(const struct client *c, uint32_t number, uint64_t rewound_us);

/* After a promotion: each group was fetched since then, and has no copied offset above the copies.
 * It is true at once if no log is shorter than it was. */
bool offsets_client_has_none_ahead(struct client *c, uint64_t since_us, char *why, size_t size);

/* Creates the user with which the other cluster logs in here. Gives this cluster's mirror its login
 * and its rate, and lets it copy ACLs and share groups if both clusters have them. */
struct client *mirror_admin_open(struct mirror_history *m);
bool mirror_admin_is_done(struct client *c);
void mirror_admin_set_rate(struct client *c, uint32_t bytes_per_s);

/* The source has this setting before the mirror begins. */
#define CONFIGURED_GROUP "m0"
#define CONFIGURED_KEY "share.isolation.level"

#endif
