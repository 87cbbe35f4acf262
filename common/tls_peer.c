#include "common/tls_peer.h"

#include <openssl/err.h>

#include "common/check.h"
#include "common/tls_name.h"
#include "common/tls_trust.h"
#include "common/zeroed.h"

_Static_assert(sizeof((struct tls_peer *)0)->fingerprint == TLS_FINGERPRINT_TEXT_SIZE,
               "a fingerprint fits");

struct tls_peer *tls_peer_ref(struct tls_peer *peer)
{
    count_up(&peer->refs);
    return peer;
}

void tls_peer_unref(struct tls_peer *peer)
{
    if (peer == NULL || !count_down(&peer->refs)) return;
    sk_X509_pop_free(peer->chain, X509_free);
    sk_X509_pop_free(peer->sent, X509_free);
    free(peer->subject);
    free(peer);
}

bool tls_peer_is_trusted(const struct tls_peer *peer, struct tls_context *context,
                         struct tls_failure *failure)
{
    uint64_t generation = 0;
    struct tls_trust *trust = tls_context_trust(context, &generation);
    bool is_trusted = generation == peer->generation ||
                      tls_trust_recheck(trust, peer->chain, peer->sent, peer->is_server, failure);
    tls_trust_unref(trust);
    ERR_clear_error();
    return is_trusted;
}

static void describe_wrong_host(const X509 *certificate, const char *host,
                                struct tls_failure *failure)
{
    struct strbuf w = {.to = failure->text, .size = sizeof failure->text};
    failure->cause = TLS_CAUSE_HOST_NAME;
    strbuf_printf(&w, "the server's certificate ");
    tls_name_print(&w, X509_get_subject_name(certificate));
    strbuf_printf(&w, " is not valid for the host %s; its subject alternative names: ", host);
    tls_name_print_hosts(&w, certificate);
}

struct tls_peer *tls_peer_verify(struct tls_context *context, X509_STORE_CTX *run, bool is_server,
                                 const char *host, struct tls_failure *failure)
{
    X509 *certificate = X509_STORE_CTX_get0_cert(run);
    STACK_OF(X509) *sent = X509_STORE_CTX_get0_untrusted(run);
    CHECK(certificate != NULL);

    struct tls_peer *peer = zeroed(sizeof *peer);
    count_init(&peer->refs, 1);
    struct tls_trust *trust = tls_context_trust(context, &peer->generation);
    int result = tls_trust_verify(trust, certificate, sent, is_server, &peer->chain, failure);
    tls_trust_unref(trust);
    if (result == X509_V_OK && host != NULL && !tls_name_is_host(certificate, host)) {
        result = X509_V_ERR_HOSTNAME_MISMATCH;
        describe_wrong_host(certificate, host, failure);
    }
    X509_STORE_CTX_set_error(run, result);
    if (result != X509_V_OK) {
        tls_peer_unref(peer);
        return NULL;
    }
    peer->is_server = is_server;
    peer->sent = sent == NULL ? NULL : X509_chain_up_ref(sent);
    peer->subject = tls_name_text(X509_get_subject_name(certificate));
    peer->expiry_ms = tls_name_time_ms(X509_get0_notAfter(certificate));
    tls_name_fingerprint(certificate, peer->fingerprint);
    return peer;
}
