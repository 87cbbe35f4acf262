#include "security/config/providers.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "common/text/pattern.h"
#include "proto/config/properties.h"
#include "security/config/provider_masks.h"

#define PROVIDERS "config.providers"
#define PACKAGE "org.apache.kafka.common.config.provider."

struct pair {
    char *key;
    char *value;
    struct pair *content; /* Of a file in providers.files. */
    UT_hash_handle hh;
};

struct providers {
    char *const *environment;
    struct pair *settings; /* The keys are in lower case, as they are from the environment. */
    struct pair *files;    /* Those that were read, by path. */
};

/* ${provider:path:key}, and what it needs to be resolved. */
struct reference {
    struct providers *p;
    const char *provider;
    const char *path;
    const char *key;
    char *why;
};

/* ---- Tables of pairs. ---- */

static char *copy_of(struct slice text)
{
    char *copy = strndup((const char *)text.data, text.size);
    CHECK(copy != NULL);
    return copy;
}

static struct pair *find(struct pair *table, const char *key)
{
    struct pair *pair;
    HASH_FIND_STR(table, key, pair);
    return pair;
}

static struct pair *put(struct pair **table, const char *key, const char *value)
{
    struct pair *pair = find(*table, key);
    if (pair == NULL) {
        pair = calloc(1, sizeof *pair);
        CHECK(pair != NULL);
        pair->key = copy_of(slice_of_text(key));
        HASH_ADD_STR(*table, key, pair);
    }
    free(pair->value);
    pair->value = copy_of(config_trim(slice_of_text(value)));
    return pair;
}

static void free_table(struct pair *table)
{
    struct pair *pair = table;
    HASH_CLEAR(hh, table);
    while (pair != NULL) {
        struct pair *following = pair->hh.next;
        free_table(pair->content);
        free(pair->key);
        free(pair->value);
        free(pair);
        pair = following;
    }
}

static char *to_lower(char *text)
{
    for (char *at = text; *at != '\0'; at++) *at = (char)tolower((unsigned char)*at);
    return text;
}

/* Returns config.providers.NAME.`suffix`; NULL: it is not set. */
static const char *setting_of(const struct reference *r, const char *suffix)
{
    char *key;
    CHECK(asprintf(&key, PROVIDERS ".%s.%s", r->provider, suffix) > 0);
    const struct pair *pair = find(r->p->settings, to_lower(key));
    free(key);
    return pair != NULL ? pair->value : NULL;
}

static int refuse(const struct reference *r, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static int refuse(const struct reference *r, const char *format, ...)
{
    int used = snprintf(r->why, CONFIG_ERROR_MAX, "config provider %.60s: ", r->provider);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(r->why + used, CONFIG_ERROR_MAX - (size_t)used, format, args);
    va_end(args);
    for (char *at = r->why; *at != '\0'; at++) {
        if (iscntrl((unsigned char)*at)) *at = '?';
    }
    return -ERR_INVALID;
}

/* ---- Files and directories. ---- */

static bool is_below(const char *path, const char *directory)
{
    size_t size = strlen(directory);
    if (strncmp(path, directory, size) != 0) return false;
    return path[size] == '\0' || path[size] == '/' || directory[size - 1] == '/';
}

/* Both sides are compared without symbolic links and "..". */
static int check_allowed(const struct reference *r, const char *path, const char *real)
{
    const char *rest = setting_of(r, "param.allowed.paths");
    if (rest == NULL || rest[0] == '\0') return 0;

    bool is_allowed = false;
    struct slice word;
    while (config_next_word(&rest, &word)) {
        char *written = copy_of(word);
        char *allowed = written[0] == '/' ? realpath(written, NULL) : NULL;
        free(written);
        if (allowed == NULL)
            return refuse(r, "allowed.paths: %.*s is not an absolute path that exists",
                          SLICE_TEXT(word));
        is_allowed |= is_below(real, allowed);
        free(allowed);
    }
    return is_allowed ? 0 : refuse(r, "%.200s is outside allowed.paths", path);
}

/* Returns the real path of an allowed file, which the caller frees, or NULL. */
static char *locate(const struct reference *r, const char *path)
{
    struct stat st;
    char *real = realpath(path, NULL);
    int rc = real == NULL ? refuse(r, "%.200s: %s", path, strerror(errno))
                          : check_allowed(r, path, real);
    if (rc == 0 && (stat(real, &st) != 0 || !S_ISREG(st.st_mode)))
        rc = refuse(r, "%.200s is not a regular file", path);
    if (rc == 0) return real;
    free(real);
    return NULL;
}

static int keep_pair(void *table, const char *key, const char *value)
{
    (void)put(table, key, value);
    return 0;
}

static struct pair *load_file(const struct reference *r, const char *real)
{
    struct pair *file = find(r->p->files, real), *content = NULL;
    if (file != NULL) return file;

    char why[PROPERTIES_WHY_SIZE];
    uint32_t line;
    if (properties_read(real, keep_pair, &content, &line, why) != 0) {
        free_table(content);
        (void)refuse(r, "%.200s: %.200s", r->path, why);
        return NULL;
    }
    file = put(&r->p->files, real, "");
    file->content = content;
    return file;
}

static int from_file(const struct reference *r, FILE *out)
{
    if (r->path[0] == '\0') return refuse(r, "${name:file:key} is expected");

    char *real = locate(r, r->path);
    const struct pair *file = real != NULL ? load_file(r, real) : NULL;
    free(real);
    if (file == NULL) return -ERR_INVALID;
    const struct pair *pair = find(file->content, r->key);
    if (pair == NULL) return refuse(r, "%.200s has no key %.100s", r->path, r->key);
    (void)fputs(pair->value, out);
    return 0;
}

static int from_directory(const struct reference *r, FILE *out)
{
    if (r->path[0] == '\0' || strchr(r->key, '/') != NULL)
        return refuse(r, "${name:directory:file} is expected, without a slash in the file's name");

    char *path, *text = NULL, why[PROPERTIES_WHY_SIZE];
    CHECK(asprintf(&path, "%s/%s", r->path, r->key) > 0);
    char *real = locate(r, path);
    if (real != NULL && properties_read_text(real, &text, why) != 0)
        (void)refuse(r, "%.200s: %.200s", path, why);
    free(real);
    free(path);
    if (text == NULL) return -ERR_INVALID;

    /* Editors and echo end a file with a line break, which would end a quoted JAAS value. */
    size_t size = strlen(text);
    while (size > 0 && (text[size - 1] == '\n' || text[size - 1] == '\r')) size--;
    (void)fwrite(text, 1, size, out);
    free(text);
    return 0;
}

/* ---- The environment. ---- */

static int check_allowlist(const struct reference *r)
{
    const char *text = setting_of(r, "param.allowlist.pattern");
    if (text == NULL) return 0;

    char why[128];
    struct pattern *pattern = pattern_new(text, strlen(text), why, sizeof why);
    if (pattern == NULL) return refuse(r, "allowlist.pattern is invalid: %s", why);
    bool is_allowed = pattern_matches(pattern, r->key, strlen(r->key));
    pattern_free(pattern);
    return is_allowed ? 0 : refuse(r, "%.100s does not match allowlist.pattern", r->key);
}

static int from_environment(const struct reference *r, FILE *out)
{
    if (r->path[0] != '\0' || strchr(r->key, '=') != NULL)
        return refuse(r, "${name:VARIABLE} is expected, without a path or a default value");
    if (check_allowlist(r) != 0) return -ERR_INVALID;

    size_t size = strlen(r->key);
    for (char *const *v = r->p->environment; *v != NULL; v++) {
        if (strncmp(*v, r->key, size) != 0 || (*v)[size] != '=') continue;
        const char *value = *v + size + 1;
        size = strlen(value);
        while (size > 0 && (value[size - 1] == '\n' || value[size - 1] == '\r')) size--;
        (void)fwrite(value, 1, size, out);
        return 0;
    }
    return refuse(r, "the variable %.100s is not set", r->key);
}

/* ---- References. ---- */

static bool is_listed(const struct reference *r)
{
    const struct pair *list = find(r->p->settings, PROVIDERS);
    struct slice word;
    for (const char *rest = list != NULL ? list->value : ""; config_next_word(&rest, &word);) {
        if (slice_equal(word, slice_of_text(r->provider))) return true;
    }
    return false;
}

static int resolve(const struct reference *r, FILE *out)
{
    static const struct {
        const char *name;
        int (*get)(const struct reference *r, FILE *out);
    } classes[] = {
        {PACKAGE "FileConfigProvider", from_file},
        {PACKAGE "DirectoryConfigProvider", from_directory},
        {PACKAGE "EnvVarConfigProvider", from_environment},
    };
    if (!is_listed(r)) {
        /* The text may be a part of a password, so it is not quoted. */
        (void)snprintf(r->why, CONFIG_ERROR_MAX,
                       "the value has ${name:...}, but " PROVIDERS " does not list that name");
        return -ERR_INVALID;
    }
    const char *name = setting_of(r, "class");
    if (name == NULL) return refuse(r, PROVIDERS ".%.60s.class is not set", r->provider);
    for (size_t i = 0; i < sizeof classes / sizeof classes[0]; i++) {
        if (strcmp(name, classes[i].name) == 0) return classes[i].get(r, out);
    }
    return refuse(r,
                  "the Java class %.100s cannot be loaded; use " PACKAGE
                  "FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider",
                  name);
}

static int add_reference(struct providers *p, struct slice text, FILE *out, char *why)
{
    char *provider = copy_of(slice_of(text.data + 2, text.size - 3));
    char *first = strchr(provider, ':');
    CHECK(first != NULL);
    *first++ = '\0';
    char *second = strchr(first, ':');
    if (second != NULL) *second++ = '\0';
    int rc = resolve(&(struct reference){.p = p,
                                         .provider = provider,
                                         .path = second != NULL ? first : "",
                                         .key = second != NULL ? second : first,
                                         .why = why},
                     out);
    free(provider);
    return rc;
}

int providers_expand(struct providers *p, const char *text, char **out, char why[CONFIG_ERROR_MAX])
{
    size_t size;
    FILE *stream = open_memstream(out, &size);
    CHECK(stream != NULL);
    struct slice reference;
    int rc = 0;
    while (rc == 0 && config_find_reference(text, &reference)) {
        const char *from = (const char *)reference.data;
        (void)fwrite(text, 1, (size_t)(from - text), stream);
        text = from + reference.size;
        rc = add_reference(p, reference, stream, why);
        if (rc != 0 || ftell(stream) <= PROPERTIES_MAX_BYTES) continue;
        (void)snprintf(why, CONFIG_ERROR_MAX, "the value is longer than %d bytes",
                       PROPERTIES_MAX_BYTES);
        rc = -ERR_INVALID;
    }
    (void)fputs(text, stream);
    CHECK(fclose(stream) == 0);
    if (rc == 0) return 0;
    free(*out);
    *out = NULL;
    return rc;
}

void providers_configure(struct providers *p, const char *key, const char *value)
{
    if (strncmp(key, PROVIDERS, strlen(PROVIDERS)) != 0) return;
    char *lower = to_lower(copy_of(slice_of_text(key)));
    (void)put(&p->settings, lower, value);
    free(lower);
}

struct providers *providers_new(char *const *environment)
{
    struct providers *p = calloc(1, sizeof *p);
    CHECK(p != NULL);
    p->environment = environment;
    return p;
}

void providers_free(struct providers *p)
{
    if (p == NULL) return;
    free_table(p->settings);
    free_table(p->files);
    free(p);
}

static int expand(void *p, const char *text, char **out, char why[CONFIG_ERROR_MAX])
{
    return providers_expand(p, text, out, why);
}

void providers_resolve(struct server_config *c, char *const *environment)
{
    struct providers *p = providers_new(environment);
    const struct server_value *list = config_use(c, NULL, NULL, PROVIDERS);
    if (list != NULL) providers_configure(p, list->name, list->text);
    for (uint32_t i = 0; list != NULL && i < c->prefixed_count; i++) {
        struct server_value *v = &c->prefixed[i];
        providers_configure(p, v->name, v->text);
        v->is_used |= strncmp(v->name, PROVIDERS, strlen(PROVIDERS)) == 0;
    }
    config_expand(c, expand, p);
    provider_masks_add(c);
    providers_free(p);
}
