#include "broker/groups/share/records.h"

#include "broker/coordinator/owned_slice.h"
#include "common/base/zeroed.h"

#define PARTITIONS_MAX (1 << 24) /* A larger number in a record is corrupt. */

_Static_assert(offsetof(struct consumer_member_key, group) ==
                   offsetof(struct consumer_group_key, group),
               "one struct serves as both keys");

#define GROUP_KEY (&schema_consumer_group_key)
#define MEMBER_KEY (&schema_consumer_member_key)

/* clang-format off */
static const struct group_record_format FORMATS[] = {
    {SHARE_GROUP_RECORD_MEMBER,       MEMBER_KEY, &schema_share_group_member_value},
    {SHARE_GROUP_RECORD_EPOCH,        GROUP_KEY,  &schema_share_group_epoch_value},
    {SHARE_GROUP_RECORD_TARGET_EPOCH, GROUP_KEY,  &schema_consumer_target_epoch_value},
    {SHARE_GROUP_RECORD_TARGET,       MEMBER_KEY, &schema_consumer_target_value},
    {SHARE_GROUP_RECORD_CURRENT,      MEMBER_KEY, &schema_share_group_current_value},
    {SHARE_GROUP_RECORD_TOPICS,       GROUP_KEY,  &schema_share_group_topics_value},
};
/* clang-format on */

static const struct group_record_format *format_of(int type)
{
    CHECK(type >= SHARE_GROUP_RECORD_MEMBER);
    CHECK(type <= SHARE_GROUP_RECORD_TOPICS);
    return &FORMATS[type - SHARE_GROUP_RECORD_MEMBER];
}

/* ---- Storing ---- */

struct store {
    struct share_group *group;
    const struct share_group_sink *sink;
};

/* `m` is NULL for a record of the group itself. */
static void add(const struct store *s, enum share_group_record_type type,
                const struct share_group_member *m, const void *value)
{
    struct consumer_member_key key = {.group = s->group->id};
    if (m != NULL) key.member = m->id;
    s->sink->add(s->sink->context, format_of((int)type), &key, value);
}

/* The caller frees the items, which are followed by the partition numbers. */
static struct array topics_of(const struct part_set *parts)
{
    uint32_t count = part_set_topics(parts);
    struct consumer_target_partitions *topics =
        zeroed((count + 1) * sizeof *topics + parts->count * sizeof(int32_t));
    int32_t *numbers = (int32_t *)(void *)(topics + count);
    for (uint32_t i = 0; i < parts->count; i++) numbers[i] = parts->items[i].number;
    for (uint32_t i = 0, at = 0; i < count; i++) {
        uint32_t run = part_set_run(parts, at);
        topics[i].topic_id = parts->items[at].topic;
        topics[i].partitions = (struct array){numbers + at, (int32_t)run};
        at += run;
    }
    return (struct array){topics, (int32_t)count};
}

static uint32_t take_marks(const struct store *s, struct share_group_marks *marks)
{
    uint32_t marked = marks->marked;
    if (marked == 0) return 0;

    *marks = (struct share_group_marks){.written = marks->written | marked,
                                        .store = s->group->last_store};
    return marked;
}

static void add_member(const struct store *s, struct share_group_member *m)
{
    uint32_t marks = take_marks(s, &m->marks);
    if (marks & SHARE_MARK_MEMBER) {
        struct share_group_member_value value = {
            .rack_id = m->rack_id,
            .client_id = slice_or_empty(m->client_id),
            .client_host = slice_or_empty(m->client_host),
            .subscribed_topic_names = {m->topics, (int32_t)m->topic_count},
        };
        add(s, SHARE_GROUP_RECORD_MEMBER, m, &value);
    }
    if (marks & SHARE_MARK_TARGET) {
        struct consumer_target_value value = {.topics = topics_of(&m->target)};
        add(s, SHARE_GROUP_RECORD_TARGET, m, &value);
        free(value.topics.items);
    }
    if (marks & SHARE_MARK_CURRENT) {
        struct share_group_current_value value = {.member_epoch = m->epoch,
                                                  .previous_member_epoch = m->previous_epoch,
                                                  .assigned = topics_of(&m->assigned)};
        add(s, SHARE_GROUP_RECORD_CURRENT, m, &value);
        free(value.assigned.items);
    }
}

static void add_tombstones(const struct store *s, const struct share_group_member *m)
{
    add(s, SHARE_GROUP_RECORD_CURRENT, m, NULL);
    add(s, SHARE_GROUP_RECORD_TARGET, m, NULL);
    add(s, SHARE_GROUP_RECORD_MEMBER, m, NULL);
}

/* Appends the topic to `list` if it has such partitions. They are taken from *numbers. */
static void list_partitions(const struct share_group_topic *t, bool are_initialized,
                            int32_t **numbers, struct array *list)
{
    int32_t count = 0;
    for (uint32_t i = 0; i < t->partition_count; i++) {
        if (t->stages[i] == SHARE_STAGE_NONE) continue;
        if ((t->stages[i] >= SHARE_STAGE_INITIALIZED) == are_initialized)
            (*numbers)[count++] = (int32_t)i;
    }
    if (count == 0) return;

    ((struct share_group_partitions *)list->items)[list->count++] = (struct share_group_partitions){
        .topic_id = t->id, .topic_name = t->name, .partitions = {*numbers, count}};
    *numbers += count;
}

static void add_topics(const struct store *s)
{
    const struct share_group *g = s->group;
    size_t topic_count = (size_t)HASH_COUNT(g->topics) + 1, partition_count = 1;
    const struct share_group_topic *t;
    for (t = g->topics; t != NULL; t = t->hh.next) partition_count += t->partition_count;
    struct share_group_deleting *deleting = zeroed(topic_count * sizeof *deleting);
    int32_t *numbers = zeroed(partition_count * sizeof *numbers), *next = numbers;
    struct share_group_topics_value value = {
        .initializing = {zeroed(topic_count * sizeof(struct share_group_partitions)), 0},
        .initialized = {zeroed(topic_count * sizeof(struct share_group_partitions)), 0},
        .deleting = {deleting, 0},
        .state_epoch = g->state_epoch,
    };
    for (t = g->topics; t != NULL; t = t->hh.next) {
        list_partitions(t, false, &next, &value.initializing);
        list_partitions(t, true, &next, &value.initialized);
        for (uint32_t i = 0; i < t->partition_count; i++)
            value.has_imported |= t->stages[i] == SHARE_STAGE_IMPORTED;
        if (!t->is_deleting) continue;
        deleting[value.deleting.count++] =
            (struct share_group_deleting){.topic_id = t->id, .topic_name = t->name};
    }
    add(s, SHARE_GROUP_RECORD_TOPICS, NULL, &value);
    free(value.initializing.items);
    free(value.initialized.items);
    free(deleting);
    free(numbers);
}

static void add_deletion(const struct store *s)
{
    CHECK(s->group->members == NULL);

    for (const struct share_group_member *m = s->group->gone; m != NULL; m = m->hh.next)
        add_tombstones(s, m);
    add(s, SHARE_GROUP_RECORD_TARGET_EPOCH, NULL, NULL);
    add(s, SHARE_GROUP_RECORD_TOPICS, NULL, NULL);
    add(s, SHARE_GROUP_RECORD_EPOCH, NULL, NULL);
}

uint64_t share_group_store(struct share_group *g, const struct share_group_sink *sink)
{
    struct store s = {g, sink};
    g->last_store++;
    g->has_marks = false;
    if (!g->is_alive) {
        (void)take_marks(&s, &g->marks);
        add_deletion(&s);
        return g->last_store;
    }
    /* The share-partitions must not be in the log without their group. */
    if (g->marks.marked & SHARE_MARK_TOPICS) g->marks.marked |= SHARE_MARK_EPOCH;
    uint32_t marks = take_marks(&s, &g->marks);
    if (marks & SHARE_MARK_EPOCH) {
        struct share_group_epoch_value value = {.epoch = g->epoch,
                                                .metadata_hash = (int64_t)g->metadata_hash};
        add(&s, SHARE_GROUP_RECORD_EPOCH, NULL, &value);
    }
    struct share_group_member *m;
    for (m = g->gone; m != NULL; m = m->hh.next) {
        if (take_marks(&s, &m->marks) != 0) add_tombstones(&s, m);
    }
    for (m = g->members; m != NULL; m = m->hh.next) add_member(&s, m);
    if (marks & SHARE_MARK_TARGET_EPOCH) {
        struct consumer_target_epoch_value value = {.epoch = g->target_epoch,
                                                    .timestamp_ms = g->target_wall_ms};
        add(&s, SHARE_GROUP_RECORD_TARGET_EPOCH, NULL, &value);
    }
    if (marks & SHARE_MARK_TOPICS) add_topics(&s);
    return g->last_store;
}

uint64_t share_group_store_deletion(struct share_group *g, const struct share_group_sink *sink)
{
    add_deletion(&(struct store){g, sink});
    return ++g->last_store;
}

/* Returns the marks whose records are all committed now. */
static uint32_t settle(struct share_group *g, struct share_group_marks *marks, uint64_t store,
                       bool is_committed)
{
    uint32_t written = marks->written;
    if (written == 0 || (is_committed && marks->store != store)) return 0;

    marks->written = 0;
    if (!is_committed) share_group_mark(g, marks, written);
    return written & ~marks->marked;
}

void share_group_on_stored(struct share_group *g, uint64_t store, bool is_committed)
{
    CHECK(store <= g->last_store);

    if (settle(g, &g->marks, store, is_committed) & SHARE_MARK_TOPICS)
        share_group_on_topics_stored(g);
    struct share_group_member *m, *next;
    for (m = g->members; m != NULL; m = m->hh.next) (void)settle(g, &m->marks, store, is_committed);
    HASH_ITER(hh, g->gone, m, next)
    {
        if (settle(g, &m->marks, store, is_committed) != 0) share_group_member_free(&g->gone, m);
    }
}

/* ---- Loading ---- */

int share_group_record_decode(int16_t type, struct slice key, struct slice value,
                              struct arena *arena, struct share_group_record *out)
{
    *out = (struct share_group_record){.type = (enum share_group_record_type)type,
                                       .is_tombstone = value.data == NULL};
    return group_record_decode_as(format_of(type), key, value, arena, &out->key, &out->value);
}

static void read_parts(struct array from, struct part_set *out)
{
    part_set_clear(out);
    const struct consumer_target_partitions *topics = from.items;
    for (int32_t i = 0; i < from.count; i++) {
        const int32_t *numbers = topics[i].partitions.items;
        for (int32_t n = 0; n < topics[i].partitions.count; n++)
            (void)part_set_add(out, (struct part){topics[i].topic_id, numbers[n]});
    }
}

static void read_stages(struct share_group *g, struct array from, enum share_group_stage stage)
{
    const struct share_group_partitions *topics = from.items;
    for (int32_t i = 0; i < from.count; i++) {
        const int32_t *numbers = topics[i].partitions.items;
        for (int32_t n = 0; n < topics[i].partitions.count; n++) {
            if (numbers[n] < 0 || numbers[n] >= PARTITIONS_MAX) continue;
            struct part p = {topics[i].topic_id, numbers[n]};
            share_group_add(g, topics[i].topic_name, p)->stages[p.number] = (uint8_t)stage;
        }
    }
}

/* Kafka may list a partition twice. The later stage counts. */
static void replay_topics(struct share_group *g, const struct share_group_topics_value *v)
{
    while (g->topics != NULL) share_group_topic_remove(g, g->topics);
    const struct share_group_deleting *deleting = v->deleting.items;
    for (int32_t i = 0; i < v->deleting.count; i++)
        (void)share_group_begin_deletion(g, deleting[i].topic_name, deleting[i].topic_id);
    read_stages(g, v->initializing, SHARE_STAGE_INITIALIZING);
    bool is_imported = v->state_epoch == 0 || v->has_imported; /* Kafka stores no epoch. */
    read_stages(g, v->initialized, is_imported ? SHARE_STAGE_IMPORTED : SHARE_STAGE_ASSIGNABLE);
    g->state_epoch = v->state_epoch;
}

/* The value of a tombstone is zeroed, which is the state without the record. */
static void replay_member(struct share_group *g, const struct share_group_record *r)
{
    struct share_group_member *m = share_group_member_find(g, r->key.member);
    if (m == NULL && r->is_tombstone) return;
    if (m == NULL) m = share_group_member_add(g, r->key.member);

    if (r->type == SHARE_GROUP_RECORD_TARGET) {
        read_parts(r->value.target.topics, &m->target);
    } else if (r->type == SHARE_GROUP_RECORD_CURRENT) {
        m->epoch = r->value.current.member_epoch;
        m->previous_epoch = r->value.current.previous_member_epoch;
        read_parts(r->value.current.assigned, &m->assigned);
    } else if (r->is_tombstone) {
        share_group_member_free(&g->members, m);
    } else {
        const struct share_group_member_value *v = &r->value.member;
        owned_set(&m->rack_id, v->rack_id);
        owned_set(&m->client_id, v->client_id);
        owned_set(&m->client_host, v->client_host);
        (void)topic_names_set(&m->topics, &m->topic_count, v->subscribed_topic_names.items,
                              (uint32_t)v->subscribed_topic_names.count);
        m->has_metadata = true;
    }
}

void share_group_replay(struct share_group *g, const struct share_group_record *r)
{
    switch (r->type) {
    case SHARE_GROUP_RECORD_EPOCH:
        g->is_alive = !r->is_tombstone;
        g->epoch = r->value.epoch.epoch;
        g->metadata_hash = (uint64_t)r->value.epoch.metadata_hash;
        return;
    case SHARE_GROUP_RECORD_TARGET_EPOCH:
        g->target_epoch = r->value.target_epoch.epoch;
        g->target_wall_ms = r->value.target_epoch.timestamp_ms;
        return;
    case SHARE_GROUP_RECORD_TOPICS: replay_topics(g, &r->value.topics); return;
    case SHARE_GROUP_RECORD_MEMBER:
    case SHARE_GROUP_RECORD_TARGET:
    case SHARE_GROUP_RECORD_CURRENT: replay_member(g, r); return;
    }
}

/* The records agree with each other unless a write has failed or a batch was corrupt. */
void share_group_end_replay(struct share_group *g)
{
    g->marks = (struct share_group_marks){0};
    g->has_marks = false;
    g->may_have_unassigned = true;
    struct share_group_member *m, *next;
    HASH_ITER(hh, g->members, m, next)
    {
        if (m->epoch > g->target_epoch) g->target_epoch = m->epoch;
        if (!g->is_alive) {
            share_group_member_free(&g->members, m);
        } else if (!m->has_metadata) {
            share_group_member_remove(g, m);
        }
    }
    if (g->epoch < g->target_epoch) g->epoch = g->target_epoch;
    share_group_check(g);
}
