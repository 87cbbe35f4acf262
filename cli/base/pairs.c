#include "cli/base/pairs.h"

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/fs.h"

void pairs_close(struct pairs *p)
{
    strings_close(&p->keys);
    strings_close(&p->values);
}

void pairs_set(struct pairs *p, const char *key, const char *value)
{
    for (size_t i = 0; i < p->keys.count; i++) {
        if (strcmp(p->keys.items[i], key) != 0) continue;
        free(p->values.items[i]);
        p->values.items[i] = copy_text(value);
        return;
    }
    strings_add(&p->keys, key);
    strings_add(&p->values, value);
}

void pairs_setf(struct pairs *p, const char *key, const char *format, ...)
{
    char *value = NULL;
    va_list args;
    va_start(args, format);
    int size = vasprintf(&value, format, args);
    va_end(args);
    CHECK(size >= 0);
    pairs_set(p, key, value);
    free(value);
}

const char *pairs_get(const struct pairs *p, const char *key)
{
    for (size_t i = 0; i < p->keys.count; i++) {
        if (strcmp(p->keys.items[i], key) == 0) return p->values.items[i];
    }
    return NULL;
}

void pairs_remove(struct pairs *p, const char *key)
{
    struct pairs rest = {0};
    for (size_t i = 0; i < p->keys.count; i++) {
        if (strcmp(p->keys.items[i], key) == 0) continue;
        strings_add(&rest.keys, p->keys.items[i]);
        strings_add(&rest.values, p->values.items[i]);
    }
    pairs_close(p);
    *p = rest;
}

/* Escapes line ends and the characters in `special`. */
static void print_escaped(FILE *f, const char *text, const char *special)
{
    for (; *text != '\0'; text++) {
        bool is_line_end = *text == '\n' || *text == '\r';
        if (is_line_end || strchr(special, *text) != NULL) fputc('\\', f);
        fputc(!is_line_end ? *text : *text == '\n' ? 'n' : 'r', f);
    }
}

int pairs_write(const struct pairs *p, const char *path, enum pairs_file kind, const char *comment)
{
    char temp[PATH_MAX];
    errno = ENAMETOOLONG;
    if (snprintf(temp, sizeof temp, "%s.new", path) >= (int)sizeof temp) return -ERR_IO;

    (void)unlink(temp); /* An old one would keep its mode. */
    mode_t mask = umask(077);
    if (kind == PAIRS_SHARED) umask(mask | (ACCESSPERMS & ~FS_FILE_MODE));
    FILE *f = fopen(temp, "wxe");
    umask(mask);
    if (f == NULL) return -ERR_IO;

    fprintf(f, "# %s\n", comment);
    for (size_t i = 0; i < p->keys.count; i++) {
        print_escaped(f, p->keys.items[i], "\\ \t\f=:#!");
        fputc('=', f);
        print_escaped(f, p->values.items[i], "\\");
        fputc('\n', f);
    }
    bool bad = fflush(f) != 0 || ferror(f) != 0 || (kind == PAIRS_DURABLE && fsync(fileno(f)) != 0);
    bad |= fclose(f) != 0;
    if (!bad && rename(temp, path) == 0) return 0;

    int error = errno;
    (void)unlink(temp);
    errno = error;
    return -ERR_IO;
}
