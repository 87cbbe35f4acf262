#include "cli/reach.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/clock.h"
#include "cli/command_config.h"
#include "cli/diagnose.h"
#include "cli/wire.h"
#include "proto/kafka_apis.h"
#include "proto/msg/api_versions.h"
#include "proto/msg/metadata.h"

#define STEP_MS 500u
#define PAUSE_US 100000u
#define NOTICE_AFTER_MS 3000u
#define WAIT_MAX_S 30
#define METADATA_VERSION 7
#define MISMATCH 1 /* A result of probe(): the cause has been printed. */

/* A listener with SASL answers ApiVersions without a login, but no other request. */
static bool lacks_login(struct wire *w)
{
    struct metadata_request request = {0};
    struct metadata_response response;
    if (w->config->has_sasl) return false;
    return wire_call(w, KAFKA_API_METADATA, METADATA_VERSION, &request, &response) == -ERR_DENIED;
}

static int probe(struct wire *w, const char *bootstrap, bool *is_diagnosed)
{
    struct api_versions_request request = {0};
    struct api_versions_response response;
    int rc = wire_call(w, KAFKA_API_API_VERSIONS, 0, &request, &response);
    bool is_unexplained = rc == -ERR_DENIED || rc == -ERR_MALFORMED;
    if (rc == 0 ? !lacks_login(w) : !is_unexplained || *is_diagnosed) return rc;

    *is_diagnosed = true;
    return diagnose_protocol(bootstrap) ? MISMATCH : rc;
}

static bool is_final(int rc, enum reach_mode mode)
{
    return rc == 0 || rc == MISMATCH || rc == -ERR_INVALID || mode == REACH_LATER ||
           (rc == -ERR_ABSENT && mode == REACH_RUNNING);
}

static int wait_for(const char *bootstrap, int64_t timeout_s, enum reach_mode mode)
{
    struct wire w;
    bool has_logged = false, is_diagnosed = false;
    uint64_t began_ms = clock_ms();
    int64_t limit_s = timeout_s < WAIT_MAX_S ? timeout_s : WAIT_MAX_S;
    wire_init(&w, bootstrap, STEP_MS);
    int rc = probe(&w, bootstrap, &is_diagnosed);
    while (!is_final(rc, mode)) {
        uint64_t waited_ms = clock_ms() - began_ms;
        if (waited_ms >= (uint64_t)limit_s * 1000) break;
        if (waited_ms >= NOTICE_AFTER_MS && !has_logged) {
            has_logged = true;
            fprintf(stderr, "jackdaw: no broker at %s answers yet: %s; waiting up to %lld s\n",
                    bootstrap, wire_error_text(rc), (long long)limit_s);
        }
        pause_us(PAUSE_US);
        rc = probe(&w, bootstrap, &is_diagnosed);
    }
    wire_close(&w);
    if (rc == MISMATCH) return EXIT_FAILED;
    if (rc == -ERR_INVALID) return fail("cannot connect to %s: %s", bootstrap, wire_error_text(rc));
    if (rc == 0 || mode == REACH_LATER) return EXIT_OK;
    return fail("no broker at %s answers: %s (check the cluster with `jackdaw ps`, or specify "
                "--bootstrap-server)",
                bootstrap, wire_error_text(rc));
}

char *reach_bootstrap(const struct where *where, int64_t timeout_s, enum reach_mode mode)
{
    char *bootstrap = where_bootstrap(where);
    if (mode == REACH_LATER && command_config()->unsupported != NULL) return bootstrap;
    if (bootstrap == NULL || wait_for(bootstrap, timeout_s, mode) == EXIT_OK) return bootstrap;
    free(bootstrap);
    return NULL;
}
