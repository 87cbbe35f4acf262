/* metric_names.h -- the metrics of a controller. proto/metrics/metrics.h explains the columns. */
#ifndef CONTROLLER_METRICS_METRIC_NAMES_H
#define CONTROLLER_METRICS_METRIC_NAMES_H

#include "proto/metrics/metrics.h"

/* clang-format off */
#define CONTROLLER_METRICS(X)                                                                      \
    X(LEADER, GAUGE, "leader", "", "", "1 if this controller leads the quorum.")                   \
    X(HAS_LEADER, GAUGE, "has_leader", "", "", "1 if this controller knows a leader.")             \
    X(TERM, GAUGE, "term", "", "term_total", "The current Raft term.")                             \
    X(CAMPAIGNS, COUNTER, "elections_total", "", "",                                               \
      "Elections in which this controller was a candidate.")                                       \
    X(LEADER_CHANGES, COUNTER, "leader_changes_total", "", "",                                     \
      "Terms in which this controller has known a leader.")                                        \
    X(VOTERS, GAUGE, "voters", "", "", "Controllers that vote.")                                   \
    X(VOTERS_CONNECTED, GAUGE, "voters_connected", "", "",                                         \
      "Voters to which this controller has a connection, including itself.")                       \
    X(VOTER_CONNECTED, GAUGE, "voter_connected", "voter", "",                                      \
      "1 if this controller has a connection to that member of the quorum.")                       \
    X(VOTER_LAG, GAUGE, "voter_lag_decisions", "voter", "",                                        \
      "Entries of the log that a member lacks. Only on the leader.")                               \
    X(VOTER_CONTACT, GAUGE, "voter_contact_age_seconds", "voter", "",                              \
      "Time since the last response of a member. Only on the leader.")                             \
    X(COMMIT_INDEX, GAUGE, "commit_index", "", "commit_index_total",                               \
      "The last committed decision.")                                                              \
    X(LAST_INDEX, GAUGE, "last_index", "", "last_index_total", "The last entry of the log.")       \
    X(APPLIED_INDEX, GAUGE, "applied_index", "", "applied_index_total",                            \
      "The last decision in the image.")                                                           \
    X(SNAPSHOT_INDEX, GAUGE, "snapshot_index", "", "snapshot_index_total",                         \
      "The last decision in a snapshot.")                                                          \
    X(DECISIONS, COUNTER, "decisions_total", "", "", "Decisions made by this controller.")         \
    X(REFUSED, COUNTER, "decisions_refused_total", "", "",                                         \
      "Invalid decisions, each of them a bug.")                                                    \
    X(COMMIT, HISTOGRAM, "commit_duration_seconds", "", "",                                        \
      "From a decision of this controller until a majority has stored it.")                        \
    X(FSYNC, HISTOGRAM, "fsync_duration_seconds", "", "", "Syncs of the metadata log.")            \
    X(DISK_FULL, GAUGE, "disk_full", "", "", "1 if the disk is full.")                             \
    X(BROKERS, GAUGE, "brokers", "", "", "Registered brokers.")                                    \
    X(FENCED, GAUGE, "brokers_fenced", "", "", "Fenced brokers.")                                  \
    X(BROKER_FENCED, GAUGE, "broker_fenced", "broker", "", "1 if that broker is fenced.")          \
    X(TOPICS, GAUGE, "topics", "", "", "Topics.")                                                  \
    X(PARTITIONS, GAUGE, "partitions", "", "", "Partitions.")                                      \
    X(OFFLINE, GAUGE, "partitions_offline", "", "", "Partitions without a leader.")                \
    X(UNDER_REPLICATED, GAUGE, "partitions_under_replicated", "", "partitions_isr_short",          \
      "Partitions with replicas out of sync. Replicas that a move adds do not count.")             \
    X(UNDER_MIN_ISR, GAUGE, "partitions_under_min_isr", "", "",                                    \
      "Partitions below min.insync.replicas.")                                                     \
    X(REASSIGNING, GAUGE, "partitions_reassigning", "", "",                                        \
      "Partitions that are being reassigned.")                                                     \
    X(IMBALANCE, GAUGE, "partitions_leader_not_preferred", "", "",                                 \
      "Partitions that another replica than the first one leads.")                                 \
    X(LOSSES, GAUGE, "partitions_with_loss", "loss", "",                                           \
      "Partitions with a certain or a possible loss of records that nobody has accepted.")         \
    X(ELECTIONS, COUNTER, "leader_elections_total", "", "",                                        \
      "Times that this controller gave an existing partition a new leader.")                       \
    X(UNCLEAN, COUNTER, "unclean_leader_elections_total", "", "",                                  \
      "Those of them that may have lost committed records.")                                       \
    X(MIRROR_TOPICS, GAUGE, "mirror_topics", "mirror,state", "",                                   \
      "Topics of a mirror that are copying, stopped, rewinding or promoted.")                      \
    X(MIRROR_PAUSED, GAUGE, "mirror_paused", "mirror", "",                                         \
      "1 if the mirror is paused.")                                                                \
    X(BALANCER_STATE, GAUGE, "balancer_state", "state", "",                                        \
      "1 for the state of the balancer: off, idle, proposing, paused, waiting or moving. "         \
      "Only on the leader, as are the following.")                                                 \
    X(BALANCER_PLANNED, GAUGE, "balancer_moves_planned", "", "",                                   \
      "Moves of the plan that have not begun.")                                                    \
    X(BALANCER_PLANNED_BYTES, GAUGE, "balancer_planned_bytes", "", "", "Bytes that they copy.")    \
    X(BALANCER_RUNNING, GAUGE, "balancer_moves_running", "", "",                                   \
      "Automatic moves in progress, also between log directories.")                                \
    X(BALANCER_TOO_SLOW, GAUGE, "balancer_moves_too_slow", "", "",                                 \
      "Those of them whose producers write more than the balancer may copy.")                      \
    X(BALANCER_BEGUN, COUNTER, "balancer_moves_begun_total", "reason", "",                         \
      "Moves that the balancer has begun since the election of this controller.")                  \
    X(BALANCER_BEGUN_BYTES, COUNTER, "balancer_begun_bytes_total", "", "",                         \
      "Bytes that they had to copy.")                                                              \
    X(BALANCER_CANCELLED, COUNTER, "balancer_moves_cancelled_total", "", "",                       \
      "Moves that the balancer has cancelled.")                                                    \
    X(BALANCER_UNSOLVED, GAUGE, "balancer_unsolved", "kind", "",                                   \
      "What no move can repair: partitions (no_leader, no_broker, same_rack, held, too_busy) "     \
      "and log directories (full_dirs).")                                                          \
    X(MEMORY, GAUGE, "memory_bytes", "class", "", "Memory by its use.")                            \
    X(LOG_BYTES, GAUGE, "log_bytes", "", "", "Size of the metadata log in memory.")                \
    X(CONNECTIONS, GAUGE, "connections", "", "", "Open connections of nodes.")                     \
    X(ACCEPTED, COUNTER, "connections_accepted_total", "", "", "Accepted connections.")            \
    X(REJECTED, COUNTER, "connections_rejected_total", "", "",                                     \
      "Connections closed because of a limit on their number.")                                    \
    X(TOO_LARGE, COUNTER, "connections_too_large_total", "", "",                                   \
      "Connections closed for too large a frame.")                                                 \
    X(SENT_HTTP, COUNTER, "connections_http_total", "", "",                                        \
      "Connections closed for sending HTTP.")                                                      \
    X(SENT_TLS, COUNTER, "connections_tls_total", "", "", "Connections closed for sending TLS.")   \
    X(MALFORMED, COUNTER, "frames_malformed_total", "", "", "Malformed frames received.")          \
    X(HTTP_CONNECTIONS, COUNTER, "http_connections_total", "", "",                                 \
      "Connections to http.listeners.")                                                            \
    X(HTTP_REQUESTS, COUNTER, "http_requests_total", "", "", "Valid HTTP requests.")               \
    X(RECEIVED, COUNTER, "received_bytes_total", "", "", "Bytes received.")                        \
    X(SENT, COUNTER, "sent_bytes_total", "", "", "Bytes sent.")
/* clang-format on */

enum controller_metric {
#define X(id, ...) CONTROLLER_METRIC_##id,
    CONTROLLER_METRICS(X)
#undef X
};

extern const struct metric_table CONTROLLER_METRIC_TABLE;

#endif
