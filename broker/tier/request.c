#include "broker/tier/request.h"

#include <stdio.h>

#include "common/base/check.h"
#include "common/store/store_status.h"

#define ATTEMPTS_MAX 8
#define DOWN_AFTER_FAILURES 3 /* Of one request. Single failures are normal. */
#define LOG_INTERVAL_MS 60000

static void run_job(struct fs *fs, struct job *job)
{
    struct tier_request *r = (struct tier_request *)(void *)job;
    r->call.fs = fs;
    r->call.cause[0] = '\0';
    job->rc = count_get(&r->cancel) != 0 ? -ERR_AGAIN : r->run(r);
}

void tier_request_start(struct partition_host *host, struct tier_request *r, void *owner,
                        int (*run)(struct tier_request *r),
                        void (*done)(struct tier_request *r, int rc))
{
    CHECK(!r->is_active);
    CHECK(host->tier.uploads != NULL);

    r->job = (struct job){
        .link.kind = TIER_REQUEST_JOB_KIND, .run = run_job, .lane = ENV_LANE_STORE_WRITES};
    r->call = (struct store_call){.store = host->options->tier.store, .cancel = &r->cancel};
    r->owner = owner;
    r->run = run;
    r->done = done;
    r->is_active = true;
    r->failure_count = 0;
    count_set(&r->cancel, host->is_stopping);
    LIST_INSERT_HEAD(&host->tier.uploads->requests.active, r, link);
    env_submit(host->env, &r->job);
}

void tier_request_cancel(struct partition_host *host, struct tier_request *r)
{
    if (!r->is_active) return;

    count_set(&r->cancel, 1);
    if (r->retry.index != 0) timers_set(&host->tier.uploads->requests.retries, &r->retry, 0);
}

static void finish(struct tier_request *r)
{
    CHECK(r->is_active);
    r->is_active = false;
    LIST_REMOVE(r, link);
    r->done(r, r->job.rc);
}

static void note_down(struct partition_host *host, const char *cause)
{
    struct tier_requests *requests = &host->tier.uploads->requests;
    uint64_t now_ms = env_now_ms(host->env);
    if (!requests->is_down) requests->down_ms = now_ms;
    requests->is_down = host->tier.is_store_down = true;
    (void)snprintf(requests->cause, sizeof requests->cause, "%s", cause);
    if (requests->is_logged || now_ms < requests->log_due_ms) return;

    requests->is_logged = true;
    requests->log_due_ms = now_ms + LOG_INTERVAL_MS;
    log_warn(host->env,
             "requests to the object store %s fail: %s. Records stay on the local disks until "
             "they can be uploaded",
             store_url(host->options->tier.store), cause);
}

static void note_up(struct partition_host *host)
{
    struct tier_requests *requests = &host->tier.uploads->requests;
    if (requests->is_logged)
        log_info(host->env, "the object store %s works again after %llu s",
                 store_url(host->options->tier.store),
                 (unsigned long long)(env_now_ms(host->env) - requests->down_ms) / 1000);
    requests->is_down = requests->is_logged = host->tier.is_store_down = false;
    requests->is_write_failing = false;
    requests->cause[0] = '\0';
}

void tier_requests_on_job(struct partition_host *host, struct job *job)
{
    struct tier_uploads *uploads = host->tier.uploads;
    struct tier_requests *requests = &uploads->requests;
    struct tier_request *r = (struct tier_request *)(void *)job;
    char warning[STORE_CAUSE_SIZE];
    while (store_take_warning(r->call.store, warning))
        log_warn(host->env, "%s: %s", store_url(r->call.store), warning);

    /* A store may allow reads and refuse writes. */
    bool is_proof = r->kind == TIER_WRITE || (r->kind == TIER_READ && !requests->is_write_failing);
    bool is_answered = !tier_request_is_temporary(job->rc);
    if (is_answered && is_proof) note_up(host);
    if (is_answered || count_get(&r->cancel) != 0) {
        finish(r);
        return;
    }
    if (++r->failure_count >= DOWN_AFTER_FAILURES) {
        requests->is_write_failing |= r->kind == TIER_WRITE;
        note_down(host, r->call.cause);
    }
    if (r->failure_count == ATTEMPTS_MAX) {
        finish(r);
        return;
    }
    timers_set(&requests->retries, &r->retry,
               env_now_ms(host->env) + tier_backoff_ms(uploads, r->failure_count));
}

void tier_requests_turn(struct partition_host *host)
{
    struct tier_requests *requests = &host->tier.uploads->requests;
    struct tier_request *r;
    if (host->is_stopping) {
        LIST_FOREACH(r, &requests->active, link) tier_request_cancel(host, r);
    }
    struct timer *timer;
    while ((timer = timers_due(&requests->retries, env_now_ms(host->env))) != NULL) {
        timers_cancel(&requests->retries, timer);
        r = TIMER_OWNER(timer, struct tier_request, retry);
        if (count_get(&r->cancel) != 0) {
            finish(r);
        } else {
            env_submit(host->env, &r->job);
        }
    }
}
