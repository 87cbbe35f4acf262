#include "web/http.h"

#include <strings.h>
#include <time.h>

#include "common/base/check.h"
#include "common/crypto/crypto.h"
#include "common/text/text.h"
#include "proto/config/config.h"

#define METHOD_MAX 16
#define CHUNK_LINE_MAX_BYTES 1024
#define TRAILER_MAX_BYTES 8192
#define LETTERS_AND_DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* ---- Text. ---- */

static bool is_same(struct slice a, struct slice b)
{
    if (a.size != b.size) return false;
    return a.size == 0 || strncasecmp((const char *)a.data, (const char *)b.data, a.size) == 0;
}

static bool is_word(struct slice s, const char *word)
{
    return is_same(s, slice_of_text(word));
}

static bool take_prefix(struct slice *s, const char *prefix)
{
    size_t size = strlen(prefix);
    if (s->size < size || !is_word(slice_of(s->data, size), prefix)) return false;

    *s = slice_of(s->data + size, s->size - size);
    return true;
}

/* Removes and returns what precedes the separator. If there is none, `rest` becomes absent. */
static struct slice take_until(struct slice *rest, char separator)
{
    struct slice all = *rest;
    const uint8_t *at = all.size == 0 ? NULL : memchr(all.data, separator, all.size);
    *rest = (struct slice){0};
    if (at == NULL) return all;

    size_t size = (size_t)(at - all.data);
    *rest = slice_of(at + 1, all.size - size - 1);
    return slice_of(all.data, size);
}

static struct slice trim(struct slice s)
{
    while (s.size > 0 && (s.data[0] == ' ' || s.data[0] == '\t'))
        s = slice_of(s.data + 1, s.size - 1);
    while (s.size > 0 && (s.data[s.size - 1] == ' ' || s.data[s.size - 1] == '\t')) s.size--;
    return s;
}

static bool has_only(struct slice s, const char *characters)
{
    for (size_t i = 0; i < s.size; i++) {
        if (s.data[i] == 0 || strchr(characters, s.data[i]) == NULL) return false;
    }
    return true;
}

static bool is_token(struct slice s)
{
    return s.size > 0 && has_only(s, LETTERS_AND_DIGITS "-!#$%&'*+.^_`|~");
}

static bool has_control(struct slice s)
{
    for (size_t i = 0; i < s.size; i++) {
        if ((s.data[i] < ' ' && s.data[i] != '\t') || s.data[i] == 0x7f) return true;
    }
    return false;
}

/* ---- Requests. ---- */

/* False: the line is incomplete. */
static bool take_line(struct slice *rest, struct slice *line)
{
    *line = take_until(rest, '\n');
    if (line->size > 0 && line->data[line->size - 1] == '\r') line->size--;
    return rest->data != NULL;
}

/* Recognizes another protocol by its first bytes, without waiting for the end of a line. */
static bool may_be_request(struct slice line)
{
    struct slice method = take_until(&line, ' ');
    return method.size <= METHOD_MAX && has_only(method, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
}

const char *http_method_name(enum http_method method)
{
    static const char *const names[] = {"GET", "HEAD", "POST", "PUT", "DELETE", ""};
    return names[method];
}

static int parse_request_line(struct slice line, struct http_request *out)
{
    if (has_control(line)) return 400;
    struct slice method = take_until(&line, ' ');
    struct slice target = take_until(&line, ' ');
    if (method.size == 0 || target.size == 0) return 400;
    out->keeps_alive = is_word(line, "HTTP/1.1");
    if (!out->keeps_alive && !is_word(line, "HTTP/1.0")) return 400;

    while (out->method < HTTP_OTHER && !is_word(method, http_method_name(out->method)))
        out->method++;
    out->path = take_until(&target, '?');
    out->query = target;
    /* The absolute form replaces Host (RFC 9112, 3.2.2). */
    if (take_prefix(&out->path, "http://") || take_prefix(&out->path, "https://")) {
        struct slice path = out->path;
        out->host = take_until(&path, '/');
        out->path = path.data != NULL ? slice_of(path.data - 1, path.size + 1) : slice_of_text("/");
    }
    return HTTP_PARSED;
}

struct other_headers {
    struct slice host;
    struct slice length;
    struct slice coding;
};

static int set_once(struct slice *header, struct slice value)
{
    if (header->data != NULL) return 400;
    *header = value;
    return HTTP_PARSED;
}

static bool has_part(struct slice s, const char *part)
{
    return s.size > 0 && memmem(s.data, s.size, part, strlen(part)) != NULL;
}

static bool names_metrics_format(struct slice accept)
{
    return has_part(accept, "version=0.0.4") || has_part(accept, "application/openmetrics-text") ||
           has_part(accept, "io.prometheus.client");
}

static int parse_header(struct slice line, struct http_request *out, struct other_headers *other)
{
    if (has_control(line)) return 400;
    struct slice name = take_until(&line, ':');
    if (line.data == NULL || !is_token(name)) return 400;

    struct slice value = trim(line);
    if (is_word(name, "Host")) return set_once(&other->host, value);
    if (is_word(name, "Content-Length")) return set_once(&other->length, value);
    if (is_word(name, "Origin")) return set_once(&out->origin, value);
    if (is_word(name, "Authorization")) return set_once(&out->authorization, value);
    if (is_word(name, "Content-Type")) return set_once(&out->content_type, value);
    if (is_word(name, "Transfer-Encoding")) return set_once(&other->coding, value);
    if (is_word(name, "Cookie") && out->cookie.data == NULL) out->cookie = value;
    if (is_word(name, "Expect")) out->expects_continue = is_word(value, "100-continue");
    if (is_word(name, "Accept")) out->is_scraper |= names_metrics_format(value);
    while (is_word(name, "Connection") && value.data != NULL) {
        if (is_word(trim(take_until(&value, ',')), "close")) out->keeps_alive = false;
    }
    return HTTP_PARSED;
}

static int parse_length(struct slice text, struct http_request *out)
{
    if (text.data == NULL) return HTTP_PARSED;
    if (text.size == 0 || !has_only(text, "0123456789")) return 400;

    int64_t size;
    if (!text_to_i64(text, &size) || size > HTTP_BODY_MAX_BYTES) return 413;
    out->body_size = (size_t)size;
    return HTTP_PARSED;
}

static bool has_bare_line_feed(struct slice s)
{
    for (size_t i = 0; i < s.size; i++) {
        if (s.data[i] == '\n' && (i == 0 || s.data[i - 1] != '\r')) return true;
    }
    return false;
}

/* A proxy must not be able to find another end of the body (RFC 9112, 6.1 and 11.2). */
static int parse_coding(const struct other_headers *other, bool is_http_1_1,
                        struct http_request *out)
{
    if (!is_http_1_1 || other->length.data != NULL || has_bare_line_feed(out->headers)) return 400;

    out->is_chunked = is_word(other->coding, "chunked");
    return out->is_chunked ? HTTP_PARSED : 501;
}

int http_parse(struct slice input, struct http_request *out)
{
    *out = (struct http_request){0};
    int unfinished = input.size >= HTTP_HEAD_MAX_BYTES ? 431 : HTTP_INCOMPLETE;
    if (input.size > HTTP_HEAD_MAX_BYTES) input.size = HTTP_HEAD_MAX_BYTES;

    struct slice rest = input, line;
    bool has_line = take_line(&rest, &line);
    if (has_line && line.size == 0) has_line = take_line(&rest, &line); /* RFC 9112, 2.2 */
    if (!may_be_request(line)) return 400;
    if (!has_line) return unfinished;

    struct other_headers other = {0};
    int status = parse_request_line(line, out);
    bool needs_host = out->keeps_alive; /* So far it means HTTP/1.1. */
    const uint8_t *headers = rest.data;
    while (status == HTTP_PARSED) {
        if (!take_line(&rest, &line)) return unfinished;
        if (line.size == 0) break;
        status = parse_header(line, out, &other);
    }
    if (status != HTTP_PARSED) return status;

    /* RFC 9112, 3.2, with the characters of RFC 3986, 3.2.2. */
    if (needs_host && other.host.data == NULL) return 400;
    if (!has_only(other.host, LETTERS_AND_DIGITS "-._~%!$&'()*+,;=:[]")) return 400;

    if (out->host.data == NULL) out->host = other.host;
    out->head_size = input.size - rest.size;
    out->headers = slice_of(headers, (size_t)(rest.data - headers));
    if (other.coding.data != NULL) return parse_coding(&other, needs_host, out);
    return parse_length(other.length, out);
}

/* ---- Chunks (RFC 9112, 7.1). Extensions and trailers are checked and ignored. ---- */

static int parse_chunk_size(struct http_chunks *c, struct slice line, size_t body_max_bytes)
{
    struct slice digits = take_until(&line, ';');
    if (digits.size == 0 || !has_only(digits, "0123456789abcdefABCDEF")) return 400;

    for (size_t i = 0; i < digits.size; i++) {
        uint8_t digit = digits.data[i];
        c->left = 16 * c->left + (size_t)(digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10);
        if (c->body_size + c->left > body_max_bytes) return 413;
    }
    c->phase = c->left > 0 ? CHUNK_DATA : CHUNK_TRAILER;
    return HTTP_INCOMPLETE;
}

/* `line` is without its line feed. */
static int parse_chunk_line(struct http_chunks *c, struct slice line, size_t body_max_bytes)
{
    if (line.size == 0 || line.data[--line.size] != '\r' || has_control(line)) return 400;
    if (c->phase == CHUNK_SIZE) return parse_chunk_size(c, line, body_max_bytes);
    if (c->phase == CHUNK_DATA_END) {
        c->phase = CHUNK_SIZE;
        return line.size == 0 ? HTTP_INCOMPLETE : 400;
    }
    if (line.size == 0) return HTTP_PARSED;

    c->trailer_size += line.size;
    if (!is_token(take_until(&line, ':')) || line.data == NULL) return 400;
    return c->trailer_size > TRAILER_MAX_BYTES ? 431 : HTTP_INCOMPLETE;
}

int http_dechunk(struct http_chunks *c, uint8_t *data, size_t *size, size_t body_max_bytes)
{
    CHECK(c->body_size <= *size);

    int status = HTTP_INCOMPLETE;
    struct slice rest = slice_of(data + c->body_size, *size - c->body_size);
    while (status == HTTP_INCOMPLETE && rest.size > 0) {
        if (c->phase == CHUNK_DATA) {
            size_t part = rest.size < c->left ? rest.size : c->left;
            memmove(data + c->body_size, rest.data, part);
            rest = slice_of(rest.data + part, rest.size - part);
            c->body_size += part;
            c->left -= part;
            if (c->left == 0) c->phase = CHUNK_DATA_END;
            continue;
        }
        struct slice after = rest, line = take_until(&after, '\n');
        if (line.size > CHUNK_LINE_MAX_BYTES) return 400;
        if (after.data == NULL) break;
        rest = after;
        status = parse_chunk_line(c, line, body_max_bytes);
    }
    memmove(data + c->body_size, rest.data, rest.size);
    *size = c->body_size + rest.size;
    return status;
}

/* ---- Headers. ---- */

/* Returns the name without the port, which stays in `host`. */
static struct slice take_name(struct slice *host)
{
    if (host->size == 0 || host->data[0] != '[') return take_until(host, ':');

    struct slice name = take_until(host, ']');
    (void)take_prefix(host, ":");
    return name;
}

static struct slice without_last_dot(struct slice name)
{
    if (name.size > 0 && name.data[name.size - 1] == '.') name.size--;
    return name;
}

bool http_host_is_allowed(struct slice host, const char *names)
{
    if (host.data == NULL) return true; /* A browser always sends it. */

    struct slice name = without_last_dot(take_name(&host));
    if (name.size == 0 || !has_only(host, "0123456789")) return false;
    if (take_prefix(&name, "[")) return has_only(name, "0123456789abcdefABCDEF:.");
    if (has_only(name, "0123456789.") || is_word(name, "localhost")) return true;

    struct slice word;
    while (config_next_word(&names, &word)) {
        if (is_word(word, "*") || is_same(without_last_dot(take_name(&word)), name)) return true;
    }
    return false;
}

uint16_t http_host_port(struct slice host)
{
    int64_t port;
    (void)take_name(&host);
    bool is_valid = host.size > 0 && text_to_i64(host, &port) && port > 0 && port <= UINT16_MAX;
    return is_valid ? (uint16_t)port : 0;
}

bool http_origin_is_own(const struct http_request *r, bool has_tls)
{
    struct slice origin = r->origin;
    if (origin.data == NULL) return true;

    /* Behind a proxy that ends TLS, the origin of a plain listener is https. */
    bool has_scheme =
        take_prefix(&origin, "https://") || (!has_tls && take_prefix(&origin, "http://"));
    return has_scheme && origin.size > 0 && is_same(origin, r->host);
}

/* Removes the lines up to the next header of that name, and returns its value. */
static struct slice take_header(struct slice *headers, const char *name)
{
    struct slice line;
    while (take_line(headers, &line)) {
        if (is_word(take_until(&line, ':'), name)) return trim(line);
    }
    return (struct slice){0};
}

static struct slice header_of(const struct http_request *r, const char *name)
{
    struct slice headers = r->headers;
    return take_header(&headers, name);
}

bool http_is_from_browser(const struct http_request *r)
{
    if (r->origin.data != NULL || header_of(r, "Sec-Fetch-Site").data != NULL) return true;
    /* Node.js sends this one and Accept-Language. A browser sends both Sec-Fetch or none. */
    if (header_of(r, "Sec-Fetch-Mode").data != NULL) return false;

    /* A page can change these two, but not remove Accept-Language. */
    struct slice agent = header_of(r, "User-Agent");
    return header_of(r, "Accept-Language").data != NULL ||
           (take_prefix(&agent, "Mozilla/") && !has_part(agent, "PowerShell"));
}

bool http_is_cross_site(const struct http_request *r)
{
    struct slice site = header_of(r, "Sec-Fetch-Site");
    return site.data != NULL && !is_word(site, "same-origin") && !is_word(site, "none");
}

bool http_is_forwarded(const struct http_request *r)
{
    static const char *const names[] = {"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Proto",
                                        "X-Real-IP"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (header_of(r, names[i]).data != NULL) return true;
    }
    return false;
}

bool http_type_is(struct slice content_type, const char *type)
{
    return is_word(trim(take_until(&content_type, ';')), type);
}

bool http_is_json(struct slice content_type)
{
    return http_type_is(content_type, "application/json");
}

/* Returns the parameter q in thousandths. Java writes "q=.2". */
static uint32_t weight_of(struct slice parameters)
{
    while (parameters.data != NULL) {
        struct slice q = trim(take_until(&parameters, ';'));
        if (!take_prefix(&q, "q=")) continue;
        if (!has_only(take_until(&q, '.'), "0") || !has_only(q, "0123456789")) break;

        uint32_t weight = 0;
        for (size_t i = 0; i < 3; i++) weight = 10 * weight + (i < q.size ? q.data[i] & 15u : 0);
        return weight;
    }
    return 1000;
}

/* The most specific range decides, and wins against an equal weight of a less specific one. */
static uint32_t rank_of_type(const struct http_request *r, const char *type)
{
    uint32_t weight = 0, best = 0, range_count = 0;
    struct slice headers = r->headers, value;
    while ((value = take_header(&headers, "Accept")).data != NULL) {
        while (value.size > 0) {
            struct slice rest = take_until(&value, ','), range = trim(take_until(&rest, ';'));
            uint32_t detail = is_word(range, type)              ? 3
                              : is_word(range, "application/*") ? 2
                                                                : is_word(range, "*/*");
            range_count++;
            if (detail <= best) continue;
            best = detail;
            weight = weight_of(rest);
        }
    }
    if (range_count == 0) return 1;
    return weight == 0 ? 0 : 4 * weight + best;
}

const char *http_choose_type(const struct http_request *r, const char *const *types)
{
    const char *chosen = NULL;
    for (uint32_t best = 0; *types != NULL; types++) {
        uint32_t rank = rank_of_type(r, *types);
        if (rank <= best) continue;
        best = rank;
        chosen = *types;
    }
    return chosen;
}

struct slice http_cookie(struct slice header, const char *name)
{
    while (header.data != NULL) {
        struct slice value = trim(take_until(&header, ';'));
        if (slice_equal(take_until(&value, '='), slice_of_text(name))) return value;
    }
    return (struct slice){0};
}

bool http_basic(struct slice header, uint8_t *buffer, size_t capacity, struct slice *user,
                struct slice *password)
{
    size_t size;
    if (!take_prefix(&header, "Basic ")) return false;
    if (!base64_decode(BASE64_STANDARD, trim(header), buffer, capacity, &size)) return false;

    *password = slice_of(buffer, size);
    *user = take_until(password, ':');
    return user->size > 0 && password->size > 0;
}

struct slice http_bearer(struct slice header)
{
    return take_prefix(&header, "Bearer ") ? trim(header) : (struct slice){0};
}

const char *http_status_text(int status)
{
    switch (status) {
    case 200: return "OK";
    case 204: return "No Content";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 406: return "Not Acceptable";
    case 409: return "Conflict";
    case 413: return "Content Too Large";
    case 415: return "Unsupported Media Type";
    case 422: return "Unprocessable Content";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 500: return "Internal Server Error";
    case 501: return "Not Implemented";
    case 502: return "Bad Gateway";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    default: return "Error";
    }
}

void http_date(int64_t wall_ms, char out[HTTP_DATE_SIZE])
{
    struct tm at;
    time_t seconds = (time_t)(wall_ms / 1000);
    CHECK(gmtime_r(&seconds, &at) != NULL);
    /* The daemons keep the C locale, so the names are English. */
    if (strftime(out, HTTP_DATE_SIZE, "%a, %d %b %Y %H:%M:%S GMT", &at) == 0) out[0] = '\0';
}
