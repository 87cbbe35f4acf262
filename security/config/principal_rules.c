#include "security/config/principal_rules.h"

#include <ctype.h>
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wctype.h>

#include "common/base/check.h"
#include "common/text/pattern.h"
#include "common/text/text.h"

#define NO_GROUP SIZE_MAX
#define SHARP_S 0xdfu
#define DOTTED_I 0x130u

struct rule {
    struct pattern *pattern; /* NULL: DEFAULT, or a rule for Kerberos that replaces nothing. */
    char *replacement;
    char letter_case; /* 'L', 'U' or 0. */
    bool replaces_all;

    /* Kerberos: RULE:[component_count:format](filter) */
    uint32_t component_count;
    char *format;           /* NULL: DEFAULT. */
    struct pattern *filter; /* NULL: there is none. */
};

struct principal_rules {
    uint32_t count;
    struct rule rules[PRINCIPAL_RULES_MAX];
    locale_t unicode; /* For L and U. 0: the system has none. */
};

/* ---- Replacements. ---- */

/* A piece of a replacement: a group, or else one byte. */
struct piece {
    size_t group;
    char byte;
};

/* Reads what follows a "$". As many digits count as still name a group. */
static bool take_group(const struct pattern *p, const char **at, struct piece *out)
{
    size_t count = pattern_group_count(p);
    if (**at == '{') {
        const char *name = *at + 1, *end = strchr(name, '}');
        if (end == NULL) return false;
        out->group = pattern_group_named(p, name, (size_t)(end - name));
        *at = end + 1;
        return out->group != 0;
    }
    if (!isdigit((unsigned char)**at)) return false;
    /* Kafka keeps a reference to a missing group as text, if there are groups. */
    if ((size_t)(**at - '0') > count) return count > 0;

    out->group = 0;
    while (isdigit((unsigned char)**at) && out->group * 10 + (size_t)(**at - '0') <= count)
        out->group = out->group * 10 + (size_t)(*(*at)++ - '0');
    return true;
}

/* False: the replacement is invalid. */
static bool take_piece(const struct pattern *p, const char **at, struct piece *out)
{
    *out = (struct piece){.group = NO_GROUP, .byte = *(*at)++};
    if (out->byte == '$') return take_group(p, at, out);
    if (out->byte == '\\') out->byte = *(*at)++;
    CHECK(out->byte != '\0'); /* The parser reads a backslash together with the next byte. */
    return true;
}

/* ---- Parsing. ---- */

static const char *skip_space(const char *at)
{
    while (*at != '\0' && (unsigned char)*at <= ' ') at++;
    return at;
}

/* Returns the next slash without a backslash, or NULL. */
static const char *find_slash(const char *at)
{
    for (; *at != '/'; at++) {
        if (*at == '\\') at++;
        if (*at == '\0') return NULL;
    }
    return at;
}

/* Returns the end of the escape, quoted text or character at `at`. */
static const char *next_element(const char *at, const char *end)
{
    if (at[0] != '\\' || at + 1 == end) return at + 1;
    if (at[1] != 'Q') return at + 2;
    const char *close = memmem(at + 2, (size_t)(end - at - 2), "\\E", 2);
    return close != NULL ? close + 2 : end;
}

/* Converts Java's (?<name>...) to (?P<name>...), which every version of RE2 reads. The caller frees
 * the result. NULL: it has [a[b]] or [a&&b], where Java sees operations and RE2 sees characters. */
static char *convert(const char *at, const char *end)
{
    char *text = malloc(2 * (size_t)(end - at) + 1), *to = text;
    CHECK(text != NULL);
    const char *first = NULL; /* Of the current class. A "]" there is a character. */
    while (at < end) {
        if (first != NULL && (at[0] == '[' || (at[0] == '&' && at[1] == '&'))) {
            free(text);
            return NULL;
        }
        if (at[0] == '[') first = at + (at[1] == '^' ? 2 : 1);
        if (at[0] == ']' && at != first) first = NULL;
        bool is_named = first == NULL && strncmp(at, "(?<", 3) == 0 && isalpha((uint8_t)at[3]);
        const char *following = is_named ? at + 2 : next_element(at, end);
        to = mempcpy(to, at, (size_t)(following - at));
        if (is_named) *to++ = 'P';
        at = following;
    }
    *to = '\0';
    return text;
}

/* Like all functions that parse, it returns the cause of an error, which may be in `scratch`. */
static const char *compile(const char *at, const char *end, struct pattern **out, char *scratch,
                           size_t size)
{
    char *text = convert(at, end);
    if (text == NULL)
        return "[ and && in a character class are not supported; write \\[ for the character";

    char reason[PRINCIPAL_RULES_WHY_SIZE];
    *out = pattern_new(text, strlen(text), reason, sizeof reason);
    free(text);
    if (*out == NULL) {
        /* The part after the colon quotes the pattern. */
        (void)snprintf(scratch, size, "invalid pattern: %.*s; RE2 has no lookaround",
                       (int)strcspn(reason, ":"), reason);
        return scratch;
    }
    return pattern_group_count(*out) >= PATTERN_GROUPS_MAX ? "it has more than 31 groups" : NULL;
}

/* Reads "pattern/replacement/", which has these slashes. */
static const char *take_substitution(const char **at, const char *middle, const char *end,
                                     struct rule *r, char *scratch, size_t size)
{
    const char *cause = compile(*at, middle, &r->pattern, scratch, size);
    if (cause != NULL) return cause;

    r->replacement = strndup(middle + 1, (size_t)(end - middle - 1));
    CHECK(r->replacement != NULL);
    struct piece piece;
    for (const char *rest = r->replacement; *rest != '\0';) {
        if (strcmp(rest, "\\") == 0) return "the replacement ends with a backslash";
        if (!take_piece(r->pattern, &rest, &piece))
            return "a $ in the replacement names no group; write \\$ for the character";
    }
    *at = end + 1;
    return NULL;
}

static const char *take_subject_rule(const char **at, struct rule *r, char *scratch, size_t size)
{
    const char *middle = find_slash(*at), *end = middle == NULL ? NULL : find_slash(middle + 1);
    if (end == NULL) return "a slash is missing: RULE:pattern/replacement/ is expected";

    r->replaces_all = true;
    return take_substitution(at, middle, end, r, scratch, size);
}

/* Reads the digits at `*at`. Returns UINT32_MAX if there are none. */
static uint32_t take_number(const char **at)
{
    if (!isdigit((unsigned char)**at)) return UINT32_MAX;

    uint32_t number = 0;
    for (; isdigit((unsigned char)**at); ++*at) {
        if (number < UINT16_MAX) number = number * 10 + (uint32_t)(**at - '0');
    }
    return number;
}

/* Returns the first `c` of the rule, or NULL. Kafka splits the list at every comma. */
static const char *find_in_rule(const char *at, char c)
{
    at += strcspn(at, (const char[]){c, ',', '\0'});
    return *at == c ? at : NULL;
}

/* Reads "[count:format]". */
static const char *take_format(const char **at, struct rule *r)
{
    const char *end = find_in_rule(*at, ']');
    if (end == NULL || *(*at)++ != '[' || (r->component_count = take_number(at)) == UINT32_MAX ||
        *(*at)++ != ':')
        return "RULE:[count:format] is expected";

    r->format = strndup(*at, (size_t)(end - *at));
    CHECK(r->format != NULL);
    *at = end + 1;
    for (const char *rest = r->format; *rest != '\0';) {
        if (*rest++ == '$' && take_number(&rest) > r->component_count)
            return "a $ in the format names neither the realm, $0, nor a component";
    }
    return NULL;
}

/* No part of such a rule can contain its own delimiter, not even after a backslash. */
static const char *take_kerberos_rule(const char **at, struct rule *r, char *scratch, size_t size)
{
    const char *cause = take_format(at, r);
    if (cause == NULL && **at == '(') {
        const char *end = find_in_rule(*at, ')');
        if (end == NULL) return "the ) after the pattern is missing, or the pattern has a comma";
        cause = compile(*at + 1, end, &r->filter, scratch, size);
        *at = end + 1;
    }
    if (cause == NULL && strncmp(*at, "s/", 2) == 0) {
        *at += 2;
        const char *middle = find_in_rule(*at, '/');
        const char *end = middle == NULL ? NULL : find_in_rule(middle + 1, '/');
        if (end == NULL) return "s/pattern/replacement/ without a comma is expected";
        cause = take_substitution(at, middle, end, r, scratch, size);
        r->replaces_all = **at == 'g';
        *at += r->replaces_all;
    }
    if (cause == NULL && **at == '/') ++*at;
    return cause;
}

static const char *take_rule(const char **at, bool is_kerberos, struct rule *r, char *scratch,
                             size_t size)
{
    if (strncmp(*at, "DEFAULT", strlen("DEFAULT")) == 0) {
        *at += strlen("DEFAULT");
    } else if (strncmp(*at, "RULE:", strlen("RULE:")) == 0) {
        *at += strlen("RULE:");
        const char *cause = is_kerberos ? take_kerberos_rule(at, r, scratch, size)
                                        : take_subject_rule(at, r, scratch, size);
        if (cause != NULL) return cause;
        if (**at == 'L' || **at == 'U') r->letter_case = *(*at)++;
    } else {
        return is_kerberos ? "DEFAULT or RULE:[count:format](pattern)s/from/to/g/L is expected"
                           : "DEFAULT or RULE:pattern/replacement/[LU] is expected";
    }
    *at = skip_space(*at);
    return **at == ',' || **at == '\0' ? NULL : "a comma is expected after it";
}

void principal_rules_free(struct principal_rules *rules)
{
    if (rules == NULL) return;
    for (uint32_t i = 0; i < rules->count; i++) {
        pattern_free(rules->rules[i].pattern);
        free(rules->rules[i].replacement);
        free(rules->rules[i].format);
        pattern_free(rules->rules[i].filter);
    }
    if (rules->unicode != (locale_t)0) freelocale(rules->unicode);
    free(rules);
}

static struct principal_rules *parse(const char *text, bool is_kerberos,
                                     char why[PRINCIPAL_RULES_WHY_SIZE])
{
    struct principal_rules *rules = calloc(1, sizeof *rules);
    CHECK(rules != NULL);
    char scratch[PRINCIPAL_RULES_WHY_SIZE - 32];
    const char *cause = NULL;
    while (cause == NULL && *(text = skip_space(text)) != '\0') {
        if (*text == ',')
            text++;
        else if (rules->count == PRINCIPAL_RULES_MAX)
            cause = "no more rules are allowed after it";
        else
            cause = take_rule(&text, is_kerberos, &rules->rules[rules->count++], scratch,
                              sizeof scratch);
    }
    if (cause == NULL && rules->count > 0) {
        rules->unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
        return rules;
    }
    if (cause == NULL)
        (void)snprintf(why, PRINCIPAL_RULES_WHY_SIZE, "there is no rule");
    else
        (void)snprintf(why, PRINCIPAL_RULES_WHY_SIZE, "rule %u: %s", rules->count, cause);
    principal_rules_free(rules);
    return NULL;
}

struct principal_rules *principal_rules_new(const char *text, char why[PRINCIPAL_RULES_WHY_SIZE])
{
    return parse(text, false, why);
}

struct principal_rules *principal_rules_new_kerberos(const char *text,
                                                     char why[PRINCIPAL_RULES_WHY_SIZE])
{
    return parse(text, true, why);
}

/* ---- Applying. ---- */

struct output {
    char *to;
    size_t size;
    size_t used;
    bool is_full;
};

static void add(struct output *o, const char *bytes, size_t size)
{
    o->is_full |= size >= o->size - o->used;
    if (o->is_full) return;
    memcpy(o->to + o->used, bytes, size);
    o->used += size;
    o->to[o->used] = '\0';
}

static void add_character(struct output *o, uint32_t c)
{
    static const uint8_t leads[] = {0, 0xc0, 0xe0, 0xf0};
    size_t more = c < 0x80 ? 0 : c < 0x800 ? 1 : c < 0x10000 ? 2 : 3;
    char bytes[4];
    for (size_t i = more; i > 0; i--, c >>= 6) bytes[i] = (char)(0x80 | (c & 0x3f));
    bytes[0] = (char)(leads[more] | c);
    add(o, bytes, more + 1);
}

static void add_replacement(struct output *o, const struct rule *r, const char *subject,
                            const struct pattern_group *groups)
{
    struct piece piece;
    for (const char *at = r->replacement; *at != '\0' && !o->is_full;) {
        bool is_valid = take_piece(r->pattern, &at, &piece);
        CHECK(is_valid);
        if (piece.group == NO_GROUP)
            add(o, &piece.byte, 1);
        else
            add(o, subject + groups[piece.group].at, groups[piece.group].size);
    }
}

/* A subject's pattern matches all of it, but Kafka then searches it and replaces every match.
 * That differs for a lazy pattern, or one that matches the empty text at the end. */
static void substitute(struct output *o, const struct rule *r, const char *subject, size_t size)
{
    struct pattern_group groups[PATTERN_GROUPS_MAX];
    size_t copied = 0, from = 0;
    while (from <= size && !o->is_full && pattern_find(r->pattern, subject, size, from, groups)) {
        add(o, subject + copied, groups[0].at - copied);
        add_replacement(o, r, subject, groups);
        from = copied = groups[0].at + groups[0].size;
        if (!r->replaces_all) break;
        if (groups[0].size > 0) continue;
        from++;
        while (from < size && ((uint8_t)subject[from] & 0xc0) == 0x80) from++;
    }
    add(o, subject + copied, size - copied);
}

/* False: a letter is not ASCII, and the system has no table for it. */
static bool add_in_case(struct output *o, const struct output *from, bool is_lower, locale_t locale)
{
    const uint8_t *at = (const uint8_t *)from->to, *end = at + from->used;
    while (at < end) {
        uint32_t c = text_next_character(&at, end);
        if (c >= 0x80 && locale == (locale_t)0) return false;
        if (c < 0x80)
            add_character(o, (uint32_t)(is_lower ? tolower((int)c) : toupper((int)c)));
        else if (c == DOTTED_I && is_lower)
            add(o, "i\xcc\x87", 3); /* As in Java. A plain "i" would be another user's name. */
        else if (c == SHARP_S && !is_lower)
            add(o, "SS", 2);
        else
            add_character(o, is_lower ? towlower_l(c, locale) : towupper_l(c, locale));
    }
    return true;
}

int principal_rules_apply(const struct principal_rules *rules, const char *subject, char *name,
                          size_t name_size)
{
    CHECK(name_size > 0);
    name[0] = '\0';
    size_t size = strnlen(subject, PRINCIPAL_SUBJECT_MAX + 1);
    if (size > PRINCIPAL_SUBJECT_MAX) return -ERR_LIMIT;

    const struct rule *r = NULL;
    for (uint32_t i = 0; rules != NULL && r == NULL; i++) {
        if (i == rules->count) return -ERR_ABSENT;
        const struct pattern *p = rules->rules[i].pattern;
        if (p == NULL || pattern_matches(p, subject, size)) r = &rules->rules[i];
    }
    char text[PRINCIPAL_SUBJECT_MAX + 1];
    struct output out = {.to = name, .size = name_size}, mixed = {.to = text, .size = sizeof text};
    int rc = 0;
    if (r == NULL || r->pattern == NULL)
        add(&out, subject, size);
    else
        substitute(r->letter_case != 0 ? &mixed : &out, r, subject, size);
    if (mixed.used > 0 && !add_in_case(&out, &mixed, r->letter_case == 'L', rules->unicode))
        rc = -ERR_ABSENT;
    if (out.is_full || mixed.is_full) rc = -ERR_LIMIT;
    if (rc != 0) name[0] = '\0';
    return rc;
}

/* ---- Kerberos. ---- */

#define KERBEROS_RULES "sasl.kerberos.principal.to.local.rules"

/* parts[0] is the realm. Returns the number of components; 0: it is not name[/host]@REALM. The
 * library writes a backslash before a separator or control character that is part of a name. */
static uint32_t split_principal(const char *at, struct slice parts[3])
{
    for (const char *c = at; *c != '\0'; c++) {
        if (*c == '\\' || (uint8_t)*c < ' ') return 0;
    }
    uint32_t count = 0;
    do {
        if (count == 2) return 0;
        parts[++count] = slice_of(at, strcspn(at, "/@"));
        at += parts[count].size;
    } while (*at++ == '/');
    if (at[-1] != '@' || strpbrk(at, "/@") != NULL) return 0;

    parts[0] = slice_of_text(at);
    return count;
}

/* Returns whether the rule applies. */
static bool add_user(struct output *o, const struct rule *r, const char *realm,
                     const struct slice parts[3], uint32_t count)
{
    if (r->format == NULL) {
        if (!slice_equal(parts[0], slice_of_text(realm))) return false;
        add(o, (const char *)parts[1].data, parts[1].size);
        return true;
    }
    if (r->component_count != count) return false;

    char text[PRINCIPAL_SUBJECT_MAX + 1] = "";
    struct output base = {.to = text, .size = sizeof text};
    for (const char *at = r->format; *at != '\0';) {
        struct slice part = slice_of(at, 1);
        if (*at++ == '$') part = parts[take_number(&at)];
        add(&base, (const char *)part.data, part.size);
    }
    o->is_full = base.is_full;
    if (base.is_full) return true;
    if (r->filter != NULL && !pattern_matches(r->filter, text, base.used)) return false;

    if (r->pattern != NULL)
        substitute(o, r, text, base.used);
    else
        add(o, text, base.used);
    return true;
}

static const char *map_principal(const struct principal_rules *rules, const char *realm,
                                 const char *principal, struct output *out)
{
    static const struct rule by_default = {0};
    struct slice parts[3];
    uint32_t count = split_principal(principal, parts);
    if (count == 0) return "does not have the form name@REALM or name/host@REALM";
    /* A KDC can give its ticket to anyone (RFC 8062). DEFAULT would make it a user. */
    if (strncmp(principal, "WELLKNOWN/", strlen("WELLKNOWN/")) == 0) return "is anonymous";

    char text[PRINCIPAL_SUBJECT_MAX + 1] = "";
    struct output user = {.to = text, .size = sizeof text};
    const struct rule *r = rules != NULL ? rules->rules : &by_default;
    const struct rule *end = r + (rules != NULL ? rules->count : 1);
    while (r < end && !add_user(&user, r, realm, parts, count)) r++;
    if (r == end) return "matches none of " KERBEROS_RULES;
    if (strpbrk(text, "/@") != NULL) return "keeps a / or an @ after " KERBEROS_RULES;

    if (r->letter_case == 0)
        add(out, text, user.used);
    else if (!add_in_case(out, &user, r->letter_case == 'L', rules->unicode))
        return "has a letter whose case this system cannot change";
    if (user.is_full || out->is_full) return "gives a name that is too long";
    return out->used == 0 ? "gives an empty name with " KERBEROS_RULES : NULL;
}

const char *principal_rules_apply_kerberos(const struct principal_rules *rules, const char *realm,
                                           const char *principal, char *name, size_t name_size)
{
    CHECK(name_size > 0);

    struct output out = {.to = name, .size = name_size};
    const char *problem = map_principal(rules, realm, principal, &out);
    if (problem != NULL) name[0] = '\0';
    return problem;
}
