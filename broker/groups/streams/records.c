/* Turns the marks of a streams group into records of __consumer_offsets, and decodes records. */
#include <stdio.h>

#include "broker/groups/streams/internal.h"

_Static_assert(offsetof(struct consumer_member_key, group) ==
                   offsetof(struct consumer_group_key, group),
               "a member's key begins with the group's");

#define FORMAT(name, key, value) \
    [STREAMS_RECORD_##name] = {STREAMS_RECORD_##name, &schema_##key, &schema_##value}

static const struct group_record_format FORMATS[] = {
    FORMAT(EPOCH, consumer_group_key, streams_epoch_value),
    FORMAT(MEMBER, consumer_member_key, streams_member_value),
    FORMAT(TARGET_EPOCH, consumer_group_key, consumer_target_epoch_value),
    FORMAT(TARGET, consumer_member_key, streams_target_value),
    FORMAT(CURRENT, consumer_member_key, streams_current_value),
    FORMAT(TOPOLOGY, consumer_group_key, streams_heartbeat_topology),
};

int streams_record_decode(struct slice key, struct slice value, struct arena *arena,
                          struct streams_record *out)
{
    *out = (struct streams_record){.is_tombstone = value.data == NULL};
    struct reader in = reader_of(key);
    uint16_t type = read_u16(&in);
    if (!reader_ok(&in)) return -ERR_MALFORMED;
    if (type >= sizeof FORMATS / sizeof FORMATS[0] || FORMATS[type].key == NULL) return 0;

    out->format = &FORMATS[type];
    return group_record_decode_as(out->format, key, value, arena, &out->key, &out->value);
}

/* One call of streams_store(). */
struct store {
    struct streams_group *group;
    struct arena *arena;
    void (*add)(void *context, const struct streams_record *r);
    void *context;
    struct streams_record record; /* The next one. */
};

static void emit(struct store *s, enum streams_record_type type, struct slice member_id)
{
    s->record.format = &FORMATS[type];
    s->record.key = (struct consumer_member_key){s->group->id, member_id};
    s->add(s->context, &s->record);
    memset(&s->record, 0, sizeof s->record);
    s->arena->used = 0;
}

static void emit_tombstone(struct store *s, enum streams_record_type type, struct slice member_id)
{
    s->record.is_tombstone = true;
    emit(s, type, member_id);
}

static struct array target_of(struct store *s, const struct task_set *tasks)
{
    struct array ids = {0};
    bool fits = streams_list_tasks(s->group->topology, tasks, s->arena, &ids);
    CHECK(fits);
    return ids;
}

static struct array current_of(struct store *s, const struct task_set *tasks, bool is_active)
{
    struct array list = target_of(s, tasks);
    const struct streams_task_ids *ids = list.items;
    struct streams_current_tasks *items = arena_take(s->arena, (size_t)list.count, sizeof *items);
    int32_t *epochs = arena_take(s->arena, tasks->count, sizeof *epochs);
    CHECK(items != NULL);
    CHECK(epochs != NULL);

    for (uint32_t i = 0; i < tasks->count; i++) epochs[i] = (int32_t)tasks->items[i].value;
    for (int32_t i = 0; i < list.count; i++) {
        struct array of_these = {epochs, is_active ? ids[i].partitions.count : -1};
        items[i] =
            (struct streams_current_tasks){ids[i].subtopology_id, ids[i].partitions, of_these};
        epochs += ids[i].partitions.count;
    }
    return (struct array){items, list.count};
}

static void emit_member(struct store *s, struct streams_member *m)
{
    if ((m->marks & STREAMS_MARK_MEMBER) != 0) {
        s->record.value.member = *streams_metadata_of(m);
        emit(s, STREAMS_RECORD_MEMBER, m->id);
    }
    if ((m->marks & STREAMS_MARK_TARGET) != 0) {
        s->record.value.target.active_tasks = target_of(s, &m->target.active);
        s->record.value.target.standby_tasks = target_of(s, &m->target.standby);
        emit(s, STREAMS_RECORD_TARGET, m->id);
    }
    if ((m->marks & STREAMS_MARK_CURRENT) != 0) {
        struct streams_current_value *v = &s->record.value.current;
        v->member_epoch = m->epoch;
        v->previous_member_epoch = m->previous_epoch;
        v->state = (int8_t)m->state;
        v->active_tasks = current_of(s, &m->assigned.active, true);
        v->standby_tasks = current_of(s, &m->assigned.standby, false);
        v->revoking_active = current_of(s, &m->revoking.active, true);
        v->revoking_standby = current_of(s, &m->revoking.standby, false);
        emit(s, STREAMS_RECORD_CURRENT, m->id);
    }
    m->marks = 0;
}

static void emit_group(struct store *s)
{
    const struct streams_group *g = s->group;
    if ((g->marks & STREAMS_MARK_TOPOLOGY) != 0) {
        const struct streams_heartbeat_topology *spec = g->topology->spec.message;
        s->record.value.topology = *spec;
        emit(s, STREAMS_RECORD_TOPOLOGY, (struct slice){0});
    }
    if ((g->marks & STREAMS_MARK_EPOCH) != 0) {
        char number[16];
        (void)snprintf(number, sizeof number, "%u", g->standby_count);
        struct streams_key_value config = {slice_of_text(STANDBY_CONFIG), slice_of_text(number)};
        s->record.value.epoch = (struct streams_epoch_value){
            g->epoch, (int64_t)g->topics_hash, g->is_ready ? g->topology->epoch : -1, {&config, 1}};
        emit(s, STREAMS_RECORD_EPOCH, (struct slice){0});
    }
    if ((g->marks & STREAMS_MARK_TARGET_EPOCH) != 0) {
        s->record.value.target_epoch =
            (struct consumer_target_epoch_value){g->target_epoch, g->target_wall_ms};
        emit(s, STREAMS_RECORD_TARGET_EPOCH, (struct slice){0});
    }
}

uint64_t streams_store(struct streams_group *g, struct arena *arena,
                       void (*add)(void *context, const struct streams_record *r), void *context)
{
    struct store s = {.group = g, .arena = arena, .add = add, .context = context};
    memset(&s.record, 0, sizeof s.record);
    arena->used = 0;
    g->last_store++;
    for (struct streams_gone *gone = g->gone; gone != NULL; gone = gone->hh.next) {
        if (gone->store != 0) continue;
        gone->store = g->last_store;
        emit_tombstone(&s, STREAMS_RECORD_CURRENT, gone->id);
        emit_tombstone(&s, STREAMS_RECORD_TARGET, gone->id);
        emit_tombstone(&s, STREAMS_RECORD_MEMBER, gone->id);
    }
    if (g->topology != NULL) {
        emit_group(&s);
        for (struct streams_member *m = g->members; m != NULL; m = m->hh.next) emit_member(&s, m);
    } else if ((g->marks & STREAMS_MARKS_OF_GROUP) != 0) {
        emit_tombstone(&s, STREAMS_RECORD_TARGET_EPOCH, (struct slice){0});
        emit_tombstone(&s, STREAMS_RECORD_EPOCH, (struct slice){0});
        emit_tombstone(&s, STREAMS_RECORD_TOPOLOGY, (struct slice){0});
    }
    g->marks = 0;
    return g->last_store;
}

void streams_store_done(struct streams_group *g, uint64_t store)
{
    CHECK(store <= g->last_store);

    struct streams_gone *gone, *next;
    HASH_ITER(hh, g->gone, gone, next)
    {
        if (gone->store == store) streams_gone_free(g, gone);
    }
}

void streams_store_failed(struct streams_group *g)
{
    for (struct streams_gone *gone = g->gone; gone != NULL; gone = gone->hh.next) gone->store = 0;
    for (struct streams_member *m = g->members; m != NULL; m = m->hh.next) {
        m->marks = STREAMS_MARKS_OF_MEMBER;
        m->is_unreported = true; /* The responses were errors. */
    }
    streams_mark(g, NULL, STREAMS_MARKS_OF_GROUP);
    if (g->topology != NULL) streams_mark(g, NULL, STREAMS_MARK_CLASSIC);
}
