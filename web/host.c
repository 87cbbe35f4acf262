#include "web/host.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/msg/node/call_registry.h"
#include "security/config/renewable_keys.h"

/* The trust stores that the metadata have for the inter-broker listener and for those that the page
 * uses count beside its own. A broker has them for itself. A controller gets those of all brokers,
 * and can load PEM texts and the files that its host has, too. */
static void answer_trust(struct web_question *q, const struct meta_image *image)
{
    const struct web_options *o = q->options;
    struct renewable_source source = renewable_source_of(image, o->node_id);
    struct tls_settings trust = o->client_tls;
    if (o->is_broker) trust = renewable_page_settings(&source, o->node->security, &trust);

    enum web_access access = listeners_access(&o->rules, q->brokers, q->broker_count);
    for (uint32_t i = 0; i < q->broker_count; i++) {
        const struct web_broker *b = &q->brokers[i];
        if (o->is_broker && b->id != o->node_id) continue;

        struct web_address all[WEB_ADDRESSES_MAX];
        uint32_t count = listeners_addresses(&o->rules, access, b, all);
        source.broker = b->id;
        renewable_add_trust(&source, b->internal, &trust);
        for (uint32_t j = 0; j < count; j++) {
            if (all[j].has_tls) renewable_add_trust(&source, all[j].listener, &trust);
        }
    }
    renewable_texts_copy(&q->trust, &trust);
}

static void answer_logins(struct web_question *q, const struct meta_security *security)
{
    for (uint32_t i = 0; i < q->login_count; i++) {
        struct web_login *l = &q->logins[i];
        l->is_revoked =
            security->revoked_index > l->index &&
            meta_login_is_revoked(security, &(struct meta_login){.mechanism = l->mechanism},
                                  slice_of_text(l->principal), l->index);
    }
}

void web_answer_brokers(struct web_question *q, const struct meta_image *image)
{
    CHECK(q->kind == WEB_BROKERS);
    CHECK(q->brokers == NULL);

    answer_logins(q, &image->security);
    if (q->index == image->index) return;

    q->index = image->index;
    memcpy(q->cluster_id, image->cluster_id, sizeof q->cluster_id);
    q->has_schemas = meta_topic_by_name(image, slice_of_text(SCHEMAS_TOPIC)) != NULL;
    q->broker_count = 0;
    q->brokers = zeroed((HASH_COUNT(image->brokers) + 1) * sizeof *q->brokers);
    for (const struct meta_broker *from = image->brokers; from != NULL; from = from->hh.next) {
        struct web_broker *to = &q->brokers[q->broker_count++];
        to->id = from->id;
        to->epoch = from->epoch;
        to->is_fenced = from->fenced;
        to->listener_count = from->listener_count;
        memcpy(to->listeners, from->listeners, from->listener_count * sizeof to->listeners[0]);
        memcpy(to->internal, from->replication_listener, sizeof to->internal);
    }
    answer_trust(q, image);
}

static bool is_question(const struct env_event *e)
{
    return e->kind == ENV_POSTED && e->post->link.kind == WEB_POST_KIND;
}

static void turn_without_questions(struct web_host *h, const struct env_event *events,
                                   uint32_t count)
{
    struct env_event *others = zeroed(count * sizeof *others);
    uint32_t other_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!is_question(&events[i])) {
            others[other_count++] = events[i];
            continue;
        }
        CHECK(h->question_count < WEB_QUESTION_KINDS);
        h->questions[h->question_count++] = (struct web_question *)(void *)events[i].post;
    }
    if (other_count > 0 || env_now_ms(h->env) >= h->deadline_ms)
        h->deadline_ms = h->turn(h->actor, others, other_count);
    free(others);
}

static void answer_questions(struct web_host *h)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < h->question_count; i++) {
        struct web_question *q = h->questions[i];
        /* Writing the metrics may start timers, which only a turn reports. */
        if (q->kind == WEB_METRICS || q->kind == WEB_METRICS_WITH_NAMES) h->deadline_ms = 0;
        if (h->answer(h->actor, q)) {
            env_give_back(h->env, &q->post);
        } else {
            h->questions[kept++] = q;
        }
    }
    h->question_count = kept;
}

static uint64_t host_turn(void *host, const struct env_event *events, uint32_t count)
{
    struct web_host *h = host;
    uint32_t first = 0;
    while (first < count && !is_question(&events[first])) first++;
    if (first == count) {
        h->deadline_ms = h->turn(h->actor, events, count);
    } else {
        turn_without_questions(h, events, count);
    }
    if (h->question_count > 0) answer_questions(h);
    return h->deadline_ms;
}

void web_host_wrap(struct web_host *host, struct env *env, web_answer_fn *answer,
                   env_turn_fn **turn, void **actor)
{
    *host = (struct web_host){.env = env, .turn = *turn, .actor = *actor, .answer = answer};
    *turn = host_turn;
    *actor = host;
}
