#include "common/text/escape.h"

#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "common/text/text.h"

#define INVALID UINT32_MAX
#define PIECE_SIZE sizeof "\\u0000"

/* The joiners U+200C and U+200D are not here: Persian, Indic scripts and emoji need them. */
static const struct {
    uint32_t first, last;
} UNSAFE[] = {
    {0x00, 0x1F},     {0x7F, 0x9F},     {0x61C, 0x61C},   {0x200B, 0x200B},   {0x200E, 0x200F},
    {0x2028, 0x202E}, {0x2060, 0x206F}, {0xFEFF, 0xFEFF}, {INVALID, INVALID},
};

static bool is_unsafe(uint32_t c)
{
    for (size_t i = 0; i < sizeof UNSAFE / sizeof UNSAFE[0]; i++) {
        if (c <= UNSAFE[i].last) return c >= UNSAFE[i].first;
    }
    return false;
}

/* Returns the size of the character at `at`. A byte that begins none (RFC 3629) is INVALID. */
static size_t read_character(const uint8_t *at, const uint8_t *end, uint32_t *out)
{
    const uint8_t *next = at;
    uint32_t c = text_next_character(&next, end);
    size_t size = (size_t)(next - at);
    size_t shortest = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
    bool is_valid = size == shortest && c <= 0x10FFFF && (c < 0xD800 || c > 0xDFFF) &&
                    (c != 0xFFFD || *at == 0xEF);
    *out = is_valid ? c : INVALID;
    return is_valid ? size : 1;
}

/* Whether a backslash before `at` would be read as the start of an escape. */
static bool continues_escape(const uint8_t *at, const uint8_t *end)
{
    if (at == end) return false;

    uint32_t c = 0;
    (void)read_character(at, end, &c);
    if (is_unsafe(c) || c == '\\' || c == 'n' || c == 'r' || c == 't') return true;
    return (c == 'x' || c == 'u') && end - at > 1 && at[1] != 0 &&
           strchr("0123456789abcdefABCDEF", at[1]) != NULL;
}

static void write_escape(uint32_t c, uint8_t byte, enum escape_mode mode, char out[PIECE_SIZE])
{
    if (c != INVALID && (c >= 0x80 || mode == ESCAPE_JSON))
        (void)snprintf(out, PIECE_SIZE, "\\u%04x", (uint16_t)c);
    else if (c == '\n' || c == '\r' || c == '\t')
        (void)snprintf(out, PIECE_SIZE, "\\%c", c == '\n' ? 'n' : c == '\r' ? 'r' : 't');
    else
        (void)snprintf(out, PIECE_SIZE, "\\x%02x", byte);
}

size_t escape_text(struct slice text, enum escape_mode mode, char *to, size_t size)
{
    CHECK(size > 0);

    size_t used = 0;
    for (size_t i = 0; i < text.size;) {
        const uint8_t *at = text.data + i, *end = text.data + text.size;
        if (*at >= ' ' && *at < 0x7F && *at != '\\' && used + 1 < size) {
            to[used++] = (char)text.data[i++];
            continue;
        }
        uint32_t c = 0;
        size_t taken = read_character(at, end, &c);
        char piece[PIECE_SIZE] = {0};
        if (is_unsafe(c))
            write_escape(c, *at, mode, piece);
        else
            memcpy(piece, at, taken);
        if (c == '\\' && mode == ESCAPE_NAME && continues_escape(at + 1, end)) piece[1] = '\\';

        size_t piece_size = strlen(piece);
        if (used + piece_size >= size) break;
        memcpy(to + used, piece, piece_size);
        used += piece_size;
        i += taken;
    }
    CHECK(used < size);
    to[used] = 0;
    return used;
}

void escape_for_url(struct writer *w, const char *text)
{
    for (const uint8_t *at = (const uint8_t *)text; *at != '\0'; at++) {
        bool is_letter = (*at | 0x20) >= 'a' && (*at | 0x20) <= 'z';
        if (is_letter || strchr("0123456789-._~", *at) != NULL) {
            write_u8(w, *at);
        } else {
            char code[4];
            (void)snprintf(code, sizeof code, "%%%02X", *at);
            write_bytes(w, code, 3);
        }
    }
}
