#include "cli/client/profile.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/display.h"
#include "proto/config/properties.h"

#define SUFFIX ".properties"
#define IN_USE "in-use"
#define KEYS_MAX 1000
#define NO_HOME "profiles need a directory; set HOME or XDG_CONFIG_HOME to an absolute path"

/* The XDG specification ignores a value that is empty or relative. False: there is no home. */
static bool locate(char out[LOCAL_PATH_SIZE], const char *name, const char *suffix)
{
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    bool has_config = config != NULL && config[0] == '/';
    if (!has_config && (home == NULL || home[0] != '/')) return false;

    int size =
        snprintf(out, LOCAL_PATH_SIZE, "%s%s/jackdaw/profiles%s%s%s", has_config ? config : home,
                 has_config ? "" : "/.config", *name != 0 ? "/" : "", name, suffix);
    return size < LOCAL_PATH_SIZE;
}

static bool is_name(const char *name, size_t size)
{
    bool good = size > 0 && size <= PROFILE_NAME_MAX && isalnum((unsigned char)name[0]);
    for (size_t i = 0; good && i < size; i++)
        good = isalnum((unsigned char)name[i]) || strchr("._-", name[i]) != NULL;
    return good;
}

/* ---- Reading. ---- */

static int on_pair(void *arg, const char *key, const char *value)
{
    struct pairs *pairs = arg;
    pairs_set(pairs, strcmp(key, "metadata.broker.list") == 0 ? PROFILE_BROKERS : key, value);
    return pairs->keys.count > KEYS_MAX ? -ERR_LIMIT : 0;
}

static int read_pairs(const char *path, struct pairs *out)
{
    char why[PROPERTIES_WHY_SIZE] = "";
    uint32_t line = 0;
    int rc = properties_read(path, on_pair, out, &line, why);
    if (rc == 0) return EXIT_OK;
    if (rc == -ERR_LIMIT) return fail("%s has more than %d keys", path, KEYS_MAX);
    return line > 0 ? fail("%s:%u: %s", path, line, why) : fail("%s: %s", path, why);
}

static int check_mode(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || (st.st_mode & 066) == 0) return EXIT_OK;

    int status = EXIT_OK;
    char *word = shell_word(slice_of_text(path));
    if ((st.st_mode & 022) != 0)
        status = fail("other users can change %s; check it, and run: chmod 600 %s", path, word);
    else
        display_line(stderr, "jackdaw: warning: other users can read a profile; run: chmod 600 %s",
                     word);
    free(word);
    return status;
}

int profile_locate(struct profile *p, const char *name)
{
    *p = (struct profile){0};
    if (!is_name(name, strlen(name)))
        return fail("\"%.100s\" is not the name of a profile: a name has up to %d letters, digits, "
                    "dots, hyphens and underscores, and begins with a letter or a digit",
                    name, PROFILE_NAME_MAX);
    if (!locate(p->path, name, SUFFIX)) return fail(NO_HOME);
    snprintf(p->name, sizeof p->name, "%s", name);
    return EXIT_OK;
}

int profile_read(struct profile *p)
{
    return check_mode(p->path) == EXIT_OK ? read_pairs(p->path, &p->pairs) : EXIT_FAILED;
}

static int refuse_missing(const char *name, const char *origin)
{
    struct strings names = {0};
    profile_names(&names);
    const char *near = nearest_name(name, (const char *const *)names.items, names.count);
    char *advice = near != NULL ? format_text("did you mean %s?", near)
                                : copy_text("`jackdaw profiles list` shows all");
    if (origin != NULL)
        fail("profile %.100s does not exist (%s); %s", *name != 0 ? name : "\"\"", origin, advice);
    else
        fail("profile %s does not exist; %s", name, advice);
    free(advice);
    strings_close(&names);
    return EXIT_FAILED;
}

static int check_keys(const struct profile *p)
{
    const char *dir = profile_get(p, PROFILE_DIR);
    if ((dir == NULL) == (profile_get(p, PROFILE_BROKERS) == NULL))
        return fail("%s: set either " PROFILE_BROKERS " or " PROFILE_DIR, p->path);
    if (dir != NULL && dir[0] != '/')
        return fail("%s: " PROFILE_DIR " must be an absolute path", p->path);
    return EXIT_OK;
}

int profile_open(struct profile *p, const char *name, const char *origin)
{
    *p = (struct profile){0};
    if (origin != NULL && !is_name(name, strlen(name))) return refuse_missing(name, origin);

    int status = profile_locate(p, name);
    if (status == EXIT_OK && access(p->path, F_OK) != 0 && errno == ENOENT)
        status = refuse_missing(name, origin);
    if (status == EXIT_OK) status = profile_read(p);
    if (status == EXIT_OK) status = check_keys(p);
    if (status != EXIT_OK) profile_close(p);
    return status;
}

void profile_close(struct profile *p)
{
    pairs_close(&p->pairs);
    *p = (struct profile){0};
}

const char *profile_get(const struct profile *p, const char *key)
{
    const char *value = pairs_get(&p->pairs, key);
    return value != NULL && *value != 0 ? value : NULL;
}

const char *profile_cluster(const struct profile *p)
{
    const char *dir = profile_get(p, PROFILE_DIR);
    return dir != NULL ? dir : profile_get(p, PROFILE_BROKERS);
}

char *profile_in_use(void)
{
    char path[LOCAL_PATH_SIZE];
    if (!locate(path, IN_USE, "") || access(path, F_OK) != 0) return NULL;

    /* A damaged file gives an invalid name, so that no command falls back to a default. */
    struct pairs pairs = {0};
    const char *name = read_pairs(path, &pairs) == EXIT_OK ? pairs_get(&pairs, "profile") : NULL;
    char *copy = copy_text(name != NULL ? name : "");
    pairs_close(&pairs);
    return copy;
}

void profile_names(struct strings *out)
{
    char dir[LOCAL_PATH_SIZE];
    struct dirent **entries = NULL;
    int count = locate(dir, "", "") ? scandir(dir, &entries, NULL, alphasort) : 0;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name, *dot = strrchr(name, '.');
        if (dot != NULL && strcmp(dot, SUFFIX) == 0 && is_name(name, (size_t)(dot - name)))
            strings_add_sized(out, name, (size_t)(dot - name));
        free(entries[i]);
    }
    free(entries);
}

/* ---- Writing. ---- */

int profile_make_directory(char out[LOCAL_PATH_SIZE])
{
    if (!locate(out, "", "")) return fail(NO_HOME);

    mode_t mask = umask(077);
    int rc = make_dirs(out, 0700);
    umask(mask);
    return rc == 0 ? EXIT_OK : fail("%s cannot be created: %s", out, strerror(errno));
}

int profile_write(const struct profile *p)
{
    const char *comment = "A profile of jackdaw. It may contain passwords.";
    if (pairs_write(&p->pairs, p->path, PAIRS_DURABLE, comment) == 0) return EXIT_OK;
    return fail("%s cannot be written: %s", p->path, strerror(errno));
}

int profile_use(const char *name)
{
    char path[LOCAL_PATH_SIZE];
    if (!locate(path, IN_USE, "")) return fail(NO_HOME);

    struct pairs pairs = {0};
    if (name != NULL) pairs_set(&pairs, "profile", name);
    bool good = name != NULL ? pairs_write(&pairs, path, PAIRS_DURABLE, "jackdaw profiles use") == 0
                             : unlink(path) == 0 || errno == ENOENT;
    int status = good ? EXIT_OK : fail("%s cannot be written: %s", path, strerror(errno));
    pairs_close(&pairs);
    return status;
}
