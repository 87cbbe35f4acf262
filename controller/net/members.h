/* members.h -- the members of the quorum and their addresses.
 *
 * The metadata log owns the set of members, as (id, disk, address). The configuration only supplies
 * the initial set (DESIGN 5).
 *
 * The other files of the shell call it on the controller's thread. */
#ifndef CONTROLLER_NET_MEMBERS_H
#define CONTROLLER_NET_MEMBERS_H

#include "controller/state/internal.h"

/* Decodes an entry of the metadata log into scratch memory. Returns 0 or the error of
 * meta_batch_decode(). */
MUST_USE int members_decode(struct controller *c, const struct metalog_entry *e,
                            struct meta_batch *out);

/* The set of members in the configuration, without disk ids. */
struct raft_membership members_seed(const struct controller *c);

/* The set in force at the image's index: that of the image, or else the configured one. */
struct raft_membership members_of_image(struct controller *c, const struct meta_image *image);

/* Finds the last sets of members (at most two) in an array of entries, the first of which has the
 * index `first_index`. Returns their number. */
uint32_t members_of_entries(struct controller *c, const struct metalog_entry *entries,
                            uint32_t count, uint64_t first_index,
                            struct raft_membership out[RAFT_MEMBERSHIPS_KEPT]);

/* The set of members in a record. */
struct raft_members members_of_record(const struct meta_record *record);

/* The address of a member's listener; NULL: unknown. */
const struct node_voter *members_address(const struct controller *c, uint32_t id);
void members_set_address(struct controller *c, uint32_t id, struct slice host, uint16_t port);

/* This controller's address in the log, while the configured addresses replace those of all
 * voters; otherwise NULL. */
const struct node_voter *members_moved_from(const struct controller *c);
/* Ends that, because the configuration is outdated. */
void members_use_logged_addresses(struct controller *c);

/* Whether the controller has several listeners and one is secure, as while security is turned on.
 * The addresses in the log may then be those of another listener than the one that it connects to.
 */
bool members_may_change_listener(const struct controller *c);

/* The address in controller.quorum.voters; NULL: none. */
const struct node_voter *members_configured_address(const struct controller *c, uint32_t id);

/* The address to connect to; NULL: unknown. */
const struct node_voter *members_dial_address(const struct controller *c, uint32_t id);

/* Whether those addresses belong to listener `l` of the members. */
bool members_have_listener(const struct controller *c, const struct listener_security *l);

/* Handles the hello of a voter, which states whether it knows of an existing cluster. */
void members_on_hello(struct controller *c, uint32_t id, struct uuid disk, bool knows_a_cluster);

/* Returns the disk that the voter had when the cluster was created; zero: unknown. */
struct uuid members_initial_disk(const struct controller *c, uint32_t id);

#endif
