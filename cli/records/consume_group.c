#include "cli/records/consume_group.h"

#include "cli/base/clock.h"
#include "cli/base/wait_notice.h"
#include "cli/records/consume_output.h"

#define TIMEOUT_MS 30000
#define STOP_TIMEOUT_MS 5000 /* What remains of it after a signal. */
#define LEAVE_TIMEOUT_MS 3000
#define POLL_MS 100

/* The coordinator moves or loads, or the group rebalances. */
static bool is_temporary(rd_kafka_resp_err_t err)
{
    static const rd_kafka_resp_err_t errors[] = {
        RD_KAFKA_RESP_ERR_NOT_COORDINATOR,
        RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE,
        RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS,
        RD_KAFKA_RESP_ERR_REBALANCE_IN_PROGRESS,
        RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT,
        RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT,
        RD_KAFKA_RESP_ERR__WAIT_COORD,
        RD_KAFKA_RESP_ERR__TRANSPORT,
        RD_KAFKA_RESP_ERR__TIMED_OUT,
        RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE,
    };
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        if (err == errors[i]) return true;
    }
    return false;
}

static bool has_time(uint64_t *until_ms)
{
    uint64_t now_ms = clock_ms();
    if (consume_is_interrupted() && *until_ms > now_ms + STOP_TIMEOUT_MS)
        *until_ms = now_ms + STOP_TIMEOUT_MS;
    return now_ms < *until_ms;
}

static bool may_retry(rd_kafka_resp_err_t err, uint64_t *until_ms)
{
    if (!is_temporary(err) || !has_time(until_ms)) return false;
    pause_us(POLL_MS * 1000);
    return true;
}

static rd_kafka_resp_err_t first_error(rd_kafka_resp_err_t err,
                                       const rd_kafka_topic_partition_list_t *list)
{
    for (int i = 0; list != NULL && i < list->cnt && err == RD_KAFKA_RESP_ERR_NO_ERROR; i++)
        err = list->elems[i].err;
    return err;
}

/* rd_kafka_commit() has no time limit. */
static rd_kafka_resp_err_t commit_once(rd_kafka_t *rk, struct read_partitions *all,
                                       const rd_kafka_topic_partition_list_t *list,
                                       uint64_t *until_ms)
{
    rd_kafka_queue_t *queue = rd_kafka_queue_new(rk);
    rd_kafka_event_t *event = NULL;
    rd_kafka_resp_err_t err = rd_kafka_commit_queue(rk, list, queue, NULL, NULL);
    while (err == RD_KAFKA_RESP_ERR_NO_ERROR && event == NULL) {
        event = rd_kafka_queue_poll(queue, POLL_MS);
        if (event == NULL && !has_time(until_ms)) err = RD_KAFKA_RESP_ERR__TIMED_OUT;
    }
    if (event != NULL) {
        err = first_error(rd_kafka_event_error(event), rd_kafka_event_topic_partition_list(event));
        rd_kafka_event_destroy(event);
    }
    rd_kafka_queue_destroy(queue);
    for (int i = 0; i < list->cnt && err == RD_KAFKA_RESP_ERR_NO_ERROR; i++) {
        const rd_kafka_topic_partition_t *p = &list->elems[i];
        read_partitions_find(all, p->topic, p->partition)->committed = p->offset;
    }
    return err;
}

int consume_group_commit(rd_kafka_t *rk, struct read_partitions *all)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);
    rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR_NO_ERROR;
    uint64_t until_ms = clock_ms() + TIMEOUT_MS;
    EACH_PARTITION (p, all) {
        if (p->printed != p->committed)
            rd_kafka_topic_partition_list_add(list, p->topic, p->index)->offset = p->printed;
    }
    wait_notice_begin(clock_ms(), "the coordinator of group %s to commit offsets", all->o->group);
    for (bool again = list->cnt > 0; again; again = may_retry(err, &until_ms))
        err = commit_once(rk, all, list, &until_ms);
    wait_notice_end(false);
    rd_kafka_topic_partition_list_destroy(list);
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) return EXIT_OK;

    /* The failure is final, and is reported once. */
    EACH_PARTITION (p, all) p->printed = p->committed = -1;
    bool is_removed =
        err == RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID || err == RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION;
    return fail("group %s: cannot commit offsets: %s%s; the group may read the last printed "
                "records again",
                all->o->group, rd_kafka_err2str(err),
                is_removed ? " (the group has removed this member)" : "");
}

int consume_group_subscribe(rd_kafka_t *rk, const struct read_partitions *all)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(0);
    for (size_t i = 0; i < all->topics.count; i++)
        rd_kafka_topic_partition_list_add(list, all->topics.items[i], RD_KAFKA_PARTITION_UA);
    rd_kafka_resp_err_t err = rd_kafka_subscribe(rk, list);
    rd_kafka_topic_partition_list_destroy(list);
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) return EXIT_OK;
    return fail("group %s: cannot subscribe: %s", all->o->group, rd_kafka_err2str(err));
}

int consume_group_committed(rd_kafka_t *rk, const char *group,
                            rd_kafka_topic_partition_list_t *list)
{
    rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR_NO_ERROR;
    uint64_t until_ms = clock_ms() + TIMEOUT_MS;
    wait_notice_begin(clock_ms(), "the coordinator of group %s to return its offsets", group);
    for (bool again = list->cnt > 0; again; again = may_retry(err, &until_ms))
        err = first_error(rd_kafka_committed(rk, list, STOP_TIMEOUT_MS), list);
    wait_notice_end(false);
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) return EXIT_OK;
    return fail("group %s: cannot fetch the committed offsets: %s", group, rd_kafka_err2str(err));
}

int consume_group_preview(const struct read_partitions *all, rd_kafka_topic_partition_list_t *list)
{
    const char *group = all->o->previewed_group;
    const char *settings[] = {"group.id", group, "enable.auto.commit", "false", NULL};
    rd_kafka_conf_t *conf = client_conf(all->bootstrap, settings, &all->o->extra);
    rd_kafka_t *rk = conf != NULL ? client_new(RD_KAFKA_CONSUMER, conf) : NULL;
    if (rk == NULL) return EXIT_FAILED;

    int status = consume_group_committed(rk, group, list);
    rd_kafka_destroy_flags(rk, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
    return status;
}

int consume_group_assign(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *list)
{
    rd_kafka_resp_err_t err = rd_kafka_assign(rk, list);
    if (err == RD_KAFKA_RESP_ERR_NO_ERROR) return EXIT_OK;
    return fail("cannot change the assigned partitions: %s", rd_kafka_err2str(err));
}

/* If it fails, the member's session expires. */
void consume_group_leave(rd_kafka_t *rk)
{
    uint64_t began_ms = clock_ms(), until_ms = began_ms + LEAVE_TIMEOUT_MS;
    rd_kafka_queue_t *events = rd_kafka_queue_new(rk);
    rd_kafka_error_t *error = rd_kafka_consumer_close_queue(rk, events);
    while (error == NULL && !rd_kafka_consumer_closed(rk) && clock_ms() < until_ms) {
        rd_kafka_message_t *m = rd_kafka_consume_queue(events, 10);
        if (m != NULL) rd_kafka_message_destroy(m);
        wait_notice(began_ms, "the coordinator to let this member leave its group");
    }
    rd_kafka_error_destroy(error);
}
