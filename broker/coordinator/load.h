/* load.h -- passes the records of a partition to the service, in chunks. coordinator.c calls it on
 * its shard. Reads that would block run as jobs, which this module owns. */
#ifndef BROKER_COORDINATOR_LOAD_H
#define BROKER_COORDINATOR_LOAD_H

#include "broker/coordinator/types.h"

/* Reads a bounded amount. Returns true when everything is read and committed. */
bool load_continue(struct coordinator *c);

/* Handles a completed COORDINATOR_JOB_LOAD. */
void load_on_job(struct job *job);

/* Detaches a running read from the coordinator. Its result is discarded. */
void load_cancel(struct coordinator *c);

#endif
