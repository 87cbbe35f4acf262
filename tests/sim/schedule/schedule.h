/* schedule.h -- a schedule, and its text (README.md). It knows only the syntax: options.h checks
 * the names of settings, features and canaries, and player.h those of nodes and topics.
 *
 * A schedule has no pointers, so a child process can record one in shared memory. It is too large
 * for the stack. Zeroed memory is an empty schedule.
 */
#ifndef TESTS_SIM_SCHEDULE_SCHEDULE_H
#define TESTS_SIM_SCHEDULE_SCHEDULE_H

#include <stdint.h>
#include <stdio.h>

#include "common/base/bytes.h"
#include "tests/sim/schedule/verbs.h"

#define SCHEDULE_STEPS_MAX 8192
#define SCHEDULE_SETTINGS_MAX 128
#define SCHEDULE_FEATURES_MAX 32
#define SCHEDULE_TIMINGS_MAX 1000
#define SCHEDULE_WORD_SIZE 48
#define SCHEDULE_CLAIM_SIZE 2048
#define SCHEDULE_WHY_SIZE 320
#define STEP_ARGS_MAX 3
#define STEP_TEXT_SIZE 256
#define STEP_TIME_MAX_US (UINT64_C(86400) * 1000000)

struct step {
    enum verb verb;
    bool is_try;      /* It is left out if it cannot be carried out. */
    uint32_t line;    /* In its file; 0: it has none. */
    uint32_t draw;    /* The seed of its details, such as the bit that flips. */
    uint64_t time_us; /* After `for` or `within`; 0: there is none. */
    char args[STEP_ARGS_MAX][SCHEDULE_WORD_SIZE];
};

struct setting {
    char name[SCHEDULE_WORD_SIZE];
    char value[SCHEDULE_WORD_SIZE];
};

struct schedule {
    char claim[SCHEDULE_CLAIM_SIZE];   /* The comment at the top, with its # signs and line ends. */
    char canary[SCHEDULE_WORD_SIZE];   /* "": none. */
    uint64_t seed;                     /* Of the options that are drawn. */
    bool is_drawn;                     /* All are, instead of the plain ones, ... */
    char scenario[SCHEDULE_WORD_SIZE]; /* ... as for this canary; or "". */
    uint64_t first_timing;
    uint32_t timing_count; /* 0: the default timings. */
    uint32_t feature_count;
    char features[SCHEDULE_FEATURES_MAX][SCHEDULE_WORD_SIZE];
    uint32_t setting_count;
    struct setting settings[SCHEDULE_SETTINGS_MAX];
    uint32_t step_count;
    struct step steps[SCHEDULE_STEPS_MAX]; /* Last. */
};

/* Returns false, and sets `why` to "line N: ...", if the text is not a schedule. */
bool schedule_parse(struct slice text, struct schedule *out, char why[SCHEDULE_WHY_SIZE]);
void schedule_print(const struct schedule *s, FILE *to);

void schedule_clear(struct schedule *s);
void schedule_copy(struct schedule *to, const struct schedule *from);
/* Returns false if the schedule is full. */
bool schedule_append(struct schedule *s, const struct step *step);
/* Appends a line of valid text, unless the schedule is full. */
void schedule_add(struct schedule *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Adds the setting, or replaces its value. */
void schedule_set(struct schedule *s, const char *name, const char *value);
const char *schedule_get(const struct schedule *s, const char *name); /* NULL: it is not set. */

const char *verb_name(enum verb verb);
const char *verb_arguments(enum verb verb);
enum verb_time verb_time(enum verb verb);
void step_text(const struct step *step, char out[STEP_TEXT_SIZE]);

/* ---- Arguments. Each returns false if the word has another form. ---- */

bool word_to_number(const char *word, uint64_t *out);
bool word_to_time(const char *word, uint64_t *out_us);
void time_to_word(uint64_t us, char out[SCHEDULE_WORD_SIZE]);
bool word_to_partition(const char *word, char topic[SCHEDULE_WORD_SIZE], int32_t *number);
#define WORD_IDS_MAX 5
bool word_to_ids(const char *word, int32_t ids[WORD_IDS_MAX], uint32_t *count);
bool word_to_producer(const char *word, uint32_t *kind); /* The row of PRODUCER_KINDS. */

enum role {
    ROLE_BROKER,
    ROLE_CONTROLLER,
    ROLE_NAMED,
    ROLE_ACTIVE,
    ROLE_STANDBY,
    ROLE_LEADER,
    ROLE_FOLLOWER,
    ROLE_LAST_FOLLOWER,
    ROLE_OUT_OF_SYNC,
    ROLE_JOINING,
    ROLE_FOLLOWERS, /* From here on, several nodes. */
    ROLE_BROKERS,
    ROLE_CONTROLLERS,
    ROLE_ALL,
};

struct target {
    enum role role;
    uint32_t index;        /* Of a broker, a controller or a name. */
    const char *partition; /* In the word; NULL: the role has none. */
};

bool word_to_target(const char *word, struct target *out);

#endif
