/* image.h -- the settings that the container image adds, so that compose files for the images of
 * Apache, Confluent and Bitnami work (docs/other-images.md).
 *
 * deploy/entrypoint asks for them once, with `jackdaw-broker --image`, and passes them to the
 * daemons. So they never apply outside the image. The functions read files and block. They write
 * only the empty file of maybe_record_data(). */
#ifndef PROTO_CONFIG_IMAGE_H
#define PROTO_CONFIG_IMAGE_H

#include "proto/config/config.h"

#define IMAGE_ORIGIN "the image: " /* The origin of each value that is added. */
#define IMAGE_PATH_SIZE 1024

struct image_node {
    struct server_config *c;
    char *const *environment;
    const char *root; /* Precedes each path that is opened; "" except in tests. */
};

/* Reads a daemon's command line. Prints process.roles, and then a line KEY=VALUE for each value
 * that is added. Returns 0, or -ERR_INVALID with c->error. */
MUST_USE int image_print(struct server_config *c, int argc, char **argv, char *const *environment);

/* Adds values to a loaded configuration, and explains them in c->notes. Returns 0, or -ERR_INVALID
 * with c->error. */
MUST_USE int image_complete(const struct image_node *n);

/* The part of image_complete() that puts the data on the user's volume. If `is_test_node`, the data
 * is in the subdirectory single-node, which tells it from that of a node with a cluster. */
MUST_USE int image_choose_volume(const struct image_node *n, bool is_test_node);

/* Writes the path of the file `name` in `directory` as it is opened. */
void image_path(const struct image_node *n, struct slice directory, const char *name,
                char path[IMAGE_PATH_SIZE]);
bool image_has_file(const struct image_node *n, const char *directory, const char *name);

/* Returns -1 if it is not set. */
int32_t image_node_id(const struct image_node *n);

void image_set(const struct image_node *n, const char *key, const char *value);

#endif
