#include "proto/meta/best_log.h"

#include "common/base/check.h"
#include "proto/meta/meta_mirror.h"
#include "proto/meta/meta_recovery.h"

/* A log agrees with all records that were committed until this point. */
struct rank {
    int32_t epoch;
    uint32_t step; /* Within the epoch. */
};

/* A log with a record of an epoch is a prefix of that leader's log. So it ranks above the replicas
 * that have left the ISR in that epoch, perhaps before they had truncated their logs. */
static struct rank rank_of(const struct meta_partition *p, const struct candidate_log *log)
{
    for (uint32_t i = 0; i < p->isr_exit_count && !CANARY(rank_by_last_epoch); i++) {
        const struct isr_exit *x = &p->isr_exits[i];
        if (x->id == log->broker && x->leader_epoch > log->epoch)
            return (struct rank){x->leader_epoch, i};
    }
    return (struct rank){log->epoch, UINT32_MAX};
}

static bool ranks_above(struct rank a, struct rank b)
{
    return a.epoch != b.epoch ? a.epoch > b.epoch : a.step > b.step;
}

static bool ends_later(const struct candidate_log *a, const struct candidate_log *b)
{
    return a->epoch != b->epoch ? a->epoch > b->epoch : a->end > b->end;
}

/* An earlier release reports only its last epoch, without the start offset. */
static struct candidate_log with_epochs(const struct candidate_log *log)
{
    struct candidate_log known = *log;
    if (known.epoch_count == 0)
        known.epochs[known.epoch_count++] = (struct log_epoch){log->epoch, log->end};
    return known;
}

static int64_t end_of_epoch(const struct candidate_log *log, uint32_t i)
{
    bool is_last = i + 1 == log->epoch_count || log->epochs[i + 1].start_offset > log->end;
    return is_last ? log->end : log->epochs[i + 1].start_offset;
}

/* Returns the offset up to which two logs are equal (KIP-279), or -1 if they list no common
 * epoch. */
static int64_t common_end(const struct candidate_log *a, const struct candidate_log *b)
{
    for (uint32_t i = a->epoch_count; i-- > 0;) {
        for (uint32_t j = 0; j < b->epoch_count; j++) {
            if (a->epochs[i].epoch != b->epochs[j].epoch) continue;
            int64_t end_a = end_of_epoch(a, i), end_b = end_of_epoch(b, j);
            return end_a < end_b ? end_a : end_b;
        }
    }
    return -1;
}

/* `chosen` does not rank below `other`. */
static bool replaces(const struct meta_partition *p, const struct candidate_log *other,
                     const struct candidate_log *chosen)
{
    /* Its high watermark is no proof: a mirror's rewind replaces committed records. */
    if (!ends_later(other, chosen)) return false;
    if (other->epoch == chosen->epoch || CANARY(rank_by_last_epoch)) return true;
    /* An empty log may have deleted its records, and a stale tail may begin among those. */
    if (chosen->epoch < 0) return other->end > chosen->end && other->high_watermark >= chosen->end;

    const struct candidate_log a = with_epochs(other), b = with_epochs(chosen);
    int64_t equal_until = common_end(&a, &b);
    if (equal_until >= chosen->end) return true;

    /* An unclean election has given up what the logs before it had committed. */
    if (rank_of(p, other).epoch < p->unclean_epoch) return false;
    if (equal_until < 0) {
        int64_t start_a = a.epochs[0].start_offset, start_b = b.epochs[0].start_offset;
        equal_until = start_a > start_b ? start_a : start_b; /* They differ there at the latest. */
    }
    return other->high_watermark > equal_until || other->high_watermark >= chosen->end;
}

const struct candidate_log *best_log(const struct meta_partition *p,
                                     const struct candidate_log *logs, uint32_t count)
{
    CHECK(count <= META_REPLICAS_MAX);
    if (count == 0) return NULL;

    const struct candidate_log *ranked[META_REPLICAS_MAX];
    for (uint32_t i = 0; i < count; i++) {
        CHECK(logs[i].epoch_count <= LOG_EPOCHS_MAX);
        struct rank rank = rank_of(p, &logs[i]);
        uint32_t at = i;
        for (; at > 0 && ranks_above(rank, rank_of(p, ranked[at - 1])); at--)
            ranked[at] = ranked[at - 1];
        ranked[at] = &logs[i];
    }
    const struct candidate_log *chosen = ranked[0];
    for (uint32_t i = 1; i < count; i++) {
        if (CANARY(shortest) ? ends_later(chosen, ranked[i]) : replaces(p, ranked[i], chosen))
            chosen = ranked[i];
    }
    while (logs->epoch != chosen->epoch || logs->end != chosen->end) logs++;
    return logs;
}

/* ---- Where the loss of an election begins. ---- */

static int64_t lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int32_t matched_epoch_of(const struct candidate_log *log)
{
    return log->matched_epoch > log->epoch ? log->matched_epoch : log->epoch;
}

/* A log from before a recovery of the quorum may be of another history than the metadata. Its
 * epochs then say nothing about their unclean elections, or about other logs. */
static bool is_before_recovery(const struct meta_image *image, const struct meta_partition *p,
                               const struct candidate_log *log)
{
    return p->unclean_epoch > p->first_epoch && meta_last_recovery(image) != NULL &&
           matched_epoch_of(log) < p->leader_epoch - RECOVERY_LEADER_EPOCH_GAP / 2;
}

/* Returns the lowest loss_offset of the unclean elections that the log has missed, or INT64_MAX. */
static int64_t missed_election(const struct meta_partition *p, const struct candidate_log *log)
{
    int32_t epoch = matched_epoch_of(log);
    if (epoch >= p->unclean_epoch || p->unclean_epoch <= p->first_epoch) return INT64_MAX;

    int64_t offset = p->loss_offset;
    for (uint32_t i = 0; i < p->earlier_loss_count; i++) {
        if (epoch < p->earlier_losses[i].epoch) offset = lower(offset, p->earlier_losses[i].offset);
    }
    return offset;
}

/* Returns the offset of a mirror's last rewind if the log may be from before it, or INT64_MAX.
 * Records that were written after a later promotion have an epoch close to the partition's. */
static int64_t missed_rewind(const struct meta_topic *topic, int32_t number,
                             const struct candidate_log *log)
{
    const struct meta_mirror_topic *mirror = topic->mirror;
    if (mirror == NULL || (uint32_t)number >= mirror->cut_count) return INT64_MAX;

    bool is_later = log->epoch > topic->partitions[number].leader_epoch - MIRROR_EPOCH_GAP / 2;
    if (is_later && !meta_topic_is_mirrored(topic)) return INT64_MAX;
    return mirror->cut_offsets[number] >= 0 ? mirror->cut_offsets[number] : INT64_MAX;
}

/* The last member of the ISR had all committed records, so its tail differs from none of them. */
static bool was_last_in_sync(const struct meta_partition *p, const struct candidate_log *log)
{
    if (p->isr_exit_count == 0 || p->copy_end > 0) return false; /* A copy may replace its log. */
    const struct isr_exit *last = &p->isr_exits[p->isr_exit_count - 1];
    return last->id == log->broker && last->leader_epoch > 0 &&
           last->leader_epoch >= p->leader_epoch - 1;
}

/* Returns the offset below which this log alone proves that it has the committed records. */
static int64_t proven_end(const struct meta_image *image, const struct meta_topic *topic,
                          int32_t number, const struct candidate_log *log)
{
    const struct meta_partition *p = &topic->partitions[number];
    int64_t offset = was_last_in_sync(p, log) ? log->end : log->high_watermark;
    offset = lower(offset, missed_election(p, log));
    if (is_before_recovery(image, p, log)) offset = 0;
    if (log->epoch >= 0 && log->epoch == p->leader_epoch - 1) offset = log->end;
    return lower(offset, missed_rewind(topic, number, log));
}

int64_t best_log_loss_offset(const struct meta_image *image, const struct meta_topic *topic,
                             int32_t number, const struct candidate_log *chosen,
                             const struct candidate_log *logs, uint32_t count)
{
    const struct meta_partition *p = &topic->partitions[number];
    CHECK(p->leader == META_NOBODY);
    CHECK(count <= META_REPLICAS_MAX);

    int64_t offset = proven_end(image, topic, number, chosen);
    const struct candidate_log own = with_epochs(chosen);
    for (uint32_t i = 0; i < count && !is_before_recovery(image, p, chosen); i++) {
        const struct candidate_log other = with_epochs(&logs[i]);
        int64_t equal_until = lower(common_end(&own, &other), missed_rewind(topic, number, chosen));
        int64_t proven = lower(equal_until, proven_end(image, topic, number, &other));
        if (proven > offset) offset = proven;
    }
    if (p->tier != NULL && !p->tier->is_copy && p->tier->end > offset) offset = p->tier->end;
    return offset > 0 ? offset : 0;
}
