/* Asks the other actors of the node (host.h), and keeps the copy of the registered brokers. */
#include <stdlib.h>

#include "common/base/check.h"
#include "security/config/renewable_keys.h"
#include "web/state.h"

#define TEXT_MAX_BYTES (256u * 1024 * 1024)
#define BROKERS_PATIENCE_MS 300 /* A busy shard does not hold up the page for longer. */
#define FIRST_PATIENCE_MS 2000

void questions_ask(struct web *w, struct exchange *x, enum web_question_kind kind,
                   exchange_fn *on_answer)
{
    CHECK(x->on_answer == NULL);

    /* An answer that is on its way may be older than the request. */
    x->question = kind;
    x->round = w->asked[kind].round + 1;
    x->on_answer = on_answer;
    x->patience_ms = ENV_NEVER;
    w->asked[kind].is_wanted = true;
}

void questions_renew_brokers(struct web *w, struct exchange *x, uint32_t age_ms, exchange_fn *then)
{
    uint64_t now_ms = env_now_ms(w->env);
    if (w->broker_count > 0 && now_ms < w->viewed_ms + age_ms) {
        then(w, x);
        return;
    }
    questions_ask(w, x, WEB_BROKERS, then);
    x->patience_ms = now_ms + (w->broker_count > 0 ? BROKERS_PATIENCE_MS : FIRST_PATIENCE_MS);
}

void questions_send(struct web *w)
{
    for (enum web_question_kind kind = 0; kind < WEB_QUESTION_KINDS; kind++) {
        struct asked *a = &w->asked[kind];
        if (!a->is_wanted || a->is_out) continue;

        a->question = (struct web_question){.post.link.kind = WEB_POST_KIND,
                                            .kind = kind,
                                            .options = w->options,
                                            .text = writer_with(TEXT_MAX_BYTES),
                                            .index = w->index};
        if (kind == WEB_BROKERS) web_sessions_list_logins(w, &a->question);
        a->is_wanted = false;
        a->is_out = true;
        a->round++;
        env_post(w->env, kind == WEB_BROKERS ? w->metadata_actor : 0, &a->question.post);
    }
}

static void free_logins(struct web_question *q)
{
    for (uint32_t i = 0; i < q->login_count; i++) free(q->logins[i].principal);
    free(q->logins);
    q->logins = NULL;
    q->login_count = 0;
}

static void on_brokers(struct web *w, struct web_question *q)
{
    w->viewed_ms = env_now_ms(w->env);
    web_sessions_on_logins(w, q);
    free_logins(q);
    if (q->controller.id != w->controller.id) w->controller_node = (struct web_broker){0};
    w->controller = q->controller;
    if (q->brokers == NULL) return;

    for (uint32_t i = 0; i < q->broker_count; i++) {
        struct web_broker *b = &q->brokers[i];
        const struct web_broker *old = web_broker_of(w, b->id);
        if (old != NULL && old->epoch == b->epoch && old->is_fenced == b->is_fenced) *b = *old;
    }
    free(w->brokers);
    w->brokers = q->brokers;
    w->broker_count = q->broker_count;
    q->brokers = NULL;
    w->index = q->index;
    w->has_schemas = q->has_schemas;
    memcpy(w->cluster_id, q->cluster_id, sizeof w->cluster_id);
    web_trust_on_settings(w, &q->trust);

    enum web_access access = listeners_access(&w->options->rules, w->brokers, w->broker_count);
    if (access == w->access) return;
    w->access = access;
    web_session_end(w, &w->anonymous, "the listeners of the brokers have changed");
}

void questions_on_answer(struct web *w, struct web_question *q)
{
    struct asked *a = &w->asked[q->kind];
    CHECK(q == &a->question);
    CHECK(a->is_out);

    a->is_out = false;
    if (q->kind == WEB_STARTED) server_listen(w);
    if (q->kind == WEB_BROKERS) on_brokers(w, q);
    for (struct exchange *x = TAILQ_FIRST(&w->exchanges); x != NULL; x = TAILQ_NEXT(x, link)) {
        exchange_fn *on_answer = x->on_answer;
        if (on_answer == NULL || x->question != q->kind || x->round > a->round) continue;
        x->on_answer = NULL;
        on_answer(w, x);
    }
    writer_close(&q->text);
}

void questions_close(struct web *w)
{
    for (uint32_t i = 0; i < WEB_QUESTION_KINDS; i++) {
        writer_close(&w->asked[i].question.text);
        free(w->asked[i].question.brokers);
        free_logins(&w->asked[i].question);
        renewable_texts_free(&w->asked[i].question.trust);
    }
    free(w->brokers);
}
