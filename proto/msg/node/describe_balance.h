/* describe_balance.h -- Jackdaw's API 10006: what the balancer does and plans. The active
 * controller answers.
 *
 * `refresh` requests a new plan, also in the mode off. The client then asks without it until
 * `is_planning` is false. The lists `running` and `planned` have the moves that match the filters
 * and whose topic the client may describe, up to their limits; `*_match_count` counts these moves
 * without a limit. All other numbers are of the whole cluster.
 *
 * `mode` is off, propose or on. `state` is off, idle, proposing, paused, waiting or moving. `why`
 * says why moves wait, or is empty. `planned_ms` is 0 if there is no plan yet. `rate` is the limit
 * of each broker in bytes per second. A planned move has not begun; a running one has. `begun_*`
 * and `cancelled_count` count from the election of this controller.
 *
 * A move has the replicas `from` and `to`; the first of `to` is the preferred leader. The order of
 * `from` is not known for a running move. A move between directories has its broker in both, and
 * indexes of its log.dirs in `from_dir` and `to_dir`; running ones are only counted. `reason` is
 * one of meta_move_reason_name(). `bytes` is the size of all new replicas. `is_too_slow`: producers
 * write `in_rate` bytes per second to the partition, which is not less than `rate`.
 *
 * The `state` of a broker is active, cordoned, drained, down or lost. `after` is its load when all
 * running and planned moves are complete; for them it receives and sends `*_bytes`. `traffic` is in
 * bytes per second: what is written to its replicas and consumed from its leaders.
 * `disk_percentage` is of its fullest disk, or -1. Sizes, traffic and disks are as of `planned_ms`.
 */
#ifndef PROTO_MSG_NODE_DESCRIBE_BALANCE_H
#define PROTO_MSG_NODE_DESCRIBE_BALANCE_H

#include "proto/kafka/kafka_schema.h"

#define DESCRIBE_BALANCE_MOVES_MAX 5000 /* Of each list. */

/* clang-format off */
#define DESCRIBE_BALANCE_REQUEST(T, F, A, P, S, N) \
    F(T, BOOL, refresh,         0, ANY, 0)         \
    F(T, BOOL, include_brokers, 0, ANY, 0)         \
    F(T, I32,  running_limit,   0, ANY, 0)         \
    F(T, I32,  planned_limit,   0, ANY, 0)         \
    F(T, NSTR, topic,           0, ANY, NIL)       \
    F(T, I32,  partition,       0, ANY, -1)        \
    F(T, I32,  broker_id,       0, ANY, -1)

#define BALANCE_LOAD(T, F, A, P, S, N)    \
    F(T, I32, replicas,        0, ANY, 0) \
    F(T, I32, leaders,         0, ANY, 0) \
    F(T, I64, bytes,           0, ANY, 0) \
    F(T, I64, traffic,         0, ANY, 0) \
    F(T, I32, disk_percentage, 0, ANY, -1)

#define BALANCE_BROKER(T, F, A, P, S, N)         \
    F(T, I32,          broker_id,     0, ANY, 0) \
    F(T, STR,          state,         0, ANY, 0) \
    F(T, STR,          rack,          0, ANY, 0) \
    S(T, balance_load, now,           0, ANY)    \
    S(T, balance_load, after,         0, ANY)    \
    F(T, I64,          receive_bytes, 0, ANY, 0) \
    F(T, I64,          send_bytes,    0, ANY, 0)

#define BALANCE_REASON(T, F, A, P, S, N) \
    F(T, STR, reason,        0, ANY, 0)  \
    F(T, STR, text,          0, ANY, 0)  \
    F(T, I32, running_count, 0, ANY, 0)  \
    F(T, I64, running_bytes, 0, ANY, 0)  \
    F(T, I32, planned_count, 0, ANY, 0)  \
    F(T, I64, planned_bytes, 0, ANY, 0)

/* `kind` is no_leader, no_broker, same_rack, full_dirs or held; `text` is a sentence. */
#define BALANCE_UNSOLVED(T, F, A, P, S, N) \
    F(T, STR, kind,  0, ANY, 0)            \
    F(T, I32, count, 0, ANY, 0)            \
    F(T, STR, text,  0, ANY, 0)

#define BALANCE_MOVE(T, F, A, P, S, N)  \
    F(T, STR,  topic,       0, ANY, 0)  \
    F(T, I32,  partition,   0, ANY, 0)  \
    P(T, I32,  from,        0, ANY)     \
    P(T, I32,  to,          0, ANY)     \
    F(T, I32,  from_dir,    0, ANY, -1) \
    F(T, I32,  to_dir,      0, ANY, -1) \
    F(T, STR,  reason,      0, ANY, 0)  \
    F(T, I64,  bytes,       0, ANY, 0)  \
    F(T, I64,  in_rate,     0, ANY, 0)  \
    F(T, BOOL, is_too_slow, 0, ANY, 0)

#define DESCRIBE_BALANCE_RESPONSE(T, F, A, P, S, N)          \
    F(T, I16,              error_code,          0, ANY, 0)   \
    F(T, NSTR,             error_message,       0, ANY, NIL) \
    F(T, STR,              mode,                0, ANY, 0)   \
    F(T, STR,              state,               0, ANY, 0)   \
    F(T, STR,              why,                 0, ANY, 0)   \
    F(T, BOOL,             is_planning,         0, ANY, 0)   \
    F(T, BOOL,             is_applying,         0, ANY, 0)   \
    F(T, BOOL,             is_paused,           0, ANY, 0)   \
    F(T, I64,              wall_ms,             0, ANY, 0)   \
    F(T, I64,              planned_ms,          0, ANY, 0)   \
    F(T, I64,              rate,                0, ANY, 0)   \
    F(T, I64,              heal_delay_ms,       0, ANY, 0)   \
    F(T, I32,              running_count,       0, ANY, 0)   \
    F(T, I64,              running_bytes,       0, ANY, 0)   \
    F(T, I32,              running_dir_count,   0, ANY, 0)   \
    F(T, I32,              too_slow_count,      0, ANY, 0)   \
    F(T, I32,              planned_count,       0, ANY, 0)   \
    F(T, I64,              planned_bytes,       0, ANY, 0)   \
    F(T, I64,              begun_count,         0, ANY, 0)   \
    F(T, I64,              begun_bytes,         0, ANY, 0)   \
    F(T, I64,              cancelled_count,     0, ANY, 0)   \
    A(T, balance_broker,   brokers,             0, ANY)      \
    A(T, balance_reason,   reasons,             0, ANY)      \
    A(T, balance_unsolved, unsolved,            0, ANY)      \
    F(T, I32,              running_match_count, 0, ANY, 0)   \
    A(T, balance_move,     running,             0, ANY)      \
    F(T, I32,              planned_match_count, 0, ANY, 0)   \
    A(T, balance_move,     planned,             0, ANY)
/* clang-format on */

DECLARE(DESCRIBE_BALANCE_REQUEST, describe_balance_request);
DECLARE(BALANCE_LOAD, balance_load);
DECLARE(BALANCE_BROKER, balance_broker);
DECLARE(BALANCE_REASON, balance_reason);
DECLARE(BALANCE_UNSOLVED, balance_unsolved);
DECLARE(BALANCE_MOVE, balance_move);
DECLARE(DESCRIBE_BALANCE_RESPONSE, describe_balance_response);

#endif
