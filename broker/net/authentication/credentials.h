/* credentials.h -- checks the messages of an exchange against what the shard knows: the users of
 * the configuration, SCRAM credentials and delegation tokens in the image, and signing keys. */
#ifndef BROKER_NET_AUTHENTICATION_CREDENTIALS_H
#define BROKER_NET_AUTHENTICATION_CREDENTIALS_H

#include "broker/net/authentication/types.h"

/* Starts the session of the exchange again, for x->mechanism. */
void credentials_begin(struct shard *s, struct exchange *x);

/* Passes a message of the client to the session. If it sets x->needs_image, the result means
 * nothing. If it sets x->underived, credentials_run() must run before the next step. */
void credentials_step(struct shard *s, struct exchange *x, struct slice token);

/* Whether the credentials of the image may be used. With an authorizer they expire with the ACLs:
 * otherwise a login with a replaced password would outlast the fencing of this broker. */
bool credentials_are_current(const struct shard *s);

/* The job of an exchange, and what follows it on the shard. */
void credentials_run(struct fs *fs, struct job *job);
void credentials_on_job(struct exchange *x);

void credentials_open(struct shard *s);
void credentials_close(struct shard *s);

#endif
