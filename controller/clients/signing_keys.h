/* signing_keys.h -- the JWKS of each listener with OAUTHBEARER, on the controller's thread.
 *
 * A set is loaded when the first client needs it, and refreshed from then on. So a controller
 * without such clients does not contact the issuer. */
#ifndef CONTROLLER_CLIENTS_SIGNING_KEYS_H
#define CONTROLLER_CLIENTS_SIGNING_KEYS_H

#include "controller/internal.h"
#include "security/sasl/jwks_schedule.h"

/* NULL: none are loaded. */
struct jwks *signing_keys_find(struct controller *c, const struct listener_security *l);

/* For a token whose key is unknown. */
enum jwks_advice signing_keys_request(struct controller *c, const struct listener_security *l,
                                      struct jwks_wait *wait);

/* Returns the keys with which a login that has waited checks its token again. */
struct jwks *signing_keys_after_wait(struct controller *c, const struct listener_security *l,
                                     struct jwks_wait *wait);

/* Starts the loads that are due. */
void signing_keys_run(struct controller *c);
uint64_t signing_keys_deadline_ms(const struct controller *c);

/* Returns the listener whose load has ended. */
const struct listener_security *signing_keys_end_load(struct controller *c, struct job *job);

/* Cancels the running loads. Returns true if there is none. */
bool signing_keys_cancel(struct controller *c);
void signing_keys_free(struct controller *c);

#endif
