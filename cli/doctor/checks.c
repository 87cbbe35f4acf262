#include "cli/doctor/checks.h"

#define AMOUNT_MAX (INT64_MAX / 128)
#define NAMED_MAX 10

long long amount_in(const json_t *object, const char *key)
{
    long long value = json_is_integer(member(object, key)) ? number_in(object, key) : -1;
    return value < 0 ? -1 : value > AMOUNT_MAX ? AMOUNT_MAX : value;
}

const json_t *description_of(const json_t *node)
{
    return member(member(node, "probe"), "node");
}

const json_t *host_of(const json_t *node)
{
    const json_t *host = member(description_of(node), "host");
    return json_is_object(host) ? host : NULL;
}

const char *why_unknown(const json_t *node)
{
    if (member(node, "probe") != NULL) return text_in(member(node, "probe"), "node_error");
    return flag_in(node, "is_controller")
               ? "this client cannot use the controller listener, which is normal"
               : "it cannot be reached";
}

const json_t *find_node(const json_t *facts, json_int_t id, bool is_controller)
{
    FOR_EACH(node, member(facts, "nodes")) {
        if (number_in(node, "id") == id && flag_in(node, "is_controller") == is_controller)
            return node;
    }
    return NULL;
}

long long leader_lost_ms(const json_t *facts, json_int_t follower, json_int_t leader)
{
    const json_t *lost = member(description_of(find_node(facts, follower, false)), "lost_leaders");
    FOR_EACH(row, lost) {
        if (number_in(row, "id") == leader) return amount_in(row, "lost_ms");
    }
    return -1;
}

bool hosts_agree(const json_t *facts, const char *key)
{
    const json_t *first = NULL;
    FOR_EACH(node, member(facts, "nodes")) {
        if (first == NULL) first = host_of(node);
        if (host_of(node) != NULL && !is_same_text(host_of(node), first, key)) return false;
    }
    return true;
}

bool next_topic(const json_t *facts, struct topic_rows *t)
{
    t->partitions = member(member(facts, "topics"), "partitions");
    t->first = t->end;
    t->name = text_in(json_array_get(t->partitions, t->first), "topic");
    while (t->end < json_array_size(t->partitions) &&
           has_text(json_array_get(t->partitions, t->end), "topic", t->name))
        t->end++;
    return t->end > t->first;
}

bool has_topic(const json_t *facts, const char *name)
{
    for (struct topic_rows t = {0}; next_topic(facts, &t);) {
        if (strcmp(t.name, name) == 0) return true;
    }
    return false;
}

bool is_internal_topic(const char *name)
{
    return strcmp(name, "__consumer_offsets") == 0 || strcmp(name, "__transaction_state") == 0 ||
           strcmp(name, "__share_group_state") == 0;
}

bool may_hide_topics(const json_t *facts)
{
    const json_t *cluster = member(facts, "cluster");
    return flag_in(member(facts, "replicas"), "hides_topics") ||
           (member(cluster, "configs") == NULL && member(cluster, "node") == NULL);
}

const char *say_partition_object(struct report *r, const json_t *row)
{
    return say(r, "partition %s/%lld", text_in(row, "topic"), number_in(row, "partition"));
}

const char *say_partitions(struct report *r, const json_t *rows)
{
    const char *text = "";
    size_t count = json_array_size(rows);
    for (size_t i = 0; i < count && i < NAMED_MAX; i++) {
        const json_t *row = json_array_get(rows, i);
        text = say(r, "%s%s%s-%lld", text, i > 0 ? " " : "", text_in(row, "topic"),
                   number_in(row, "partition"));
    }
    return count > NAMED_MAX ? say(r, "%s and %zu more", text, count - NAMED_MAX) : text;
}
