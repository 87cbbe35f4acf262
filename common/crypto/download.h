/* download.h -- downloads a small document from an http: or https: URL.
 *
 * It blocks, and it uses the real network and clock: only for jobs, never in the simulator. The
 * process must ignore SIGPIPE. There are no proxies and no redirects.
 *
 * The request is HTTP/1.1. The client of OpenSSL 3.0 (OSSL_HTTP_get) is not used, because it sends
 * HTTP/1.0, which some reverse proxies refuse, and does not decode chunks.
 */
#ifndef COMMON_CRYPTO_DOWNLOAD_H
#define COMMON_CRYPTO_DOWNLOAD_H

#include <stdint.h>

#include "common/bytes.h"
#include "common/count.h"
#include "common/err.h"
#include "common/strbuf.h"
#include "common/tls.h"

#define DOWNLOAD_URL_MAX 2048
#define DOWNLOAD_AUTHORIZATION_SIZE 6144

struct download_options {
    const char *url;
    const struct tls_settings *tls; /* Optional: a trust store, and a client certificate. */
    const char *authorization;      /* Optional: that header's value, without control characters. */
    uint32_t timeout_ms;            /* For everything; but it cannot interrupt the resolver. */
    size_t size_max;
    const struct count *cancel; /* Optional. Another thread sets it to end the download. */
};

/* For https:, it verifies the certificate and the host name. Returns 0, and the caller closes
 * `body`. Otherwise it returns -ERR_INVALID for the URL or a store, or -ERR_IO, and appends
 * to `cause`. That text has no part of the URL, which may contain a secret. */
MUST_USE int download_get(const struct download_options *o, struct writer *body,
                          struct strbuf *cause);

#endif
