#include "tests/sim/schemas/schema_texts.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"

#define MARK "mark"

const char *subject_name(enum sim_subject subject)
{
    static const char *const NAMES[SUBJECT_COUNT] = {VALIDATED_TOPIC "-value", "plain", "base",
                                                     ":.other:inner", "kept"};
    CHECK(subject < SUBJECT_COUNT);
    return NAMES[subject];
}

enum sim_subject subject_find(const char *name)
{
    enum sim_subject subject = 0;
    while (subject < SUBJECT_COUNT && (name == NULL || strcmp(name, subject_name(subject)) != 0))
        subject++;
    return subject;
}

uint32_t schema_in_text(const char *text)
{
    const char *at = text == NULL ? NULL : strstr(text, MARK);
    return at == NULL ? NO_SCHEMA : (uint32_t)strtoul(at + strlen(MARK), NULL, 10);
}

static bool has_string(uint32_t schema)
{
    return schema_family(schema) % 2 == 1;
}

uint32_t schema_payload(uint32_t schema, uint8_t out[SCHEMA_PAYLOAD_MAX_BYTES])
{
    memset(out, 0, SCHEMA_PAYLOAD_MAX_BYTES);
    switch (schema_family(schema)) {
    case FAMILY_PROTOBUF_INT:
    case FAMILY_PROTOBUF_STRING: return 1; /* The index of the message. */
    case FAMILY_JSON_INT: out[0] = '7'; return 1;
    case FAMILY_JSON_STRING: out[0] = out[1] = '"'; return 2;
    case FAMILY_AVRO_INT:
    case FAMILY_AVRO_STRING:
    case FAMILY_BASE: break;
    }
    return schema_reference(schema) > 0 ? 3 : 2;
}

/* An apostrophe stands for a quotation mark. */
static void write_avro(uint32_t schema, struct strbuf *out)
{
    strbuf_printf(
        out,
        "{'type':'record','name':'%s','fields':[{'name':'f','type':'%s'},"
        "{'name':'" MARK "%u','type':'int','default':0}%s]}",
        schema_family(schema) == FAMILY_BASE ? "Base" : "R", has_string(schema) ? "string" : "int",
        schema,
        schema_reference(schema) > 0 ? ",{'name':'b','type':['null','Base'],'default':null}" : "");
}

void schema_write_members(uint32_t schema, struct strbuf *out)
{
    char text[SCHEMA_MEMBERS_SIZE / 2];
    struct strbuf plain = {.to = text, .size = sizeof text};
    const char *type = "AVRO";
    enum schema_family family = schema_family(schema);
    if (family == FAMILY_PROTOBUF_INT || family == FAMILY_PROTOBUF_STRING) {
        type = "PROTOBUF";
        strbuf_printf(&plain, "syntax = 'proto3'; message R { %s f = 1; int32 " MARK "%u = 2; }",
                      has_string(schema) ? "string" : "int32", schema);
    } else if (family == FAMILY_JSON_INT || family == FAMILY_JSON_STRING) {
        type = "JSON";
        strbuf_printf(&plain, "{'title': '" MARK "%u', 'type': '%s'}", schema,
                      has_string(schema) ? "string" : "integer");
    } else {
        write_avro(schema, &plain);
    }
    strbuf_printf(out, "\"schemaType\":\"%s\",", type);
    if (schema_reference(schema) > 0) {
        strbuf_printf(out,
                      "\"references\":[{\"name\":\"Base\",\"subject\":\"%s\",\"version\":%d}],",
                      subject_name(SUBJECT_BASE), schema_reference(schema));
    }
    strbuf_printf(out, "\"schema\":\"");
    for (const char *at = text; *at != '\0';) {
        int size = (int)strcspn(at, "'");
        strbuf_printf(out, "%.*s%s", size, at, at[size] != '\0' ? "\\\"" : "");
        at += size + (at[size] != '\0');
    }
    strbuf_printf(out, "\"");
}
