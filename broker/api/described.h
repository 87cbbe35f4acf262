/* described.h -- this broker, for the responses that security/describe/ builds on its shard. */
#ifndef BROKER_API_DESCRIBED_H
#define BROKER_API_DESCRIBED_H

#include "broker/state/state.h"
#include "security/describe/describe.h"

static inline struct described_node described_broker(struct shard *s)
{
    return (struct described_node){.id = s->options->id,
                                   .image = &s->image,
                                   .config = s->options->config,
                                   .security = s->options->node.security,
                                   .arena = &s->scratch};
}

#endif
