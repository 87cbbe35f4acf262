#include "tests/sim/mirror/mirror_progress.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

#include "broker/partition/state/types.h"
#include "common/base/crc32c.h"
#include "proto/config/topic_configs.h"
#include "tests/sim/oracles/oracles.h"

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
    return true;
}

/* ---- The topic with unclean elections has no committed log, so the disks are compared. ---- */

struct digest {
    int64_t end;
    uint32_t crc;
};

static bool add_batch(void *digest, struct slice batch, const struct record_batch_header *header)
{
    struct digest *d = digest;
    d->crc = d->crc * 31 + crc32c(batch.data, batch.size);
    d->end = batch_last_offset(header) + 1;
    return true;
}

static struct digest digest_of(const struct oracles *o, const struct meta_topic *t, int32_t id,
                               int64_t limit)
{
    char dir[FS_PATH_MAX];
    const struct cluster_node *n = &o->cluster->brokers[id - 1];
    struct disk_log log = {0};
    struct digest d = {0};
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
    int32_t leader = own->partitions[0].leader, source_leader = source->partitions[0].leader;
    if (leader < 1 || source_leader < 1) return waits(why, "%s-0 has no leader", own->name);

    bool is_stopped = own->mirror->state == MIRROR_STOPPED;
    struct digest here = digest_of(m->own, own, leader, INT64_MAX);
    struct digest there =
        digest_of(m->source, source, source_leader, is_stopped ? here.end : INT64_MAX);
    bool is_equal = here.end == there.end && here.crc == there.crc;
    if (is_stopped && is_equal) check_truncated(m, own);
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
    if (log->copy.has_lost_marker)
        return waits(why, "%s lacks a marker, and is not stopped", history_part_name(h, part));

    int64_t end = log->committed_end > log->copy.start ? log->committed_end : log->copy.start;
    const struct committed_batch *next =
        history_find(m->source->history, log->copy.source_part, end);
    if (next == NULL || next->since_us > since_us) return true;
    return waits(why, "%s has %" PRId64 " of %" PRId64, history_part_name(h, part), end,
                 m->source->history->parts[log->copy.source_part].committed_end);
}

static bool has_settings(struct mirror_history *m, const char *topic, char *why)
{
    static const char *const keys[] = {"cleanup.policy", "segment.bytes", "retention.bytes"};
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const char *there =
            meta_config_find(&m->source->committed_image, CONFIG_RESOURCE_TOPIC, topic, keys[i]);
        const char *here =
            meta_config_find(&m->own->committed_image, CONFIG_RESOURCE_TOPIC, topic, keys[i]);
        if (there == NULL || (here != NULL && strcmp(here, there) == 0)) continue;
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
    if (here->replica.log_start >= there->replica.log_start) return true;
    return waits(why, "%s-%u starts at %" PRId64 ", and the source at %" PRId64, own->name, number,
                 here->replica.log_start, there->replica.log_start);
}

static bool has_topic(struct mirror_history *m, const struct meta_topic *own, uint64_t since_us,
                      char *why)
{
    const struct meta_topic *source =
        meta_topic_by_id(&m->source->committed_image, own->mirror->source_topic_id);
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
        if (since_us == UINT64_MAX && !has_start(m, own, source, i, why)) return false;
    }
    return since_us != UINT64_MAX || has_settings(m, own->name, why);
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

/* ---- After the promotion. ---- */

void mirror_check_promoted(struct mirror_history *m)
{
    const struct history *h = m->own->history;
    char why[PROGRESS_WHY_SIZE];
    for (uint32_t i = 0; i < h->part_count; i++) {
        const struct topic_info *info = &h->topics[h->parts[i].topic];
        const struct meta_topic *t = meta_topic_by_id(&m->own->committed_image, info->id);
        if (info->name[0] != 't' || t->mirror->state == MIRROR_STOPPED) continue;
        if (h->parts[i].copy.has_lost_marker || has_records(m, i, UINT64_MAX, why)) continue;
        sim_violation(h->sim, "[promoted] the brokers report no lag, but %s", why);
    }
}

bool mirror_accepts_writes(struct mirror_history *m, char why[PROGRESS_WHY_SIZE])
{
    const struct meta_topic *t = m->own->committed_image.topics_by_name;
    for (; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; t->mirror != NULL && i < t->partition_count; i++) {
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

        /* A transaction whose records are all deleted may never get a marker. */
        int64_t open = txn_history_first_open(t, i, log->delete_before, log->copy.end);
        if (open < log->copy.end && !log->copy.has_lost_marker)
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
