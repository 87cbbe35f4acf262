/* The failures and retries of admin.h. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/base/clock.h"
#include "cli/base/wait_notice.h"
#include "cli/client/admin.h"
#include "common/base/backoff.h"
#include "common/base/check.h"

#define PAUSE_FIRST_MS 20
#define PAUSE_MAX_MS 100
#define OBJECT_SIZE 512

bool admin_fail(struct admin *a, int16_t error, const char *format, ...)
{
    CHECK(error != KAFKA_NONE);
    if (a->quiet_count > 0) return false;

    bool is_final = !kafka_error_is_retriable(error) && error != KAFKA_BROKER_NOT_AVAILABLE;
    a->failure_count++;
    if (a->attempt_count > 0 && a->cause != NULL) {
        a->is_final |= is_final;
        return false;
    }
    char *cause = NULL;
    va_list args;
    va_start(args, format);
    int size = vasprintf(&cause, format, args);
    va_end(args);
    CHECK(size >= 0);

    free(a->cause);
    a->cause = cause;
    a->error = error;
    a->is_final = is_final;
    a->has_failed_here = !a->is_source;
    a->connection_error = 0;
    return false;
}

bool admin_check(struct admin *a, int16_t error, struct slice message, const char *object_format,
                 ...)
{
    if (error == KAFKA_NONE) return true;

    char object[OBJECT_SIZE] = "";
    const char *colon = object_format != NULL ? ": " : "";
    va_list args;
    va_start(args, object_format);
    if (object_format != NULL) (void)vsnprintf(object, sizeof object, object_format, args);
    va_end(args);

    if (message.size > 0 && message.data[message.size - 1] == '.') message.size--;
    /* fail() recognizes a denial by the error's name or text. */
    if (message.size > 0 && error == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
        return admin_fail(a, error, "%s%s%s: %.*s", object, colon, kafka_error_name(error),
                          SLICE_TEXT(message));
    /* The leader of a restored partition gives this error, too. */
    if (message.size == 0 && error == KAFKA_NOT_LEADER_OR_FOLLOWER)
        message = slice_of_text("the broker is not its leader, or does not serve it yet");
    if (message.size == 0) message = slice_of_text(kafka_error_text(error));
    return admin_fail(a, error, "%s%s%.*s", object, colon, (int)message.size,
                      (const char *)message.data);
}

void admin_forget(struct admin *a)
{
    free(a->cause);
    a->cause = NULL;
    a->error = KAFKA_NONE;
    a->failure_count = 0;
    a->is_final = a->has_failed_here = false;
    a->connection_error = 0;
}

int admin_report(const struct admin *a)
{
    CHECK(a->cause != NULL);

    (void)fflush(stdout); /* The error follows a partial result. */
    return fail("%s", a->cause);
}

int admin_finish(struct admin *a)
{
    int status = a->cause == NULL ? EXIT_OK : admin_report(a);
    admin_close(a);
    return status;
}

static bool pause_for_retry(struct admin *a, uint64_t end_ms)
{
    if (a->cause == NULL || a->is_final || clock_ms() >= end_ms) {
        a->retry_count = 0;
        return false;
    }
    /* Nobody reports a success. A slow attempt has said what it waits for. */
    uint64_t now_ms = clock_ms();
    if (now_ms - a->retried_ms > WAIT_NOTICE_MS) a->failing_since_ms = now_ms;
    a->retried_ms = now_ms;
    wait_notice(a->failing_since_ms, "the cluster: %s", a->cause);
    pause_us((uint32_t)backoff_ms(PAUSE_FIRST_MS, PAUSE_MAX_MS, a->retry_count++) * 1000);
    admin_forget(a);
    return true;
}

bool admin_may_retry(struct admin *a, uint64_t end_ms)
{
    return a->attempt_count == 0 && a->quiet_count == 0 && pause_for_retry(a, end_ms);
}

bool admin_attempt(struct admin *a)
{
    if (a->attempt_count > 0 && !pause_for_retry(a, a->end_ms)) return false;

    a->attempt_count++;
    admin_forget(a);
    (void)admin_read_brokers(a);
    return true;
}
