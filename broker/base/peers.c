#include "broker/base/peers.h"

#include <stdio.h>

struct replica_hello_request peer_hello(const struct meta_broker *self)
{
    return (struct replica_hello_request){
        .broker_id = self->id,
        .broker_epoch = self->epoch,
        .incarnation = self->incarnation,
        .secret = slice_of(self->secret.bytes, sizeof self->secret.bytes),
    };
}

uint64_t peer_dial(struct env *env, const struct broker_options *options,
                   const struct meta_broker *broker, uint32_t tag)
{
    const struct meta_image_listener *listener =
        broker == NULL ? NULL : meta_listener_find(broker, broker->replication_listener);
    if (listener == NULL) return 0;

    struct env_endpoint to = {
        .port = listener->port,
        .tag = tag,
        .frame_max_bytes = options->request_max_bytes,
        .dial_timeout_ms = options->session_ms,
    };
    /* A broker without an advertised host is on the same machine. */
    (void)snprintf(to.host, sizeof to.host, "%s",
                   listener->host[0] != '\0' ? listener->host : "127.0.0.1");
    return env_dial(env, &to);
}
