#include "broker/quarantine/chosen.h"

#include <stdlib.h>
#include <string.h>

#include "broker/partition/replica/verdict.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

#define ASK_MS 200
#define RETRY_MS 5000 /* By then, a partition has renamed the entry, or has failed. */

struct choice {
    struct partition_key key;
    bool is_found;
    int32_t settled_epoch; /* The leader epoch for which chosen_is_settled() holds; 0: none. */
    uint64_t ignored_until_ms;
    struct quarantine_entry entry;
    UT_hash_handle hh;
};

struct choices {
    struct choice *all; /* uthash */
    struct post_quarantine post;
    bool is_asking;
    uint64_t due_ms;
};

static struct choice *find(const struct shard *s, struct partition_key key)
{
    struct choice *x = NULL;
    if (s->choices != NULL) HASH_FIND(hh, s->choices->all, &key, sizeof key, x);
    return x;
}

static void forget(struct choices *c, struct choice *x)
{
    HASH_DEL(c->all, x);
    free(x);
}

static const struct meta_partition *state_of(const struct shard *s, struct partition_key key)
{
    return meta_partition_find(&s->image, key.topic_id, key.partition);
}

static void settle(struct shard *s, struct choice *x)
{
    const struct meta_partition *p = state_of(s, x->key);
    if (p == NULL || p->copy_end == 0 || x->settled_epoch == p->leader_epoch) return;

    x->settled_epoch = p->leader_epoch;
    s->log_ends_due_ms = 0;
}

bool chosen_is_settled(const struct shard *s, struct partition_key key)
{
    const struct choice *x = find(s, key);
    const struct meta_partition *p = state_of(s, key);
    return x != NULL && p != NULL && x->settled_epoch == p->leader_epoch;
}

static bool is_named(const struct shard *s, const struct meta_partition *p,
                     const struct quarantine_entry *e)
{
    if (p->copy_entry != 0) return p->copy_entry == quarantine_hash(s, e);
    /* A log and the one that it has replaced must not replace each other in turn. */
    return strcmp(e->label.reason, verdict_reason_text(REASON_COPY_CHOSEN)) != 0;
}

static bool is_chosen(const struct shard *s, const struct quarantine_entry *e)
{
    const struct label *l = &e->label;
    const struct meta_partition *p =
        meta_partition_find(&s->image, l->topic_id, (int32_t)l->partition);
    return p != NULL && l->is_whole_log && !s->host.dirs[e->dir].is_offline &&
           id_set_has(&p->last_known_elr, s->options->id) &&
           chosen_matches(p, l->last_epoch, l->end_offset) && is_named(s, p, e);
}

void chosen_want(struct shard *s, struct partition_key key)
{
    if (find(s, key) != NULL) return;
    if (s->choices == NULL) s->choices = zeroed(sizeof *s->choices);

    struct choice *x = zeroed(sizeof *x);
    x->key = key;
    HASH_ADD(hh, s->choices->all, key, sizeof key, x);
    s->choices->due_ms = 0;
}

const struct quarantine_entry *chosen_find(const struct shard *s, struct partition_key key)
{
    const struct choice *x = find(s, key);
    return x != NULL && x->is_found && is_chosen(s, &x->entry) ? &x->entry : NULL;
}

void chosen_take(struct shard *s, struct partition_key key)
{
    struct choice *x = find(s, key);
    CHECK(x != NULL && x->is_found);

    x->is_found = false;
    x->ignored_until_ms = env_now_ms(s->env) + RETRY_MS;
    settle(s, x);
}

void chosen_on_back(struct shard *s, void (*on_found)(struct shard *, struct uuid, int32_t))
{
    struct choices *c = s->choices;
    const struct quarantine_entries *list = &c->post.entries;
    CHECK(c->is_asking);

    c->is_asking = false;
    c->due_ms = env_now_ms(s->env) + ASK_MS;
    for (struct choice *x = c->all; x != NULL; x = x->hh.next) x->is_found = false;
    for (uint32_t i = 0; i < list->count && !s->host.is_stopping; i++) {
        const struct quarantine_entry *e = &list->items[i];
        struct choice *x =
            find(s, (struct partition_key){.topic_id = e->label.topic_id,
                                           .partition = (int32_t)e->label.partition});
        if (x == NULL || env_now_ms(s->env) < x->ignored_until_ms || !is_chosen(s, e)) continue;
        x->is_found = true;
        x->entry = *e;
    }
    for (struct choice *x = c->all; x != NULL && !s->host.is_stopping; x = x->hh.next) {
        if (env_now_ms(s->env) < x->ignored_until_ms) continue;
        if (!x->is_found) settle(s, x);
        if (x->is_found) on_found(s, x->key.topic_id, x->key.partition);
    }
}

uint64_t chosen_turn(struct shard *s)
{
    struct choices *c = s->choices;
    struct choice *x, *next;
    if (c == NULL || c->is_asking || s->host.is_stopping) return ENV_NEVER;

    HASH_ITER(hh, c->all, x, next)
    {
        const struct meta_partition *p = state_of(s, x->key);
        if (p == NULL || p->copy_end == 0) forget(c, x);
    }
    if (c->all == NULL) return ENV_NEVER;
    if (env_now_ms(s->env) < c->due_ms) return c->due_ms;

    c->is_asking = true;
    c->post.action = QUARANTINE_LIST;
    c->post.entries.count = 0;
    quarantine_ask(s, &c->post);
    return ENV_NEVER;
}

void chosen_close(struct shard *s)
{
    if (s->choices == NULL) return;

    while (s->choices->all != NULL) forget(s->choices, s->choices->all);
    free(s->choices->post.entries.items);
    free(s->choices);
    s->choices = NULL;
}
