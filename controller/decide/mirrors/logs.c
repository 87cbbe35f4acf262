#include "controller/decide/mirrors/logs.h"

#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/min_max.h"
#include "controller/decide/mirrors/forks.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"

void mirror_log_write(const struct meta_topic *topic, uint32_t number, int64_t rewind_offset,
                      const struct meta_mirror_log *log, struct decision *d)
{
    const struct meta_mirror_topic *m = topic->mirror;
    int64_t cut = number < m->cut_count ? m->cut_offsets[number] : -1;
    *decision_add(d, META_MIRROR_REWIND) = (struct meta_record){
        META_MIRROR_REWIND,
        .mirror_rewind = {topic->id, (int32_t)number, rewind_offset, cut, m->cut_ms, *log}};
}

static void count_skipped(struct meta_mirror_log *log, int64_t count)
{
    if (__builtin_add_overflow(log->skipped_count, count, &log->skipped_count))
        log->skipped_count = INT64_MAX;
}

static void add_gap(struct meta_mirror_log *log, int64_t start, int64_t end)
{
    if (start < log->known_end) start = log->known_end;
    if (start >= end) return;

    /* A rewind lowers known_end, so the leader finds the last gap again. */
    if (log->gap_count > 0 && start < log->skipped_end && end > log->skipped_start) {
        if (start < log->skipped_start) {
            count_skipped(log, log->skipped_start - start);
            log->skipped_start = start;
        }
        log->known_end = end;
        if (end <= log->skipped_end) return;
        start = log->skipped_end;
    }
    if (log->gap_count == 0 || start != log->skipped_end) log->skipped_start = start;
    log->skipped_end = log->known_end = end;
    log->gap_count++;
    count_skipped(log, end - start);
}

/* The range of the last gap stays, because the log may end with it. */
static void clear_gaps(struct meta_mirror_log *log)
{
    log->gap_count = 0;
    log->skipped_count = 0;
}

/* ---- Reports ---- */

/* Returns what has happened to the partition, or NULL if the report is invalid. */
static const char *apply_report(const struct meta_image *image, struct meta_mirror_log *log,
                                const struct alter_mirror_partition *p)
{
    if (p->report == MIRROR_REPORT_SOURCE && mirror_has_links(image)) {
        log->copied =
            (struct history_link){(uint64_t)p->history_id, p->history_id != 0 ? INT64_MAX : 0};
        return "continues the log of its source";
    }
    if (p->offset < 0 || p->end_offset < 0) return NULL;

    switch (p->report) {
    case MIRROR_REPORT_GAP:
        add_gap(log, p->end_offset, p->offset);
        return "skips offsets that retention has deleted before they were copied";
    case MIRROR_REPORT_DOUBT: log->is_unproved = true; return "may have missed a tombstone";
    case MIRROR_REPORT_PROOF:
        log->recopy_count = 0;
        if (!log->is_unproved) return "has been copied again";
        log->is_unproved = false;
        return "has missed no tombstone";
    case MIRROR_REPORT_LOST_TOMBSTONE:
    case MIRROR_REPORT_LOST_MARKER: break;
    default: return NULL;
    }
    log->is_recopying = true;
    log->recopy_offset = p->offset;
    if (p->end_offset > log->known_end) log->known_end = p->end_offset;
    if (p->report == MIRROR_REPORT_LOST_MARKER) return "has missed a marker, and rewinds";

    log->is_unproved = true;
    log->recopy_count++;
    return "has missed a tombstone or has an unreadable batch, and is copied again";
}

/* `logs` has one for each partition. */
static void write_reported(const struct meta_topic *topic, const struct meta_mirror_log *logs,
                           bool rewinds, struct decision *d)
{
    /* Either change resets the cuts of all partitions. */
    bool writes_all = rewinds || topic->mirror->cut_count < topic->partition_count;
    if (writes_all) {
        struct meta_record *r = decision_add(d, META_MIRROR_TOPIC);
        *r = meta_mirror_topic_record(topic);
        r->mirror_topic.cut_count = topic->partition_count;
        if (rewinds) r->mirror_topic.state = MIRROR_REWINDING;
        if (rewinds) r->mirror_topic.since_ms = d->wall_ms;
    }
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        bool is_changed = logs[i].version != meta_mirror_log_of(topic, (int32_t)i)->version;
        int64_t offset =
            is_changed && logs[i].is_recopying ? MIRROR_REWIND_UNKNOWN : MIRROR_REWIND_DONE;
        if (is_changed || writes_all) mirror_log_write(topic, i, offset, &logs[i], d);
        /* An upload in progress must not be committed after the leader has cut the bucket. */
        if (offset == MIRROR_REWIND_UNKNOWN) mirror_begin_epoch(topic, i, 0, d);
    }
}

struct refusal mirror_logs_report(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    if (topic->mirror->state != MIRROR_COPYING)
        return REFUSE(c->d, KAFKA_INVALID_REQUEST, "topic %s is not being copied", topic->name);
    struct meta_mirror_log *logs = decision_alloc(c->d, topic->partition_count, sizeof *logs);
    if (logs == NULL)
        return (struct refusal){KAFKA_THROTTLING_QUOTA_EXCEEDED,
                                slice_of_text("the request has too many topics")};

    for (uint32_t i = 0; i < topic->partition_count; i++)
        logs[i] = *meta_mirror_log_of(topic, (int32_t)i);
    const struct alter_mirror_partition *p = c->requested[index].partitions.items;
    bool is_changed = false, rewinds = false;
    for (int32_t i = 0; i < c->requested[index].partitions.count; i++, p++) {
        uint32_t number = (uint32_t)p->partition;
        /* A report that is late or repeated changes nothing. */
        if (number >= topic->partition_count || p->log_version != logs[number].version) continue;
        if (p->leader_epoch != topic->partitions[number].leader_epoch) continue;

        logs[number].is_recopying = false;
        const char *text = apply_report(c->image, &logs[number], p);
        if (text == NULL) return REFUSE(c->d, KAFKA_INVALID_REQUEST, "a report is invalid");
        logs[number].version++;
        if (!rewinds)
            decision_cause(c->d, "mirror %s: %s-%u %s", c->mirror->name, topic->name, number, text);
        rewinds |= logs[number].is_recopying;
        is_changed = true;
    }
    if (is_changed) write_reported(topic, logs, rewinds, c->d);
    return GRANTED;
}

void mirror_logs_accept_gaps(const struct mirror_change *c, uint32_t index)
{
    const struct meta_topic *topic = c->topics[index];
    for (uint32_t i = 0; i < topic->mirror->cut_count; i++) {
        struct meta_mirror_log log = topic->mirror->logs[i];
        if (log.gap_count == 0) continue;
        clear_gaps(&log);
        log.version++;
        mirror_log_write(topic, i, meta_mirror_rewind_offset(topic, (int32_t)i), &log, c->d);
        decision_cause(c->d, "mirror %s: the gaps of topic %s accepted", c->mirror->name,
                       topic->name);
    }
}

/* ---- Rewinds ---- */

/* Returns whether the log is in the rewind that has made it read-only, and no step has removed a
 * record. Each cut, the end of that rewind and any later rewind raise cut_epoch. */
static bool is_uncut_reversal(const struct meta_mirror_log *log)
{
    return log->began_epoch != 0 && log->cut_epoch <= log->began_epoch && !log->is_recopying;
}

/* Returns whether that also holds after `p`. */
static bool stays_uncut(const struct meta_topic *topic, const struct alter_mirror_partition *p)
{
    const struct meta_mirror_topic *m = topic->mirror;
    if (p->report != MIRROR_REPORT_UNCUT || !is_uncut_reversal(&m->logs[p->partition]))
        return false;

    bool has_offset = m->rewind_offsets[p->partition] >= 0;
    if (p->offset == MIRROR_REWIND_DONE) return has_offset;
    /* A leader cuts the bucket before it commits its offset, so an earlier one may have. */
    const struct meta_tier *t = topic->partitions[p->partition].tier;
    return !has_offset && (t == NULL || t->is_copy || m->must_not_cut);
}

void mirror_logs_on_rewind(const struct mirror_change *c, const struct meta_topic *topic,
                           int32_t epoch_min)
{
    bool is_new = topic->mirror == NULL || !uuid_equal(topic->mirror->mirror_id, c->mirror->id);
    bool stamps = is_new && mirror_has_links(c->image);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct meta_mirror_log log = *meta_mirror_log_of(topic, (int32_t)i);
        bool has_old_gaps = log.gap_count > 0 && is_new;
        bool has_old_end = log.own_end > 0 && !meta_topic_is_mirrored(topic);
        bool has_recopied = log.is_recopying || log.recopy_count > 0;
        bool is_second = !is_new && log.cut_epoch <= log.began_epoch && log.began_epoch != 0;
        if (!stamps && !has_old_gaps && !has_old_end && !has_recopied && !is_second) continue;

        int32_t epoch = mirror_next_epoch(&topic->partitions[i], epoch_min);
        if (stamps) log.began_epoch = epoch;
        if (is_second) log.cut_epoch = epoch;
        if (has_old_gaps) clear_gaps(&log);
        if (has_old_end) log.own_end = 0;
        log.is_recopying = false;
        log.recopy_count = 0;
        log.version++;
        *decision_add(c->d, META_MIRROR_REWIND) = (struct meta_record){
            META_MIRROR_REWIND,
            .mirror_rewind = {topic->id, (int32_t)i, MIRROR_REWIND_UNKNOWN, -1, 0, log}};
    }
}

static bool is_compacted(const struct meta_image *image, const struct meta_topic *topic)
{
    struct config_value policy;
    topic_config_value(image, topic->name, topic_config_find(slice_of_text("cleanup.policy")),
                       &policy);
    return strstr(policy.text, "compact") != NULL;
}

/* The election of a log that has missed the committed cut drops that fork from the histories. */
static bool has_lost_fork(const struct meta_topic *topic, int32_t number)
{
    if (meta_mirror_rewind_offset(topic, number) < 0) return false;

    const struct histories all = meta_histories(&topic->partitions[number]);
    for (const struct log_history *x = all.list; x < all.list + all.count; x++) {
        if (x->cause == HISTORY_REWIND && x->first_epoch >= topic->mirror->logs[number].cut_epoch)
            return false;
    }
    return true;
}

bool mirror_rewind_is_recopy(const struct meta_image *image, const struct meta_topic *topic,
                             const struct alter_mirror_partition *p)
{
    if (p->offset != MIRROR_REWIND_DONE) return false;
    if (has_lost_fork(topic, p->partition)) return true;
    if (stays_uncut(topic, p)) return false;

    /* The leader may have lowered its log start offset, which no fetch does for a follower. */
    return p->report == MIRROR_REPORT_EMPTIED || topic->mirror->logs[p->partition].is_recopying ||
           topic->partitions[p->partition].tier != NULL || is_compacted(image, topic);
}

/* A leader that has not asked the source names no history. The fork then lowers the old link. */
static void link_at_cut(struct meta_mirror_log *log, const struct meta_partition *state,
                        const struct alter_mirror_partition *p)
{
    if (p->history_id == 0 || p->history_id == MIRROR_HISTORY_UNASKED) return;

    /* The start of the objects cannot decrease, and the log has no record below it. */
    int64_t start = state->tier != NULL ? state->tier->start : 0;
    log->copied =
        (struct history_link){(uint64_t)p->history_id, start > p->offset ? start : p->offset};
}

static void keep_own_records(struct meta_mirror_log *log, const struct meta_mirror_topic *m,
                             const struct alter_mirror_partition *p)
{
    if (m->keeps_retention && !log->is_recopying && p->source_start > log->own_end)
        log->own_end = p->source_start;
    if (p->offset < log->own_end) log->own_end = p->offset;
}

/* A cut can remove the whole log. `end` is the leader's high watermark after it. An earlier release
 * sends known_end, and would never report that the log has its old offsets again. */
static void end_rewind(struct meta_mirror_log *log, int64_t cut, int64_t end)
{
    if (cut >= 0 && end >= 0 && end < log->known_end && (log->is_recopying || end < cut)) {
        log->recopy_offset = lower(cut, end);
        if (log->recopy_count == 0) log->recopy_count = 1;
    }
    log->is_recopying = false;
}

struct meta_mirror_log mirror_log_after_rewind(const struct meta_image *image,
                                               const struct meta_topic *topic,
                                               const struct alter_mirror_partition *p)
{
    CHECK((uint32_t)p->partition < topic->mirror->rewind_count);

    const struct meta_partition *state = &topic->partitions[p->partition];
    struct meta_mirror_log log = topic->mirror->logs[p->partition];
    log.version++;
    if (p->offset >= 0) keep_own_records(&log, topic->mirror, p);
    if (mirror_has_links(image)) {
        bool has_cut = p->offset >= 0 || topic->mirror->rewind_offsets[p->partition] >= 0;
        if (has_cut && !log.is_recopying) log.cut_epoch = mirror_next_epoch(state, 0);
        if (p->offset >= 0 && stays_uncut(topic, p)) log.cut_epoch = log.began_epoch;
        /* The leader has compared the log with the source's, so an earlier cut is settled. A link
         * to an earlier source would keep an election from recording a missed cut. */
        bool is_compared = p->offset >= 0 && !log.is_recopying &&
                           topic->mirror->rewind_offsets[p->partition] == MIRROR_REWIND_UNKNOWN;
        if (is_compared && (p->history_id == 0 || log.copied.id == HISTORY_UNNAMED))
            log.copied = (struct history_link){0};
        if (p->offset >= 0) link_at_cut(&log, state, p);
    }
    if (p->offset == MIRROR_REWIND_DONE) {
        end_rewind(&log, topic->mirror->rewind_offsets[p->partition], p->end_offset);
    } else if (log.is_recopying) {
        if (p->offset < log.recopy_offset) log.recopy_offset = p->offset;
    } else {
        log.known_end = p->end_offset > p->offset ? p->end_offset : p->offset;
        if (state->tier == NULL) return log;

        /* The start of the objects cannot decrease. A repeated rewind finds the same gap. */
        bool is_counted = log.gap_count > 0 && log.skipped_start <= p->offset &&
                          log.skipped_end == state->tier->start;
        if (is_counted && log.known_end < log.skipped_end) log.known_end = log.skipped_end;
        add_gap(&log, p->offset, state->tier->start);
    }
    return log;
}

/* ---- Elections ---- */

void mirror_log_on_election(const struct meta_image *image, const struct meta_topic *topic,
                            uint32_t number, const struct candidate_log *chosen, struct decision *d)
{
    if (!meta_topic_is_mirrored(topic) || number >= topic->mirror->cut_count) return;

    struct meta_mirror_log log = topic->mirror->logs[number];
    const struct histories all = meta_histories(&topic->partitions[number]);
    /* history.h, invariant 4. The topic's settings do not tell whether the source compacts. */
    bool lacks_proof =
        chosen->epoch >= 0 && history_compare(&all, &chosen->histories).comparable_end == 0;

    /* This side has no cut for a new copy. The leader makes a cut that is still committed. */
    const struct history_side side = meta_history_side(image, topic, (int32_t)number);
    int64_t missed = history_missed_cut(&side.list, &chosen->histories);
    int64_t cut = meta_mirror_rewind_offset(topic, (int32_t)number);
    int64_t end = cut >= 0 ? lower(cut, chosen->end) : chosen->end;
    /* The fork of the election lowers a link that exists. */
    bool needs_link = mirror_has_links(image) && missed < end && log.copied.id == 0;
    if (!lacks_proof && !needs_link) return;

    log.is_unproved |= lacks_proof;
    if (needs_link) log.copied = (struct history_link){HISTORY_UNNAMED, missed};
    log.version++;
    mirror_log_write(topic, number, cut, &log, d);
}

/* ---- Promotions ---- */

/* Returns whether the log may have lost records since a command read its end in that epoch. */
static bool is_cut_since(const struct meta_topic *topic, uint32_t number, int32_t leader_epoch)
{
    if (leader_epoch < 0) return false; /* An earlier release names none. */

    const struct meta_mirror_log *log = &topic->mirror->logs[number];
    const struct histories all = meta_histories(&topic->partitions[number]);
    return leader_epoch < log->cut_epoch || leader_epoch < log->outdated_epoch ||
           history_kept_end(&all, leader_epoch) < INT64_MAX;
}

/* Returns the end of a log that is shorter than it once was, or a lower offset. -1: it is not. */
static int64_t short_end(const struct meta_image *image, const struct meta_topic *topic,
                         uint32_t number, struct alter_mirror_partition_array ends)
{
    const struct meta_mirror_log *log = &topic->mirror->logs[number];
    const struct alter_mirror_partition *p = ends.items;
    bool is_given = number < (uint32_t)ends.count && p[number].partition == (int32_t)number;
    int64_t end = is_given ? p[number].offset : -1;
    bool is_cutting = log->is_recopying && meta_mirror_rewind_offset(topic, (int32_t)number) >= 0;
    bool is_known = end >= 0 && !is_cut_since(topic, number, p[number].leader_epoch);
    bool may_be_short = is_cutting || (!is_known && log->recopy_count > 0);
    /* The cut may remove the whole log. A leader makes it before it enters the current epoch. */
    bool is_current = end >= 0 && p[number].leader_epoch == topic->partitions[number].leader_epoch;
    bool may_be_empty = is_cutting && !is_current && is_compacted(image, topic);
    int64_t lowest = may_be_empty ? 0 : log->recopy_offset;
    if (may_be_short && (end < 0 || end > lowest)) end = lowest;
    return end >= 0 && end < log->known_end ? end : -1;
}

void mirror_logs_on_promotion(const struct meta_image *image, const struct meta_topic *topic,
                              struct alter_mirror_partition_array ends, struct decision *d)
{
    const struct meta_mirror_topic *m = topic->mirror;
    bool has_short = false;
    for (uint32_t i = 0; i < m->cut_count; i++) has_short |= short_end(image, topic, i, ends) >= 0;
    if (!has_short || CANARY(mirror_promotes_ahead)) return;

    /* The cuts of a topic share one time, and groups may have passed those of an ended rewind. */
    for (uint32_t i = 0; i < m->cut_count; i++) {
        int64_t cut = short_end(image, topic, i, ends), old = m->cut_offsets[i];
        if (m->state == MIRROR_REWINDING && old >= 0 && (cut < 0 || old < cut)) cut = old;
        if (cut < 0 && old < 0) continue;

        struct meta_mirror_log log = m->logs[i];
        if (mirror_has_links(image)) {
            log.cut_epoch = mirror_next_epoch(&topic->partitions[i], 0);
            log.version++;
        }
        *decision_add(d, META_MIRROR_REWIND) = (struct meta_record){
            META_MIRROR_REWIND,
            .mirror_rewind = {topic->id, (int32_t)i, meta_mirror_rewind_offset(topic, (int32_t)i),
                              cut, d->wall_ms, log}};
    }
}
