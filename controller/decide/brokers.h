/* brokers.h -- decisions on the lifecycle of a broker: registration, fencing, controlled shutdown.
 * Pure. All are made in slices (decision.h). */
#ifndef CONTROLLER_DECIDE_BROKERS_H
#define CONTROLLER_DECIDE_BROKERS_H

#include "controller/decide/decision.h"
#include "proto/rpc.h"

/* Registers a new incarnation, or the same one again. It removes the broker from every ISR and from
 * every leadership. The last slice gives it a new broker epoch, which is `index`, the index of the
 * batch itself. If this is the first broker of a new cluster, its seeds become the cluster's
 * default values where none are set. Returns 0, or a Kafka error code with the reason in *text. */
int16_t decide_register(const struct meta_image *image, const struct rpc_msg *request,
                        uint64_t index, struct decision *d, struct slice *text);

/* Fences a broker that is considered dead or hung. It stays eligible where it was in sync, because
 * its log is still on its disk. Until the last slice, the image marks it as is_being_fenced: it
 * gets no lease and no role, and the next controller finishes the fencing. */
void decide_fence(const struct meta_image *image, int32_t id, const char *why, struct decision *d);

/* Unfences a broker that is alive and has applied the metadata. It becomes leader of partitions
 * that have no leader and for which it is eligible. If several replicas are eligible,
 * decide_elr_election() (leader_recovery.h) chooses among them. That function also
 * continues after the first slice. */
void decide_unfence(const struct meta_image *image, int32_t id, const char *why,
                    struct decision *d);

/* Begins a controlled shutdown. The broker leaves every ISR that another broker leads, and hands
 * over the partitions that it leads. Where no replica is in sync, and none may become so soon, it
 * gives up leadership at once. For a broker that is stopping already, it decides the next slice,
 * which may be empty. */
void decide_stop(const struct meta_image *image, int32_t id, struct decision *d);

/* Records the last copies in a registered broker's heartbeat if they have changed, so that they are
 * known while it is down. */
void decide_last_copies(const struct meta_image *image, const struct rpc_msg *heartbeat,
                        struct decision *d);

/* Returns whether decide_last_copies() would add a record. */
bool last_copies_have_changed(const struct meta_image *image, const struct rpc_msg *heartbeat);

#endif
