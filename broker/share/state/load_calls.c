#include "broker/share/state/load_calls.h"

#include "broker/calls/calls.h"
#include "common/base/zeroed.h"
#include "proto/msg/share/describe_shares.h"

#define CHECK_MS 1000 /* Most letters are written sooner, and cause no request. */
/* The leader may lack the state although it has the stored epoch, such as after an import. */
#define REPEAT_MS 60000

struct load_call {
    struct broker_call call;
    const struct state_entry *entry;
    uint64_t repeat_ms; /* When it asks although the leader epoch has not changed. */
};

static struct load_call *of_call(struct broker_call *call)
{
    return (struct load_call *)(void *)call;
}

static void check_later(struct broker_call *call)
{
    call_start_after(call->calls, call, call->ops, CHECK_MS);
}

/* The leader's read stores its epoch, which ends the requests. */
static void attempt(struct broker_call *call)
{
    const struct state_entry *e = of_call(call)->entry;
    const struct meta_partition *p =
        meta_partition_find(call->calls->image, e->key.topic_id, e->key.partition);
    bool is_due = env_now_ms(call->calls->env) >= of_call(call)->repeat_ms;
    if (p == NULL || p->leader == META_NOBODY ||
        (p->leader_epoch <= e->snapshot.leader_epoch && !is_due)) {
        check_later(call);
        return;
    }
    struct describe_shares_request request = {.group_id = e->key.group,
                                              .load_topic_id = e->key.topic_id,
                                              .load_partition = e->key.partition};
    call_send(call, p->leader, &request);
}

static void on_response(struct broker_call *call, const void *response)
{
    (void)response;
    of_call(call)->repeat_ms = env_now_ms(call->calls->env) + REPEAT_MS;
    check_later(call);
}

static const struct call_ops LOAD = {
    .api_key = KAFKA_API_DESCRIBE_SHARES, .attempt = attempt, .on_response = on_response};

static bool has_archiving(const struct share_snapshot *s)
{
    const struct share_state_batch *batches = s->state_batches.items;
    for (int32_t i = 0; i < s->state_batches.count; i++) {
        if (batches[i].delivery_state == SHARE_ARCHIVING) return true;
    }
    return false;
}

void load_call_update(struct state_entry *e)
{
    if (!has_archiving(&e->snapshot)) {
        load_call_end(e);
    } else if (e->load_call == NULL) {
        e->load_call = zeroed(sizeof *e->load_call);
        e->load_call->entry = e;
        call_start_after(e->coordinator->host->calls, &e->load_call->call, &LOAD, CHECK_MS);
    }
}

void load_call_end(struct state_entry *e)
{
    if (e->load_call != NULL) call_end(&e->load_call->call);
    free(e->load_call);
    e->load_call = NULL;
}
