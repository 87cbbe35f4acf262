/* What the product has said about lost records. */
#include <stdlib.h>
#include <string.h>

#include "broker/log_dirs/dirs.h"
#include "broker/partition/replica/verdict.h"
#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/world/grown.h"

/* How the numbers of a line give the offsets. */
enum reading { FIRST_TO_SECOND, FIRST_BELOW_SECOND, SECOND_BELOW_FIRST, ALL };

/* Each format follows the subject of the line. It must match up to its %n. */
/* clang-format off */
static const struct {
    const char *format;
    enum reading reading;
} LINES[] = {
    {"truncating to %lld, below the high watermark %lld:%n", FIRST_BELOW_SECOND},
    {"rewinding from %lld to %lld for the mirror; the removed%n", SECOND_BELOW_FIRST},
    {"rewinding from %lld to %lld for the mirror: the whole log%n", ALL},
    {"offsets %lld to %lld (%*u bytes) are in quarantine%n", FIRST_TO_SECOND},
    {"skipping the lost offsets %lld to %lld:%n", FIRST_TO_SECOND},
    {"offsets %lld to %lld are neither in the bucket nor in the local log%n", FIRST_TO_SECOND},
    {"offsets %lld to %lld are in no manifest and not in the local log%n", FIRST_TO_SECOND},
};
/* clang-format on */

void ledger_reported(struct cluster *c, const char *topic, int32_t number, int64_t from, int64_t to)
{
    struct ledger *l = c->ledger;
    if (!ledger_follows(topic)) return;

    l->statements =
        grown32(l->statements, l->statement_count, &l->statement_capacity, sizeof l->statements[0]);
    struct ledger_statement *s = &l->statements[l->statement_count++];
    *s = (struct ledger_statement){
        .cluster = c, .number = number, .from = from, .to = to, .made_us = sim_now_us(l->sim)};
    (void)snprintf(s->topic, sizeof s->topic, "%.63s", topic);
    l->counts.statements++;
    l->counts.open_statements += to == LEDGER_NO_END;
    l->counts.statements_from_0 += to == LEDGER_NO_END && from == 0;
}

struct ledger_advice ledger_take_advice(struct ledger_log *log)
{
    struct ledger_advice advice = log->advice;
    log->advice = (struct ledger_advice){.trim_before = advice.corrupt_before,
                                         .corrupt_before = advice.corrupt_before};
    return advice;
}

static bool begins(const char *text, const char *head)
{
    return strncmp(text, head, strlen(head)) == 0;
}

/* The reset of a log counts as a report only after a takeover that keeps the bucket. */
static void read_bucket_line(struct ledger_log *log, const char *text)
{
    static const char TRIM[] = "delete the records below offset ";
    long long from = 0, to = 0, next = 0;
    const char *at = strstr(text, TRIM);
    if (at != NULL && begins(text, "records cannot be read")) {
        log->advice.trim_before = atoll(at + strlen(TRIM));
        if (strstr(text, "/data/") != NULL && strstr(text, " is corrupt") != NULL)
            log->advice.corrupt_before = log->advice.trim_before;
    }
    if (sscanf(text, "offsets %lld to %lld are neither in the bucket nor%lln", &from, &to, &next) ==
            2 &&
        next > 0)
        log->advice.trim_before = to + 1;
    if (begins(text, "cannot download offset") &&
        (strstr(text, "status 404") != NULL || strstr(text, "corrupt") != NULL))
        log->advice.skips_download = true;
    if (sscanf(text, "skipping the lost offsets %lld to %lld", &from, &to) == 2)
        restores_on_skip(log, from, to + 1);
    if (sscanf(text, "resetting the log to offset %lld (had %lld", &next, &from) == 2 &&
        strstr(text, verdict_reason_text(REASON_ADOPTION)) != NULL)
        restores_on_reset(log, from, next);
    if (sscanf(text, "the log (%lld to %lld) differs from the bucket: continuing at offset %lld",
               &from, &to, &next) != 3)
        return;

    restores_on_reset(log, from, next);
    if (ledger_cluster(log->cluster)->may_adopt)
        ledger_reported(log->cluster, log->topic, log->number, from, to);
    /* The election has committed this tail after it was named as a possible loss. */
    if (log->elected_from < to && log->elected_end == to)
        ledger_reported(log->cluster, log->topic, log->number, log->elected_from, to);
}

static void read_line(struct cluster *c, const char *topic, int32_t number, const char *text)
{
    for (uint32_t i = 0; i < c->ledger->log_count && c->is_past_guarantees; i++) {
        struct ledger_log *log = c->ledger->logs[i];
        if (log->cluster == c && log->number == number && strcmp(log->topic, topic) == 0)
            read_bucket_line(log, text);
    }
    for (size_t i = 0; i < sizeof LINES / sizeof LINES[0]; i++) {
        long long first = 0, second = 0;
        int size = 0;
        if (text[0] != LINES[i].format[0]) continue;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral" /* All formats take the same arguments. */
        if (sscanf(text, LINES[i].format, &first, &second, &size) != 2 || size == 0) continue;
#pragma GCC diagnostic pop
        const int64_t ranges[][2] = {[FIRST_TO_SECOND] = {first, second + 1},
                                     [FIRST_BELOW_SECOND] = {first, second},
                                     [SECOND_BELOW_FIRST] = {second, first},
                                     [ALL] = {0, first}};
        const int64_t *range = ranges[LINES[i].reading];
        ledger_reported(c, topic, number, range[0], range[1]);
    }
}

/* A line begins with a partition. */
static bool parse_subject(const char *text, size_t size, char topic[META_NAME_MAX + 1],
                          int32_t *number)
{
    char subject[FS_PATH_MAX];
    (void)snprintf(subject, sizeof subject, "%.*s", (int)size, text);
    return strchr(subject, '/') == NULL && dir_name_parse(subject, topic, number);
}

void reports_on_line(void *ledger, struct sim_node *node, const char *text)
{
    struct ledger *l = ledger;
    char topic[META_NAME_MAX + 1];
    int32_t number = 0;
    size_t size = strcspn(text, ": ");
    if (strncmp(text + size, ": ", 2) != 0 || !parse_subject(text, size, topic, &number)) return;

    for (uint32_t i = 0; i < l->cluster_count; i++) {
        struct cluster *c = l->clusters[i].cluster;
        const struct cluster_node *n = cluster_node_of(c, node);
        if (n == NULL) continue;
        read_line(cluster_joined_by(n), topic, number, text + size + 2);
    }
}

static bool names(const struct ledger_statement *s, const struct ledger_log *log)
{
    return s->cluster == log->cluster && s->number == log->number &&
           strcmp(s->topic, log->topic) == 0;
}

bool reports_cover(const struct ledger_entry *e, int64_t offset)
{
    const struct ledger *l = e->log->ledger;
    for (uint32_t i = l->statement_count; i-- > 0 && l->statements[i].made_us >= e->committed_us;) {
        const struct ledger_statement *s = &l->statements[i];
        if (offset >= s->from && offset < s->to && names(s, e->log)) return true;
    }
    return false;
}

bool reports_cover_outcome(const struct ledger_entry *e)
{
    return e->is_outcome_reported || reports_cover(e, e->marker_offset) ||
           reports_cover(e, e->base_offset);
}

uint16_t reports_omit(const struct ledger_entry *e, uint16_t records)
{
    for (uint16_t left = records; left != 0; left = mask_rest(left)) {
        if (reports_cover(e, e->base_offset + mask_first(left)))
            records &= (uint16_t) ~(1u << mask_first(left));
    }
    return records;
}

bool reports_have_any_since(const struct ledger_log *log, uint64_t since_us)
{
    const struct ledger *l = log->ledger;
    for (uint32_t i = l->statement_count; i-- > 0 && l->statements[i].made_us >= since_us;) {
        if (names(&l->statements[i], log)) return true;
    }
    return false;
}
