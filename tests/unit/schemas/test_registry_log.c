/* The records of _schemas: ours, those of other registries, and their compaction. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "common/base/canary.h"
#include "tests/unit/schemas/registry_fixture.h"

#define ID(id, version) "200 {'id':" #id ",'version':" #version ",*"
#define KEY(subject, version) \
    "{'keytype':'SCHEMA','subject':'" subject "','version':" #version ",'magic':1}"
#define OLD_KEY(subject, version) \
    "{'subject': '" subject "', 'version': " #version ", 'magic': 0, 'keytype': 'SCHEMA'}"
#define REDPANDA_KEY(subject, version, seq)                                                    \
    "{'keytype':'SCHEMA','subject':'" subject "','version':" #version ",'magic':1,'seq':" #seq \
    ",'node':0}"
#define VALUE(id, text) "{'id':" #id ",'schema':'" text "','deleted':false}"
#define SUBJECT_KEY(type, subject) "{'keytype':'" type "','subject':'" subject "','magic':0}"
#define IMPORT "{'mode':'IMPORT'}"
#define COMPACT             \
    {                       \
        "COMPACT", NULL, "" \
    }

/* clang-format off */
Test(registry_log, records_have_the_bytes_of_confluent)
{
    PLAY({"POST /subjects/:.c:s/versions", AVRO("`int`"), ID(1, 1)},
         {"LOG", NULL,
          "{'keytype':'CONTEXT','tenant':'default','context':'.c','magic':0}="
          "{'tenant':'default','context':'.c'};" KEY(":.c:s", 1) "={'subject':':.c:s','version':1,"
          "'id':1,'schemaType':'AVRO','schema':'`int`','deleted':false};"},
         {"PUT /config", "{'compatibility':'NONE'}", "200 *"},
         {"PUT /mode/%F0%9F%98%80", "{'mode':'READONLY'}", "200 *"},
         {"DELETE /subjects/:.c:s", NULL, "200 [1]"},
         {"DELETE /subjects/:.c:s?permanent=true", NULL, "200 [1]"},
         {"LOG", NULL,
          "{'keytype':'CONFIG','magic':0}={'compatibilityLevel':'NONE'};"
          SUBJECT_KEY("MODE", "\\uD83D\\uDE00") "={'subject':'\\uD83D\\uDE00','mode':'READONLY'};"
          SUBJECT_KEY("DELETE_SUBJECT", ":.c:s") "={'subject':':.c:s','version':1};"
          "{'keytype':'NOOP','subject':':.c:','version':1,'magic':0}={'id':1,'guid':'*'};"
          KEY(":.c:s", 1) "=;"});
}

Test(registry_log, an_id_outlasts_its_tombstone)
{
    PLAY({"POST /subjects/s/versions", AVRO("`int`"), ID(1, 1)},
         {"DELETE /subjects/s/versions/1", NULL, "200 1"},
         COMPACT,
         {"GET /schemas/ids/1", NULL, "200 *'deleted':true}"},
         {"DELETE /subjects/s/versions/1?permanent=true", NULL, "200 1"},
         COMPACT,
         {"GET /subjects?deleted=true", NULL, "200 []"},
         {"POST /subjects/s/versions", AVRO("`long`"), ID(2, 1)},
         {"PUT /mode/t", IMPORT, "200 *"},
         {"POST /subjects/t/versions", IMPORTED("`null`", 1, 1), "422 *deleted permanently*"},
         {"POST /subjects/t/versions", IMPORTED("{`type`:`int`}", 1, 1), ID(1, 1)},
         /* Another registry deletes the highest ID. */
         {KEY("u", 1), VALUE(9, "`bytes`"), ""},
         {KEY("u", 1), NULL, ""},
         {"PUT /config", "{}", "200 {}"},
         COMPACT,
         {"POST /subjects/v/versions", AVRO("`float`"), ID(10, 1)});
}

Test(registry_log, the_id_of_a_skipped_record_is_not_given_again)
{
    PLAY({"POST /subjects/s/versions", AVRO("`int`"), ID(1, 1)},
         {KEY("t", 1), VALUE(7, "Latin-1: \xe4"), "the value is not a JSON object"},
         {"POST /subjects/t/versions", AVRO("`int`"), ID(1, 1)},
         COMPACT,
         {"POST /subjects/u/versions", AVRO("`long`"), ID(8, 1)},
         {"PUT /mode/v", IMPORT, "200 *"},
         {"POST /subjects/v/versions", IMPORTED("`null`", 7, 1), ID(7, 1)});
}

Test(registry_log, one_text_in_two_languages_is_no_fault)
{
#define AS_JSON "{'id':2,'schemaType':'JSON','schema':'{`type`:`string`}'}"
    PLAY({KEY("a", 1), VALUE(1, "{`type`:`string`}"), ""},
         {KEY("j", 1), AS_JSON, ""},
         {KEY("k", 1), AS_JSON, ""},
         {"PUT /mode/l", IMPORT, "200 *"},
         {"POST /subjects/l/versions", AS_JSON, ID(2, 1)});
}

Test(registry_log, a_delete_removes_every_spelling_of_a_key)
{
    PLAY({OLD_KEY("s", 1), VALUE(1, "{`type`: `int`}"), ""},
         {"{'keytype':'SCHEMA','subject':'s','version':1,'magic':0}",
          VALUE(1, "{`type`: `int`}"), ""},
         {"{'keytype':'CONFIG','subject':null,'magic':0}", "{'compatibilityLevel':'FULL'}", ""},
         {"{'subject':'s','magic':0,'keytype':'CONFIG'}", "{'compatibilityLevel':'NONE'}", ""},
         {"GET /config", NULL, "200 {'compatibilityLevel':'FULL'}"},
         {"POST /subjects/s/versions", AVRO("`int`"), "200 {'id':1,*'{`type`: `int`}',*"},
         {"DELETE /subjects/s/versions/1", NULL, "200 1"},
         {"DELETE /config", NULL, "200 *"},
         COMPACT,
         {"GET /subjects/s/versions/1?deleted=true", NULL, "200 *'{`type`: `int`}',*true}"},
         {"DELETE /subjects/s?permanent=true", NULL, "200 [1]"},
         COMPACT,
         {"GET /subjects?deleted=true", NULL, "200 []"},
         {"GET /config/s?defaultToGlobal=true", NULL, "200 {'compatibilityLevel':'BACKWARD'}"});
}

Test(registry_log, redpanda_ignores_the_loser_of_a_race)
{
    PLAY({REDPANDA_KEY("s", 1, 0), VALUE(1, "`int`"), ""},
         {REDPANDA_KEY("t", 1, 0), VALUE(1, "`long`"), "Redpanda wrote it for an earlier offset*"},
         {REDPANDA_KEY("s", 2, 2), VALUE(2, "`long`"), ""},
         {"{'keytype':'DELETE_SUBJECT','subject':'s','magic':0,'seq':3,'node':0}",
          "{'subject':'s'}", ""},
         {REDPANDA_KEY("u", 1, 1), VALUE(7, "`null`"), "Redpanda *"},
         {REDPANDA_KEY("v", 1, 50), VALUE(3, "`null`"), ""},
         {REDPANDA_KEY("x", 1, 50), VALUE(3, "`float`"), "Redpanda *"}, /* Without the gaps. */
         {"GET /subjects?deleted=true", NULL, "200 ['s','v']"},
         {"GET /subjects/s/versions?deletedOnly=true", NULL, "200 [1,2]"},
         {REDPANDA_KEY("s", 2, 2), NULL, ""},
         {"DELETE /subjects/s?permanent=true", NULL, "200 [1]"},
         COMPACT,
         {"GET /subjects?deleted=true", NULL, "200 ['v']"},
         {"POST /subjects/w/versions", AVRO("`bytes`"), ID(8, 1)});
}

Test(registry_log, the_sorted_text_of_another_registry_keeps_its_id)
{
#define SORTED "'schema':'{`title`:`t`,`type`:`string`}'"
#define SENT "{'schemaType':'JSON','schema':'{`type`:`string`,`title`:`t`}'}"
    PLAY({KEY("k", 1), "{'id':1," SORTED ",'deleted':false,'schemaType':'JSON'}", ""},
         {REDPANDA_KEY("r", 1, 1), "{'id':1,'schemaType':'JSON'," SORTED "}", ""},
         {"POST /subjects/k/versions", SENT, ID(1, 1)},
         {"POST /subjects/r/versions", SENT, ID(1, 1)});
}

Test(registry_log, a_deleted_subject_stays_deleted_after_compaction)
{
    PLAY({KEY("s", 5), VALUE(1, "`int`"), ""},
         {"DELETE /subjects/s", NULL, "200 [5]"},
         {"PUT /mode/s?force=true", IMPORT, "200 *"},
         {"POST /subjects/s/versions", IMPORTED("`long`", 2, 2), ID(2, 2)},
         {"DELETE /subjects/s", NULL, "200 [2]"},
         /* An earlier Confluent removes deleted versions without tombstones. */
         {KEY("t", 2), VALUE(3, "`null`"), ""},
         {SUBJECT_KEY("DELETE_SUBJECT", "t"), "{'subject':'t','version':2}", ""},
         {SUBJECT_KEY("CLEAR_SUBJECT", "t"), "{'subject':'t'}", ""},
         {"POST /subjects/t/versions", AVRO("`int`"), ID(1, 1)},
         {"DELETE /subjects/t", NULL, "200 [1]"},
         COMPACT,
         {"GET /subjects", NULL, "200 []"},
         {"GET /subjects/t/versions?deleted=true", NULL, "200 [1]"},
         {"POST /subjects/t/versions", AVRO("`bytes`"), ID(4, 2)},
         COMPACT,
         {"GET /subjects/t/versions?deletedAsNegative=true", NULL, "200 [-1,2]"});
}

Test(registry_log, an_id_with_two_schemas_keeps_the_first)
{
    PLAY({KEY("z", 1), VALUE(11, "`int`"), ""},
         {KEY("a", 1), VALUE(11, "`string`"), "*has the ID 11 of another text*"},
         {KEY("b", 1), VALUE(11, "{`type`:`int`}"), "*has the ID 11 of another text*"},
         {"GET /schemas/ids/11/schema", NULL, "200 'int'"},
         {"GET /schemas/ids/11/schema?subject=a", NULL, "200 'string'"},
         {"POST /subjects/b/versions", AVRO("`int`"), ID(11, 1)},
         {"POST /subjects/a/versions", AVRO("`string`"), ID(12, 2)},
         {"DELETE /subjects/z/versions/1", NULL, "200 1"},
         COMPACT,
         {"GET /schemas/ids/11/schema", NULL, "200 'int'"});
}

Test(registry_log, what_cannot_be_read_or_parsed_stops_nothing)
{
#define REFERS(id, type, subject) "{'id':" #id ",'schema':'" USER_OF(type) "','references':" \
                                  "[{'name':'" type "','subject':'" subject "','version':1}]}"
    PLAY({"{", "{}", "the key is not one of a schema registry"},
         {"{'keytype':'NEW','magic':0}", "{}", "the type of the key is unknown"},
         {"{'keytype':'NOOP','magic':0}", NULL, ""},
         {KEY("s", 1), "[", "the value is not a JSON object"},
         {KEY("s", 1), "{'id':4}", "*no valid \"schema\""},
         {KEY("s", 1), "null", ""},
         {KEY("x", 1), "{'id':1,'schemaType':'XML','schema':'<a/>'}", ""},
         {KEY("m", 1), "{'id':2,'md5':'AAECAwQFBgcICQoLDA0ODw==','schema':'`int`'}", ""},
         {"DELETE /subjects/m/versions/1", NULL, "200 1"},
         COMPACT,
         {"GET /schemas/guids/000102030405060708090a0b0c0d0e0f", NULL, "200 *'`int`'*"},
         {"GET /schemas/ids/1/schema", NULL, "200 <a/>"},
         {"POST /subjects/x", "{'schemaType':'XML','schema':'<a/>'}", "200 *'id':1,*"},
         {"POST /subjects/x/versions", "{'schemaType':'XML','schema':'<a/>'}", ID(1, 1)},
         {"POST /subjects/y/versions", "{'schemaType':'XML','schema':'<a/>'}", "422 *"},
         {KEY("s", 2), "{'id':4}", "*no valid*"},
         {"POST /subjects/t/versions", AVRO("`long`"), ID(5, 1)},
         /* A reference before its target, and a cycle. */
         {KEY("b", 1), REFERS(6, "A", "a"), ""},
         {"GET /resolved?id=6", NULL, "422 *No schema reference found*"},
         {"POST /subjects/b", AVRO("`int`"), "404 *"},
         {KEY("a", 1), VALUE(7, RECORD("A", "")), ""},
         {"POST /subjects/b", AVRO(RECORD("OfA", "{`name`:`f`,`type`:" RECORD("A", "") "}")),
          "200 *"},
         {KEY("c", 1), REFERS(8, "D", "d"), ""},
         {KEY("d", 1), REFERS(9, "C", "c"), ""},
         {"GET /resolved?id=8", NULL, "200 *'imports':[{'name':'C',*},{'name':'D',*"},
         {"AS", " ", ""},
         {"GET /subjects/c/versions/1", NULL, "403 *"});
}
/* clang-format on */

static const char *repeated(struct fixture *f, const char *head, const char *part, size_t count,
                            const char *tail)
{
    char *text = region_take(&f->memory, strlen(head) + count * strlen(part) + strlen(tail) + 1, 1);
    char *at = stpcpy(text, head);
    while (count-- > 0) at = stpcpy(at, part);
    (void)stpcpy(at, tail);
    return text;
}

Test(registry_log, a_request_parses_a_limited_amount)
{
    struct fixture f;
    fixture_open(&f);
    (void)fixture_append(&f, KEY("a", 1),
                         repeated(&f, "{'id':1,'schema':'", " ", 900000, RECORD("A", "") "'}"));
    for (int i = 1; i <= 80; i++) {
        static const char *const KEY_FORMAT = "{'keytype':'SCHEMA','subject':'%s','version':%d}";
        (void)fixture_append(&f, fixture_format(&f, KEY_FORMAT, "s", i), REFERS(2, "A", "a"));
        (void)fixture_append(&f, fixture_format(&f, KEY_FORMAT, fixture_format(&f, ":.%d:t", i), 1),
                             VALUE(1, "`int`"));
    }
    static const struct step steps[] = {
        {"POST /subjects/t", REFERRING("A", ":.:a", 1), "422 *Name the context*"},
        {"PUT /config", "{'compatibility':'FULL_TRANSITIVE'}", "200 *"},
        {"POST /compatibility/subjects/s/versions", REFERRING("A", "a", 1), "422 *too long*"},
        {"DELETE /subjects/s/versions/80", NULL, "200 *"},
        {"POST /subjects/s/versions", AVRO("`int`"), "500 *50002*"},
    };
    cr_expect_eq(fixture_play(&f, steps, sizeof steps / sizeof *steps), 0);
    const char *got;
    for (int i = 0; (got = fixture_call(&f, "POST /subjects/s", AVRO("`int`")))[0] == '5'; i++)
        cr_assert_lt(i, 10);
    cr_expect(fixture_matches(got, "404 *40403*"), "%s", got);
    fixture_close(&f);
}

Test(registry_log, a_long_chain_of_references_needs_no_stack)
{
    struct fixture f;
    fixture_open(&f);
    (void)fixture_append(&f, KEY("s", 1), VALUE(1, "`int`"));
    for (int i = 2; i <= 5000; i++)
        (void)fixture_append(
            &f, fixture_format(&f, "{'keytype':'SCHEMA','subject':'s','version':%d,'magic':1}", i),
            fixture_format(&f,
                           "{'id':%d,'schema':'`int`','references':[{'name':'n%d','subject':'s',"
                           "'version':%d}]}",
                           i, i, i - 1));
    cr_expect(fixture_matches(fixture_call(&f, "GET /resolved?id=1001", NULL), "200 *"));
    cr_expect(fixture_matches(fixture_call(&f, "GET /resolved?id=5000", NULL), "422 *exceed*"));
    f.rights = " ";
    cr_expect(fixture_matches(fixture_call(&f, "GET /subjects/s/versions/1", NULL), "403 *"));

    /* The search for a right through references is limited for the whole request. */
#define TO(version) "{'name':'n','subject':'s','version':" #version "}"
    (void)fixture_append(&f, KEY("top", 1), "{'id':0,'schema':'1','references':[" TO(5000) "]}");
    f.rights = " Rtop ";
    for (size_t count = 1; count <= 100; count += 99) {
        const char *body = repeated(&f, "{'references':[", TO(1) ",", count, TO(1) "]}");
        cr_expect(fixture_matches(fixture_call(&f, "POST /subjects/top", body),
                                  count == 1 ? "404 *" : "403 *"));
    }
    fixture_close(&f);
}

/* ---- Random requests. ---- */

#define IDS_MAX 256
#define PICK(p, list) (list)[prng_next(p) % (sizeof(list) / sizeof *(list))]

static const char *const SUBJECTS[] = {"a", "b", "c", ":.x:a", ":.x:b"};

struct run {
    struct fixture f;
    struct prng prng;
    const char *guids[2][IDS_MAX]; /* By context and ID: the first that a response has had. */
    bool has_fault;
    uint32_t changes;
};

static const char *random_schema(struct run *run)
{
    struct prng *p = &run->prng;
    static const char *const METADATA[] = {"", "", "", ",'metadata':{'properties':{'k':'v'}}"};
    const char *text = fixture_format(&run->f, "'schema':'" RECORD("A", OPTIONAL("f%d")) "'",
                                      (int)prng_range(p, 0, 5));
    if (prng_chance(p, 1, 6))
        text = fixture_format(&run->f,
                              "'schema':'" USER_OF("A") "','references':[{'name':'A',"
                                                        "'subject':'a','version':%d}]",
                              (int)prng_range(p, 1, 2));
    return fixture_format(&run->f, "%s%s", text, PICK(p, METADATA));
}

static void register_randomly(struct run *run, const char *subject)
{
    struct fixture *f = &run->f;
    const char *path = fixture_format(f, "/subjects/%s/versions", subject), *numbers = "";
    const char *before = fixture_call(f, fixture_format(f, "GET %s?deletedOnly=true", path), NULL);
    bool imports = fixture_matches(
        fixture_call(f, fixture_format(f, "GET /mode/%s?defaultToGlobal=true", subject), NULL),
        "*IMPORT*");
    if (imports)
        numbers = fixture_format(f, ",'id':%d,'version':%d", (int)prng_range(&run->prng, 1, 30),
                                 (int)prng_range(&run->prng, 1, 6));
    const char *got = fixture_call(f, fixture_format(f, "POST %s", path),
                                   fixture_format(f, "{%s%s}", random_schema(run), numbers));
    int id, version;
    char guid[37];
    if (sscanf(got, "200 {'id':%d,'version':%d,'guid':'%36s", &id, &version, guid) != 3) return;

    cr_assert_lt(id, IDS_MAX);
    const char **known = &run->guids[subject[0] == ':'][id];
    if (*known == NULL) *known = fixture_format(f, "%s", guid);
    run->has_fault |= strcmp(*known, guid) != 0;
    run->has_fault |= !imports && (fixture_matches(before, fixture_format(f, "*[%d]", version)) ||
                                   fixture_matches(before, fixture_format(f, "*,%d]", version)));
}

static void change_randomly(struct run *run)
{
    static const char *const MODES[] = {IMPORT, "{'mode':'READWRITE'}", "{'mode':null}"};
    static const char *const FLAGS[] = {"false", "true"};
    struct fixture *f = &run->f;
    struct prng *p = &run->prng;
    const char *subject = PICK(p, SUBJECTS), *flag = PICK(p, FLAGS), *request = NULL, *body = NULL;
    int version = (int)prng_range(p, 1, 4);
    uint64_t kind = prng_range(p, 0, 19);
    if (kind < 8) {
        register_randomly(run, subject);
    } else if (kind < 12) {
        request = fixture_format(f, "DELETE /subjects/%s?permanent=%s", subject, flag);
    } else if (kind < 16) {
        request = fixture_format(f, "DELETE /subjects/%s/versions/%d?permanent=%s", subject,
                                 version, flag);
    } else if (kind < 18) {
        request = fixture_format(f, "PUT /mode/%s?force=%s", version > 1 ? subject : ":.x:", flag);
        body = PICK(p, MODES);
    } else {
        request = fixture_format(f, "%s /config/%s", kind == 18 ? "PUT" : "DELETE", subject);
        body = "{'compatibility':'NONE'}";
    }
    if (request != NULL) run->changes += fixture_matches(fixture_call(f, request, body), "200 *");
}

static const char *describe(struct fixture *f, uint32_t index)
{
    static const char *const OF_ALL[] = {"GET /schemas?subjectPrefix=:*:&deleted=true",
                                         "GET /contexts", "GET /mode/:.x:"};
    static const char *const OF_SUBJECT[] = {"GET /mode/", "GET /config/",
                                             "GET /resolved?subject="};
    if (index < 3) return fixture_call(f, OF_ALL[index], NULL);
    if (index < 18)
        return fixture_call(
            f, fixture_format(f, "%s%s", OF_SUBJECT[index % 3], SUBJECTS[index / 3 - 1]), NULL);
    if (index < 23)
        return fixture_call(f,
                            fixture_format(f,
                                           "GET /subjects/%s/versions/1/referencedby?deleted=true",
                                           SUBJECTS[index - 18]),
                            NULL);
    return fixture_call(f,
                        fixture_format(f, "GET /schemas/ids/%u?fetchMaxId=true&subject=%s",
                                       (index - 21) / 2, index % 2 ? ":.x:" : ""),
                        NULL);
}

/* Compacts the log, and goes on with the registry that is loaded from it. */
static void fail_over(struct run *run)
{
    struct fixture *f = &run->f;
    fixture_compact(f, prng_chance(&run->prng, 1, 2) ? &run->prng : NULL);
    struct registry *live = f->registry, *loaded = fixture_load(f);
    for (uint32_t i = 0; i < 60 && !run->has_fault; i++) {
        f->registry = live;
        const char *wanted = describe(f, i);
        f->registry = loaded;
        const char *got = describe(f, i);
        run->has_fault = strcmp(wanted, got) != 0;
        if (run->has_fault && canary_active == CANARY_NONE)
            fprintf(stderr, "%s\n%s\n", wanted, got);
    }
    f->registry = loaded;
    registry_close(live);
}

/* Returns the first seed with a fault, or 0. */
static uint64_t first_faulty_seed(uint32_t *changes)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct run run = {.prng = prng_from_seed(seed)};
        fixture_open(&run.f);
        (void)fixture_append(&run.f, REDPANDA_KEY("b", 1, 0), VALUE(31, "`int`"));
        (void)fixture_append(&run.f, OLD_KEY("c", 2), VALUE(32, RECORD("A", "")));
        (void)fixture_append(&run.f, "{'subject':'c','magic':0,'keytype':'CONFIG'}", "{}");
        for (int step = 1; step <= 200 && !run.has_fault; step++) {
            change_randomly(&run);
            if (step % 25 == 0) fail_over(&run);
        }
        fixture_close(&run.f);
        *changes += run.changes;
        if (run.has_fault) return seed;
    }
    return 0;
}

Test(registry_log, compaction_changes_no_answer_and_no_id_has_two_schemas)
{
    uint32_t changes = 0;
    uint64_t seed = first_faulty_seed(&changes);
    cr_expect_eq(seed, 0, "seed %llu", (unsigned long long)seed);
    cr_expect_gt(changes, 1000);
}

Test(registry_log, the_random_requests_find_the_canaries)
{
    uint32_t changes = 0;
    canary_active = CANARY_schema_forgets_highest_id;
    cr_expect_neq(first_faulty_seed(&changes), 0);
    canary_active = CANARY_schema_version_reused;
    cr_expect_neq(first_faulty_seed(&changes), 0);
    canary_active = CANARY_NONE;
}
