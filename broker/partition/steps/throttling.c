#include "broker/partition/steps/throttling.h"

static bool is_added_by_balancer(const struct partition *p, int32_t id)
{
    const struct meta_image *image = p->host->image;
    if (image->totals.balancing == 0) return false;

    const struct meta_partition *state =
        meta_partition_find(image, p->key.topic_id, p->key.partition);
    return state != NULL && state->move_reason != META_MOVE_NONE && id_set_has(&state->adding, id);
}

static struct throttle *choose(const struct partition *p, int32_t id, bool is_listed,
                               enum throttle_kind of_user, enum throttle_kind of_balancer)
{
    bool is_rebuilding = p->opening == OPENING_REBUILD && id == p->host->options->id;
    if (!is_listed && !is_rebuilding && p->host->image->totals.balancing == 0) return NULL;
    if (id_set_has(&p->replica.isr, id) || id_set_has(&p->caught_up, id)) return NULL;

    bool is_automatic = is_rebuilding || is_added_by_balancer(p, id);
    struct throttle *t = &p->host->throttles[is_automatic ? of_balancer : of_user];
    return (is_automatic || is_listed) && t->rate != THROTTLE_NONE ? t : NULL;
}

struct throttle *throttling_of_follower(const struct partition *p, int32_t id)
{
    if (id < 0) return NULL;
    return choose(p, id, p->config.throttles_leading, THROTTLE_LEADING, THROTTLE_AUTO_LEADING);
}

struct throttle *throttling_of_self(const struct partition *p)
{
    return choose(p, p->host->options->id, p->config.throttles_following, THROTTLE_FOLLOWING,
                  THROTTLE_AUTO_FOLLOWING);
}

void throttling_on_fetched(struct partition *p, int32_t id, int64_t end, int64_t high_watermark)
{
    if (id_set_has(&p->replica.isr, id) || !id_set_has(&p->replica.replicas, id)) return;

    bool is_caught_up = high_watermark >= 0 && end >= high_watermark;
    (void)(is_caught_up ? id_set_add(&p->caught_up, id) : id_set_remove(&p->caught_up, id));
}

void throttling_on_assign(struct partition *p)
{
    p->caught_up = (struct id_set){0};
}
