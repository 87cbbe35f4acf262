/* groups_share.h -- the parts of `jackdaw groups` for share groups and streams groups, which
 * librdkafka does not know. A function that fails has printed the error. */
#ifndef CLI_GROUPS_GROUPS_SHARE_H
#define CLI_GROUPS_GROUPS_SHARE_H

#include "cli/base/json.h"
#include "cli/groups/groups_client.h"

/* Returns [{group, state, type}] for the groups of both types, by name. The caller owns it. The
 * listing of the other groups reports the brokers that do not answer. */
json_t *groups_newer_list(const struct groups_client *c);

/* Sets *out to the result of group_describe_newer(), or to NULL for a group of another type. With
 * `measures`, a share group has its partitions. *out may also be set after a failure. */
int groups_newer_describe(const struct groups_client *c, const char *group, bool measures,
                          json_t **out);

bool groups_is_share(const json_t *described); /* NULL is allowed. */

/* Prints the first line and the members; of a share group, also the partitions. */
void groups_newer_print(const char *group, const json_t *described);

/* As groups_committed(), with the start offsets of a share group. -1: it has none there yet. */
rd_kafka_topic_partition_list_t *groups_share_offsets(const struct groups_client *c,
                                                      const char *group);

int groups_share_alter(const struct groups_client *c, const char *group,
                       const rd_kafka_topic_partition_list_t *offsets);
int groups_share_delete(const struct groups_client *c, const char *group, char **topics,
                        size_t count);

#endif
