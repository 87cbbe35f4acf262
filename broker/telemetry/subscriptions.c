#include "broker/telemetry/subscriptions.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "common/base/zeroed.h"
#include "common/text/pattern.h"
#include "common/text/text.h"

struct subscription {
    char name[META_NAME_MAX + 1];
    int32_t interval_ms;
    uint32_t prefix_count;
    bool is_invalid;
    struct pattern *patterns[CLIENT_ATTRIBUTE_COUNT]; /* NULL: any value. */
    UT_hash_handle hh;
    char metrics[];
};

/* ---- Loading ---- */

/* As in Kafka, the last condition on an attribute counts. */
static bool compile_match(struct subscription *x, struct slice list)
{
    struct slice entry, expression;
    while (text_next_entry(&list, &entry)) {
        enum client_attribute attribute;
        char why[1];
        if (!subscription_split_match(entry, &attribute, &expression)) return false;
        pattern_free(x->patterns[attribute]);
        x->patterns[attribute] = pattern_new(expression.data, expression.size, why, sizeof why);
        if (x->patterns[attribute] == NULL) return false;
    }
    return true;
}

static void remove_subscription(struct subscriptions *all, struct subscription *x)
{
    CHECK(all->prefix_count >= x->prefix_count);

    all->prefix_count -= x->prefix_count;
    HASH_DEL(all->by_name, x);
    for (uint32_t i = 0; i < CLIENT_ATTRIBUTE_COUNT; i++) pattern_free(x->patterns[i]);
    free(x);
}

static bool exists(const struct meta_image *image, const char *name)
{
    for (enum subscription_key key = 0; key < SUBSCRIPTION_KEY_COUNT; key++) {
        if (subscription_is_set(image, name, key)) return true;
    }
    return false;
}

bool subscriptions_update(struct subscriptions *all, const struct meta_image *image,
                          const char *name)
{
    struct subscription *x = NULL;
    HASH_FIND_STR(all->by_name, name, x);
    if (x != NULL) remove_subscription(all, x);
    if (!exists(image, name)) return true;

    struct slice metrics = slice_of_text(subscription_value(image, name, SUBSCRIPTION_METRICS));
    x = zeroed(sizeof *x + metrics.size + 1);
    memcpy(x->metrics, metrics.data, metrics.size);
    (void)snprintf(x->name, sizeof x->name, "%s", name);
    for (struct slice prefix; text_next_entry(&metrics, &prefix);) x->prefix_count++;

    int64_t interval_ms;
    const char *interval = subscription_value(image, name, SUBSCRIPTION_INTERVAL);
    const char *match = subscription_value(image, name, SUBSCRIPTION_MATCH);
    x->is_invalid = !text_to_i64(slice_of_text(interval), &interval_ms) ||
                    !compile_match(x, slice_of_text(match));
    if (!x->is_invalid) x->interval_ms = (int32_t)interval_ms;
    all->prefix_count += x->prefix_count;
    HASH_ADD_STR(all->by_name, name, x);
    return !x->is_invalid;
}

void subscriptions_close(struct subscriptions *all)
{
    struct subscription *x, *next;
    HASH_ITER(hh, all->by_name, x, next) remove_subscription(all, x);
    CHECK(all->prefix_count == 0);
}

/* ---- Selecting ---- */

static bool begins_with(struct slice name, struct slice prefix)
{
    return name.size >= prefix.size && memcmp(name.data, prefix.data, prefix.size) == 0;
}

/* Only the last prefix that does not sort after the name can match. */
bool prefixes_match(struct prefixes prefixes, struct slice name)
{
    uint32_t low = 0, high = prefixes.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (slice_compare(prefixes.items[middle], name) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low > 0 && begins_with(name, prefixes.items[low - 1]);
}

static bool matches(const struct subscription *x, const struct slice *attributes)
{
    for (uint32_t i = 0; i < CLIENT_ATTRIBUTE_COUNT; i++) {
        if (x->patterns[i] == NULL) continue;
        if (attributes[i].data == NULL) return false;
        if (!pattern_matches(x->patterns[i], attributes[i].data, attributes[i].size)) return false;
    }
    return !x->is_invalid;
}

static int compare_prefixes(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static void remove_covered(struct prefixes *p)
{
    qsort(p->items, p->count, sizeof *p->items, compare_prefixes);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < p->count; i++) {
        if (kept == 0 || !begins_with(p->items[i], p->items[kept - 1]))
            p->items[kept++] = p->items[i];
    }
    p->count = kept;
}

static int32_t id_of(const struct selection *s)
{
    uint32_t crc = (uint32_t)s->interval_ms;
    for (uint32_t i = 0; i < s->prefixes.count; i++) {
        crc = crc32c_more(crc, s->prefixes.items[i].data, s->prefixes.items[i].size);
        crc = crc32c_more(crc, ",", 1);
    }
    return crc == 0 ? 1 : (int32_t)crc;
}

bool subscriptions_select(const struct subscriptions *all,
                          const struct slice attributes[CLIENT_ATTRIBUTE_COUNT],
                          struct arena *arena, struct selection *out)
{
    struct prefixes *p = &out->prefixes;
    *out = (struct selection){.interval_ms = SUBSCRIPTION_INTERVAL_DEFAULT_MS};
    p->items = arena_take(arena, all->prefix_count, sizeof *p->items);
    if (p->items == NULL) return false;

    for (const struct subscription *x = all->by_name; x != NULL; x = x->hh.next) {
        if (!matches(x, attributes)) continue;
        if (x->interval_ms < out->interval_ms) out->interval_ms = x->interval_ms;
        struct slice list = slice_of_text(x->metrics), prefix;
        while (text_next_entry(&list, &prefix)) {
            if (slice_equal(prefix, slice_of_text(SUBSCRIPTION_ALL_METRICS))) prefix.size = 0;
            p->items[p->count++] = prefix;
        }
    }
    CHECK(p->count <= all->prefix_count);
    remove_covered(p);
    if (p->count > 0) out->id = id_of(out);
    return true;
}
