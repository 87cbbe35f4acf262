#include "tests/sim/schedule/schedule.h"

#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include "common/base/check.h"

#define LINE_WORDS_MAX (SCHEDULE_FEATURES_MAX + 1)
#define NUMBER_MAX 1000000000u
#define COUNT_OF(array) (sizeof(array) / sizeof(array)[0])

static const struct {
    const char *name;
    const char *arguments;
    enum verb_time time;
} VERBS[VERB_COUNT] = {
/* clang-format off */
#define X(name, arguments, time, ...) {#name, arguments, TIME_##time},
    FAULT_VERBS(X)
#undef X
#define X(name, arguments, time) {#name, arguments, TIME_##time},
    ADMIN_VERBS(X) OTHER_VERBS(X)
#undef X
#define X(name, arguments) {#name, arguments, TIME_WITHIN},
    CONDITIONS(X)
#undef X
    /* clang-format on */
};

static const struct {
    const char *name;
    uint64_t us;
} UNITS[] = {{"s", 1000000}, {"ms", 1000}, {"us", 1}};

const char *verb_name(enum verb verb)
{
    return VERBS[verb].name;
}

const char *verb_arguments(enum verb verb)
{
    return VERBS[verb].arguments;
}

enum verb_time verb_time(enum verb verb)
{
    return VERBS[verb].time;
}

static void copy_word(char to[SCHEDULE_WORD_SIZE], const char *word)
{
    size_t size = strlen(word) + 1;
    CHECK(size <= SCHEDULE_WORD_SIZE);
    memcpy(to, word, size);
}

/* ---- Arguments. ---- */

/* Returns the rest of the text, or NULL. */
static const char *take_number(const char *text, uint64_t *out)
{
    const char *at = text;
    for (*out = 0; *at >= '0' && *at <= '9'; at++) {
        if (__builtin_mul_overflow(*out, 10, out)) return NULL;
        if (__builtin_add_overflow(*out, (uint64_t)(*at - '0'), out)) return NULL;
    }
    return at == text ? NULL : at;
}

bool word_to_number(const char *word, uint64_t *out)
{
    const char *rest = take_number(word, out);
    return rest != NULL && *rest == '\0';
}

static bool is_number(const char *word)
{
    uint64_t number;
    return word_to_number(word, &number) && number <= NUMBER_MAX;
}

bool word_to_time(const char *word, uint64_t *out_us)
{
    const char *unit = take_number(word, out_us);
    for (size_t i = 0; unit != NULL && i < COUNT_OF(UNITS); i++) {
        if (strcmp(unit, UNITS[i].name) != 0 || *out_us > STEP_TIME_MAX_US / UNITS[i].us) continue;
        *out_us *= UNITS[i].us;
        return true;
    }
    return false;
}

void time_to_word(uint64_t us, char out[SCHEDULE_WORD_SIZE])
{
    size_t i = 0;
    while (us % UNITS[i].us != 0) i++;
    (void)snprintf(out, SCHEDULE_WORD_SIZE, "%llu%s", (unsigned long long)(us / UNITS[i].us),
                   UNITS[i].name);
}

bool word_to_partition(const char *word, char topic[SCHEDULE_WORD_SIZE], int32_t *number)
{
    const char *dash = strrchr(word, '-');
    uint64_t value;
    if (dash == NULL || dash == word || !word_to_number(dash + 1, &value)) return false;
    if (value > NUMBER_MAX) return false;

    (void)snprintf(topic, SCHEDULE_WORD_SIZE, "%.*s", (int)(dash - word), word);
    *number = (int32_t)value;
    return true;
}

bool word_to_ids(const char *word, int32_t ids[WORD_IDS_MAX], uint32_t *count)
{
    for (*count = 0; *count < WORD_IDS_MAX; word++) {
        uint64_t id;
        word = take_number(word, &id);
        if (word == NULL || id < 1 || id > WORD_IDS_MAX) return false;
        for (uint32_t i = 0; i < *count; i++) {
            if (ids[i] == (int32_t)id) return false;
        }
        ids[(*count)++] = (int32_t)id;
        if (*word != ',') return *word == '\0';
    }
    return false;
}

bool word_to_producer(const char *word, uint32_t *kind)
{
#define X(name, text, acks, is_idempotent) text,
    static const char *const words[PRODUCER_KIND_COUNT] = {PRODUCER_KINDS(X)};
#undef X
    for (*kind = 0; *kind < PRODUCER_KIND_COUNT; ++*kind) {
        if (strcmp(words[*kind], word) == 0) return true;
    }
    return false;
}

bool word_to_target(const char *word, struct target *out)
{
    /* A number follows a dash, and a partition follows a colon. */
    static const char *const roles[] = {
        [ROLE_BROKER] = "broker-",
        [ROLE_CONTROLLER] = "controller-",
        [ROLE_ACTIVE] = "active",
        [ROLE_STANDBY] = "standby",
        [ROLE_LEADER] = "leader:",
        [ROLE_FOLLOWER] = "follower:",
        [ROLE_LAST_FOLLOWER] = "last_follower:",
        [ROLE_OUT_OF_SYNC] = "out_of_sync:",
        [ROLE_JOINING] = "joining:",
        [ROLE_FOLLOWERS] = "followers:",
        [ROLE_BROKERS] = "brokers",
        [ROLE_CONTROLLERS] = "controllers",
        [ROLE_ALL] = "all",
    };
    *out = (struct target){.role = ROLE_NAMED, .index = (uint32_t)(word[0] - 'A')};
    if (word[0] >= 'A' && word[0] <= 'Z') return word[1] == '\0';

    for (enum role role = 0; role <= ROLE_ALL; role++) {
        size_t size = roles[role] == NULL ? 0 : strlen(roles[role]);
        if (size == 0 || strncmp(word, roles[role], size) != 0) continue;

        char topic[SCHEDULE_WORD_SIZE], last = word[size - 1];
        int32_t partition;
        uint64_t number = 1;
        if (last == '-' && (!word_to_number(word + size, &number) || number - 1 >= NUMBER_MAX))
            return false;
        *out = (struct target){role, (uint32_t)number - 1, last == ':' ? word + size : NULL};
        if (last == ':') return word_to_partition(word + size, topic, &partition);
        return last == '-' || word[size] == '\0';
    }
    return false;
}

/* Returns NULL if the word is an argument of this type, and otherwise what one looks like. */
static const char *find_expected(char type, const char *word)
{
    struct target t;
    char topic[SCHEDULE_WORD_SIZE];
    int32_t ids[WORD_IDS_MAX];
    uint32_t count;
    uint64_t us;
    bool is_target = word_to_target(word, &t);
    switch (type) {
    case 'n':
        if (is_target && t.role < ROLE_FOLLOWERS) return NULL;
        return "one node, such as broker-1, active or leader:t0-0";
    case 'g': return is_target ? NULL : "nodes, such as broker-1, leader:t0-0 or brokers";
    case 'v': return is_target && t.role == ROLE_NAMED ? NULL : "a name from A to Z";
    case 'p': return word_to_partition(word, topic, ids) ? NULL : "a partition, such as t0-0";
    case 'i': return is_number(word) ? NULL : "a number";
    case 'o': return is_number(word) || strcmp(word, "end") == 0 ? NULL : "an offset, or end";
    case 'd': return word_to_time(word, &us) ? NULL : "a time, such as 250ms, of at most a day";
    case 'l': return word_to_ids(word, ids, &count) ? NULL : "distinct broker IDs, such as 1,2,4";
    case 'k':
        return word_to_producer(word, &count) ? NULL : "idempotent, acks=all, acks=1 or acks=0";
    case 't': return word[0] != '\0' ? NULL : "a topic";
    default: return word[0] != '\0' ? NULL : "a word";
    }
}

/* ---- Changes. ---- */

void schedule_clear(struct schedule *s)
{
    memset(s, 0, offsetof(struct schedule, steps));
}

void schedule_copy(struct schedule *to, const struct schedule *from)
{
    memcpy(to, from, offsetof(struct schedule, steps) + from->step_count * sizeof from->steps[0]);
}

bool schedule_append(struct schedule *s, const struct step *step)
{
    if (s->step_count == SCHEDULE_STEPS_MAX) return false;

    s->steps[s->step_count++] = *step;
    return true;
}

static uint32_t find_setting(const struct schedule *s, const char *name)
{
    uint32_t i = 0;
    while (i < s->setting_count && strcmp(s->settings[i].name, name) != 0) i++;
    return i;
}

const char *schedule_get(const struct schedule *s, const char *name)
{
    uint32_t i = find_setting(s, name);
    return i < s->setting_count ? s->settings[i].value : NULL;
}

void schedule_set(struct schedule *s, const char *name, const char *value)
{
    uint32_t i = find_setting(s, name);
    CHECK(i < SCHEDULE_SETTINGS_MAX);
    if (i == s->setting_count) s->setting_count++;
    copy_word(s->settings[i].name, name);
    copy_word(s->settings[i].value, value);
}

/* ---- Parsing. ---- */

struct line {
    uint32_t number;
    uint32_t count;
    uint32_t at; /* The next word. */
    char words[LINE_WORDS_MAX][SCHEDULE_WORD_SIZE];
    char *why;
};

__attribute__((format(printf, 2, 3))) static bool refuse(struct line *l, const char *format, ...)
{
    int size = snprintf(l->why, SCHEDULE_WHY_SIZE, "line %u: ", l->number);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(l->why + size, SCHEDULE_WHY_SIZE - (size_t)size, format, args);
    va_end(args);
    return false;
}

/* Returns "" at the end of the line. */
static const char *next_word(struct line *l)
{
    return l->at < l->count ? l->words[l->at++] : "";
}

static bool skip_word(struct line *l, const char *word)
{
    bool is_next = l->at < l->count && strcmp(l->words[l->at], word) == 0;
    l->at += is_next;
    return is_next;
}

static bool expects(struct line *l, const char *who, const char *expected, const char *word)
{
    if (word[0] == '\0') return refuse(l, "%s needs %s", who, expected);
    return refuse(l, "%s needs %s, not \"%s\"", who, expected, word);
}

static bool take_argument(struct line *l, const char *who, char type, char to[SCHEDULE_WORD_SIZE])
{
    const char *word = next_word(l), *expected = find_expected(type, word);
    if (expected != NULL) return expects(l, who, expected, word);

    copy_word(to, word);
    return true;
}

static bool take_time(struct line *l, struct step *step)
{
    enum verb_time time = verb_time(step->verb);
    const char *keyword = time == TIME_WITHIN ? "within" : "for";
    char word[SCHEDULE_WORD_SIZE];
    if (time == TIME_NONE || !skip_word(l, keyword))
        return time != TIME_LASTS || refuse(l, "%s needs \"for TIME\"", verb_name(step->verb));
    if (!take_argument(l, keyword, 'd', word)) return false;

    CHECK(word_to_time(word, &step->time_us));
    return step->time_us >= 1000 || expects(l, keyword, "at least 1ms", word);
}

static bool take_step(struct line *l, struct schedule *s)
{
    struct step step = {.line = l->number, .is_try = skip_word(l, "try")};
    bool is_wait = skip_word(l, "wait");
    const char *name = next_word(l);
    while (step.verb < VERB_COUNT &&
           (verb_is_wait(step.verb) != is_wait || strcmp(verb_name(step.verb), name) != 0))
        step.verb++;
    if (step.verb == VERB_COUNT)
        return refuse(l, "unknown %s \"%s\"", is_wait ? "condition" : "step", name);

    const char *types = verb_arguments(step.verb);
    for (size_t i = 0; types[i] != '\0'; i++) {
        if (!take_argument(l, name, types[i], step.args[i])) return false;
    }
    if (!take_time(l, &step)) return false;

    char word[SCHEDULE_WORD_SIZE] = "0";
    uint64_t draw;
    if (skip_word(l, "draw") && !take_argument(l, "draw", 'i', word)) return false;
    CHECK(word_to_number(word, &draw));
    step.draw = (uint32_t)draw;
    return schedule_append(s, &step) || refuse(l, "more than %u steps", SCHEDULE_STEPS_MAX);
}

static bool take_seed(struct line *l, const char *who, uint64_t *out)
{
    const char *word = next_word(l);
    return word_to_number(word, out) || expects(l, who, "a number", word);
}

static bool take_timings(struct line *l, struct schedule *s)
{
    if (!take_seed(l, "timings", &s->first_timing)) return false;
    uint64_t last = s->first_timing;
    if (skip_word(l, "to") && !take_seed(l, "to", &last)) return false;
    if (last < s->first_timing || last - s->first_timing >= SCHEDULE_TIMINGS_MAX)
        return refuse(l, "a schedule has 1 to %u timings", SCHEDULE_TIMINGS_MAX);

    s->timing_count = (uint32_t)(last - s->first_timing) + 1;
    return true;
}

static bool take_setting(struct line *l, struct schedule *s)
{
    const char *name = next_word(l), *value = next_word(l);
    if (value[0] == '\0') return refuse(l, "set needs a name and a value");
    if (schedule_get(s, name) != NULL) return refuse(l, "%s is already set", name);
    if (s->setting_count == SCHEDULE_SETTINGS_MAX)
        return refuse(l, "more than %u settings", SCHEDULE_SETTINGS_MAX);

    schedule_set(s, name, value);
    return true;
}

static bool take_features(struct line *l, struct schedule *s)
{
    if (l->at == l->count) return refuse(l, "features needs a name");
    while (l->at < l->count) {
        if (s->feature_count == SCHEDULE_FEATURES_MAX)
            return refuse(l, "more than %u features", SCHEDULE_FEATURES_MAX);
        copy_word(s->features[s->feature_count++], next_word(l));
    }
    return true;
}

static bool take_words(struct line *l, struct schedule *s)
{
    if (skip_word(l, "canary")) {
        if (s->canary[0] != '\0') return refuse(l, "a schedule has at most one canary");
        return take_argument(l, "canary", 'w', s->canary);
    }
    if (skip_word(l, "drawn")) {
        s->is_drawn = true;
        copy_word(s->scenario, next_word(l));
        return true;
    }
    if (skip_word(l, "seed")) return take_seed(l, "seed", &s->seed);
    if (skip_word(l, "timings")) return take_timings(l, s);
    if (skip_word(l, "features")) return take_features(l, s);
    if (skip_word(l, "set")) return take_setting(l, s);
    return take_step(l, s);
}

static bool is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

static bool split(struct line *l, struct slice text)
{
    size_t size = 0;
    l->count = l->at = 0;
    for (size_t i = 0; i < text.size && text.data[i] != '#'; i++) {
        uint8_t byte = text.data[i];
        if (is_blank(byte)) {
            size = 0;
            continue;
        }
        if (byte < ' ' || byte > '~') return refuse(l, "byte 0x%02x is not printable ASCII", byte);
        if (size == 0 && l->count++ == LINE_WORDS_MAX) return refuse(l, "too many words");
        if (size + 1 == SCHEDULE_WORD_SIZE)
            return refuse(l, "a word has more than %u characters", SCHEDULE_WORD_SIZE - 1);
        l->words[l->count - 1][size++] = (char)byte;
        l->words[l->count - 1][size] = '\0';
    }
    return true;
}

static bool take_line(struct line *l, struct slice text, struct schedule *s)
{
    if (!split(l, text)) return false;
    if (l->count == 0) return true;
    if (!take_words(l, s)) return false;
    return l->at == l->count || refuse(l, "unexpected \"%s\"", next_word(l));
}

static bool take_claim(struct line *l, struct slice text, struct schedule *s)
{
    size_t size = strlen(s->claim);
    if (memchr(text.data, '\0', text.size) != NULL) return refuse(l, "a comment has a zero byte");
    if (size + text.size + 2 > sizeof s->claim)
        return refuse(l, "the first comment has more than %u bytes", SCHEDULE_CLAIM_SIZE - 1);

    memcpy(s->claim + size, text.data, text.size);
    memcpy(s->claim + size + text.size, "\n", 2);
    return true;
}

/* Removes the next line from the text, and returns it without the blanks around it. */
static struct slice next_line(struct slice *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->size);
    struct slice line = slice_of(text->data, end == NULL ? text->size : (size_t)(end - text->data));
    size_t taken = line.size + (end != NULL);
    *text = slice_of(text->data + taken, text->size - taken);
    while (line.size > 0 && is_blank(line.data[0])) line = slice_of(line.data + 1, line.size - 1);
    while (line.size > 0 && is_blank(line.data[line.size - 1])) line.size--;
    return line;
}

bool schedule_parse(struct slice text, struct schedule *out, char why[SCHEDULE_WHY_SIZE])
{
    struct line l = {.why = why};
    bool is_at_top = true;
    schedule_clear(out);
    why[0] = '\0';
    if (text.size >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0)
        text = slice_of(text.data + 3, text.size - 3);
    while (text.size > 0) {
        struct slice line = next_line(&text);
        l.number++;
        if (line.size == 0) continue;
        is_at_top = is_at_top && line.data[0] == '#';
        if (!(is_at_top ? take_claim(&l, line, out) : take_line(&l, line, out))) return false;
    }
    return true;
}

void schedule_add(struct schedule *s, const char *format, ...)
{
    char text[STEP_TEXT_SIZE * 4], why[SCHEDULE_WHY_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (s->step_count == SCHEDULE_STEPS_MAX) return;

    struct line l = {.why = why};
    bool is_valid = take_line(&l, slice_of_text(text), s);
    if (!is_valid) (void)fprintf(stderr, "%s: %s\n", text, why);
    CHECK(is_valid);
}

/* ---- Printing. ---- */

void step_text(const struct step *step, char out[STEP_TEXT_SIZE])
{
    char time[SCHEDULE_WORD_SIZE];
    int size = snprintf(out, STEP_TEXT_SIZE, "%s%s%s", step->is_try ? "try " : "",
                        verb_is_wait(step->verb) ? "wait " : "", verb_name(step->verb));
    for (size_t i = 0; verb_arguments(step->verb)[i] != '\0'; i++)
        size += snprintf(out + size, (size_t)(STEP_TEXT_SIZE - size), " %s", step->args[i]);
    if (step->time_us > 0) {
        time_to_word(step->time_us, time);
        size += snprintf(out + size, (size_t)(STEP_TEXT_SIZE - size), " %s %s",
                         verb_time(step->verb) == TIME_WITHIN ? "within" : "for", time);
    }
    CHECK(size < STEP_TEXT_SIZE);
    if (step->draw > 0)
        (void)snprintf(out + size, (size_t)(STEP_TEXT_SIZE - size), " draw %u", step->draw);
}

void schedule_print(const struct schedule *s, FILE *to)
{
    (void)fputs(s->claim, to);
    if (s->canary[0] != '\0') (void)fprintf(to, "canary %s\n", s->canary);
    if (s->timing_count > 0) (void)fprintf(to, "timings %llu", (unsigned long long)s->first_timing);
    if (s->timing_count > 1)
        (void)fprintf(to, " to %llu", (unsigned long long)(s->first_timing + s->timing_count - 1));
    if (s->timing_count > 0) (void)fprintf(to, "\n");
    if (s->seed > 0) (void)fprintf(to, "seed %llu\n", (unsigned long long)s->seed);
    if (s->is_drawn) (void)fprintf(to, "drawn%s%s\n", s->scenario[0] ? " " : "", s->scenario);
    for (uint32_t i = 0; i < s->feature_count; i++) {
        (void)fprintf(to, "%s %s%s", i == 0 ? "features" : "", s->features[i],
                      i + 1 == s->feature_count ? "\n" : "");
    }
    for (uint32_t i = 0; i < s->setting_count; i++)
        (void)fprintf(to, "set %s %s\n", s->settings[i].name, s->settings[i].value);
    (void)fprintf(to, "\n");
    for (uint32_t i = 0; i < s->step_count; i++) {
        char text[STEP_TEXT_SIZE];
        step_text(&s->steps[i], text);
        (void)fprintf(to, "%s\n", text);
    }
}
