#include "broker/lag/shares.h"

#include "broker/share/state/coordinator.h"
#include "broker/share/status.h"
#include "proto/msg/share/share_leader_data.h"

struct wanting {
    const struct meta_image *image;
    struct end_offsets *ends;
    uint64_t item_count;
};

struct summing {
    const struct meta_image *image;
    const struct end_offsets *ends;
    const struct arena *scratch;
    struct lag_selection selection;
};

static void want_topic(void *wanting, const struct share_stored *stored)
{
    struct wanting *w = wanting;
    const struct meta_topic *topic = meta_topic_by_id(w->image, stored->key.topic_id);
    w->item_count += 1 + (topic != NULL ? end_offsets_want(w->ends, topic) : 0);
}

uint64_t lag_shares_want(struct shard *s, struct end_offsets *ends)
{
    struct wanting w = {.image = &s->image, .ends = ends};
    share_states_visit(s->share_states, want_topic, &w);
    return w.item_count;
}

static struct lag_report *finish(struct lag_selection *selection)
{
    return selection->count + selection->omitted > 0 ? lag_selection_finish(selection) : NULL;
}

static int64_t start_of(const struct share_stored *stored, struct arena scratch)
{
    struct share_leader_data data;
    if (stored->start_offset >= 0 || stored->leader_data.size == 0) return stored->start_offset;

    int rc = kafka_decode(&schema_share_leader_data, (struct kafka_version){.flexible = true},
                          stored->leader_data, &scratch, &data);
    return rc == 0 ? data.reset_offset : -1;
}

/* As in DescribeShareGroupOffsets. An unknown lag has no row. */
static void add_stored(void *summing, const struct share_stored *stored)
{
    struct summing *x = summing;
    const struct meta_topic *topic = meta_topic_by_id(x->image, stored->key.topic_id);
    const struct topic_ends *ends = end_offsets_find(x->ends, stored->key.topic_id);
    uint32_t partition = (uint32_t)stored->key.partition;
    if (topic == NULL || ends == NULL || partition >= ends->count) return;
    int64_t start = start_of(stored, *x->scratch);
    if (start < 0 || ends->offsets[partition] < 0) return;

    int64_t left = ends->offsets[partition] - start;
    int64_t done = stored->delivery_complete_count > 0 ? stored->delivery_complete_count : 0;
    lag_selection_add(&x->selection,
                      &(struct lag_row){.group = stored->key.group,
                                        .topic = slice_of_text(topic->name),
                                        .partition = stored->key.partition,
                                        .lag_records = left > done ? (uint64_t)(left - done) : 0});
}

struct lag_report *lag_shares_stored(struct shard *s, const struct end_offsets *ends,
                                     uint32_t rows_max)
{
    struct summing x = {&s->image, ends, &s->scratch, {.rows_max = rows_max}};
    s->scratch.used = 0;
    share_states_visit(s->share_states, add_stored, &x);
    return finish(&x.selection);
}

static void add_led(void *selection, const struct share_status *status)
{
    uint64_t waiting = status->waiting_count > 0 ? (uint64_t)status->waiting_count : 0;
    const struct lag_row row = {
        .group = status->key.group,
        .topic = slice_of_text(status->topic),
        .partition = status->key.partition,
        .lag_records =
            waiting + status->in_flight_count + status->delayed_count + status->archiving_count,
        .shares = {[SHARE_NUMBER_WAITING] = waiting,
                   [SHARE_NUMBER_IN_FLIGHT] = status->in_flight_count,
                   [SHARE_NUMBER_DELAYED] = status->delayed_count,
                   [SHARE_NUMBER_ARCHIVING] = status->archiving_count,
                   [SHARE_NUMBER_ACCEPTED] = status->accepted_count,
                   [SHARE_NUMBER_EXPIRED] = status->expired_count,
                   [SHARE_NUMBER_REDELIVERED] = (uint64_t)status->redelivered_count,
                   [SHARE_NUMBER_DEAD] = (uint64_t)status->dead_count,
                   [SHARE_NUMBER_FAULT] = status->fault != NULL},
    };
    lag_selection_add(selection, &row);
}

struct lag_report *lag_shares_led(struct shard *s, uint32_t rows_max)
{
    struct lag_selection selection = {.rows_max = rows_max};
    if (s->share_leaders != NULL) share_leaders_visit(s->share_leaders, add_led, &selection);
    return finish(&selection);
}
