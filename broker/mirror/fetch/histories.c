#include "broker/mirror/fetch/histories.h"

#include "broker/partition/steps/recorder.h"
#include "broker/partition/steps/tier.h"
#include "common/base/check.h"
#include "proto/meta/meta_history.h"

bool histories_on_response(struct mirror_fetch *f,
                           const struct offset_for_leader_epoch_response_partition *a)
{
    struct partition *p = f->partition;
    struct history_side side = {.copied = {(uint64_t)a->copied_id, a->copied_end}};
    if (a->histories.size > 0 && history_parse(a->histories, &side.list) != 0) return false;
    if (side.copied.end < 0) return false;

    f->history = (struct fetch_history){true, f->sent.source_epoch, side};
    p->mirror.is_source_unproved = a->is_unproved;
    p->mirror.is_cycle = a->follows_cluster.size > 0 &&
                         slice_equal(a->follows_cluster, slice_of_text(p->host->image->cluster_id));
    return true;
}

uint64_t histories_source_id(const struct mirror_fetch *f)
{
    const struct meta_image *image = f->partition->host->image;
    if (meta_feature_level(image, META_FEATURE_METADATA) < META_LEVEL_HISTORY) return 0;

    return f->history.source_epoch == f->source_epoch ? history_last(&f->history.side.list)->id : 0;
}

bool histories_is_linked(const struct mirror_fetch *f)
{
    const struct history_link *link = &f->partition->mirror.copied;
    uint64_t id = histories_source_id(f);
    return link->id == id && (id == 0 || link->end == INT64_MAX);
}

int64_t histories_agreed_end(const struct mirror_fetch *f)
{
    const struct partition *p = f->partition;
    const struct meta_topic *topic = meta_topic_by_id(p->host->image, p->key.topic_id);
    /* Such a link proves nothing to a rewind. It only tells that the log has missed a cut. */
    if (p->mirror.copied.id == HISTORY_UNNAMED && !fetch_is_rewinding(f))
        return p->mirror.copied.end;
    if (histories_source_id(f) == 0 || topic == NULL) return -1;

    struct history_side own = meta_history_side(p->host->image, topic, p->key.partition);
    return history_agreed_end(&own, &f->history.side);
}

struct verdict histories_verdict(struct mirror_fetch *f, int64_t position, enum batch_match match,
                                 int64_t source_start)
{
    struct partition *p = f->partition;
    CHECK(p->state == PARTITION_READY);
    CHECK(position >= 0);

    struct log_facts facts = {
        .event = LOG_EVENT_SOURCE,
        .self = p->host->options->id,
        .log = {.start = journal_start(p->journal),
                .end = journal_assigned(p->journal),
                .log_start = partition_log_start(p),
                .high_watermark = p->replica.high_watermark,
                .last_epoch = partition_last_epoch(p),
                .is_mirror = true},
        .source = {.position = position,
                   .agreed_end = histories_agreed_end(f),
                   .log_start = source_start,
                   .last_batch = match,
                   .is_rewinding = fetch_is_rewinding(f),
                   .must_not_cut = p->mirror.must_not_cut},
    };
    struct verdict v = verdict_of(&facts);
    if (v.action != VERDICT_CONTINUE) recorder_on_verdict(p, &v, &facts);
    return v;
}
