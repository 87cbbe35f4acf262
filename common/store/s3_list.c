#include "common/store/s3_list.h"

#include <stdio.h>
#include <stdlib.h>

#include "common/store/s3_request.h"
#include "common/store/store_time.h"
#include "common/text/text.h"

#define FULL_KEY_SIZE 1025

struct page {
    const struct s3_bucket *bucket;
    char prefix[2 * STORE_KEY_SIZE]; /* With that of the bucket. */
    char entries_max[16];
    struct s3_response response;
    bool is_encoded;
};

static void page_init(struct page *p, const struct store_call *c, const struct store_listing *l)
{
    *p = (struct page){.bucket = &s3_of(c)->bucket};
    (void)snprintf(p->prefix, sizeof p->prefix, "%s%s", p->bucket->prefix, l->prefix);
    (void)snprintf(p->entries_max, sizeof p->entries_max, "%u", c->store->page_entries);
}

/* Keys come percent-encoded, because XML cannot carry every character of other programs' keys.
 * Some servers ignore that wish. */
static int page_request(struct store_call *c, const struct s3_request *q, struct page *p)
{
    int rc = s3_send(c, q, &p->response);
    p->is_encoded = rc == 0 && strcmp(xml_text(p->response.document, "EncodingType"), "url") == 0;
    return rc;
}

static bool decode(const struct page *p, const char *text, char out[FULL_KEY_SIZE])
{
    size_t size = 0;
    for (; *text != '\0' && size + 1 < FULL_KEY_SIZE; text++) {
        char c = p->is_encoded && *text == '+' ? ' ' : *text;
        if (p->is_encoded && c == '%' && strspn(text + 1, "0123456789abcdefABCDEF") >= 2) {
            c = (char)strtol((char[]){text[1], text[2], '\0'}, NULL, 16);
            text += 2;
        }
        if (c == '\0') return false;
        out[size++] = c;
    }
    out[size] = '\0';
    return *text == '\0';
}

/* Returns the key relative to the store's URL, or NULL if the listing skips it. */
static const char *key_of(const struct page *p, const char *text, bool is_directory,
                          char buffer[FULL_KEY_SIZE])
{
    size_t size = strlen(p->prefix);
    if (!decode(p, text, buffer) || strncmp(buffer, p->prefix, size) != 0 || buffer[size] == '\0')
        return NULL;

    const char *key = buffer + strlen(p->bucket->prefix);
    return store_is_key(key, is_directory) ? key : NULL;
}

/* `next` is the position of the next page; it is empty if the response has none. */
static int advance(struct store_call *c, struct store_listing *l, const struct page *p,
                   const char *next)
{
    uint32_t count = 0;
    for (const struct xml *e = p->response.document->child; e != NULL; e = e->next)
        count += xml_is(e, "Contents") || xml_is(e, "CommonPrefixes") || xml_is(e, "Upload");
    if (count > STORE_PAGE_ENTRIES) return s3_fail_for_response(c, "has too many entries");

    const char *truncated = xml_text(p->response.document, "IsTruncated");
    if (strcmp(truncated, "false") != 0) {
        if (strcmp(truncated, "true") != 0 || next[0] == '\0' || strcmp(next, l->position) == 0 ||
            strlen(next) >= sizeof l->position)
            return s3_fail_for_response(c, "does not tell where the listing continues");
        memcpy(l->position, next, strlen(next) + 1);
    }
    l->is_complete = truncated[0] == 'f';
    return 0;
}

static bool read_facts(const struct xml *contents, struct store_entry *out)
{
    int64_t size = 0;
    bool is_valid = text_to_i64(slice_of_text(xml_text(contents, "Size")), &size) && size >= 0 &&
                    store_time_parse_iso(xml_text(contents, "LastModified"), &out->changed_ms);
    out->size_bytes = (uint64_t)size;
    return is_valid;
}

static void visit_objects(const struct page *p, store_visit_fn *visit, void *arg)
{
    for (const struct xml *e = p->response.document->child; e != NULL; e = e->next) {
        char buffer[FULL_KEY_SIZE];
        struct store_entry entry = {0};
        if (xml_is(e, "CommonPrefixes"))
            entry.key = key_of(p, xml_text(e, "Prefix"), true, buffer);
        else if (xml_is(e, "Contents") && read_facts(e, &entry))
            entry.key = key_of(p, xml_text(e, "Key"), false, buffer);
        if (entry.key != NULL) visit(arg, &entry);
    }
}

/* Older releases of Ceph respond in version 1, which continues after a key. Its position is a blank
 * and that key. Returns "" if the response has no position. */
static const char *next_position(const struct page *p, char buffer[1 + FULL_KEY_SIZE])
{
    const struct xml *document = p->response.document;
    const char *token = xml_text(document, "NextContinuationToken");
    if (token[0] != '\0' || xml_child(document, "Marker") == NULL) return token;

    buffer[0] = ' ';
    bool has_key = decode(p, xml_text(document, "NextMarker"), buffer + 1) && buffer[1] != '\0';
    return has_key ? buffer : "";
}

int s3_list(struct store_call *c, struct store_listing *l, store_visit_fn *visit, void *arg)
{
    struct page p;
    page_init(&p, c, l);
    bool is_marker = l->position[0] == ' ', is_token = !is_marker && l->position[0] != '\0';
    const struct s3_request q = {
        .method = "GET",
        .parameters = {{"continuation-token", is_token ? l->position : NULL},
                       {"delimiter", l->is_shallow ? "/" : NULL},
                       {"encoding-type", "url"},
                       {"list-type", is_marker ? NULL : "2"},
                       {"marker", is_marker ? l->position + 1 : NULL},
                       {"max-keys", p.entries_max},
                       {"prefix", p.prefix}},
        .root = "ListBucketResult"};
    int rc = page_request(c, &q, &p);
    if (rc == -ERR_ABSENT)
        rc = store_fail(c->cause, -ERR_DENIED,
                        "the server takes the bucket for an object; remove the bucket's name from "
                        "remote.log.storage.s3.endpoint");
    const struct xml *document = p.response.document;
    for (const struct xml *e = rc == 0 ? document->child : NULL; e != NULL; e = e->next) {
        if (xml_is(e, "Contents") && !read_facts(e, &(struct store_entry){0}))
            rc = s3_fail_for_response(c, "lists an object without its size or time");
    }
    if (rc == 0) rc = advance(c, l, &p, next_position(&p, (char[1 + FULL_KEY_SIZE]){0}));
    if (rc == 0) visit_objects(&p, visit, arg);
    s3_response_close(&p.response);
    return rc;
}

static void visit_uploads(const struct page *p, store_visit_upload_fn *visit, void *arg)
{
    for (const struct xml *e = p->response.document->child; e != NULL; e = e->next) {
        if (!xml_is(e, "Upload")) continue;

        char buffer[FULL_KEY_SIZE];
        struct store_upload upload = {0};
        const char *key = key_of(p, xml_text(e, "Key"), false, buffer);
        const char *id = xml_text(e, "UploadId");
        if (key == NULL || id[0] == '\0' || strlen(id) >= sizeof upload.id) continue;
        memcpy(upload.key, key, strlen(key));
        memcpy(upload.id, id, strlen(id));
        visit(arg, &upload);
    }
}

/* The position has the ID of an upload, a blank, and its full key. */
int s3_list_uploads(struct store_call *c, struct store_listing *l, store_visit_upload_fn *visit,
                    void *arg)
{
    struct page p;
    page_init(&p, c, l);
    char id[sizeof l->position];
    memcpy(id, l->position, sizeof id);
    char *marker = strchr(id, ' ');
    if (marker != NULL) *marker++ = '\0';
    const struct s3_request q = {.method = "GET",
                                 .parameters = {{"encoding-type", "url"},
                                                {"key-marker", marker},
                                                {"max-uploads", p.entries_max},
                                                {"prefix", p.prefix},
                                                {"upload-id-marker", id[0] == '\0' ? NULL : id},
                                                {"uploads", ""}},
                                 .root = "ListMultipartUploadsResult"};
    int rc = page_request(c, &q, &p);
    if (rc == 0) {
        char key[FULL_KEY_SIZE], next[sizeof l->position + FULL_KEY_SIZE + 1] = "";
        const char *next_id = xml_text(p.response.document, "NextUploadIdMarker");
        if (decode(&p, xml_text(p.response.document, "NextKeyMarker"), key) &&
            (key[0] != '\0' || next_id[0] != '\0'))
            (void)snprintf(next, sizeof next, "%.2048s %s", next_id, key);
        rc = advance(c, l, &p, next);
    }
    if (rc == 0) visit_uploads(&p, visit, arg);
    s3_response_close(&p.response);
    return rc;
}
