#include "cli/base/password.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/lines.h"
#include "cli/base/text.h"
#include "common/crypto/crypto.h"

#define PASSWORD_MAX_BYTES 4096

static char *refuse(const char *source, const char *why)
{
    fail("%s: %s", source, why);
    return NULL;
}

static char *prompt_new(void)
{
    /* getpass() disables signals from the keyboard, so Ctrl-C arrives as a character. */
    char *typed = getpass("New password: ");
    if (typed == NULL || *typed == 0 || strchr(typed, '\003') != NULL)
        return refuse("users set", "no password was entered");

    char *password = copy_text(typed);
    typed = getpass("Again: ");
    bool is_same = typed != NULL && strcmp(typed, password) == 0;
    if (typed != NULL) crypto_wipe(typed, strlen(typed));
    if (is_same) return password;
    free(password);
    return refuse("users set", "the passwords differ");
}

static char *prompt_known(void)
{
    char *typed = getpass("Password: ");
    if (typed == NULL || *typed == 0 || strchr(typed, '\003') != NULL)
        return refuse("profiles set", "no password was entered");

    char *password = copy_text(typed);
    crypto_wipe(typed, strlen(typed));
    return password;
}

static char *only_line(struct lines *l, const char *source)
{
    char *line = NULL, *more = NULL;
    size_t size = 0, more_size = 0;
    if (l->size > PASSWORD_MAX_BYTES) return refuse(source, "a password has at most 4096 bytes");
    bool has_line = lines_next(l, true, &line, &size);
    if (l->is_utf16 || l->resembles_utf16) return refuse(source, LINES_UTF16);
    if (!has_line || size == 0) return refuse(source, "the password is empty");
    if (strlen(line) != size) return refuse(source, "the password contains a zero byte");
    while (lines_next(l, true, &more, &more_size)) {
        if (*trim(more) != 0) return refuse(source, "expected one line, with the password");
    }
    /* Clients remove blanks around the values of their properties files. */
    if (strchr(" \t", line[0]) != NULL || strchr(" \t", line[size - 1]) != NULL)
        return refuse(source, "the password begins or ends with a blank; remove it");
    return copy_text(line);
}

static char *read_password(const char *path, char *(*prompt)(void))
{
    bool is_input = path == NULL || strcmp(path, "-") == 0;
    if (is_input && isatty(STDIN_FILENO)) return prompt();

    const char *source = is_input ? "standard input" : path;
    FILE *f = is_input ? stdin : fopen(path, "re");
    if (f == NULL) return refuse(source, strerror(errno));

    struct lines l = {0};
    lines_add(&l, fread(lines_reserve(&l, PASSWORD_MAX_BYTES + 1), 1, PASSWORD_MAX_BYTES + 1, f));
    char *password = ferror(f) ? refuse(source, strerror(errno)) : only_line(&l, source);
    crypto_wipe(l.data, l.capacity);
    lines_close(&l);
    if (!is_input) fclose(f);
    return password;
}

char *password_read(const char *path)
{
    return read_password(path, prompt_new);
}

char *password_read_known(const char *path)
{
    return read_password(path, prompt_known);
}
