#include "cli/records/consume_fetch.h"

#include <signal.h>
#include <unistd.h>

/* No fetch begins while the queue has this much. The size also limits a fetch response, so the
 * queue holds at most one more response of each broker, however many partitions there are. */
#define QUEUE_COUNT 1000
#define QUEUE_KIB 1024
#define TEXT_OF(number) #number
#define TEXT(number) TEXT_OF(number)
#define SECRET_SIZE_MAX 4096
#define REFRESH_TIMEOUT_MS 2000
#define ABORT_DELAY_S 30 /* Two searches of a busy consumer for unreadable batches. */
#define INTERCEPTOR "delay-abort"

/* librdkafka fails an assertion at a compressed stream without content. The process ends only after
 * the main thread has had time to name that batch. */
static void on_abort(int signal_number)
{
    (void)signal_number;
    if (gettid() != getpid()) (void)sleep(ABORT_DELAY_S);
}

/* librdkafka's threads block all signals. From glibc 2.41, abort() then skips the handler. */
static rd_kafka_resp_err_t on_thread_start(rd_kafka_t *rk, rd_kafka_thread_type_t type,
                                           const char *name, void *context)
{
    (void)rk, (void)type, (void)name, (void)context;
    sigset_t signals;
    (void)sigemptyset(&signals);
    (void)sigaddset(&signals, SIGABRT);
    (void)pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t on_new(rd_kafka_t *rk, const rd_kafka_conf_t *conf, void *context,
                                  char *error, size_t error_size)
{
    (void)conf, (void)context, (void)error, (void)error_size;
    (void)sigaction(SIGABRT, &(struct sigaction){.sa_handler = on_abort}, NULL);
    return rd_kafka_interceptor_add_on_thread_start(rk, INTERCEPTOR, on_thread_start, NULL);
}

/* From version 2.2, a setting says how soon librdkafka fetches again after its queue was full. */
static bool has_queue_backoff(void)
{
    return rd_kafka_version() >= 0x020200ff;
}

/* Earlier versions sleep for up to a second. Setting the credentials is the only call that wakes
 * the threads of all brokers, so they are set to what they are. */
static void wake(struct fetcher *f)
{
    static const char *const keys[] = {"sasl.username", "sasl.password"};
    char values[2][SECRET_SIZE_MAX];
    f->taken_count = f->taken_bytes = 0;
    if (has_queue_backoff()) return;

    for (size_t i = 0; i < 2; i++) {
        size_t size = SECRET_SIZE_MAX;
        values[i][0] = '\0';
        (void)rd_kafka_conf_get(rd_kafka_conf(f->rk), keys[i], values[i], &size);
        if (size > SECRET_SIZE_MAX) return;
    }
    rd_kafka_error_destroy(rd_kafka_sasl_set_credentials(f->rk, values[0], values[1]));
}

bool fetcher_open(struct fetcher *f, const struct consume_options *o, const char *bootstrap,
                  void (*on_rebalance)(rd_kafka_t *, rd_kafka_resp_err_t,
                                       rd_kafka_topic_partition_list_t *, void *context),
                  void *context)
{
    /* clang-format off */
    const char *settings[] = {
        "fetch.queue.backoff.ms", "5",
        "enable.auto.commit", "false",
        "enable.auto.offset.store", "false",
        "enable.partition.eof", "true",
        "auto.offset.reset", "error",
        "fetch.wait.max.ms", "100",
        "queued.min.messages", TEXT(QUEUE_COUNT),
        "queued.max.messages.kbytes", TEXT(QUEUE_KIB),
        "allow.auto.create.topics", "false",
        "check.crcs", "true",
        "isolation.level", o->committed ? "read_committed" : "read_uncommitted",
        o->group != NULL ? "group.id" : NULL, o->group,
        "session.timeout.ms", "10000",
        "heartbeat.interval.ms", "500",
        "topic.metadata.refresh.interval.ms", "10000",
        NULL,
    };
    /* clang-format on */
    rd_kafka_conf_t *conf =
        client_conf(bootstrap, has_queue_backoff() ? settings : settings + 2, &o->extra);
    if (conf == NULL) return false;

    rd_kafka_conf_set_opaque(conf, context);
    (void)rd_kafka_conf_interceptor_add_on_new(conf, INTERCEPTOR, on_new, NULL);
    if (o->group != NULL) rd_kafka_conf_set_rebalance_cb(conf, on_rebalance);
    rd_kafka_t *rk = client_new(RD_KAFKA_CONSUMER, conf);
    if (rk == NULL) return false;

    if (o->group != NULL) (void)rd_kafka_poll_set_consumer(rk);
    if (f->queue != NULL) rd_kafka_queue_destroy(f->queue);
    f->rk = rk;
    f->queue = o->group != NULL ? rd_kafka_queue_get_consumer(rk) : rd_kafka_queue_get_main(rk);
    return true;
}

rd_kafka_message_t *fetcher_next(struct fetcher *f, int wait_ms)
{
    bool is_due = f->taken_count >= QUEUE_COUNT / 2 || f->taken_bytes >= QUEUE_KIB * 1024 / 2;
    if (is_due && rd_kafka_queue_length(f->queue) < QUEUE_COUNT) wake(f);

    rd_kafka_message_t *m = rd_kafka_consume_queue(f->queue, wait_ms);
    /* Transaction markers and dropped records fill the queue, too, but are not returned. */
    if (m == NULL && wait_ms > 0) wake(f);
    if (m == NULL) return NULL;
    f->taken_count++;
    f->taken_bytes += m->len;
    return m;
}

/* librdkafka compares its subscription only with a list of all topics. */
void fetcher_refresh(struct fetcher *f)
{
    const struct rd_kafka_metadata *md = NULL;
    if (rd_kafka_metadata(f->rk, true, NULL, &md, REFRESH_TIMEOUT_MS) == 0)
        rd_kafka_metadata_destroy(md);
}

void fetcher_pause(struct fetcher *f, rd_kafka_topic_partition_list_t *list)
{
    (void)rd_kafka_pause_partitions(f->rk, list);
    f->taken_count = QUEUE_COUNT;
}
