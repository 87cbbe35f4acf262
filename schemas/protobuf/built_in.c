/* The files that a schema may import without a reference, as in Confluent's registry. The library
 * has those of google/protobuf/. */
#include "common/base/check.h"
#include "schemas/protobuf/descriptor.h"
#include "schemas/protobuf/steps.h"
#include "schemas/protobuf/wire.h"

#define PACKAGE(name) "syntax = 'proto3'; package " name ";"
#define GOOGLE(name, text)                                        \
    {                                                             \
        "google/type/" name ".proto", PACKAGE("google.type") text \
    }
#define META(owner, name) "extend google.protobuf." owner "Options { Meta " name "_meta = 1088; }"

/* clang-format off */
static const struct {
    const char *name;
    const char *text;
} FILES[] = {
    {"confluent/meta.proto", PACKAGE("confluent")
        "message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3;"
        "  repeated Rule rules = 4; }"
        "message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }"
        META("File", "file") META("Message", "message") META("Field", "field") META("Enum", "enum")
        META("EnumValue", "enum_value")},
    {"confluent/type/decimal.proto", PACKAGE("confluent.type")
        "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"},
    {"confluent/type/variant.proto", PACKAGE("confluent.type")
        "message Variant { bytes metadata = 1; bytes value = 2; }"},
    GOOGLE("calendar_period",
        "enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3;"
        "  MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }"),
    GOOGLE("color",
        "message Color { float red = 1; float green = 2; float blue = 3;"
        "  google.protobuf.FloatValue alpha = 4; }"),
    GOOGLE("date", "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"),
    GOOGLE("datetime",
        "message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4;"
        "  int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;"
        "  oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }"
        "message TimeZone { string id = 1; string version = 2; }"),
    GOOGLE("dayofweek",
        "enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3;"
        "  THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }"),
    GOOGLE("decimal", "message Decimal { string value = 1; }"),
    GOOGLE("expr",
        "message Expr { string expression = 1; string title = 2; string description = 3;"
        "  string location = 4; }"),
    GOOGLE("fraction", "message Fraction { int64 numerator = 1; int64 denominator = 2; }"),
    GOOGLE("interval",
        "message Interval { google.protobuf.Timestamp start_time = 1;"
        "  google.protobuf.Timestamp end_time = 2; }"),
    GOOGLE("latlng", "message LatLng { double latitude = 1; double longitude = 2; }"),
    GOOGLE("money",
        "message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"),
    GOOGLE("month",
        "enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4;"
        "  MAY = 5; JUNE = 6; JULY = 7; AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11;"
        "  DECEMBER = 12; }"),
    GOOGLE("phone_number",
        "message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; }"
        "  oneof kind { string e164_number = 1; ShortCode short_code = 2; }"
        "  string extension = 3; }"),
    GOOGLE("postal_address",
        "message PostalAddress { int32 revision = 1; string region_code = 2;"
        "  string language_code = 3; string postal_code = 4; string sorting_code = 5;"
        "  string administrative_area = 6; string locality = 7; string sublocality = 8;"
        "  repeated string address_lines = 9; repeated string recipients = 10;"
        "  string organization = 11; }"),
    GOOGLE("quaternion",
        "message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }"),
    GOOGLE("timeofday",
        "message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3;"
        "  int32 nanos = 4; }"),
};
/* clang-format on */

static void add_file(struct protobuf_schema *s, struct element **files, struct slice name,
                     struct slice text)
{
    char why[SCHEMA_WHY_SIZE];
    struct element *file;
    CHECK(protobuf_read_text(&s->region, text, &file, why) == 0);
    file->name = region_copy(&s->region, name);
    file->next = *files;
    *files = file;
}

static const void *parse_all(void)
{
    static struct protobuf_schema s;
    struct writer descriptor = writer_with(SIZE_MAX), text = writer_with(SIZE_MAX);
    struct element *files = NULL;
    char why[SCHEMA_WHY_SIZE];
    for (size_t i = 0; protobuf_library_file(i, protobuf_output_to(&descriptor)); i++) {
        CHECK(protobuf_read_descriptor(writer_slice(&descriptor), &text, why) == 0);
        add_file(&s, &files, wire_find(writer_slice(&descriptor), D_NAME).bytes,
                 writer_slice(&text));
        writer_reset(&descriptor);
        writer_reset(&text);
    }
    for (size_t i = 0; i < sizeof FILES / sizeof *FILES; i++)
        add_file(&s, &files, slice_of_text(FILES[i].name), slice_of_text(FILES[i].text));
    CHECK(protobuf_link(&s, files, false, why) == 0);
    writer_close(&text);
    writer_close(&descriptor);
    return &s;
}

const struct protobuf_schema *protobuf_built_in(void)
{
    return protobuf_library_once(parse_all);
}
