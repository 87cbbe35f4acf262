/* reader.h -- a consumer that reads each partition from its start, again and again, with
 * read_committed. It checks [untrue] and [unreported] (ledger.h), and needs no guarantee. */
#ifndef TESTS_SIM_LEDGER_READER_H
#define TESTS_SIM_LEDGER_READER_H

#include "tests/sim/clients/client.h"

/* It reads at a low rate. client_close() frees it. */
struct client *reader_open(struct cluster *cluster);

/* Runs the world until the reader has read every partition of the cluster's active controller, and
 * checks that nothing is missing. The cluster must be healthy. Returns false on a violation. */
bool reader_read_all(struct client *c);
/* Also calls `help` about once a second. It may run the world. */
bool reader_read_all_with(struct client *c, void (*help)(void *arg), void *arg);

#endif
