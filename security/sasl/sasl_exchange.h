/* sasl_exchange.h -- one exchange of a server, from its handshake on. It checks the client's
 * messages against what a node knows: the users of the configuration, SCRAM credentials and
 * delegation tokens in the image, and signing keys. Only sasl_conn.h and sasl_jobs.h use it. */
#ifndef SECURITY_SASL_SASL_EXCHANGE_H
#define SECURITY_SASL_SASL_EXCHANGE_H

#include <sys/queue.h>

#include "proto/meta/meta.h"
#include "security/sasl/sasl_server.h"
#include "security/sasl/signing_keys.h"

/* What a node knows of the metadata at the time of a step. */
struct sasl_view {
    const struct meta_image *image;
    uint64_t index;       /* A credential that was created after this decision is refused. */
    const char *outdated; /* Why the credentials of the image may not be used; NULL: they may. */
    bool may_hold;        /* It is worth waiting for a current image. */
};

struct local_user {
    const struct sasl_user *user;
    struct scram_keys keys[META_SCRAM_MECHANISM_COUNT]; /* Size 0: not derived yet. */
};

/* The users of the inter-broker listener's configuration. They hide those of the image. */
struct local_users {
    struct local_user *users;
    uint32_t count;
    struct listener_security own_login; /* Its only PLAIN user is this node's own. */
};

TAILQ_HEAD(sasl_exchange_list, sasl_exchange);

struct sasl_exchange {
    struct job job; /* First. */
    void *owner;    /* NULL: it has ended during its job. */
    const struct listener_security *listener;
    struct local_users *local; /* NULL on other listeners. */
    uint32_t group;            /* Of its address. */
    enum sasl_mechanism mechanism;
    bool is_reauthentication;
    bool is_raw;      /* After SaslHandshake version 0, tokens have no Kafka header. */
    bool is_local;    /* The credential is one that a node may have. */
    bool needs_image; /* The last step did not find current metadata. */
    struct sasl_server session;
    struct jwks_wait keys_wait;
    struct local_user *underived;     /* The job derives this user's keys, ... */
    struct scram_keys derived;        /* ... to here. */
    struct sasl_exchange_list *queue; /* Of sasl_jobs.h: the list that has `link`; NULL: none. */
    TAILQ_ENTRY(sasl_exchange) link;
};

/* Passes a message of the client to the session. If it sets x->needs_image, the result means
 * nothing. If it sets x->underived, the job must run before the next step. */
void sasl_exchange_step(struct sasl_exchange *x, const struct signing_keys *keys,
                        const struct sasl_view *view, struct slice token);

/* Starts the session, or starts it again. */
void sasl_exchange_begin(struct sasl_exchange *x, struct env *env);

/* The job of an exchange, and what follows it on the owner's thread. */
void sasl_exchange_run(struct fs *fs, struct job *job);
void sasl_exchange_on_job(struct sasl_exchange *x);

void sasl_exchange_free(struct sasl_exchange *x);

#endif
