/* services.h -- the services of a shard: its coordinators, and what works with them. shard.c and
 * image.c call these functions on the shard's thread, and each passes its event to the services in
 * the list of services.c. A new service is one entry there, and its data in struct shard.
 */
#ifndef BROKER_SERVICES_H
#define BROKER_SERVICES_H

#include "broker/metrics/report.h"
#include "broker/state/state.h"

/* Lets the services work on their requests, and returns the finished ones to their home shards. It
 * is repeated in a turn while requests proceed. Returns whether any has finished; *next_ms is the
 * time of the next turn. */
bool services_run(struct shard *s, uint64_t *next_ms);

/* Once a turn, after the requests. Returns the time of the next turn. */
uint64_t services_turn(struct shard *s);

/* Once a turn, after the followers' fetches and before the logs are flushed. Services send here
 * what the turn has prepared. Returns the time of the next turn. */
uint64_t services_late_turn(struct shard *s);

/* At the end of a turn. Returns whether a service has got work since services_run(). */
bool services_must_run(const struct shard *s);

/* These return false if no service is concerned. A post is a request, or one that has returned. */
bool services_on_post(struct shard *s, struct post *post);
bool services_on_job(struct shard *s, struct job *job);
bool services_on_event(struct shard *s, const struct env_event *e); /* Of a connection. */

/* A partition's role, epoch or state has changed, or its disk was full. */
void services_on_moved(struct shard *s, struct partition *p);

/* Once in a turn that has applied metadata. */
void services_on_image(struct shard *s);

/* The shard's image is that after the decision, or that before the snapshot. */
void services_on_topic_deleted(struct shard *s, struct uuid topic_id);

/* The shard's image is that after the decision or the snapshot. */
void services_on_topic_soft_deleted(struct shard *s, struct meta_kept before,
                                    struct meta_kept after);
void services_on_topic_restored(struct shard *s, const char *topic);

/* The link asks for the metrics. Before metrics_collect(). */
void services_on_probe(struct shard *s, const struct metrics_report *report);

/* Returns whether no job of a service is out. An orderly stop waits for that. */
bool services_are_idle(const struct shard *s);

void services_open(struct shard *s);  /* After the partition host and node_auth. */
void services_stop(struct shard *s);  /* In an orderly stop, when the partitions are gone. */
void services_close(struct shard *s); /* Before the connections and the partitions. */

#endif
