#include "broker/registry/changes.h"

#include <stdio.h>
#include <stdlib.h>

#include "broker/partition/write/produce.h"
#include "broker/registry/log.h"
#include "broker/registry/others.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"

#define STATUS_REFUSED 422
#define CODE_REFUSED 42205 /* As in the mode READONLY. */
#define STATUS_STORE 500
#define CODE_STORE 50001

#define ACCEPTING_TARGET "/mode?force=true"
#define REMEDY_FOR_LOSS                                                                            \
    "Accept the loss with `jackdaw schemas mode --set READWRITE --ids-above N`, where N is above " \
    "all IDs that were ever given. Or send PUT " ACCEPTING_TARGET " with the mode IMPORT, import " \
    "the missing schemas, and set the mode READWRITE."

bool registry_accepts_loss(const struct registry_call *call)
{
    return slice_equal(call->request.method, slice_of_text("PUT")) &&
           slice_equal(call->request.target, slice_of_text(ACCEPTING_TARGET));
}

void registry_refuse_for_damage(struct registry_call *call, int64_t offset)
{
    registry_refuse(&call->decision, STATUS_STORE, CODE_STORE,
                    "The batch at offset %lld of the topic " SCHEMAS_TOPIC " cannot be read, so "
                    "schemas may be missing. A healthy replica takes over if there is one; see "
                    "`jackdaw doctor`. " REMEDY_FOR_LOSS,
                    (long long)offset);
}

/* Returns whether it has replaced the response. */
static bool refuse_for_topic(const struct registry_log *log, struct registry_call *call)
{
    struct registry_decision *d = &call->decision;
    if (partition_is_mirrored(log->partition)) {
        registry_refuse(d, STATUS_REFUSED, CODE_REFUSED,
                        "The registry is read-only, because a mirror copies its topic %s. Make the "
                        "change at the source, or promote the topic with `jackdaw mirror promote`.",
                        SCHEMAS_TOPIC);
    } else if (log->partition->config.has_retention) {
        registry_refuse(d, STATUS_REFUSED, CODE_REFUSED,
                        "The registry is read-only, because retention would delete schemas: the "
                        "cleanup.policy of the topic %s includes delete. Set it to compact.",
                        SCHEMAS_TOPIC);
    } else if (log->start > log->findings.accepted_end && !registry_accepts_loss(call)) {
        registry_refuse(d, STATUS_REFUSED, CODE_REFUSED,
                        "The registry is read-only, because it might give an ID twice: the records "
                        "of the topic %s below offset %lld were deleted. " REMEDY_FOR_LOSS,
                        SCHEMAS_TOPIC, (long long)log->start);
    } else if (registry_log_loss_ms(log) > log->findings.accepted_ms &&
               !registry_accepts_loss(call)) {
        registry_refuse(d, STATUS_REFUSED, CODE_REFUSED,
                        "The registry is read-only, because it might give an ID twice: the topic "
                        "%s may have lost records in an election, a repair, a restore or the "
                        "failover of a mirror. " REMEDY_FOR_LOSS,
                        SCHEMAS_TOPIC);
    }
    return d->record_count == 0;
}

const char *registry_change_obstacle(const struct registry_service *rs)
{
    const struct partition *p = rs->log.partition;
    if (!produce_may_append(p)) return "the partition of " SCHEMAS_TOPIC " is being moved";
    if (rs->search.is_running)
        return "the groups cannot be listed, so it is not known whether another registry writes "
               "to " SCHEMAS_TOPIC "; see `jackdaw doctor`";
    if (CANARY(schema_any_offset)) return rs->write.call != NULL ? "a change is pending" : NULL;
    if (rs->write.call == NULL && rs->log.applied == journal_assigned(p->journal)) return NULL;

    return "earlier records of " SCHEMAS_TOPIC " are not committed: too few replicas are in sync, "
           "or a transaction is open; see `jackdaw doctor`";
}

static struct buf *build_batch(struct registry_service *rs, const struct registry_decision *d,
                               int64_t accepted_end, int64_t accepted_ms)
{
    char end[24], time[24];
    (void)snprintf(end, sizeof end, "%lld", (long long)accepted_end);
    (void)snprintf(time, sizeof time, "%lld", (long long)accepted_ms);
    struct record_header headers[] = {{slice_of_text(REGISTRY_HEADER), slice_of_text(end)},
                                      {slice_of_text(REGISTRY_LOSS_HEADER), slice_of_text(time)}};
    struct record_spec *specs = zeroed(d->record_count * sizeof *specs);
    int64_t wall_ms = env_wall_ms(rs->host->env);
    for (uint32_t i = 0; i < d->record_count; i++)
        specs[i] = (struct record_spec){d->records[i].key, d->records[i].value, wall_ms, headers,
                                        accepted_ms > 0 ? 2 : 1};
    struct batch_spec spec = batch_spec_of(specs, (int32_t)d->record_count);
    struct writer out = writer_with(rs->log.partition->config.max_message_bytes);
    kafka_batch_build(&spec, &out);
    struct buf *batch = writer_ok(&out) ? buf_of(writer_slice(&out)) : NULL;
    writer_close(&out);
    free(specs);
    return batch;
}

static enum change_result fail(struct registry_call *call, const char *why)
{
    call->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    call->error_message = why;
    return CHANGE_FAILED;
}

static enum change_result append(struct registry_service *rs, struct registry_call *call)
{
    const struct registry_log *log = &rs->log;
    int64_t lost_end =
        log->findings.damaged_end > log->start ? log->findings.damaged_end : log->start;
    bool accepts_loss = lost_end > log->findings.accepted_end;
    int64_t loss_ms = registry_log_loss_ms(log);
    bool accepts_time = loss_ms > log->findings.accepted_ms;
    CHECK(IMPLIES(accepts_loss || accepts_time, registry_accepts_loss(call)));
    struct buf *batch =
        build_batch(rs, &call->decision, accepts_loss ? lost_end : log->findings.accepted_end,
                    accepts_time ? loss_ms : log->findings.accepted_ms);
    if (batch == NULL) {
        registry_refuse(&call->decision, STATUS_REFUSED, CODE_REFUSED,
                        "The change is larger than max.message.bytes of the topic %s. Raise that "
                        "setting.",
                        SCHEMAS_TOPIC);
        return CHANGE_REFUSED;
    }
    int64_t end = -1;
    struct record_batch_header header;
    int16_t error = partition_append_internal(log->partition, batch, &end);
    CHECK(kafka_batch_peek(buf_slice(batch), &header) == BATCH_OK);
    buf_unref(batch);
    CHECK(error == KAFKA_NONE || error == KAFKA_NOT_ENOUGH_REPLICAS);
    if (error != KAFKA_NONE)
        return fail(call, "fewer than min.insync.replicas replicas of " SCHEMAS_TOPIC
                          " are in sync; see `jackdaw doctor`");

    if (accepts_loss || accepts_time)
        log_warn(rs->host->env, "%s-0: the loss of records below offset %lld is accepted",
                 SCHEMAS_TOPIC, (long long)(accepts_time ? log->applied : lost_end));
    call->is_appended = true;
    rs->write = (struct registry_write){
        .call = call, .end = end, .crc = header.crc, .appended_ms = env_now_ms(rs->host->env)};
    return CHANGE_APPENDED;
}

enum change_result registry_change_append(struct registry_service *rs, struct registry_call *call)
{
    CHECK(call->decision.record_count > 0);
    CHECK(!call->is_appended);

    if (refuse_for_topic(&rs->log, call)) return CHANGE_REFUSED;
    if (registry_change_obstacle(rs) != NULL) return CHANGE_DEFERRED;

    enum registry_others others = registry_others_find(rs);
    if (others == OTHERS_UNKNOWN) return CHANGE_DEFERRED;
    if (others == OTHERS_ACTIVE) {
        registry_refuse(&call->decision, STATUS_REFUSED, CODE_REFUSED,
                        "The registry is read-only, because another registry uses the topic %s: "
                        "its group %s has members. Make the change there, or stop that registry.",
                        SCHEMAS_TOPIC, rs->search.group);
        return CHANGE_REFUSED;
    }
    if (rs->host->dirs[rs->log.partition->dir].is_full)
        return fail(call, "the disk of " SCHEMAS_TOPIC " is full; see `jackdaw doctor`");
    return append(rs, call);
}
