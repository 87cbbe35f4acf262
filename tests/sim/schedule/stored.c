#include "tests/sim/schedule/stored.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/zeroed.h"
#include "tests/sim/program/workers.h"
#include "tests/sim/schedule/options.h"
#include "tests/sim/schedule/player.h"

#define FILE_MAX_BYTES (4u * 1024 * 1024)
#define DEFAULT_TIMINGS 4

struct checked {
    const struct flags *flags;
    struct schedule *schedule;
    uint32_t count;
    uint32_t failed;
    uint32_t unreadable;
};

bool stored_read(const char *path, struct schedule *out)
{
    char why[SCHEDULE_WHY_SIZE] = "it has more than 4 MiB";
    uint8_t *text = zeroed(FILE_MAX_BYTES + 1);
    FILE *file = fopen(path, "r");
    size_t size = file == NULL ? 0 : fread(text, 1, FILE_MAX_BYTES + 1, file);
    bool is_read = file != NULL && !ferror(file);
    if (!is_read) (void)snprintf(why, sizeof why, "%s", strerror(errno));
    bool is_valid = is_read && size <= FILE_MAX_BYTES &&
                    schedule_parse(slice_of(text, size), out, why) && schedule_check(out, why);
    if (is_valid && out->step_count == 0 && out->feature_count == 0 && !out->is_drawn) {
        (void)snprintf(why, sizeof why, "it has no steps");
        is_valid = false;
    }
    if (!is_valid) (void)fprintf(stderr, "sim: %s: %s\n", path, why);
    if (file != NULL) (void)fclose(file);
    free(text);
    return is_valid;
}

static bool is_incomplete(const struct run_result *r)
{
    return strncmp(r->violation, PLAYER_ORACLE, strlen(PLAYER_ORACLE)) == 0;
}

static struct run_result run(const struct flags *f, char *report)
{
    struct worker w;
    worker_start(f, &w);
    return worker_wait(&w, report);
}

/* No timing may violate a guarantee, and one must carry out all steps. */
static bool passes(struct flags f, uint32_t count)
{
    static char report[REPORT_MAX_BYTES + 1];
    struct run_result r = {0};
    uint32_t completed = 0;
    for (uint32_t i = 0; i < count; i++) {
        f.seed += i > 0;
        r = run(&f, report);
        completed += r.violation[0] == '\0';
        if (r.violation[0] != '\0' && !is_incomplete(&r)) break;
    }
    if (completed > 0 && (r.violation[0] == '\0' || is_incomplete(&r))) {
        (void)printf("%s: passes; carried out in %u of %u timings\n", f.schedule_path, completed,
                     count);
        return true;
    }
    (void)printf("%s: FAILED: %s\n%s", f.schedule_path, r.violation, report);
    flags_print_replay(&f, stdout);
    return false;
}

static bool detects(struct flags f, uint32_t count)
{
    f.canary = canary_find(f.schedule->canary);
    f.is_silent = true;
    for (uint32_t i = 0; i < count; i++, f.seed++) {
        struct run_result r = run(&f, NULL);
        if (r.violation[0] == '\0' || is_incomplete(&r)) continue;
        (void)printf("%s: detects %s in timing %llu: %s\n", f.schedule_path, f.canary->name,
                     (unsigned long long)f.seed, r.violation);
        return true;
    }
    (void)printf("%s: FAILED: none of %u timings detects %s\n", f.schedule_path, count,
                 f.canary->name);
    return false;
}

static void check_file(struct checked *c, const char *path)
{
    const struct schedule *s = c->schedule;
    c->count++;
    if (!stored_read(path, c->schedule)) {
        c->unreadable++;
        return;
    }
    struct flags f = *c->flags;
    uint32_t count = s->timing_count > 0 ? s->timing_count : DEFAULT_TIMINGS;
    f.schedule_path = path;
    f.schedule = s;
    f.seed = s->timing_count > 0 ? s->first_timing : 1;
    c->failed += !passes(f, count) || (s->canary[0] != '\0' && !detects(f, count));
    (void)fflush(stdout);
}

/* Returns false if the path is no directory. */
static bool check_directory(struct checked *c, const char *path)
{
    struct dirent **entries;
    int count = scandir(path, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        char below[PATH_MAX];
        (void)snprintf(below, sizeof below, "%s/%s", path, name);
        bool is_left_out = name[0] == '.' || strcmp(name, "open") == 0;
        if (!is_left_out && !check_directory(c, below) && fnmatch("*.md", name, 0) != 0)
            check_file(c, below);
        free(entries[i]);
    }
    if (count >= 0) free(entries);
    return count >= 0;
}

int stored_check(const struct flags *f)
{
    struct checked c = {.flags = f, .schedule = zeroed(sizeof *c.schedule)};
    if (!check_directory(&c, f->schedule_path)) check_file(&c, f->schedule_path);
    free(c.schedule);
    (void)printf("%u schedules, %u failed\n", c.count, c.failed + c.unreadable);
    if (c.count == 0) (void)fprintf(stderr, "sim: %s has no schedule\n", f->schedule_path);
    if (c.count == 0 || c.unreadable > 0) return STATUS_USAGE;
    return c.failed > 0 ? STATUS_VIOLATION : EXIT_SUCCESS;
}
