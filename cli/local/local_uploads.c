#include "cli/local/local_uploads.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/base/clock.h"
#include "cli/client/where.h"
#include "cli/configs/values.h"
#include "cli/health/tiers.h"
#include "cli/local/local_process.h"

#define UPLOADS_WAIT_MS 5000
#define UPLOADS_REQUEST_MS 1000
#define UPLOADS_POLL_US 100000

/* Returns the bytes that wait for an upload, as far as the brokers respond. */
static long long read_upload_lag(const char *bootstrap, bool *is_complete)
{
    struct cli_session s;
    session_init(&s, bootstrap, UPLOADS_REQUEST_MS);
    (void)session_attempt(&s);
    *is_complete = s.error == NULL;
    json_t *result = health_tiers(&s, NULL, 0);
    session_close(&s);
    *is_complete &= *text_in(result, "error") == 0;

    long long bytes = 0;
    const json_t *rows = json_object_get(result, "partitions");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (flag_in(row, "is_uploading")) bytes += number_in(row, "lag_bytes");
    }
    json_decref(result);
    return bytes;
}

void cluster_await_uploads(const struct cluster *c)
{
    bool is_running = false, is_complete;
    for (size_t i = 0; c->layout.is_tiered && i < c->node_count; i++)
        is_running |= c->nodes[i].is_broker && process_inspect(&c->nodes[i]).state == PROCESS_UP;
    char *bootstrap = is_running ? where_bootstrap(&(struct where){.dir = c->dir}) : NULL;
    if (bootstrap == NULL) return;

    long long bytes;
    uint64_t end_ms = clock_ms() + UPLOADS_WAIT_MS;
    while ((bytes = read_upload_lag(bootstrap, &is_complete)) > 0 && clock_ms() < end_ms)
        pause_us(UPLOADS_POLL_US);
    free(bootstrap);

    char size[VALUE_TEXT_SIZE];
    if (bytes > 0)
        fprintf(stderr, "jackdaw: %s of records are not uploaded; a restore would miss them\n",
                value_of_size(bytes, size));
    else if (!is_complete)
        fputs("jackdaw: cannot check that the bucket has all records\n", stderr);
}
