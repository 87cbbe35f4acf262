/* client.h -- a connection that uses Kafka's protocol, and the responses to it.
 *
 * All functions run on the controller's thread. None of them frees a connection.
 *
 *   READY --a request that waits for a decision, a job or keys--> WAITING --its response--> READY
 *   READY or WAITING --kafka_client_close()--> CLOSING
 *
 *   (1) A client has at most one request in progress, so its responses are in order.
 *   (2) Its connection is not read while it has one, or while frames are queued.
 */
#ifndef CONTROLLER_CLIENTS_CLIENT_H
#define CONTROLLER_CLIENTS_CLIENT_H

#include "controller/state/internal.h"
#include "proto/kafka/kafka_frame.h"
#include "security/sasl/sasl_conn.h"

enum client_state { CLIENT_READY, CLIENT_WAITING, CLIENT_CLOSING };

struct queued_frame {
    STAILQ_ENTRY(queued_frame) link;
    struct buf *frame;
};

struct client {
    TAILQ_ENTRY(client) link;
    struct controller_conn *conn;
    enum client_state state;
    uint64_t resume_ms; /* Nothing happens before this. */
    bool is_paused;
    bool waits_for_node; /* For the job of node.h. */
    bool is_admitted; /* It has logged in, or need not; it counts against the limit on clients. */

    STAILQ_HEAD(, queued_frame) queue;
    uint64_t queued_bytes;
    struct buf *frame; /* The request in progress; `header` and `body` point into it. */
    struct kafka_request_header header;
    struct slice body;
    struct buf *last_response; /* CLIENT_CLOSING: sent at `resume_ms`. */
    uint64_t versions_count;   /* ApiVersions requests in a supported version. */
    uint64_t request_count;    /* All requests but those and the ones of SASL. */
    uint32_t early_count;      /* ApiVersions requests before the login. */

    struct sasl_conn login;
    enum rpc_origin origin;
    bool has_ended; /* Its login is no longer valid. It stays open only for one response. */
};

struct clients {
    TAILQ_HEAD(, client) all; /* The one that was served longest ago is first. */
    bool has_grown;           /* A frame or a response was queued since the memory was checked. */
    bool was_current;         /* The image has been current since the start, ... */
    uint64_t current_ms;      /* ... and last at this time. */
    uint64_t sessions_index;  /* The sessions were valid at this committed decision, ... */
    bool was_leading;         /* ... in this role. */
    struct sasl_shell logins;
    struct node_job *node_job;   /* Of node.h: the one that runs, ... */
    struct node_job *node_facts; /* ... and the last one. */
    uint64_t opened_ms;
    struct log_limit log_limit;
};

void kafka_client_open(struct controller *c, struct controller_conn *conn);

/* Frees conn->client. NULL is allowed. */
void client_release(struct controller *c, struct controller_conn *conn);

/* Takes an RPC_ADMIN_REPLY, with its length, and responds to the request in progress. */
void client_on_reply(struct controller *c, struct client *client, struct slice reply);

/* Encodes the response to the request in progress. */
struct buf *client_encode(const struct client *client, const void *response);

/* Ends the request in progress with `frame`, and takes its reference. */
void kafka_client_send(struct controller *c, struct client *client, struct buf *frame);
void kafka_client_resume(struct client *client); /* The request has no response. */

/* Ends the request in progress with an error for all of it. */
void client_fail(struct controller *c, struct client *client, int16_t error);

/* Closes the connection after `delay_ms` and `response`, which may be NULL. */
void kafka_client_close(struct controller *c, struct client *client, struct buf *response,
                        uint32_t delay_ms);

/* Logs a line about the connection, unless there are too many. */
void client_warn(struct controller *c, const struct controller_conn *conn, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* The message of NOT_CONTROLLER. */
#define CLIENT_MESSAGE_SIZE 128
struct slice client_not_active(const struct controller *c, char out[CLIENT_MESSAGE_SIZE]);

/* The image for ACLs and credentials. */
static inline const struct meta_image *client_image(const struct controller *c)
{
    return c->is_leading ? decision_image(c) : &c->committed;
}

/* Returns false if that image may be too old for them. */
bool client_image_is_recent(const struct controller *c);

#endif
