/* operator.h -- the operator of a mirror, who runs `jackdaw` (command.h) and follows the advice in
 * its messages. Each function runs the world until its commands have ended, so only phases call
 * them.
 *
 * A function returns true if its change has succeeded. Otherwise it may still take effect, and
 * operator_cause() says what went wrong. All can be repeated. */
#ifndef TESTS_SIM_MIRROR_OPERATOR_H
#define TESTS_SIM_MIRROR_OPERATOR_H

#include "tests/sim/clients/client.h"
#include "tests/sim/mirror/mirror_history.h"

#define OPERATOR_MIRROR "m"

struct client *operator_open(struct mirror_history *m);
const char *operator_cause(const struct client *c);

bool operator_create(struct client *c); /* The target's mirror, of all topics. */
bool operator_pause(struct client *c, bool is_paused);
bool operator_resume(struct client *c); /* All topics that are stopped. */
/* A dry run of the promotion: it succeeds when the source's ends are committed here. */
bool operator_catch_up(struct client *c);
/* These two use `mirror failover` if the run fails over, and otherwise `mirror promote`. */
bool operator_promote_topics(struct client *c); /* All, by name. */
bool operator_finish(struct client *c);
bool operator_narrow(struct client *c); /* It adds only permanent topics from now on. */
/* Rewinds the permanent topics: with `mirror resume --rewind` if they were promoted here, and
 * otherwise with `mirror create --reverse`. */
bool operator_rewind(struct client *c);

bool operator_configure_group(struct client *c); /* CONFIGURED_GROUP gets CONFIGURED_KEY. */
bool operator_create_unclean_topic(struct client *c);
bool operator_elect_unclean(struct client *c);

#endif
