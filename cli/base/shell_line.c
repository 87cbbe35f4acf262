#include "cli/base/shell_line.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define SPECIAL_IN_DOUBLE_QUOTES "$`\"\\"

char shell_line_split(struct strings *words, const char *line)
{
    char *word = get_memory(strlen(line) + 1), quote = 0;
    size_t size = 0;
    bool has_word = false;
    for (const char *at = line; *at != 0; at++) {
        bool is_blank = quote == 0 && strchr(" \t\n", *at) != NULL;
        if (is_blank) {
            if (has_word) strings_add_sized(words, word, size);
            size = 0;
        } else if (*at == '\\' && quote != '\'' &&
                   (quote == 0 || strchr(SPECIAL_IN_DOUBLE_QUOTES "\n", at[1]) != NULL)) {
            if (at[1] == 0) break;
            if (*++at == '\n') continue;
            word[size++] = *at;
        } else if (quote == 0 ? *at == '\'' || *at == '"' : *at == quote) {
            quote = quote == 0 ? *at : 0;
        } else {
            word[size++] = *at;
        }
        has_word = !is_blank;
    }
    strings_add_sized(words, word, size);
    free(word);
    return quote;
}

char *shell_line_quote(const char *text, char quote)
{
    char *out = get_memory(4 * strlen(text) + 1), *to = out;
    for (const char *at = text; *at != 0; at++) {
        unsigned char c = (unsigned char)*at;
        /* These can be escaped only outside of the quotes. */
        bool leaves = (quote == '\'' && c == '\'') || (quote == '"' && c == '!');
        bool is_special = quote == 0 ? c < 0x80 && !isalnum(c) && strchr("._-/+,:=@", c) == NULL
                                     : quote == '"' && strchr(SPECIAL_IN_DOUBLE_QUOTES, c) != NULL;
        if (leaves) *to++ = quote;
        if (leaves || is_special) *to++ = '\\';
        *to++ = *at;
        if (leaves) *to++ = quote;
    }
    *to = 0;
    return out;
}
