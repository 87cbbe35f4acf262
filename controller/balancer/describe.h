/* describe.h -- answers DescribeBalance from the balancer's view and the image. Pure.
 *
 * It reads each planned move once. It reads each partition once if the brokers are requested or
 * the balancer has moves in progress. */
#ifndef CONTROLLER_BALANCER_DESCRIBE_H
#define CONTROLLER_BALANCER_DESCRIBE_H

#include "controller/balancer/view.h"
#include "proto/msg/node/describe_balance.h"

/* Of the arena, for both lists of moves. */
#define BALANCER_DESCRIBE_BYTES \
    (2 * DESCRIBE_BALANCE_MOVES_MAX * (sizeof(struct balance_move) + 3 * sizeof(struct id_set)))

/* Of the arena, for a response without brokers and moves. */
#define BALANCER_TOTALS_BYTES 4096

struct acl_request;

/* Fills the response in `arena`; it also points into the view and the image. `access` is the
 * client's; NULL: it may describe every topic. Returns 0 or -ERR_LIMIT. */
MUST_USE int balancer_describe(struct balancer_view *view, const struct meta_image *image,
                               const struct acl_request *access,
                               const struct describe_balance_request *request, int64_t wall_ms,
                               struct arena *arena, struct describe_balance_response *response);

const char *balancer_state_name(enum balancer_state state);

#endif
