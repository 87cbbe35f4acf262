#include "controller/decide/mirrors/fence.h"

#include "controller/decide/mirrors/forks.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/topic_names.h"

static const char *fenced_by(const struct meta_image *image, const struct meta_topic *topic)
{
    return meta_config_find(image, CONFIG_RESOURCE_TOPIC, topic->name, TOPIC_FENCED_BY);
}

/* An absent value removes the key. */
static void write_key(const struct meta_topic *topic, struct slice value, struct decision *d)
{
    *decision_add(d, META_CONFIG) =
        (struct meta_record){META_CONFIG, .config = {.type = CONFIG_RESOURCE_TOPIC,
                                                     .name = slice_of_text(topic->name),
                                                     .key = slice_of_text(TOPIC_FENCED_BY),
                                                     .value = value}};
}

static struct refusal change_key(const struct meta_topic *topic, struct slice value,
                                 struct decision *d)
{
    struct refusal refusal = mirror_check_room(topic, d);
    if (refusal.error != 0) return refusal;

    write_key(topic, value, d);
    for (uint32_t i = 0; i < topic->partition_count; i++) mirror_begin_epoch(topic, i, 0, d);
    return GRANTED;
}

static bool is_other_cluster(const struct meta_image *image, struct slice id)
{
    for (size_t i = 0; i < id.size; i++) {
        if (id.data[i] < ' ' || id.data[i] > '~') return false;
    }
    return id.size > 0 && id.size <= META_SOURCE_ID_MAX &&
           !slice_equal(id, slice_of_text(image->cluster_id));
}

struct refusal mirror_fence(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    struct slice successor = c->request->source_cluster_id;
    if (!is_other_cluster(c->image, successor))
        return REFUSE(c->d, KAFKA_INVALID_REQUEST, "a fence needs the ID of another cluster");
    if (topic_name_is_internal(slice_of_text(topic->name)))
        return REFUSE(c->d, KAFKA_INVALID_TOPIC_EXCEPTION, "an internal topic cannot be fenced");
    if (meta_topic_is_mirrored(topic))
        return REFUSE(c->d, KAFKA_POLICY_VIOLATION, "topic %s is a read-only copy already",
                      topic->name);

    const char *old = fenced_by(c->image, topic);
    if (old != NULL && !slice_equal(slice_of_text(old), successor))
        return REFUSE(c->d, KAFKA_POLICY_VIOLATION,
                      "topic %s is being switched to cluster %s; finish or cancel that switch",
                      topic->name, old);

    struct refusal refusal = change_key(topic, successor, c->d);
    if (refusal.error == 0)
        decision_cause(c->d, "topic %s is fenced for a switch to cluster %.*s", topic->name,
                       SLICE_TEXT(successor));
    return refusal;
}

struct refusal mirror_unfence(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    if (fenced_by(c->image, topic) == NULL) return GRANTED;

    struct alter_mirror_partition_array seen = c->requested[index].partitions;
    if (seen.count != 1 || seen.items[0].partition != 0 || topic->partition_count == 0)
        return REFUSE(c->d, KAFKA_INVALID_REQUEST,
                      "the end of a fence needs the leader epoch of partition 0");
    if (seen.items[0].leader_epoch != topic->partitions[0].leader_epoch)
        return REFUSE(c->d, KAFKA_INVALID_REQUEST,
                      "another switch has renewed the fence, or a leader has changed; repeat the "
                      "command");

    struct refusal refusal = change_key(topic, (struct slice){0}, c->d);
    if (refusal.error == 0) decision_cause(c->d, "topic %s is no longer fenced", topic->name);
    return refusal;
}

void mirror_remove_fence(const struct meta_image *image, const struct meta_topic *topic,
                         struct decision *d)
{
    if (fenced_by(image, topic) != NULL) write_key(topic, (struct slice){0}, d);
}
