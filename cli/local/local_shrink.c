#include "cli/local/local_shrink.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/reach.h"
#include "cli/cluster/remove.h"
#include "cli/local/local_grow.h"
#include "cli/local/local_process.h"
#include "cli/local/local_stop.h"
#include "journal/format/quarantine.h"
#include "proto/config/properties.h"

#define STOP_TIMEOUT_MS 60000

int cluster_check_shrink(const struct cluster *c, int64_t count)
{
    static const struct {
        const char *key;
        int64_t usual;
    } rows[] = {{"default.replication.factor", 3},
                {"offsets.topic.replication.factor", 3},
                {"min.insync.replicas", 2}};
    for (const struct node *n = c->nodes; n < c->nodes + c->node_count; n++) {
        if (n->is_broker && n >= c->nodes + count) continue;
        for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
            int64_t needed = rows[i].usual;
            char *value = node_get(n, rows[i].key);
            if (value != NULL) (void)number_of(trim(value), 1, INT16_MAX, &needed);
            free(value);
            if (needed <= count) continue;
            return fail("no broker was removed: %s of %s is %lld, so new topics or groups would "
                        "fail; run `jackdaw down`, set it to %lld in %s/*/server.properties, and "
                        "run this command again",
                        rows[i].key, n->name, (long long)needed, (long long)count, c->dir);
        }
    }
    return EXIT_OK;
}

/* ---- Directories. ---- */

/* Adds the paths in `dir` whose names match. False: it exists, but cannot be read. */
static bool list_matches(const char *dir, const char *pattern, struct strings *paths)
{
    DIR *d = opendir(dir);
    if (d == NULL) return errno == ENOENT || errno == ENOTDIR;

    for (const struct dirent *e; (e = readdir(d)) != NULL;) {
        char path[LOCAL_PATH_SIZE];
        path_of(path, "%s/%s", dir, e->d_name);
        if (fnmatch(pattern, e->d_name, FNM_EXTMATCH) == 0) strings_add(paths, path);
    }
    closedir(d);
    return true;
}

/* Adds the node's log.dirs as absolute paths. */
static void list_log_dirs(const struct node *n, struct strings *paths)
{
    struct strings dirs = {0};
    node_dirs(n, &dirs);
    for (size_t i = 0; i < dirs.count; i++) {
        char path[LOCAL_PATH_SIZE];
        const char *dir = trim(dirs.items[i]);
        path_of(path, "%s/%s", n->home, dir);
        strings_add(paths, *dir == '/' ? dir : path);
    }
    strings_close(&dirs);
}

/* Returns the file with the topic ID of a replica, which the caller frees. NULL: there is none. */
static char *read_identity(const char *dir, const char *name)
{
    char path[LOCAL_PATH_SIZE], why[PROPERTIES_WHY_SIZE], *text = NULL;
    path_of(path, "%s/%s/partition.metadata", dir, name);
    return properties_read_text(path, &text, why) == 0 ? text : NULL;
}

/* An entry without a readable label counts as a last copy. */
static bool has_last_copy(const char *folder)
{
    struct strings entries = {0};
    bool is_found = !list_matches(folder, "*", &entries);
    for (size_t i = 0; i < entries.count && !is_found; i++) {
        char path[LOCAL_PATH_SIZE], why[PROPERTIES_WHY_SIZE], *text = NULL;
        struct label label;
        path_of(path, "%s/" LABEL_NAME, entries.items[i]);
        is_found = properties_read_text(path, &text, why) != 0 ||
                   label_parse(slice_of_text(text), &label) != 0 || label.is_last_copy;
        free(text);
    }
    strings_close(&entries);
    return is_found;
}

/* Whether an entry of a log directory has only records of a partition that is in `others`. That is
 * not so for what an earlier release has kept, for a log that is leaving, and for a deleted topic.
 */
static bool is_elsewhere(const char *path, const struct strings *others)
{
    struct strings kept = {0}, segments = {0};
    bool is_plain = list_matches(path, "*.kept", &kept) && list_matches(path, "*.log", &segments) &&
                    kept.count == 0 && fnmatch("*-@(stray|leaving)", path, FNM_EXTMATCH) != 0;
    bool is_found = segments.count == 0;
    char *name = copy_text(strrchr(path, '/') + 1), *own = read_identity(path, ".");
    if (fnmatch("*.*-@(delete|future)", name, FNM_EXTMATCH) == 0) *strrchr(name, '.') = 0;
    for (size_t i = 0; i < others->count && own != NULL && !is_found; i++) {
        char *other = read_identity(others->items[i], name);
        is_found = other != NULL && strcmp(own, other) == 0;
        free(other);
    }
    free(own);
    free(name);
    strings_close(&kept);
    strings_close(&segments);
    return is_plain && is_found;
}

/* Deletes the directory of a removed broker, unless it has records that `c` lacks. */
static int maybe_wipe(const struct cluster *c, const struct node *n, bool is_dry_run,
                      bool *has_kept)
{
    struct strings own = {0}, others = {0}, entries = {0}, folders = {0};
    const char *unique = NULL;
    list_log_dirs(n, &own);
    for (int64_t i = 0; i < c->layout.brokers; i++) list_log_dirs(&c->nodes[i], &others);
    for (size_t i = 0; i < own.count; i++) {
        if (!list_matches(own.items[i], "*-*", &entries)) unique = own.items[i];
    }
    for (size_t i = 0; i < own.count && unique == NULL; i++) {
        if (!list_matches(own.items[i], QUARANTINE_DIR, &folders)) unique = own.items[i];
    }
    for (size_t i = 0; i < folders.count && unique == NULL; i++) {
        if (has_last_copy(folders.items[i])) unique = folders.items[i];
    }
    for (size_t i = 0; i < entries.count && unique == NULL; i++) {
        if (!is_elsewhere(entries.items[i], &others)) unique = entries.items[i];
    }
    if (unique != NULL)
        fail("not removing %s: no other broker has the records in %s; delete the directory if you "
             "do not need them",
             n->home, unique);
    else if (is_dry_run && access(n->home, F_OK) == 0)
        printf("Dry run: would delete %s, which a removed broker has left\n", n->home);
    *has_kept |= unique != NULL;
    int status = unique == NULL && !is_dry_run ? node_wipe(n) : EXIT_OK;
    strings_close(&own);
    strings_close(&others);
    strings_close(&entries);
    strings_close(&folders);
    return status;
}

static int write_layout(const struct cluster *c)
{
    if (cluster_write_layout(c) == 0) return EXIT_OK;
    return fail("%s/cluster.properties cannot be written: %s", c->dir, strerror(errno));
}

/* Also finishes what an interrupted run, or `brokers remove`, has left. */
static int wipe_removed(struct cluster *c, bool is_dry_run, bool *has_kept)
{
    struct cluster all;
    cluster_plan(&all, c->dir, &c->layout);
    cluster_readmit(&all, LOCAL_NODES_MAX);
    int status = EXIT_OK;
    bool is_last = true;
    for (int64_t slot = all.layout.brokers; slot-- > 0 && status == EXIT_OK;) {
        const struct node *n = &all.nodes[slot];
        bool *is_removed = &c->layout.is_removed[slot];
        if (*is_removed && process_inspect(n).state == PROCESS_DOWN)
            status = maybe_wipe(c, n, is_dry_run, has_kept);
        /* Behind the last broker, the layout needs no trace of one without files. */
        is_last = is_last && *is_removed && access(n->home, F_OK) != 0;
        if (is_last) *is_removed = false;
    }
    cluster_close(&all);
    return status == EXIT_OK && !is_dry_run ? write_layout(c) : status;
}

/* ---- Brokers. ---- */

static const struct node *broker_of(const struct cluster *c, int32_t id)
{
    char name[32];
    snprintf(name, sizeof name, "broker-%d", id);
    return cluster_find(c, name);
}

/* A stopped cluster may have the ports of another one. */
static bool runs_at(const struct cluster *c, const char *bootstrap)
{
    for (const struct node *n = c->nodes; n < c->nodes + c->layout.brokers; n++) {
        if (where_overlap(bootstrap, n->address) && process_inspect(n).state == PROCESS_UP)
            return true;
    }
    return false;
}

int cluster_forget_broker(const char *dir, const char *bootstrap, int32_t id)
{
    struct cluster c;
    if (cluster_open(&c, dir) != 0) return EXIT_OK;

    bool is_local = runs_at(&c, bootstrap);
    int lock_fd = is_local ? cluster_lock(c.dir) : -1;
    cluster_close(&c);
    if (lock_fd < 0) return is_local ? -lock_fd : EXIT_OK;

    int status = cluster_require(&c, dir);
    const struct node *n = broker_of(&c, id);
    /* One that has been started meanwhile registers again. */
    if (n != NULL && process_inspect(n).state == PROCESS_DOWN &&
        cluster_set_removed(&c, id, true)) {
        status = write_layout(&c);
        cluster_share_host(&c, c.layout.brokers + 1, c.layout.brokers);
    }
    close(lock_fd);
    cluster_close(&c);
    return status;
}

static int stop_broker(const void *context, int32_t id)
{
    const struct node *n = broker_of(context, id);
    return nodes_stop(&n, 1, STOP_TIMEOUT_MS);
}

static int remove_last(const struct cluster *c, int64_t count, int64_t timeout_ms, bool is_dry_run)
{
    struct admin admin;
    if (!reach_admin(&admin, &(struct where){.dir = c->dir}, timeout_ms / 1000)) return EXIT_FAILED;

    const struct remove_options how = {.is_dry_run = is_dry_run,
                                       .wait = true,
                                       .if_exists = is_dry_run,
                                       .timeout_ms = timeout_ms,
                                       .forget = cluster_forget_broker,
                                       .dir = c->dir,
                                       .stop = stop_broker,
                                       .context = c};
    int32_t ids[LOCAL_NODES_MAX], id_count = 0;
    for (int64_t i = count; i < c->layout.brokers; i++) ids[id_count++] = c->nodes[i].id;
    int status = remove_brokers(&how, &admin, (struct i32_array){ids, id_count});
    admin_close(&admin);
    if (status != EXIT_STILL_UP) return status;
    return fail("a stopped broker is still registered as running; run this command again");
}

int cluster_shrink(struct cluster *c, int64_t count, int64_t timeout_ms, bool is_dry_run,
                   bool *has_kept)
{
    int status =
        count < c->layout.brokers ? remove_last(c, count, timeout_ms, is_dry_run) : EXIT_OK;
    if (status != EXIT_OK) return status;
    if (is_dry_run) return wipe_removed(c, true, has_kept);

    char dir[LOCAL_PATH_SIZE];
    path_of(dir, "%s", c->dir);
    int lock_fd = cluster_lock(dir);
    if (lock_fd < 0) return -lock_fd;

    cluster_close(c);
    status = cluster_require(c, dir);
    if (status == EXIT_OK) status = wipe_removed(c, false, has_kept);
    close(lock_fd);
    if (status != EXIT_OK || c->layout.brokers <= count) return status;
    return fail("the cluster in %s still has %lld brokers, because one was started meanwhile; run "
                "this command again",
                dir, (long long)c->layout.brokers);
}
