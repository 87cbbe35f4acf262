#include "controller/decide/seeds.h"

#include <stdio.h>

#include "common/base/check.h"

static bool split(struct slice seed, struct slice *key, struct slice *value)
{
    const uint8_t *equals = seed.data == NULL ? NULL : memchr(seed.data, '=', seed.size);
    if (equals == NULL) return false;
    *key = slice_of(seed.data, (size_t)(equals - seed.data));
    *value = slice_of(equals + 1, seed.size - key->size - 1);
    return key->size <= META_KEY_MAX;
}

static const char *cluster_value(const struct meta_image *image, struct slice key)
{
    char name[META_KEY_MAX + 1];
    (void)snprintf(name, sizeof name, "%.*s", (int)key.size, (const char *)key.data);
    return meta_config_find(image, CONFIG_RESOURCE_BROKER, "", name);
}

/* Is it a valid default value of the cluster? */
static bool is_default(struct slice key, struct slice value)
{
    char why[CONFIG_WHY_SIZE];
    const struct config_key *known = cluster_config_find(key);
    return known != NULL && config_check(known, value, why) == 0;
}

bool seed_split(struct slice seed, struct slice *key, struct slice *value)
{
    return split(seed, key, value) && is_default(*key, *value);
}

void decide_seeds(const struct meta_image *image, const struct slice *seeds, uint32_t seed_count,
                  struct decision *d)
{
    for (uint32_t i = 0; i < seed_count; i++) {
        struct slice key, value;
        if (!seed_split(seeds[i], &key, &value)) continue;
        if (cluster_value(image, key) != NULL) continue;

        struct meta_record *r = decision_add(d, META_CONFIG);
        r->config.type = CONFIG_RESOURCE_BROKER;
        r->config.name = slice_of("", 0);
        r->config.key = key;
        r->config.value = value;
    }
}

bool seed_differs(const struct meta_image *image, struct slice seed, struct slice *key,
                  struct slice *value, struct config_value *ours)
{
    if (!seed_split(seed, key, value)) return false;

    const struct config_key *known = cluster_config_find(*key);
    const char *set = cluster_value(image, *key);
    if (set != NULL) {
        *ours = (struct config_value){.text = set, .source = CONFIG_FROM_CLUSTER};
    } else if (known->scale != 1) {
        return false; /* A synonym in another unit cannot be compared as text. */
    } else if (topic_config_find(slice_of_text(known->name)) == known) {
        topic_config_value(image, NULL, known, ours);
    } else {
        cluster_config_value(image, known, ours);
    }
    return !slice_equal(*value, slice_of_text(ours->text));
}

void decide_new_cluster(const struct meta_image *image, const char *cluster_id,
                        const struct slice *seeds, uint32_t seed_count, struct decision *d)
{
    CHECK(image->cluster_id[0] == 0);
    decision_cause(d, "cluster created");

    struct meta_record *cluster = decision_add(d, META_CLUSTER);
    cluster->cluster.cluster_id = slice_of_text(cluster_id);

    for (size_t i = 0; i < META_FEATURE_COUNT; i++) {
        struct meta_record *r = decision_add(d, META_FEATURE);
        r->feature.name = slice_of_text(META_FEATURES[i].name);
        r->feature.level = META_FEATURES[i].level_max;
    }
    struct meta_record *mode = decision_add(d, META_CONFIG);
    mode->config.type = CONFIG_RESOURCE_BROKER;
    mode->config.name = slice_of("", 0);
    mode->config.key = slice_of_text(CLUSTER_BALANCER_DEFAULT);
    mode->config.value = slice_of_text("on");
    decide_seeds(image, seeds, seed_count, d);
}
