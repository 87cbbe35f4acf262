#include "cli/topics/details.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/clock.h"
#include "cli/client/message_json.h"
#include "cli/configs/settings.h"
#include "cli/health/tiers.h"
#include "common/text/text.h"

#define TIMEOUT_MS_MAX 3000 /* The leaders and replicas matter more than these details. */
#define NEW_LEADER_MS 1500

#define EACH_ROW(r, d) \
    for (struct detail *d = (r)->rows.items; d < (r)->rows.items + (r)->rows.count; d++)

struct reading {
    struct admin admin;
    struct metadata *m;
    struct details rows;   /* At least one. */
    struct strings topics; /* Those of the rows. */
    struct strings *causes;
};

static void add_cause(struct reading *r, const char *prefix, const char *cause)
{
    if (cause != NULL && *cause != 0)
        strings_add(r->causes, pool_format(&r->m->pool, "%s%s", prefix, cause));
}

static void take_cause(struct reading *r, const char *what)
{
    add_cause(r, pool_format(&r->m->pool, "%s are missing: ", what), r->admin.cause);
    admin_forget(&r->admin);
}

static int compare_row(const void *partition, const void *row)
{
    const struct partition_info *x = partition, *y = ((const struct detail *)row)->partition;
    return (x > y) - (x < y); /* They are in one array. */
}

static void add_tiers(struct reading *r)
{
    struct pool *pool = &r->m->pool;
    struct tiers_health tiers = tiers_examine(&r->admin, pool, &r->topics, 0);
    const struct tier_partition *failing = NULL, *download = NULL;
    size_t failing_count = 0, download_count = 0;
    for (int32_t i = 0; i < tiers.partitions.count; i++) {
        const struct tier_partition *tier = &tiers.partitions.items[i].tier;
        const struct partition_info *p = metadata_partition(r->m, tier->topic, tier->partition);
        if (p == NULL || p->leader != tiers.partitions.items[i].leader) continue;
        struct detail *d = bsearch(p, r->rows.items, r->rows.count, sizeof *d, compare_row);
        if (d == NULL) continue;

        d->tier = tier;
        if (tier_is_failing(tier) && failing_count++ == 0) failing = tier;
        if (tier->needs_download && download_count++ == 0) download = tier;
    }
    if (failing != NULL) {
        const char *more =
            failing_count > 1 ? pool_format(pool, " and %zu more", failing_count - 1) : "";
        add_cause(r,
                  pool_format(pool, "uploads of %.*s-%d%s %s", SLICE_TEXT(failing->topic),
                              failing->partition, more, failing->fault.size > 0 ? "fail: " : ""),
                  failing->fault.size > 0 ? pool_text(pool, failing->fault)
                                          : "are overdue; see `jackdaw doctor`");
    }
    if (download != NULL)
        add_cause(r,
                  pool_format(pool, "%.*s-%d%s", SLICE_TEXT(download->topic), download->partition,
                              download_count > 1 ? " and other partitions serve" : " serves"),
                  " no clients until the download from the bucket ends");
    add_cause(r, "the sizes in the bucket are missing: ", pool_text(pool, tiers.error));
}

static void add_mirrors(struct reading *r)
{
    if (!health_may_have_mirrors(r->m)) return;

    struct pool *pool = &r->m->pool;
    struct mirror_health h = health_read_mirrors(pool, r->admin.bootstrap, r->admin.timeout_ms);
    struct mirror_lag sum = MIRROR_LAG_UNKNOWN;
    const char *stop = NULL;
    EACH_ROW (r, d) {
        d->mirror = health_read_only_topic(&h, d->partition->topic->name);
        if (d->mirror == NULL) continue;
        mirror_lag_add(pool, &sum, d->mirror, d->partition->number);
        if (stop == NULL) stop = copied_text(d->mirror->stop);
    }
    add_cause(r, "it is unknown which topics are mirrored: ", copied_text(h.error));
    add_cause(r, "the mirrored topic ", stop);
    add_cause(r, "the mirror cannot copy ", copied_text(sum.fault));
}

static void add_extents(struct reading *r, int64_t at_ms)
{
    /* The rows stay as they are, but any epoch of their leaders may answer. */
    struct extent *all = extents_new(r->m);
    int32_t *epochs = pool_take(&r->m->pool, r->m->partition_count, sizeof *epochs);
    EACH_PARTITION (r->m, p) {
        epochs[metadata_index(r->m, p)] = p->leader_epoch;
        p->leader_epoch = -1;
    }
    /* A new leader needs a moment until it serves offsets. A broker that has failed is not asked
     * again. */
    r->admin.end_ms = clock_ms() + NEW_LEADER_MS;
    do {
        EACH_ROW (r, d) {
            struct extent *e = &all[metadata_index(r->m, d->partition)];
            e->time_ms = at_ms;
            e->is_wanted = (d->tier == NULL || !d->tier->needs_download) &&
                           (e->start < 0 || e->end < 0 || (at_ms >= 0 && e->at_time < 0));
        }
        extents_read_offsets(r->m, &r->admin, all);
    } while (r->admin.connection_error == 0 && admin_attempt(&r->admin));
    EACH_PARTITION (r->m, p) p->leader_epoch = epochs[metadata_index(r->m, p)];
    (void)extents_require_leaders(r->m, &r->admin, all);
    take_cause(r, "offsets and sizes");

    for (size_t i = 0; i < r->m->partition_count; i++) all[i].is_wanted = all[i].start >= 0;
    extents_read_sizes(r->m, &r->admin, all);
    take_cause(r, "sizes");
    EACH_ROW (r, d) d->extent = all[metadata_index(r->m, d->partition)];
}

static void add_settings(struct reading *r)
{
    const struct config_set *set =
        configs_read(&r->admin, &r->m->pool, ADMIN_ANY, CONFIG_RESOURCE_TOPIC, &r->topics, NULL);
    EACH_ROW (r, d) {
        if (set == NULL) break;
        if (strcmp(set->name, d->partition->topic->name) != 0) set++;
        if (admin_check(&r->admin, set->error, NO_MESSAGE, "DescribeConfigs on %s", set->name))
            d->settings = set;
    }
    take_cause(r, "settings");
}

void details_read(struct details rows, struct metadata *m, const struct admin *admin, int64_t at_ms,
                  struct strings *causes)
{
    if (rows.count == 0) return;

    struct reading r = {.m = m, .rows = rows, .causes = causes};
    EACH_ROW (&r, d) {
        if (d == rows.items || d[-1].partition->topic != d->partition->topic)
            strings_add(&r.topics, d->partition->topic->name);
    }
    admin_init(&r.admin, admin->bootstrap,
               admin->timeout_ms < TIMEOUT_MS_MAX ? admin->timeout_ms : TIMEOUT_MS_MAX);
    (void)admin_attempt(&r.admin);
    r.admin.skips_hung = true;
    add_tiers(&r);
    add_mirrors(&r);
    add_extents(&r, at_ms);
    add_settings(&r);
    admin_close(&r.admin);
    strings_close(&r.topics);
}

/* ---- Output. ---- */

const char *detail_mirror_state(const struct detail *d)
{
    const char *state = meta_mirror_state_name(d->mirror->state);
    return d->mirror->is_paused && strcmp(state, "copying") == 0 ? "paused" : state;
}

const struct copied_partition *detail_progress(const struct detail *d)
{
    static const struct copied_partition unknown = {
        .lag_records = -1, .status = {.source_end_offset = -1, .lag_ms = -1}};
    int32_t number = d->partition->number;
    return number < d->mirror->partitions.count ? &d->mirror->partitions.items[number] : &unknown;
}

static json_t *tier_json(const struct tier_partition *tier)
{
    static const char *const repeated[] = {"topic", "partition", "start_offset", "end_offset"};
    json_t *own = message_json(&schema_tier_partition, tier);
    for (size_t i = 0; i < sizeof repeated / sizeof repeated[0]; i++)
        json_object_del(own, repeated[i]);
    return own;
}

static json_t *mirror_json(const struct detail *d)
{
    const struct copied_partition *p = detail_progress(d);
    return json_pack("{so ss so so so so}", "name", slice_json(d->mirror->mirror), "state",
                     detail_mirror_state(d), "source_end_offset",
                     known_json(p->status.source_end_offset), "lag_records",
                     known_json(p->lag_records), "lag_ms", known_json(p->status.lag_ms), "fault",
                     slice_json(p->status.fault));
}

static json_t *configs_json(const struct config_set *settings)
{
    if (settings == NULL) return json_null();

    json_t *configs = json_object();
    for (size_t i = 0; i < settings->entries.count; i++) {
        const struct config_entry *e = &settings->entries.items[i];
        if (setting_differs(e, CONFIG_SOURCE_TOPIC))
            json_object_set_new(configs, e->key, setting_json(e));
    }
    return configs;
}

json_t *detail_json(const struct detail *d)
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(d->partition->topic->id, id);
    json_t *row = partition_info_json(d->partition);
    json_object_set_new(row, "topic_id", json_string(id));
    if (d->tier != NULL) json_object_set_new(row, "tier", tier_json(d->tier));
    if (d->mirror != NULL) json_object_set_new(row, "mirror", mirror_json(d));
    json_object_set_new(row, "start_offset", known_json(d->extent.start));
    json_object_set_new(row, "end_offset", known_json(d->extent.end));
    json_object_set_new(row, "size_bytes", known_json(d->extent.size_bytes));
    if (d->extent.time_ms >= 0)
        json_object_set_new(row, "offset_at_time", known_json(d->extent.at_time));
    json_object_set_new(row, "configs", configs_json(d->settings));
    return row;
}

/* Removes the blank of "1 GiB", so that each cell is one word. */
static const char *as_word(char *text)
{
    char *blank = strchr(text, ' ');
    if (blank != NULL) memmove(blank, blank + 1, strlen(blank));
    return text;
}

const char *details_number(int64_t number, char out[VALUE_TEXT_SIZE])
{
    if (number < 0) return "-";
    snprintf(out, VALUE_TEXT_SIZE, "%lld", (long long)number);
    return out;
}

const char *details_size(int64_t bytes, char out[VALUE_TEXT_SIZE])
{
    if (bytes < 0) return "-";
    (void)value_of_size(bytes, out);
    return as_word(out);
}

const char *details_configs(struct pool *pool, const struct config_set *settings)
{
    if (settings == NULL) return "-";

    const char *text = "", *expected = NULL;
    for (size_t i = 0; i < settings->entries.count; i++) {
        const struct config_entry *e = &settings->entries.items[i];
        if (!setting_differs(e, CONFIG_SOURCE_TOPIC)) continue;

        char readable[VALUE_TEXT_SIZE];
        const char *shown = config_entry_value(e) != NULL ? config_entry_value(e) : "-";
        char *exact =
            value_without_unit(e->key, value_with_unit(e->key, shown, readable), &expected);
        if (exact != NULL && strcmp(exact, shown) == 0) shown = as_word(readable);
        text = pool_format(pool, "%s%s%s=%s", text, *text != 0 ? " " : "", e->key, shown);
        free(exact);
    }
    return text;
}
