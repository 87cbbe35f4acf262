/* share_clients.h -- the clients of a run with share groups. run.c opens and owns them, as those of
 * clients.h. */
#ifndef TESTS_SIM_SHARE_SHARE_CLIENTS_H
#define TESTS_SIM_SHARE_SHARE_CLIENTS_H

#include <stdio.h>

#include "tests/sim/clients/client.h"
#include "tests/sim/share/share_history.h"

/* Fetches and acknowledges records. Once slow, it accepts all; once quiet, it leaves. */
struct client *share_member_open(struct share_history *history, uint32_t number);
bool share_member_has_left(const struct client *c);
void share_member_print(const struct client *c, FILE *to);

/* Configures the groups, and then resets their offsets and changes their dead-letter topics. */
struct client *share_admin_open(struct share_history *history);
bool share_admin_is_ready(const struct client *c); /* The committed metadata have the settings. */

#endif
