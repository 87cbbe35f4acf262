/* addresses.h -- where the source's brokers are: the bootstrap servers, and the brokers of the last
 * Metadata response. */
#ifndef BROKER_MIRROR_SOURCE_ADDRESSES_H
#define BROKER_MIRROR_SOURCE_ADDRESSES_H

#include "broker/mirror/source/types.h"
#include "proto/msg/cluster/metadata.h"

#define METADATA_WITH_CLUSTER_ID 2

void addresses_init(struct source *s);

/* Learns from a response on `l`. Returns a failure if it is not from the expected cluster. */
struct source_failure addresses_on_metadata(struct source_link *l,
                                            const struct metadata_response *m);

/* Returns whether a known broker has the address. */
bool addresses_is_listed(const struct source *s, const struct mirror_address *address);

/* Returns false if the known brokers show that the link's address is not its broker's. */
bool addresses_confirm(const struct source_link *l);

/* Returns whether a known broker has the address of a bootstrap server. */
bool addresses_include_bootstrap(const struct source *s);

/* Sets the link's address for its next connection. Returns false if there is none. */
bool addresses_choose(struct source_link *l);

/* The number of addresses that SOURCE_ANY tries before its requests fail. */
uint32_t addresses_round_count(const struct source *s);

void addresses_skip(struct source *s);   /* SOURCE_ANY uses the next address. */
void addresses_rotate(struct source *s); /* It uses the next of the known brokers. */

#endif
