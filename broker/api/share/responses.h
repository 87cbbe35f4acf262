/* responses.h -- answers a ShareFetch or a ShareAcknowledge whose works have all returned. */
#ifndef BROKER_API_SHARE_RESPONSES_H
#define BROKER_API_SHARE_RESPONSES_H

#include "broker/api/share/types.h"

/* The request and `q` may be freed afterwards. */
void share_respond(struct shard *s, struct share_request *q);

/* Answers with an error of the whole request. `why` may be NULL. */
void share_refuse(struct shard *s, struct request *r, int16_t error, const char *why);

#endif
