#include "cli/cluster/node_status.h"

/* One key of an object, and where its value goes. */
struct member {
    const char *key;
    long long *number;
    bool *flag;
    const char **text;
    json_t **list;
};

#define UNPACK(object, ...) unpack(object, (const struct member[]){__VA_ARGS__, {0}})

static void unpack(json_t *object, const struct member *f)
{
    for (; f->key != NULL; f++) {
        json_t *value = NULL;
        (void)json_unpack(object, "{s:o}", f->key, &value);
        if (f->number != NULL) *f->number = json_is_integer(value) ? json_integer_value(value) : -1;
        if (f->number != NULL && json_is_null(value)) *f->number = STATUS_UNKNOWN;
        if (f->flag != NULL && json_is_boolean(value)) *f->flag = json_is_true(value);
        if (f->text != NULL && json_is_string(value)) *f->text = json_string_value(value);
        if (f->list != NULL && json_is_array(value)) *f->list = value;
    }
}

static struct broker_status broker_of(json_t *row)
{
    struct broker_status b = {.json = row, .host = "-"};
    UNPACK(row, {"id", .number = &b.id}, {"epoch", .number = &b.epoch}, {"port", .number = &b.port},
           {"leaders", .number = &b.leaders}, {"isr_short", .number = &b.under_replicated},
           {"applied_index", .number = &b.applied_index}, {"host", .text = &b.host},
           {"fenced", .flag = &b.is_fenced}, {"stopping", .flag = &b.is_stopping},
           {"drained", .flag = &b.is_drained}, {"cordoned", .flag = &b.is_cordoned});
    return b;
}

struct node_status node_status_empty(void)
{
    return (struct node_status){.node_id = -1,
                                .leader_id = -1,
                                .term = -1,
                                .commit_index = -1,
                                .applied_index = -1,
                                .last_index = -1,
                                .topics = -1,
                                .partitions = -1,
                                .controller_id = -1};
}

struct node_status *node_status_parse(struct pool *pool, const char *text, const char *name)
{
    json_t *json = json_loads(text, 0, NULL), *brokers = NULL, *voters = NULL;
    if (json == NULL) return NULL;

    struct node_status *s = pool_take(pool, 1, sizeof *s);
    long long under_replicated = 0;
    bool may_have_leader = true;
    s->json = json;
    UNPACK(json, {"role", .text = &s->role}, {"cluster_id", .text = &s->cluster_id},
           {"node_id", .number = &s->node_id}, {"leader_id", .number = &s->leader_id},
           {"term", .number = &s->term}, {"commit_index", .number = &s->commit_index},
           {"applied_index", .number = &s->applied_index}, {"last_index", .number = &s->last_index},
           {"topics", .number = &s->topics}, {"partitions", .number = &s->partitions},
           {"controller_id", .number = &s->controller_id}, {"has_leader", .flag = &s->has_leader},
           {"has_leader", .flag = &may_have_leader}, {"has_served", .flag = &s->has_served},
           {"under_replicated", .number = &under_replicated}, {"brokers", .list = &brokers},
           {"voters", .list = &voters});
    s->lacks_leader = !may_have_leader;
    if (s->role == NULL) {
        /* Its row has the keys that a controller gives it. */
        json_object_set_new(json, "id", json_integer(s->node_id));
        json_object_set_new(json, "host", json_string(name));
        json_object_set_new(json, "isr_short", json_integer(under_replicated));
        *POOL_ADD(pool, s->brokers) = broker_of(json);
        return s;
    }
    s->has_brokers = brokers != NULL;
    for (size_t i = 0; i < json_array_size(brokers); i++)
        *POOL_ADD(pool, s->brokers) = broker_of(json_array_get(brokers, i));
    for (size_t i = 0; i < json_array_size(voters); i++) {
        struct voter_status *v = POOL_ADD(pool, s->voters);
        UNPACK(json_array_get(voters, i), {"id", .number = &v->id},
               {"match_index", .number = &v->match_index});
    }
    return s;
}
