#include "cli/client/diagnose.h"

#include <stdlib.h>

#include "cli/client/command_config.h"
#include "cli/client/tcp.h"
#include "cli/client/wire.h"
#include "proto/kafka/kafka_apis.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/cluster/api_versions.h"
#include "proto/msg/security/sasl_handshake.h"

#define PROBE_MS 1000
#define TLS_ALERT 21

bool diagnose_uses_tls(const char *address)
{
    /* A ClientHello without content. A TLS server responds with an alert (RFC 8446, 6.2). */
    static const uint8_t hello[] = {22, 3, 1, 0, 4, 1, 0, 0, 0};
    uint8_t response[2] = {0};
    int fd = tcp_dial(address, PROBE_MS);
    if (fd < 0) return false;

    bool has_response = tcp_send(fd, slice_of(hello, sizeof hello)) == 0 &&
                        tcp_receive(fd, response, sizeof response) == 0;
    tcp_close(fd);
    return has_response && response[0] == TLS_ALERT && response[1] == 3;
}

static bool uses_plaintext(const char *address)
{
    static const struct command_config plain;
    struct api_versions_request request = {0};
    struct api_versions_response response;
    struct wire w;
    wire_init(&w, address, PROBE_MS);
    w.config = &plain;
    int rc = wire_call(&w, KAFKA_API_API_VERSIONS, 0, &request, &response);
    wire_close(&w);
    return rc == 0;
}

/* Returns the mechanisms, which a listener with SASL lists when it refuses one; otherwise NULL. */
static char *find_mechanisms(const char *address)
{
    struct sasl_handshake_request request = {.mechanism = slice_of_text("NONE")};
    struct sasl_handshake_response response;
    struct wire w;
    wire_init(&w, address, PROBE_MS);
    bool has_sasl = wire_call(&w, KAFKA_API_SASL_HANDSHAKE, 1, &request, &response) == 0 &&
                    response.error_code == KAFKA_UNSUPPORTED_SASL_MECHANISM;
    char *list =
        has_sasl ? join_slices(response.mechanisms.items, response.mechanisms.count) : NULL;
    wire_close(&w);
    return list;
}

char *diagnose_mismatch(const char *address, const char **settings)
{
    const struct command_config *c = command_config();
    if (c->has_tls && uses_plaintext(address)) {
        *settings =
            c->has_sasl ? "security.protocol=SASL_PLAINTEXT" : "security.protocol=PLAINTEXT";
        return copy_text("does not use TLS on this port");
    }
    if (!c->has_tls && !uses_plaintext(address)) {
        *settings = "security.protocol=SASL_SSL or SSL";
        return diagnose_uses_tls(address) ? copy_text("expects TLS") : NULL;
    }
    char *mechanisms = c->has_sasl ? NULL : find_mechanisms(address);
    if (mechanisms == NULL) return NULL;

    char *cause = format_text("expects a SASL login (%s)", mechanisms);
    *settings = c->has_tls
                    ? "security.protocol=SASL_SSL, sasl.mechanism and sasl.jaas.config"
                    : "security.protocol=SASL_PLAINTEXT, sasl.mechanism and sasl.jaas.config";
    free(mechanisms);
    return cause;
}

static bool diagnose(const char *address)
{
    const char *path = command_config()->path, *settings = NULL;
    char *cause = diagnose_mismatch(address, &settings);
    if (cause == NULL) return false;

    if (path != NULL)
        fail("the broker at %s %s; set %s in %s", address, cause, settings, path);
    else
        fail("the broker at %s %s; pass --command-config FILE with %s", address, cause, settings);
    free(cause);
    return true;
}

bool diagnose_protocol(const char *bootstrap)
{
    struct strings servers = {0};
    bool is_mismatch = false;
    strings_list(&servers, bootstrap);
    for (size_t i = 0; i < servers.count; i++) {
        int fd = tcp_dial(servers.items[i], PROBE_MS);
        if (fd < 0) continue;
        tcp_close(fd);
        is_mismatch = diagnose(servers.items[i]);
        break;
    }
    strings_close(&servers);
    return is_mismatch;
}
