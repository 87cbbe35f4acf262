/* Serves the commands of test_transcript.py on standard input. Each command and each reply is a
 * length and that many bytes; so is each text in a command.
 *
 *   A type pattern operation permission name principal host    adds an ACL
 *   T id name                                                  adds a topic
 *   Q key version principal request       replies R and the response; or H, the request for the
 *                                         handler, and a response with success for each entry
 *   H response                            follows an H; replies R and the completed response */
#include <stdio.h>

#include "common/base/check.h"
#include "security/acl/error_response.h"
#include "tests/unit/security/acl/scene.h"

#define MEMORY_BYTES (1u << 22)

static _Alignas(16) uint8_t memory[MEMORY_BYTES];
static struct arena arena = {.base = memory, .size = sizeof memory};
static struct meta_image image;

/* Returns an absent slice at the end of the input. */
static struct slice read_command(void)
{
    uint32_t size;
    if (fread(&size, sizeof size, 1, stdin) != 1) return (struct slice){0};

    size = be32toh(size);
    uint8_t *bytes = arena_take(&arena, size, 1);
    CHECK(bytes != NULL);
    size_t count = fread(bytes, 1, size, stdin);
    CHECK(count == size);
    return slice_of(bytes, size);
}

static struct slice read_sized(struct reader *in)
{
    return read_slice(in, read_u32(in));
}

static void reply(struct slice bytes)
{
    uint32_t size = htobe32((uint32_t)bytes.size);
    (void)fwrite(&size, sizeof size, 1, stdout);
    (void)fwrite(slice_or_empty(bytes).data, 1, bytes.size, stdout);
}

static void reply_message(const struct acl_request *q, const struct schema *schema,
                          const void *message)
{
    struct writer out = writer_with(MEMORY_BYTES);
    int rc = kafka_encode(schema, kafka_api_version(q->api, q->version), message, &out);
    CHECK(rc == 0);
    reply(writer_slice(&out));
    (void)fflush(stdout);
    writer_close(&out);
}

static void *decode(const struct acl_request *q, const struct schema *schema, struct slice bytes)
{
    void *message = arena_take(&arena, 1, schema->size);
    int rc = kafka_decode(schema, kafka_api_version(q->api, q->version), bytes, &arena, message);
    CHECK(rc == 0);
    return message;
}

static void *run_handler(const struct acl_request *q, struct slice denials)
{
    struct error_report success = {.place = ERROR_EVERYWHERE};
    reply(slice_of_text("H"));
    reply_message(q, q->api->request, q->message);
    reply_message(q, q->api->response,
                  error_response(q->api, q->version, q->message, &success, &arena));

    struct reader in = reader_of(read_command());
    uint8_t kind = read_u8(&in);
    CHECK(kind == 'H');
    void *response = decode(q, q->api->response, read_sized(&in));
    bool is_changed = denials.size > 0 || acl_response_is_filtered(q);
    int rc = is_changed ? acl_response_complete(q, response, denials, &arena) : 0;
    CHECK(rc == 0);
    return response;
}

static void on_request(struct reader *in)
{
    struct acl_client client;
    struct acl_request q = {.image = &image, .client = &client, .auto_creates_topics = true};
    q.api = kafka_api_find(read_i16(in));
    q.version = read_i16(in);
    char principal[PRINCIPAL_MAX];
    struct slice name = read_sized(in);
    (void)snprintf(principal, sizeof principal, "%.*s", (int)name.size, (const char *)name.data);
    acl_client_init(&client, &SCENE_OPTIONS, principal, "127.0.0.1");
    q.message = decode(&q, q.api->request, read_sized(in));

    struct writer denials = writer_with(MEMORY_BYTES);
    void *response = NULL;
    int rc = acl_request_is_allowed(&q) ? 0 : acl_request_restrict(&q, &arena, &denials, &response);
    CHECK(rc == 0);
    if (response == NULL) response = run_handler(&q, writer_slice(&denials));
    reply(slice_of_text("R"));
    reply_message(&q, q.api->response, response);
    writer_close(&denials);
}

static void on_acl(struct reader *in)
{
    struct meta_acl_binding binding = {0};
    binding.type = read_i8(in);
    binding.pattern = read_i8(in);
    binding.operation = read_i8(in);
    binding.permission = read_i8(in);
    binding.name = read_sized(in);
    binding.principal = read_sized(in);
    binding.host = read_sized(in);
    scene_add_binding(&image, binding);
}

static void on_topic(struct reader *in)
{
    struct uuid id = read_uuid(in);
    struct slice name = read_sized(in);
    const struct meta_topic *old = meta_topic_by_name(&image, name);
    if (old != NULL)
        scene_apply(&image,
                    (struct meta_record){.kind = META_TOPIC_DELETED, .topic_deleted = {old->id}});
    scene_add_topic(&image, name, id);
}

int main(void)
{
    for (struct slice command; (command = read_command()).data != NULL; arena.used = 0) {
        struct reader in = reader_of(command);
        switch (read_u8(&in)) {
        case 'A': on_acl(&in); break;
        case 'T': on_topic(&in); break;
        case 'Q': on_request(&in); break;
        default: UNREACHABLE();
        }
    }
    meta_image_close(&image);
    return 0;
}
