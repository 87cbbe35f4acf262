/* configs.h -- DescribeConfigs for topics, groups, cluster defaults, and the node that responds.
 *
 * The rules of describe.h apply. No response has the value of a secret. */
#ifndef SECURITY_DESCRIBE_CONFIGS_H
#define SECURITY_DESCRIBE_CONFIGS_H

#include "security/describe/describe.h"

struct config_rows;
struct describe_configs_request;
struct describe_configs_response;

/* Adds the keys of the node whose values in force are not simply those of its configuration. */
struct config_extras {
    void (*add)(struct config_rows *rows, const void *arg);
    const void *arg;
};

MUST_USE bool describe_configs(const struct described_node *node, struct config_extras extras,
                               const struct describe_configs_request *q,
                               struct describe_configs_response *response);

/* For config_extras.add. It copies the value, but not the name. */
void config_rows_add(struct config_rows *rows, const char *name, const char *value, bool is_set);

#endif
