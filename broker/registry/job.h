/* job.h -- what runs on ENV_LANE_SCHEMAS. Only these functions access the struct registry. */
#ifndef BROKER_REGISTRY_JOB_H
#define BROKER_REGISTRY_JOB_H

#include "broker/registry/types.h"

void registry_job_run(struct fs *fs, struct job *job);

/* On the shard, after the job. */
void registry_job_drop_batches(struct registry_job *j);

/* No job is running, and none will. */
void registry_job_close(struct registry_job *j);

#endif
