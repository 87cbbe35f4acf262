#include "tests/sim/mirror/mirror_progress.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "common/base/crc32c.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/node/call_registry.h"
#include "tests/sim/mirror/mirror_history.h"
#include "tests/sim/oracles/oracles.h"
#include "tests/sim/schemas/schema_texts.h"

#define RECOPIES_MAX 5 /* Then the product waits for an operator. */

__attribute__((format(printf, 2, 3))) static bool waits(char *why, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(why, PROGRESS_WHY_SIZE, format, args);
    va_end(args);
    return false;
}

static const struct meta_topic *topic_named(const struct oracles *o, const char *name)
{
    return meta_topic_by_name(&o->committed_image, slice_of_text(name));
}

static const struct partition *leader_of(const struct oracles *o, const struct meta_topic *t,
                                         uint32_t number)
{
    int32_t id = t->partitions[number].leader;
    return id < 1 ? NULL : cluster_replica(&o->cluster->brokers[id - 1], t->id, (int32_t)number);
}

bool mirror_has_topics(struct mirror_history *m, char why[PROGRESS_WHY_SIZE])
{
    const struct cluster_options *o = &m->own->cluster->options;
    for (uint32_t i = 0; i < o->topic_count; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "t%u", i);
        const struct meta_topic *t = topic_named(m->own, name);
        if (t == NULL || t->partition_count < o->partition_count[i])
            return waits(why, "%s is missing", name);
    }
    if (o->schemas.pause_ms == 0) return true;

    const struct meta_topic *validated = topic_named(m->own, VALIDATED_TOPIC);
    return (topic_named(m->own, SCHEMAS_TOPIC) != NULL && validated != NULL) ||
           waits(why, "a topic of the registry is missing");
}

/* ---- The topic with unclean elections has no committed log, so the disks are compared. ---- */

struct digest {
    int64_t start; /* Earlier records are only in a bucket. */
    int64_t end;
    uint32_t crc;
};

static bool add_batch(void *digest, struct slice batch, const struct record_batch_header *header)
{
    struct digest *d = digest;
    if (header->base_offset >= d->start) d->crc = d->crc * 31 + crc32c(batch.data, batch.size);
    d->end = batch_last_offset(header) + 1;
    return true;
}

static struct digest digest_of(const struct oracles *o, const struct meta_topic *t, int64_t start,
                               int64_t limit)
{
    char dir[FS_PATH_MAX];
    const struct cluster_node *n = &o->cluster->brokers[t->partitions[0].leader - 1];
    struct disk_log log = {0};
    struct digest d = {.start = start, .end = leader_of(o, t, 0)->replica.log_start};
    cluster_directory(n, t->name, t->id, 0, dir, sizeof dir);
    (void)disk_log_read(&log, sim_node_fs(n->node), dir, limit, add_batch, &d);
    return d;
}

/* A second election can bring the records back, and a new leader here can lack them. */
static void check_truncated(struct mirror_history *m, const struct meta_topic *own)
{
    struct history *h = m->own->history;
    uint32_t part = history_part(h, own->id, own->name, 0);
    if (m->source->mirror->unclean_elections > 1 || h->parts[part].leadership_count > 1) return;

    sim_violation(h->sim, "[stopped] %s-0 is stopped, but is a prefix of the source's log: %s",
                  own->name, own->mirror->message);
}

static bool has_unclean_topic(struct mirror_history *m, const struct meta_topic *own,
                              const struct meta_topic *source, char *why)
{
    const struct partition *leader = leader_of(m->own, own, 0);
    const struct partition *source_leader = leader_of(m->source, source, 0);
    if (leader == NULL || source_leader == NULL) return waits(why, "%s-0 has no leader", own->name);

    int64_t start = leader->replica.log_start;
    if (start < source_leader->replica.log_start) start = source_leader->replica.log_start;
    bool is_stopped = own->mirror->state == MIRROR_STOPPED;
    struct digest here = digest_of(m->own, own, start, INT64_MAX);
    struct digest there = digest_of(m->source, source, start, is_stopped ? here.end : INT64_MAX);
    bool is_equal = here.end == there.end && here.crc == there.crc;
    if (is_stopped && is_equal && start == 0) check_truncated(m, own);
    if (is_stopped || is_equal) return true;
    return waits(why,
                 "%s-0 is not stopped, and differs: it ends at %" PRId64 ", the source at %" PRId64,
                 own->name, here.end, there.end);
}

/* ---- The other topics. ---- */

static bool has_records(struct mirror_history *m, uint32_t part, uint64_t since_us, char *why)
{
    const struct history *h = m->own->history;
    const struct part_info *log = &h->parts[part];
    const struct meta_topic *t =
        meta_topic_by_id(&m->own->committed_image, h->topics[log->topic].id);
    const struct partition *p = leader_of(m->own, t, (uint32_t)log->number);
    if (log->copy.lost_offset > 0 &&
        (p == NULL || partition_last_stable(p) <= log->copy.lost_offset))
        return waits(why, "%s lacks the marker at %" PRId64 ", and its transaction stays open",
                     history_part_name(h, part), log->copy.lost_offset);

    int64_t end = log->committed_end > log->copy.start ? log->committed_end : log->copy.start;
    const struct committed_batch *next =
        history_find(m->source->history, log->copy.source_part, end);
    if (next == NULL || next->since_us > since_us) return true;
    return waits(why, "%s has %" PRId64 " of %" PRId64, history_part_name(h, part), end,
                 m->source->history->parts[log->copy.source_part].committed_end);
}

static bool has_settings(struct mirror_history *m, const struct meta_topic *own, char *why)
{
    static const char *const keys[] = {"cleanup.policy", "segment.bytes", "retention.bytes"};
    const char *topic = own->name;
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *there =
            meta_config_find(&m->source->committed_image, CONFIG_RESOURCE_TOPIC, topic, keys[i]);
        const char *here =
            meta_config_find(&m->own->committed_image, CONFIG_RESOURCE_TOPIC, topic, keys[i]);
        if (there == NULL || (here != NULL && strcmp(here, there) == 0)) continue;
        if (own->mirror->keeps_retention && strcmp(keys[i], "retention.bytes") == 0) continue;
        return waits(why, "%s does not have %s=%s", topic, keys[i], there);
    }
    return true;
}

static bool has_start(struct mirror_history *m, const struct meta_topic *own,
                      const struct meta_topic *source, uint32_t number, char *why)
{
    const struct partition *here = leader_of(m->own, own, number);
    const struct partition *there = leader_of(m->source, source, number);
    if (here == NULL || there == NULL) return waits(why, "%s-%u has no leader", own->name, number);
    if (partition_log_start(here) >= partition_log_start(there)) return true;
    if (mirror_history_keeps_start(own, (int32_t)number, partition_log_start(here))) return true;
    return waits(why, "%s-%u starts at %" PRId64 ", and the source at %" PRId64, own->name, number,
                 partition_log_start(here), partition_log_start(there));
}

static bool is_proved(const struct meta_topic *own, uint32_t number, char *why)
{
    const struct meta_mirror_log *log = meta_mirror_log_of(own, (int32_t)number);
    if (!log->is_unproved || log->recopy_count >= RECOPIES_MAX) return true;
    return waits(why, "%s-%u is unproved after %u new copies", own->name, number,
                 log->recopy_count);
}

static bool has_topic(struct mirror_history *m, const struct meta_topic *own, uint64_t since_us,
                      char *why)
{
    const struct meta_topic *source =
        meta_topic_by_id(&m->source->committed_image, mirror_history_source_id(m, own));
    if (source != NULL && topic_is_unclean(own->name))
        return has_unclean_topic(m, own, source, why);
    if (own->mirror->state == MIRROR_STOPPED)
        return own->mirror->stop != MIRROR_STOP_CORRUPT || waits(why, "%s is stopped", own->name);
    if (source == NULL)
        return waits(why, "%s is deleted at the source, and not stopped", own->name);
    if (own->mirror->state != MIRROR_COPYING) return waits(why, "%s is rewinding", own->name);
    if (own->partition_count < source->partition_count)
        return waits(why, "%s lacks partitions", own->name);

    for (uint32_t i = 0; i < own->partition_count; i++) {
        uint32_t part = history_part(m->own->history, own->id, own->name, (int32_t)i);
        if (!has_records(m, part, since_us, why)) return false;
        if (since_us != UINT64_MAX) continue;
        if (!has_start(m, own, source, i, why) || !is_proved(own, i, why)) return false;
    }
    return since_us != UINT64_MAX || has_settings(m, own, why);
}

bool mirror_has_caught_up(struct mirror_history *m, uint64_t since_us, char why[PROGRESS_WHY_SIZE])
{
    const struct meta_topic *t = m->source->committed_image.topics_by_name;
    bool copies_all = m->counts->promotions + m->counts->failovers == 0;
    for (; t != NULL && copies_all; t = t->by_name.next) {
        if (t->name[0] != '_' && topic_named(m->own, t->name) == NULL)
            return waits(why, "%s is missing", t->name);
    }
    for (t = m->own->committed_image.topics_by_name; t != NULL; t = t->by_name.next) {
        if (meta_topic_is_mirrored(t) && !has_topic(m, t, since_us, why)) return false;
    }
    return true;
}

bool mirror_is_proved(struct mirror_history *m, char why[PROGRESS_WHY_SIZE])
{
    const struct meta_topic *t = m->own->committed_image.topics_by_name;
    for (; t != NULL; t = t->by_name.next) {
        bool is_compacted =
            cluster_compacts(m->own->cluster, t->name) || strcmp(t->name, SCHEMAS_TOPIC) == 0;
        if (is_compacted && !has_topic(m, t, UINT64_MAX, why)) return false;
    }
    return true;
}

/* ---- Rights and share groups. ---- */

bool mirror_has_acls(struct mirror_history *m, char why[PROGRESS_WHY_SIZE])
{
    const struct access_history *own = &m->own->access, *source = &m->source->access;
    for (uint32_t user = 0; own->history != NULL && source->history != NULL && user < ACCESS_USERS;
         user++) {
        const uint8_t *here = access_fields(own, user), *there = access_fields(source, user);
        for (uint32_t f = FIELD_ALLOW(RIGHT_WRITE); f <= FIELD_DENY(RIGHT_READ); f++) {
            if (here[f] == there[f]) continue;
            return waits(why, "only the %s has ACL %u of %s", here[f] ? "target" : "source", f,
                         access_user_name(user));
        }
    }
    return true;
}

static bool has_share_settings(struct mirror_history *m, const char *group, char *why)
{
    static const char *const keys[] = {"share.auto.offset.reset", "share.delivery.count.limit",
                                       "share.isolation.level"};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *there =
            meta_config_find(&m->source->committed_image, META_CONFIG_GROUP, group, keys[i]);
        const char *here =
            meta_config_find(&m->own->committed_image, META_CONFIG_GROUP, group, keys[i]);
        if (there == NULL || (here != NULL && strcmp(here, there) == 0)) continue;
        return waits(why, "%s does not have %s=%s", group, keys[i], there);
    }
    return true;
}

static bool has_share_offsets(struct mirror_history *m, uint32_t group, char *why)
{
    const struct history *h = m->own->history;
    for (uint32_t part = 0; part < h->part_count; part++) {
        const struct topic_info *t = &h->topics[h->parts[part].topic];
        if (t->name[0] != 't' || t->mirror_state != MIRROR_COPYING) continue;
        const struct share_part *there =
            share_history_part(&m->source->share, group, h->parts[part].copy.source_part);
        const struct share_part *own = share_history_part(&m->own->share, group, part);
        /* After a rewind, the mirror does not write an offset again that is stored already. */
        int64_t here = own->exists ? own->start_offset : own->stored_offset;
        /* The source shows no offset until a delivery has ended. */
        if (here == there->start_offset || there->start_offset <= there->first_offset) continue;
        return waits(why, "%s starts %s at %" PRId64 ", and at %" PRId64 " at the source",
                     share_group_name(group), history_part_name(h, part), here,
                     there->start_offset);
    }
    return true;
}

bool mirror_has_share_groups(struct mirror_history *m, char why[PROGRESS_WHY_SIZE])
{
    for (uint32_t g = 0; g < m->own->cluster->options.share_group_count; g++) {
        if (!has_share_settings(m, share_group_name(g), why)) return false;
        if (!has_share_offsets(m, g, why)) return false;
    }
    return true;
}

/* ---- After the promotion. ---- */

void mirror_check_promoted(struct mirror_history *m)
{
    const struct history *h = m->own->history;
    char why[PROGRESS_WHY_SIZE];
    for (uint32_t i = 0; i < h->part_count; i++) {
        const struct topic_info *info = &h->topics[h->parts[i].topic];
        const struct meta_topic *t = meta_topic_by_id(&m->own->committed_image, info->id);
        if (info->name[0] != 't' || t->mirror->state == MIRROR_STOPPED) continue;
        /* mirror_is_proved() has covered the compacted ones. */
        if (h->parts[i].is_compacted || has_records(m, i, UINT64_MAX, why)) continue;
        sim_violation(h->sim, "[promoted] the brokers report no lag, but %s", why);
    }
}

/* A promotion by name leaves out a temporary topic that is deleted at that time. If it is restored
 * while its mirror runs, it is a copy again. [command] checks the topics that were named. */
static bool is_left_out(const struct mirror_history *m, const struct meta_topic *t)
{
    if (t->name[0] != 'v' || !meta_topic_is_mirrored(t)) return false;

    const struct meta_mirror *mirror =
        meta_mirror_by_id(&m->own->committed_image, t->mirror->mirror_id);
    return mirror != NULL && !mirror->is_promoted;
}

bool mirror_accepts_writes(struct mirror_history *m, char why[PROGRESS_WHY_SIZE])
{
    const struct meta_topic *t = m->own->committed_image.topics_by_name;
    for (; t != NULL; t = t->by_name.next) {
        if (t->mirror == NULL || is_left_out(m, t)) continue;
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct partition *p = leader_of(m->own, t, i);
            if (p == NULL || partition_is_mirrored(p))
                return waits(why, "the leader of %s-%u accepts no writes", t->name, i);
        }
    }
    return true;
}

bool mirror_has_aborted(struct mirror_history *m, char why[PROGRESS_WHY_SIZE])
{
    const struct history *h = m->own->history;
    struct txn_history *t = &m->own->txns;
    for (uint32_t i = 0; i < h->part_count; i++) {
        const struct part_info *log = &h->parts[i];
        const struct txn_part *p = txn_history_update(t, i);
        if (oracles_partition(m->own, i) == NULL) continue;
        if (is_left_out(m, meta_topic_by_id(&m->own->committed_image, h->topics[log->topic].id)))
            continue;

        /* A transaction whose records are all deleted may never get a marker. */
        int64_t open = txn_history_first_open(t, i, log->delete_before, log->copy.end);
        if (open < log->copy.end)
            return waits(why, "a transaction is open at %" PRId64 " of %s", open,
                         history_part_name(h, i));
        for (uint32_t k = p->first_open; k < p->span_count; k++) {
            const struct txn_span *span = &p->spans[k];
            if (span->outcome == OUTCOME_OPEN && txn_history_find(t, span->txn)->is_copy)
                txn_history_drop(t, i, k);
        }
    }
    return true;
}
