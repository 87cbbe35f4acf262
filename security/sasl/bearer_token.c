#include "security/sasl/bearer_token.h"

#include <jansson.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/crypto/crypto.h"
#include "common/http/http_client.h"
#include "common/text/escape.h"
#include "common/text/text.h"
#include "security/sasl/sasl_messages.h"

#define TIMEOUT_MS 10000
#define RESPONSE_MAX_BYTES (256u * 1024)
#define UNSECURED_LIFETIME_S 3600

void bearer_token_close(struct bearer_token *token)
{
    sasl_wipe(&token->text);
    *token = (struct bearer_token){0};
}

static void write_base64(struct writer *w, enum base64_alphabet alphabet, struct slice data)
{
    size_t size = BASE64_TEXT_SIZE(data.size);
    char *text = zeroed(size);
    write_bytes(w, text, base64_encode(alphabet, data, text));
    crypto_wipe(text, size);
    free(text);
}

/* ---- The response ---- */

static json_t *load(struct slice text)
{
    return json_loadb((const char *)slice_or_empty(text).data, text.size, 0, NULL);
}

/* Some endpoints send a number as a string. Returns 0 unless it is a positive number. */
static int64_t seconds_of(const json_t *value)
{
    int64_t seconds = 0;
    if (json_is_string(value) && !text_to_i64(slice_of_text(json_string_value(value)), &seconds))
        return 0;
    double number = json_is_number(value) ? json_number_value(value) : (double)seconds;
    return number > 0 && number < 1e12 ? (int64_t)number : 0;
}

/* Returns the claim "exp"; 0 if the token is not a JWT. */
static int64_t expiry_s_of(const char *token)
{
    const char *dot = strchr(token, '.');
    if (dot == NULL) return 0;

    struct slice text = slice_of(dot + 1, strcspn(dot + 1, "."));
    uint8_t *bytes = zeroed(text.size + 1);
    size_t size;
    bool is_base64 = base64_decode(BASE64_URL, text, bytes, text.size, &size);
    json_t *claims = is_base64 ? load(slice_of(bytes, size)) : NULL;
    int64_t expiry_s = seconds_of(json_object_get(claims, "exp"));
    json_decref(claims);
    free(bytes);
    return expiry_s;
}

/* An expiry in the past says more about the clocks than about a new token. */
static uint64_t lifetime_ms_of(const json_t *response, const char *token, int64_t wall_ms)
{
    int64_t stated_ms = seconds_of(json_object_get(response, "expires_in")) * 1000;
    int64_t left_ms = expiry_s_of(token) * 1000 - wall_ms;
    if (left_ms <= 0 || (stated_ms > 0 && stated_ms < left_ms)) left_ms = stated_ms;
    if (left_ms == 0) return BEARER_LIFETIME_DEFAULT_MS;
    return left_ms < BEARER_LIFETIME_MAX_MS ? (uint64_t)left_ms : BEARER_LIFETIME_MAX_MS;
}

/* RFC 6749, section 5.2. Other texts of a response can repeat the request. */
static int explain_status(int status, const json_t *response, char *cause)
{
    static const char *const CODES[] = {"invalid_request",        "invalid_client",
                                        "invalid_grant",          "unauthorized_client",
                                        "unsupported_grant_type", "invalid_scope"};
    const char *error = json_string_value(json_object_get(response, "error")), *code = "";
    for (size_t i = 0; error != NULL && i < sizeof CODES / sizeof CODES[0]; i++) {
        if (strcmp(error, CODES[i]) == 0) code = CODES[i];
    }
    bool is_refusal = status == 400 || status == 401 || status == 403;
    const char *advice = is_refusal          ? "; check the client's ID, its secret and the scope"
                         : status / 100 == 3 ? "; redirects are not followed, use the final URL"
                                             : "";
    (void)snprintf(cause, SASL_CAUSE_SIZE, "it responds with HTTP status %d%s%s%s", status,
                   code[0] != '\0' ? " and " : "", code, advice);
    return is_refusal ? -ERR_DENIED : -ERR_IO;
}

int bearer_token_parse(int status, struct slice body, int64_t wall_ms, struct bearer_token *out,
                       char cause[SASL_CAUSE_SIZE])
{
    json_t *response = load(body);
    const char *token = json_string_value(json_object_get(response, "access_token"));
    if (token == NULL || token[0] == '\0')
        token = json_string_value(json_object_get(response, "id_token"));
    int rc = 0;
    *out = (struct bearer_token){0};
    if (status != 200 && status != 201) {
        rc = explain_status(status, response, cause);
    } else if (token == NULL || !bearer_is_token(slice_of_text(token))) {
        (void)snprintf(cause, SASL_CAUSE_SIZE,
                       "its response is not JSON with a valid access_token; check the URL");
        rc = -ERR_MALFORMED;
    } else {
        SASL_JOIN(&out->text, slice_of_text(token));
        out->lifetime_ms = lifetime_ms_of(response, token, wall_ms);
    }
    json_decref(response);
    return rc;
}

/* ---- The request ---- */

static void write_value(struct writer *w, const struct token_endpoint *e, const char *text)
{
    if (e->encodes)
        escape_for_url(w, text);
    else
        write_slice(w, slice_of_text(text));
}

static void write_authorization(struct writer *header, const struct token_endpoint *e)
{
    struct writer pair = writer_with(INT32_MAX);
    write_value(&pair, e, e->client_id);
    write_u8(&pair, ':');
    write_value(&pair, e, e->client_secret);
    write_slice(header, slice_of_text("Authorization: Basic "));
    write_base64(header, BASE64_STANDARD, writer_slice(&pair));
    write_u8(header, 0);
    sasl_wipe(&pair);
}

int bearer_token_request(struct fs *fs, const struct token_endpoint *e, const struct count *cancel,
                         struct bearer_token *out, char cause[SASL_CAUSE_SIZE])
{
    struct writer header = writer_with(INT32_MAX), body = writer_with(INT32_MAX);
    write_authorization(&header, e);
    write_slice(&body, slice_of_text("grant_type=client_credentials"));
    if (e->scope != NULL) {
        write_slice(&body, slice_of_text("&scope="));
        write_value(&body, e, e->scope);
    }
    struct tls_settings tls = {.truststore_certificates = e->certificates, .is_client_only = true};
    struct http_client_request request = {
        .method = "POST",
        .url = e->url,
        .headers = {(const char *)header.base, "Accept: application/json",
                    "Cache-Control: no-cache", "Content-Type: application/x-www-form-urlencoded"},
        .body = writer_slice(&body),
        .tls = e->certificates != NULL ? &tls : NULL,
        .timeout_ms = TIMEOUT_MS,
        .size_max = RESPONSE_MAX_BYTES,
        .cancel = cancel,
        .may_use_proxy = true,
    };
    struct http_client_response response;
    *out = (struct bearer_token){0};
    int rc = fs->ops->http(fs, &request, &response);
    if (rc == 0) {
        rc = bearer_token_parse(response.status, writer_slice(&response.body), fs->ops->wall_ms(fs),
                                out, cause);
    } else {
        (void)snprintf(cause, SASL_CAUSE_SIZE, "%.400s%s", response.cause,
                       response.is_untrusted ? "; a mirror trusts the CAs in https.ca.pem" : "");
    }
    sasl_wipe(&response.body);
    sasl_wipe(&header);
    writer_close(&body);
    return rc;
}

/* ---- Unsecured tokens ---- */

static json_t *number_claim(const char *text)
{
    char *end;
    double number = strtod(text, &end);
    return end != text && *end == '\0' ? json_real(number) : NULL;
}

/* The first character is the separator. */
static json_t *list_claim(const char *text)
{
    json_t *list = json_array();
    if (strlen(text) < 2) return list;

    for (const char *at = text; *at != '\0';) {
        const char *end = strchrnul(at + 1, text[0]);
        if (json_array_append_new(list, json_stringn(at + 1, (size_t)(end - at - 1))) != 0) {
            json_decref(list);
            return NULL;
        }
        at = end;
    }
    return list;
}

static const char *add_claim(json_t *claims, const struct jaas_option *o)
{
    static const struct {
        const char *prefix;
        json_t *(*value_of)(const char *text);
    } KINDS[] = {{"unsecuredLoginStringClaim_", json_string},
                 {"unsecuredLoginNumberClaim_", number_claim},
                 {"unsecuredLoginListClaim_", list_claim}};
    for (size_t i = 0; i < sizeof KINDS / sizeof KINDS[0]; i++) {
        size_t size = strlen(KINDS[i].prefix);
        if (strncmp(o->name, KINDS[i].prefix, size) != 0 || o->name[size] == '\0') continue;

        const char *name = o->name + size;
        if (strcmp(name, "iat") == 0 || strcmp(name, "exp") == 0)
            return "the claims iat and exp cannot be set";
        if (json_object_set_new(claims, name, KINDS[i].value_of(o->value)) != 0)
            return "a claim is not a number, or not UTF-8";
    }
    return NULL;
}

static void write_unsecured(const json_t *claims, struct writer *to)
{
    char *text = json_dumps(claims, JSON_COMPACT | JSON_REAL_PRECISION(15));
    CHECK(text != NULL);
    *to = writer_with(INT32_MAX);
    write_base64(to, BASE64_URL, slice_of_text("{\"alg\":\"none\"}"));
    write_u8(to, '.');
    write_base64(to, BASE64_URL, slice_of_text(text));
    write_u8(to, '.');
    free(text);
}

const char *bearer_token_make(const struct jaas_entry *entry, int64_t wall_ms,
                              struct bearer_token *out)
{
    const char *lifetime = jaas_option(entry, "unsecuredLoginLifetimeSeconds");
    const char *principal = jaas_option(entry, "unsecuredLoginPrincipalClaimName");
    int64_t lifetime_s = UNSECURED_LIFETIME_S;
    *out = (struct bearer_token){0};
    if (lifetime != NULL && (!text_to_i64(slice_of_text(lifetime), &lifetime_s) ||
                             lifetime_s <= 0 || lifetime_s > INT32_MAX))
        return "unsecuredLoginLifetimeSeconds is not a positive number";

    /* The time of issue is rounded down, because the server refuses one in the future. */
    json_t *claims = json_pack("{sfsI}", "exp", (double)(wall_ms + lifetime_s * 1000) / 1000, "iat",
                               (json_int_t)(wall_ms / 1000));
    CHECK(claims != NULL);
    const char *fault = NULL;
    for (const struct jaas_option *o = entry->options; o != NULL && fault == NULL; o = o->hh.next)
        fault = add_claim(claims, o);
    if (principal == NULL || principal[0] == '\0') principal = "sub";
    if (fault == NULL && json_string_length(json_object_get(claims, principal)) == 0)
        fault = "the claim with the user's name is missing, such as unsecuredLoginStringClaim_sub";
    if (fault == NULL) {
        write_unsecured(claims, &out->text);
        out->lifetime_ms = (uint64_t)lifetime_s * 1000;
    }
    json_decref(claims);
    return fault;
}
