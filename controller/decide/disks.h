/* disks.h -- decisions on replicas whose disk failed, hangs, or is healthy again. Pure.
 *
 * The broker and its other disks stay in service.
 */
#ifndef CONTROLLER_DECIDE_DISKS_H
#define CONTROLLER_DECIDE_DISKS_H

#include "controller/decide/decision.h"
#include "proto/rpc.h"

/* Handles an RPC_DISKS request from a broker that is in the image. A replica on a lost disk leaves
 * the ISR and the ELR and gives up leadership, even if no other replica is left. A replica on a
 * hanging disk is taken out only where another member of the ISR can lead: its log is complete, and
 * waiting for it is better than having no leader. Both stay offline until the broker reports their
 * disk as healthy. The decision is empty if nothing changes.
 *
 * It also commits the holes that a replica states (proto/meta/meta_holes.h). A replica with a new
 * one leaves the ISR, and the ELR unless it is the last member. The offsets that all replicas lack
 * become a known loss. */
void decide_disks(const struct meta_image *image, const struct rpc_msg *request,
                  struct decision *d);

#endif
