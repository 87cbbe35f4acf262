#include "tests/sim/world/sim_s3.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "tests/sim/world/sim_internal.h"

#define BASE_URL SIM_S3_ENDPOINT "/" SIM_S3_BUCKET
#define SECOND_ENDPOINT "http://second.s3.sim"
#define SKEW_MAX_MS (15 * 60 * 1000)
#define BODY_MAX_BYTES (64u << 20)
#define CRC_HEADER "x-amz-checksum-crc32c:"
#define NOT_A_NUMBER UINT64_MAX

struct s3_request {
    TAILQ_ENTRY(s3_request) link;
    struct sim_s3 *server;
    const struct sim_node *sender;
    uint64_t sent_us; /* If it is late. */
    char method[8];
    char key[SIM_KEY_SIZE];
    char query[2048];          /* Encoded. */
    char source[SIM_KEY_SIZE]; /* Of a copy. */
    uint64_t first;            /* Of the range; NOT_A_NUMBER: there is none. */
    uint64_t last;
    bool has_access_key;
    int64_t signed_ms;
    struct slice body;
    struct buf *kept; /* The body of a late request. */
};

/* ---- Requests ---- */

static void decode(const char *from, size_t size, char to[SIM_KEY_SIZE])
{
    size_t count = 0;
    for (size_t i = 0; i < size; i++) {
        CHECK(count + 1 < SIM_KEY_SIZE);
        char c = from[i];
        if (c == '%' && i + 2 < size) {
            c = (char)strtol((char[]){from[i + 1], from[i + 2], '\0'}, NULL, 16);
            i += 2;
        }
        to[count++] = c;
    }
    to[count] = '\0';
}

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Returns false, and an empty value, if the query does not have the parameter. */
static bool get_parameter(const struct s3_request *q, const char *name, char value[SIM_KEY_SIZE])
{
    value[0] = '\0';
    for (const char *at = q->query; *at != '\0'; at += *at == '&') {
        size_t size = strcspn(at, "&"), name_size = strcspn(at, "=&");
        if (name_size == strlen(name) && has_prefix(at, name)) {
            if (size > name_size) decode(at + name_size + 1, size - name_size - 1, value);
            return true;
        }
        at += size;
    }
    return false;
}

static bool has_parameter(const struct s3_request *q, const char *name)
{
    char value[SIM_KEY_SIZE];
    return get_parameter(q, name, value);
}

static uint64_t get_number(const struct s3_request *q, const char *name)
{
    char value[SIM_KEY_SIZE];
    return get_parameter(q, name, value) ? strtoull(value, NULL, 10) : NOT_A_NUMBER;
}

/* Returns NULL if there is none. `name` ends with a colon. */
static const char *get_header(const struct http_client_request *http, const char *name)
{
    for (size_t i = 0; i < HTTP_CLIENT_HEADERS_MAX && http->headers[i] != NULL; i++) {
        if (strncasecmp(http->headers[i], name, strlen(name)) != 0) continue;
        const char *value = http->headers[i] + strlen(name);
        return value + strspn(value, " ");
    }
    return NULL;
}

static void parse(const struct http_client_request *http, struct s3_request *q)
{
    const char *path = http->url + strlen(q->server->route.url);
    path += *path == '/';
    size_t size = strcspn(path, "?");
    decode(path, size, q->key);
    (void)snprintf(q->query, sizeof q->query, "%s", path + size + (path[size] == '?'));
    (void)snprintf(q->method, sizeof q->method, "%s", http->method == NULL ? "GET" : http->method);
    q->body = slice_or_empty(http->body);

    const char *authorization = get_header(http, "authorization:");
    q->has_access_key =
        authorization != NULL && strstr(authorization, "Credential=" SIM_S3_ACCESS_KEY "/") != NULL;

    struct tm parts = {0};
    const char *date = get_header(http, "x-amz-date:");
    if (date != NULL && strptime(date, "%Y%m%dT%H%M%SZ", &parts) != NULL)
        q->signed_ms = (int64_t)timegm(&parts) * 1000;

    const char *range = get_header(http, "range:");
    q->first = NOT_A_NUMBER;
    if (range != NULL) CHECK(sscanf(range, "bytes=%" SCNu64 "-%" SCNu64, &q->first, &q->last) == 2);
    const char *source = get_header(http, "x-amz-copy-source:");
    if (source == NULL) return;
    source = strchr(source + 1, '/') + 1; /* After the bucket. */
    decode(source, strlen(source), q->source);
}

/* Takes the text of the next element with this start tag off the XML. */
static bool take_element(struct slice *xml, const char *tag, char value[SIM_KEY_SIZE])
{
    const uint8_t *end = xml->data + xml->size;
    const uint8_t *at = memmem(xml->data, xml->size, tag, strlen(tag));
    if (at == NULL) return false;

    at += strlen(tag);
    const uint8_t *close = memchr(at, '<', (size_t)(end - at));
    CHECK(close != NULL);
    decode((const char *)at, (size_t)(close - at), value);
    *xml = slice_of(close, (size_t)(end - close));
    return true;
}

/* ---- Responses. The functions return the status. ---- */

__attribute__((format(printf, 2, 3))) static void put_text(struct sim_s3 *s, const char *format,
                                                           ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    CHECK(vsnprintf(text, sizeof text, format, args) < (int)sizeof text);
    va_end(args);
    write_slice(&s->body, slice_of_text(text));
}

static int fail(struct sim_s3 *s, int status, const char *code)
{
    put_text(s, "<Error><Code>%s</Code><Message>simulated</Message></Error>", code);
    return status;
}

static void put_etag(struct sim_s3 *s, const struct sim_object *object)
{
    (void)snprintf(s->route.headers[0], sizeof s->route.headers[0], "ETag: \"%08x\"", object->crc);
}

/* ---- Objects ---- */

static void store(struct sim_s3 *s, const char *key, struct slice bytes)
{
    bool was_different;
    const struct sim_watcher *w = &s->sim->watcher;
    const struct sim_object *old = sim_bucket_find(&s->bucket, key);
    if (old != NULL && w->on_object != NULL && !slice_equal(buf_slice(old->bytes), bytes))
        w->on_object(w->arg, s, old);
    struct sim_object *object = sim_bucket_put(&s->bucket, key, bytes, &was_different);
    object->written_us = sim_now_us(s->sim);
    if (object->writer == NULL) {
        object->created_us = object->written_us;
        object->writer = s->sender;
    }
    if (w->on_stored != NULL) w->on_stored(w->arg, s, object, was_different);
    put_etag(s, object);
    s->counts.puts++;
    sim_trace(s->sim, object->crc);
    if (s->on_put != NULL) s->on_put(s->arg, object, was_different);
}

static int copy_object(struct sim_s3 *s, const struct s3_request *q)
{
    const struct sim_object *from = sim_bucket_find(&s->bucket, q->source);
    if (from == NULL) return fail(s, 404, "NoSuchKey");

    store(s, q->key, buf_slice(from->bytes));
    put_text(s, "<CopyObjectResult><ETag>\"%08x\"</ETag></CopyObjectResult>", from->crc);
    return 200;
}

static int get_object(struct sim_s3 *s, const struct s3_request *q)
{
    struct sim_object *object = sim_bucket_find(&s->bucket, q->key);
    s->counts.gets++;
    if (object != NULL && object->damage != DAMAGE_NONE) {
        s->counts.damaged_reads++;
        object->damage_read_us = sim_now_us(s->sim);
    }
    if (object == NULL || object->damage == DAMAGE_LOST) return fail(s, 404, "NoSuchKey");

    sim_note_job_end(s->sim, &object->found_us);
    struct slice bytes = buf_slice(object->bytes);
    uint64_t damaged_at = object->damaged_bit / 8;
    if (object->damage == DAMAGE_SHORT) bytes.size = damaged_at;
    bool has_range = q->first != NOT_A_NUMBER;
    if (has_range && q->first >= bytes.size) return fail(s, 416, "InvalidRange");

    uint64_t from = has_range ? q->first : 0;
    uint64_t to = has_range && q->last < bytes.size ? q->last + 1 : bytes.size;
    write_bytes(&s->body, bytes.data + from, to - from);
    if (object->damage == DAMAGE_FLIPPED && damaged_at >= from && damaged_at < to)
        s->body.base[damaged_at - from] ^= (uint8_t)(1u << object->damaged_bit % 8);
    if (!has_range) return 200;

    (void)snprintf(s->route.headers[0], sizeof s->route.headers[0],
                   "Content-Range: bytes %" PRIu64 "-%" PRIu64 "/%zu", from, to - 1, bytes.size);
    return 206;
}

static void delete_object(struct sim_s3 *s, const char *key)
{
    struct sim_object *object = sim_bucket_find(&s->bucket, key);
    if (object == NULL) return;

    const struct sim_watcher *w = &s->sim->watcher;
    if (w->on_object != NULL) w->on_object(w->arg, s, object);
    sim_object_delete(object);
    s->counts.deletes++;
    if (s->on_delete != NULL) s->on_delete(s->arg, object);
}

/* Single keys may fail within a successful response. */
static int delete_objects(struct sim_s3 *s, const struct s3_request *q)
{
    char key[SIM_KEY_SIZE];
    struct slice xml = q->body;
    put_text(s, "<DeleteResult>");
    while (take_element(&xml, "<Key>", key)) {
        if (sim_chance(&s->prng, s->faults.error_ppm / 4)) {
            put_text(s, "<Error><Key>%s</Key><Code>InternalError</Code></Error>", key);
        } else {
            delete_object(s, key);
        }
    }
    put_text(s, "</DeleteResult>");
    return 200;
}

/* The continuation token is the first key of the next page. */
static int list_objects(struct sim_s3 *s, const struct s3_request *q)
{
    char prefix[SIM_KEY_SIZE], token[SIM_KEY_SIZE], directory[SIM_KEY_SIZE] = "";
    bool is_shallow = has_parameter(q, "delimiter");
    (void)get_parameter(q, "prefix", prefix);
    uint32_t index =
        sim_bucket_seek(&s->bucket, get_parameter(q, "continuation-token", token) ? token : prefix);
    s->counts.lists++;
    put_text(s, "<ListBucketResult>");
    for (uint32_t count = 0; index < s->bucket.count; index++) {
        struct sim_object *o = s->bucket.objects[index];
        if (!has_prefix(o->key, prefix)) break;
        if (o->bytes == NULL || (directory[0] != '\0' && has_prefix(o->key, directory))) continue;
        if (count++ == s->page_keys) {
            put_text(s, "<IsTruncated>true</IsTruncated>");
            put_text(s, "<NextContinuationToken>%s</NextContinuationToken>", o->key);
            put_text(s, "</ListBucketResult>");
            return 200;
        }
        const char *slash = is_shallow ? strchr(o->key + strlen(prefix), '/') : NULL;
        if (slash != NULL) {
            decode(o->key, (size_t)(slash + 1 - o->key), directory);
            put_text(s, "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>", directory);
            continue;
        }
        sim_note_job_end(s->sim, &o->found_us);
        char date[32];
        time_t seconds = (SIM_WALL_START_MS + (int64_t)(o->written_us / US_PER_MS)) / 1000;
        (void)strftime(date, sizeof date, "%FT%T.000Z", gmtime_r(&seconds, &(struct tm){0}));
        put_text(s, "<Contents><Key>%s</Key><LastModified>%s</LastModified>", o->key, date);
        put_text(s, "<Size>%zu</Size></Contents>", buf_slice(o->bytes).size);
    }
    put_text(s, "<IsTruncated>false</IsTruncated></ListBucketResult>");
    return 200;
}

/* ---- Multipart uploads. Parts may have any size. ---- */

static int begin_upload(struct sim_s3 *s, const struct s3_request *q)
{
    struct sim_upload *u = zeroed(sizeof *u);
    u->id = ++s->upload_count;
    u->begun_us = sim_now_us(s->sim);
    memcpy(u->key, q->key, sizeof u->key);
    TAILQ_INSERT_TAIL(&s->uploads, u, link);
    put_text(s, "<InitiateMultipartUploadResult><UploadId>%" PRIu64 "</UploadId>", u->id);
    put_text(s, "</InitiateMultipartUploadResult>");
    return 200;
}

static void end_upload(struct sim_s3 *s, struct sim_upload *u)
{
    TAILQ_REMOVE(&s->uploads, u, link);
    sim_bucket_close(&u->parts);
    free(u);
}

static int complete_upload(struct sim_s3 *s, const struct s3_request *q, struct sim_upload *u)
{
    char text[SIM_KEY_SIZE];
    struct slice xml = q->body;
    struct writer whole = writer_with(BODY_MAX_BYTES);
    bool has_all = true;
    while (has_all && take_element(&xml, "<PartNumber>", text)) {
        (void)snprintf(text, sizeof text, "%05llu", strtoull(text, NULL, 10));
        const struct sim_object *part = sim_bucket_find(&u->parts, text);
        has_all = part != NULL;
        if (has_all) write_slice(&whole, buf_slice(part->bytes));
    }
    if (has_all) store(s, u->key, writer_slice(&whole));
    writer_close(&whole);
    if (!has_all) return fail(s, 400, "InvalidPart");

    end_upload(s, u);
    s->counts.multiparts++;
    put_text(s, "<CompleteMultipartUploadResult><ETag>\"0-1\"</ETag>");
    put_text(s, "</CompleteMultipartUploadResult>");
    return 200;
}

static int continue_upload(struct sim_s3 *s, const struct s3_request *q)
{
    uint64_t id = get_number(q, "uploadId");
    struct sim_upload *u = TAILQ_FIRST(&s->uploads);
    while (u != NULL && u->id != id) u = TAILQ_NEXT(u, link);
    if (u == NULL || strcmp(u->key, q->key) != 0) return fail(s, 404, "NoSuchUpload");

    if (strcmp(q->method, "POST") == 0) return complete_upload(s, q, u);
    if (strcmp(q->method, "DELETE") == 0) {
        end_upload(s, u);
        s->counts.aborts++;
        return 204;
    }
    char number[32];
    bool was_different;
    (void)snprintf(number, sizeof number, "%05" PRIu64, get_number(q, "partNumber"));
    put_etag(s, sim_bucket_put(&u->parts, number, q->body, &was_different));
    if (was_different)
        sim_violation(s->sim, "[rewritten] part %s of %s gets a second content", number, u->key);
    return 200;
}

static int list_uploads(struct sim_s3 *s, const struct s3_request *q)
{
    char prefix[SIM_KEY_SIZE];
    (void)get_parameter(q, "prefix", prefix);
    uint64_t after = get_number(q, "upload-id-marker");
    const struct sim_upload *u, *last = NULL;
    uint32_t count = 0;
    s->counts.lists++;
    put_text(s, "<ListMultipartUploadsResult>");
    TAILQ_FOREACH(u, &s->uploads, link)
    {
        if (!has_prefix(u->key, prefix) || (after != NOT_A_NUMBER && u->id <= after)) continue;
        if (last != NULL && count == s->page_keys) {
            put_text(s, "<NextKeyMarker>%s</NextKeyMarker>", last->key);
            put_text(s, "<NextUploadIdMarker>%" PRIu64 "</NextUploadIdMarker>", last->id);
            break;
        }
        put_text(s, "<Upload><Key>%s</Key><UploadId>%" PRIu64 "</UploadId></Upload>", u->key,
                 u->id);
        last = u;
        count++;
    }
    put_text(s, "<IsTruncated>%s</IsTruncated>", u != NULL ? "true" : "false");
    put_text(s, "</ListMultipartUploadsResult>");
    return 200;
}

/* ---- The server ---- */

static int carry_out(struct sim_s3 *s, const struct s3_request *q)
{
    s->sender = q->sender;
    bool is_get = strcmp(q->method, "GET") == 0;
    if (has_parameter(q, "uploadId")) return continue_upload(s, q);
    if (has_parameter(q, "uploads")) return is_get ? list_uploads(s, q) : begin_upload(s, q);
    if (has_parameter(q, "delete")) return delete_objects(s, q);
    if (is_get) return q->key[0] == '\0' ? list_objects(s, q) : get_object(s, q);
    if (strcmp(q->method, "DELETE") == 0) {
        delete_object(s, q->key);
        return 204;
    }
    CHECK(strcmp(q->method, "PUT") == 0);
    if (q->source[0] != '\0') return copy_object(s, q);
    store(s, q->key, q->body);
    return 200;
}

static void drop_late(struct s3_request *q)
{
    TAILQ_REMOVE(&q->server->late, q, link);
    buf_unref(q->kept);
    free(q);
}

static void on_late(void *request)
{
    struct s3_request *q = request;
    q->server->counts.late_requests++;
    q->server->late_sent_us = q->sent_us;
    (void)carry_out(q->server, q);
    q->server->late_sent_us = 0;
    drop_late(q);
}

static void postpone(struct sim_s3 *s, const struct s3_request *request, uint32_t timeout_ms)
{
    struct s3_request *q = zeroed(sizeof *q);
    *q = *request;
    q->sent_us = sim_now_us(s->sim);
    q->kept = buf_of(request->body);
    q->body = buf_slice(q->kept);
    TAILQ_INSERT_TAIL(&s->late, q, link);
    uint64_t delay_ms = timeout_ms + prng_range(&s->prng, 0, s->faults.late_max_ms);
    sim_at(s->sim, sim_now_us(s->sim) + delay_ms * US_PER_MS, on_late, q);
}

static int respond_in_outage(struct sim_s3 *s)
{
    s->counts.outage_requests++;
    if (s->outage == OUTAGE_HANGS) s->route.delay_ms = UINT32_MAX;
    if (s->outage == OUTAGE_THROTTLES) return fail(s, 503, "SlowDown");
    return s->outage == OUTAGE_DENIES ? fail(s, 403, "AccessDenied") : 0;
}

static int respond_with_error(struct sim_s3 *s, const struct s3_request *q)
{
    s->counts.errors++;
    /* Amazon reports a failed completion with status 200. */
    bool is_completion = strcmp(q->method, "POST") == 0 && has_parameter(q, "uploadId");
    switch (prng_range(&s->prng, 0, 2)) {
    case 0: return fail(s, 503, "SlowDown");
    case 1: return fail(s, is_completion ? 200 : 500, "InternalError");
    default: return 0;
    }
}

static bool is_skewed(struct sim_s3 *s, const struct sim_node *node, const struct s3_request *q)
{
    if (!s->tells_time) return llabs(node->host->wall_skew_ms) > SKEW_MAX_MS;

    int64_t now_ms = SIM_WALL_START_MS + (int64_t)(sim_now_us(s->sim) / US_PER_MS);
    if (llabs(q->signed_ms - now_ms) <= SKEW_MAX_MS) return false;

    time_t seconds = now_ms / 1000;
    (void)strftime(s->route.headers[0], sizeof s->route.headers[0], "Date: %a, %d %b %Y %T GMT",
                   gmtime_r(&seconds, &(struct tm){0}));
    return true;
}

static int respond(struct sim_s3 *s, const struct sim_node *node, const struct s3_request *q,
                   uint32_t timeout_ms)
{
    const struct sim_s3_faults *f = &s->faults;
    bool is_slow = sim_chance(&s->prng, f->slow_ppm);
    s->route.delay_ms = (uint32_t)prng_range(&s->prng, 1, is_slow ? timeout_ms : f->delay_max_ms);
    if (s->outage != OUTAGE_NONE && (s->outage_node == NULL || s->outage_node == node))
        return respond_in_outage(s);
    if (!q->has_access_key) return fail(s, 403, "InvalidAccessKeyId");
    if (is_skewed(s, node, q)) return fail(s, 403, "RequestTimeTooSkewed");
    if (sim_chance(&s->prng, f->error_ppm)) return respond_with_error(s, q);
    if (sim_chance(&s->prng, f->late_ppm)) {
        if (strcmp(q->method, "GET") != 0) postpone(s, q, timeout_ms);
        s->route.delay_ms = UINT32_MAX;
        return 0;
    }
    int status = carry_out(s, q);
    if (!sim_chance(&s->prng, f->lost_response_ppm)) return status;

    s->counts.lost_responses++;
    if (prng_chance(&s->prng, 1, 2)) s->route.delay_ms = UINT32_MAX;
    return 0;
}

static void serve(void *server, const struct sim_node *node, const struct http_client_request *http)
{
    struct sim_s3 *s = server;
    struct s3_request q = {.server = s, .sender = node};
    parse(http, &q);
    const struct sim_watcher *w = &s->sim->watcher;
    bool is_read = strcmp(q.method, "GET") == 0 || strcmp(q.method, "HEAD") == 0;
    if (!is_read && w->on_change != NULL) w->on_change(w->arg, node, q.method, q.key);
    writer_reset(&s->body);
    s->route.headers[0][0] = '\0';
    s->route.headers[1][0] = '\0';
    const char *crc = get_header(http, CRC_HEADER);
    if (crc != NULL)
        (void)snprintf(s->route.headers[1], sizeof s->route.headers[1], CRC_HEADER " %s", crc);
    s->route.status = respond(s, node, &q, http->timeout_ms);
    CHECK(writer_ok(&s->body));
    s->route.body = slice_or_empty(writer_slice(&s->body));
}

void sim_s3_init(struct sim_s3 *s, struct sim *sim)
{
    *s = (struct sim_s3){.sim = sim,
                         .endpoint = SIM_S3_ENDPOINT,
                         .prng = sim_prng(sim, 12000),
                         .page_keys = 1000,
                         .faults.delay_max_ms = 10,
                         .route = {.url = BASE_URL, .serve = serve, .server = s},
                         .body = writer_with(BODY_MAX_BYTES)};
    TAILQ_INIT(&s->uploads);
    TAILQ_INIT(&s->late);
    sim_http_serve(sim, &s->route);
}

void sim_s3_make_second(struct sim_s3 *s)
{
    s->endpoint = SECOND_ENDPOINT;
    s->route.url = SECOND_ENDPOINT "/" SIM_S3_BUCKET;
    s->prng = sim_prng(s->sim, 12001);
}

void sim_s3_close(struct sim_s3 *s)
{
    while (!TAILQ_EMPTY(&s->uploads)) end_upload(s, TAILQ_FIRST(&s->uploads));
    while (!TAILQ_EMPTY(&s->late)) drop_late(TAILQ_FIRST(&s->late));
    sim_bucket_close(&s->bucket);
    writer_close(&s->body);
    *s = (struct sim_s3){0};
}
