#include "cli/local/local_location.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "cli/local/local_process.h"
#include "cli/local/local_registry.h"
#include "proto/config/properties.h"
#include "proto/config/store_config.h"

static bool begins_with_dir(const char *path, const char *dir)
{
    return strncmp(path, dir, strlen(dir)) == 0 && path[strlen(dir)] == '/';
}

/* ---- Ports ---- */

/* A node that was started by hand has no pid file. */
static bool has_locked_data(const struct node *n)
{
    char path[LOCAL_PATH_SIZE];
    path_of(path, "%s/data/.lock", n->home);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return errno == EACCES; /* It is another user's, and nothing is known. */
    bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
    close(fd);
    return is_locked;
}

static bool is_any_running(const struct cluster *c)
{
    for (size_t i = 0; i < c->node_count; i++) {
        if (process_inspect(&c->nodes[i]).state != PROCESS_DOWN) return true;
    }
    for (size_t i = 0; i < c->node_count; i++) {
        if (has_locked_data(&c->nodes[i])) return true;
    }
    return false;
}

int cluster_require_own_ports(const struct cluster *c)
{
    if (is_any_running(c)) return EXIT_OK;

    for (const struct node *n = c->nodes; n < c->nodes + c->node_count; n++) {
        uint16_t ports[3];
        if (node_ports(c, n, ports) == 0 || local_port_is_free(ports[0])) continue;
        if (is_any_running(c)) break; /* Another command has just started it. */
        return fail("the cluster in %s is down, and port %u of its %s is in use by another program "
                    "(another cluster?); stop that program, or name it with --bootstrap-server",
                    c->dir, ports[0], n->name);
    }
    return EXIT_OK;
}

/* ---- Paths ---- */

/* Earlier releases record no directory. They give each node the log directory DIR/NAME/data. */
static bool derive_location(const struct cluster *c, char out[LOCAL_PATH_SIZE])
{
    bool is_found = c->layout.controllers > 0;
    for (size_t i = (size_t)c->layout.brokers; i < c->node_count && is_found; i++) {
        char *dirs = node_get(&c->nodes[i], "log.dirs");
        char *end = format_text("/%s/data", c->nodes[i].name), own[LOCAL_PATH_SIZE];
        path_of(own, "%s%s", c->dir, end);
        is_found = dirs != NULL && dirs[0] == '/' && strlen(dirs) > strlen(end) &&
                   strcmp(dirs + strlen(dirs) - strlen(end), end) == 0 && access(own, F_OK) == 0;
        if (is_found) dirs[strlen(dirs) - strlen(end)] = 0;
        if (is_found && i == (size_t)c->layout.brokers) path_of(out, "%s", dirs);
        is_found = is_found && strcmp(out, dirs) == 0;
        free(end);
        free(dirs);
    }
    return is_found;
}

/* Returns false if the files were written for the present directory. */
static bool find_old_location(const struct cluster *c, char out[LOCAL_PATH_SIZE])
{
    path_of(out, "%s", c->layout.location);
    return (out[0] != 0 || derive_location(c, out)) && strcmp(out, c->dir) != 0;
}

static int check_bucket(const struct cluster *c, const char *old)
{
    char path[LOCAL_PATH_SIZE], *url = node_get(&c->nodes[0], STORE_KEY_URL);
    path_of(path, "file://%s" LOCAL_BUCKET_SUFFIX, old);
    bool is_beside = url != NULL && strcmp(url, path) == 0;
    free(url);
    path_of(path, "%s" LOCAL_BUCKET_SUFFIX, c->dir);
    if (!is_beside || access(path, F_OK) == 0) return EXIT_OK;
    return fail("the cluster in %s was moved or copied from %s without its bucket; move or copy "
                "%s" LOCAL_BUCKET_SUFFIX " to %s",
                c->dir, old, old, path);
}

static int check_log_dirs(const struct cluster *c, const struct node *n, const char *old)
{
    struct strings dirs = {0};
    int status = EXIT_OK;
    node_dirs(n, &dirs);
    for (size_t i = 0; i < dirs.count && status == EXIT_OK; i++) {
        const char *dir = trim(dirs.items[i]);
        if (dir[0] != '/' || begins_with_dir(dir, old) || begins_with_dir(dir, c->dir)) continue;
        status = fail("the cluster in %s is a copy of that in %s, and both have the log directory "
                      "%s; copy it into %s, and change log.dirs in server.properties there",
                      c->dir, old, dir, n->home);
    }
    strings_close(&dirs);
    return status;
}

int cluster_check_location(const struct cluster *c)
{
    char old[LOCAL_PATH_SIZE], original[LOCAL_PATH_SIZE];
    if (!find_old_location(c, old)) return EXIT_OK;

    int status = check_bucket(c, old);
    path_of(original, "%s/cluster.properties", old);
    if (access(original, F_OK) != 0) return status;
    for (size_t i = 0; i < c->node_count && status == EXIT_OK; i++)
        status = check_log_dirs(c, &c->nodes[i], old);
    return status;
}

/* As the values in the files are. The caller frees the result. */
static char *escaped(const char *text, bool escapes)
{
    char *out = get_memory(2 * strlen(text) + 1), *to = out;
    for (; *text != 0; text++) {
        if (*text == '\\' && escapes) *to++ = '\\';
        *to++ = *text;
    }
    *to = 0;
    return out;
}

/* Returns whether `at` begins a path in the directory `old`, or that of its bucket. */
static bool is_old_path(const char *text, const char *at, const char *old, const char *new)
{
    bool is_url = at - text >= 3 && strncmp(at - 3, "://", 3) == 0;
    if (at == text || (strchr("=, \t", at[-1]) == NULL && !is_url)) return false;
    if (strncmp(at, old, strlen(old)) != 0) return false;
    if (begins_with_dir(new, old) && strncmp(at, new, strlen(new)) == 0)
        return false; /* An interrupted run has changed it. */

    const char *rest = at + strlen(old);
    if (is_url && strncmp(rest, LOCAL_BUCKET_SUFFIX, strlen(LOCAL_BUCKET_SUFFIX)) == 0)
        rest += strlen(LOCAL_BUCKET_SUFFIX);
    return strchr("/,\r\n", *rest) != NULL;
}

static int relocate_file(const char *dir, const char *name, const char *old_dir,
                         const char *new_dir)
{
    char path[LOCAL_PATH_SIZE], why[PROPERTIES_WHY_SIZE], *text = NULL, *changed = NULL;
    path_of(path, "%s/%s", dir, name);
    if (access(path, F_OK) != 0) return EXIT_OK;
    if (properties_read_text(path, &text, why) != 0) return fail("%s: %s", path, why);

    bool escapes = strcmp(name, LOCAL_KCAT_FILE) != 0;
    char *old = escaped(old_dir, escapes), *new = escaped(new_dir, escapes);
    size_t size = 0;
    FILE *out = open_memstream(&changed, &size);
    for (const char *at = text; out != NULL && *at != 0;) {
        bool is_path = is_old_path(text, at, old, new);
        (void)(is_path ? fputs(new, out) : fputc(*at, out));
        at += is_path ? strlen(old) : 1;
    }
    bool is_done = out != NULL && fclose(out) == 0 && local_rewrite(path, changed) == 0;
    int status = is_done ? EXIT_OK : fail("%s cannot be changed: %s", path, strerror(errno));
    free(changed);
    free(new);
    free(old);
    free(text);
    return status;
}

static int relocate_files(const struct cluster *c, const char *old)
{
    struct cluster all;
    int status = cluster_require(&all, c->dir);
    if (status == EXIT_OK && all.layout.location[0] == 0) {
        path_of(all.layout.location, "%s", old);
        if (cluster_write_layout(&all) != 0)
            status = fail("%s/cluster.properties cannot be written: %s", c->dir, strerror(errno));
    }
    if (status == EXIT_OK) cluster_readmit(&all, LOCAL_NODES_MAX);
    for (size_t i = 0; i < all.node_count && status == EXIT_OK; i++)
        status = relocate_file(all.nodes[i].home, "server.properties", old, c->dir);
    cluster_close(&all);
    if (status == EXIT_OK) status = relocate_file(c->dir, LOCAL_KCAT_FILE, old, c->dir);
    /* This file is the last, because it records that the others are done. */
    return status == EXIT_OK ? relocate_file(c->dir, "cluster.properties", old, c->dir) : status;
}

int cluster_relocate(const struct cluster *c)
{
    char old[LOCAL_PATH_SIZE];
    if (!find_old_location(c, old)) return EXIT_OK;

    if (relocate_files(c, old) != EXIT_OK) return EXIT_FAILED;

    fprintf(stderr, "jackdaw: the cluster was moved or copied from %s; it now uses only %s\n", old,
            c->dir);
    return EXIT_OK;
}
