/* Any response to a request gives a result that store.h allows, and a cause of one line. */
#include "common/store/store_backend.h"
#include "tests/fuzz/edits.h"
#include "tests/unit/common/s3_script.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum request { LIST, LIST_UPLOADS, BEGIN, PART, DELETE, RANGE, COPY, REQUEST_COUNT };

static const char HEADERS[] = "Date: Fri, 24 May 2013 00:00:00 GMT\nContent-Range: bytes 2-5/6\n"
                              "ETag: \"e\"\nx-amz-bucket-region: r\n";

static const char *const BODIES[REQUEST_COUNT] = {
    [LIST] = "<ListBucketResult><Contents><Key>p/t%2Fa</Key><Size>7</Size><LastModified>"
             "2013-05-24T00:00:00.5Z</LastModified></Contents><CommonPrefixes><Prefix>p/t/b/"
             "</Prefix></CommonPrefixes><EncodingType>url</EncodingType><IsTruncated>true"
             "</IsTruncated><NextContinuationToken>x</NextContinuationToken></ListBucketResult>",
    [LIST_UPLOADS] = "<ListMultipartUploadsResult><Upload><Key>p/t/a</Key><UploadId>1</UploadId>"
                     "</Upload><IsTruncated>true</IsTruncated><NextKeyMarker>p/t/a</NextKeyMarker>"
                     "<NextUploadIdMarker>1</NextUploadIdMarker></ListMultipartUploadsResult>",
    [BEGIN] =
        "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>",
    [PART] = "",
    [DELETE] = "<DeleteResult><Error><Key>p/a</Key><Code>NoSuchKey</Code></Error></DeleteResult>",
    [RANGE] = "2345",
    [COPY] = "<Error><Code>SlowDown</Code><Message>a&#10;b</Message><Region>r</Region></Error>",
};

static void on_entry(void *arg, const struct store_entry *entry)
{
    CHECK(strncmp(entry->key, "t/", 2) == 0);
    CHECK(store_is_key(entry->key, false) || store_is_key(entry->key, true));
    ++*(uint32_t *)arg;
}

static void on_upload(void *arg, const struct store_upload *upload)
{
    CHECK(upload->id[0] != '\0');
    on_entry(arg, &(struct store_entry){.key = upload->key});
}

static int send_request(struct store_call *c, enum request request, uint32_t *entry_count)
{
    struct store_listing listing = {.prefix = "t/"};
    struct store_upload upload = {.key = "a", .id = "1"};
    switch (request) {
    case LIST: return store_list(c, &listing, on_entry, entry_count);
    case LIST_UPLOADS: return store_list_uploads(c, &listing, on_upload, entry_count);
    case BEGIN: return store_upload_begin(c, &upload);
    case PART:
        return store_upload_part(c, &upload, 1, 0, slice_of_text("x"), &(struct store_part){0});
    case DELETE: return store_delete(c, (const char *[]){"a", "b"}, 2);
    case RANGE: return store_get_range(c, "a", 2, 4, (char[4]){0});
    case COPY:
    case REQUEST_COUNT: break;
    }
    return store_copy(c, "a", "b");
}

static char *text_of(struct slice bytes)
{
    char *text = strndup((const char *)slice_or_empty(bytes).data, bytes.size);
    CHECK(text != NULL);
    return text;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const int STATUSES[] = {200, 206, 301, 400, 403, 404, 416, 501, 503};
    struct prng p = prng_from_bytes(data, size);
    enum request request = (enum request)(size % REQUEST_COUNT);
    uint64_t kind = prng_range(&p, 0, 3);
    struct slice valid = slice_of_text(BODIES[request]);
    char *body = text_of(kind == 0 ? slice_of(data, size) : kind == 1 ? valid : edited(&p, valid));
    char *headers = text_of(edited(&p, slice_of_text(HEADERS)));
    const struct reply reply = {
        STATUSES[prng_chance(&p, 2, 3) ? request == RANGE : prng_range(&p, 0, 8)], headers, body};

    struct script script;
    script_init(&script, &reply, 1);
    struct store_call c = {.fs = &script.fs};
    const struct store_options options = {
        .url = "s3://bucket/p", .endpoint = "http://h", .access_key_id = "i", .secret_key = "s"};
    CHECK(store_open(&options, &c.store, c.cause) == 0);
    uint32_t entry_count = 0;
    int rc = send_request(&c, request, &entry_count);
    CHECK((rc == 0) == (c.cause[0] == '\0'));
    CHECK(IMPLIES(rc != 0, entry_count == 0));
    CHECK(IMPLIES(reply.status >= 300 && request != DELETE, rc != 0));
    CHECK(IMPLIES(kind == 1 && reply.status == 200 && request <= LIST_UPLOADS, entry_count > 0));
    for (const char *at = c.cause; *at != '\0'; at++) CHECK((uint8_t)*at >= ' ');
    store_close(c.store);
    free(headers);
    free(body);
    return 0;
}
