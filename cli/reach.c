#include "cli/reach.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/clock.h"
#include "cli/wire.h"
#include "proto/kafka_apis.h"
#include "proto/msg/api_versions.h"

#define STEP_MS 500u
#define PAUSE_US 100000u
#define NOTICE_AFTER_MS 3000u
#define WAIT_MAX_S 30

static int probe(struct wire *w)
{
    struct api_versions_request request = {0};
    struct api_versions_response response;
    return wire_call(w, KAFKA_API_API_VERSIONS, 0, &request, &response);
}

static int wait_for(const char *bootstrap, int64_t timeout_s, enum reach_mode mode)
{
    struct wire w;
    bool has_logged = false;
    uint64_t began_ms = clock_ms();
    int64_t limit_s = timeout_s < WAIT_MAX_S ? timeout_s : WAIT_MAX_S;
    wire_init(&w, bootstrap, STEP_MS);
    int rc = probe(&w);
    while (rc != 0 && !(rc == -ERR_ABSENT && mode == REACH_RUNNING)) {
        uint64_t waited_ms = clock_ms() - began_ms;
        if (waited_ms >= (uint64_t)limit_s * 1000) break;
        if (waited_ms >= NOTICE_AFTER_MS && !has_logged) {
            has_logged = true;
            fprintf(stderr, "jackdaw: no broker at %s answers yet: %s; waiting up to %lld s\n",
                    bootstrap, wire_error_text(rc), (long long)limit_s);
        }
        pause_us(PAUSE_US);
        rc = probe(&w);
    }
    wire_close(&w);
    if (rc == 0) return EXIT_OK;
    return fail("no broker at %s answers: %s (check the cluster with `jackdaw ps`, or specify "
                "--bootstrap-server)",
                bootstrap, wire_error_text(rc));
}

char *reach_bootstrap(const struct where *where, int64_t timeout_s, enum reach_mode mode)
{
    char *bootstrap = where_bootstrap(where);
    if (bootstrap == NULL || wait_for(bootstrap, timeout_s, mode) == EXIT_OK) return bootstrap;
    free(bootstrap);
    return NULL;
}
