/* host.h -- the questions of the web actor to the other actors of its node.
 *
 * A main program wraps the turn of each actor that answers. That actor's shell does not see these
 * posts. At most one question of each kind is on its way, however many HTTP requests wait for it.
 */
#ifndef WEB_HOST_H
#define WEB_HOST_H

#include "common/env.h"
#include "web/configure.h"

#define WEB_POST_KIND 0x57450001u
#define WEB_TOKEN_SIZE 32

enum web_question_kind {
    WEB_STARTED, /* Back: when the node owns its directories. */
    WEB_HEALTH,
    WEB_READY,
    WEB_STATUS,
    WEB_METRICS,
    WEB_METRICS_WITH_NAMES,
    WEB_BROKERS, /* To the actor that has the metadata; all others go to actor 0. */
};

#define WEB_QUESTION_KINDS (WEB_BROKERS + 1)

/* The SCRAM login of a session. */
struct web_login {
    uint8_t token[WEB_TOKEN_SIZE]; /* Of the session. */
    char *principal;
    int8_t mechanism;
    uint64_t index;  /* It was valid at this decision. */
    bool is_revoked; /* The answer. */
};

/* The active controller, or else the controller that answers the question. */
struct web_controller {
    int32_t id;
    char host[ENV_HOST_MAX];
    uint16_t port; /* 0: unknown, as on a broker. */
};

/* web -> actor. The web actor frees what the answer has allocated. */
struct web_question {
    struct post post;
    enum web_question_kind kind;
    const struct web_options *options;
    struct writer text;
    bool is_healthy;            /* Or ready. */
    uint64_t index;             /* Of the metadata that are known; back: of the current ones. */
    struct web_broker *brokers; /* NULL: no change. */
    uint32_t broker_count;
    struct tls_settings trust; /* With `brokers`: to verify them. It owns its renewable texts. */
    char cluster_id[META_CLUSTER_ID_SIZE + 1];
    bool has_schemas;
    struct web_controller controller;
    struct web_login *logins; /* WEB_BROKERS checks them against the metadata. */
    uint32_t login_count;
};

/* Fills in the answer. False: not yet; the function is called again after the next turn. */
typedef bool web_answer_fn(void *actor, struct web_question *q);

struct web_host {
    struct env *env;
    env_turn_fn *turn;
    void *actor;
    web_answer_fn *answer;
    uint64_t deadline_ms;
    uint32_t question_count;
    struct web_question *questions[WEB_QUESTION_KINDS];
};

/* Replaces *turn and *actor. `host` must stay in place while the world runs. */
void web_host_wrap(struct web_host *host, struct env *env, web_answer_fn *answer,
                   env_turn_fn **turn, void **actor);

/* Answers WEB_BROKERS. */
void web_answer_brokers(struct web_question *q, const struct meta_image *image);

#endif
