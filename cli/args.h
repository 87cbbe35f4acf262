/* args.h -- command-line options, defined in tables. A verb describes its options and operands in
 * one table; the parser and the text of --help both use it.
 *
 * Options may be given before, between and after operands, as --name VALUE, --name=VALUE or -n
 * VALUE. Everything after "--" is an operand. Every verb accepts --help (-h). */
#ifndef CLI_ARGS_H
#define CLI_ARGS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/text.h"

enum option_kind {
    OPTION_FLAG,   /* bool */
    OPTION_TEXT,   /* const char *, into argv */
    OPTION_NUMBER, /* int64_t, within min..max */
    OPTION_LIST,   /* struct strings; may be given more than once */
};

struct option_row {
    const char *name;
    char letter; /* 0: none */
    enum option_kind kind;
    void *to;
    const char *value_name; /* NULL for a flag. */
    const char *help;
    int64_t min;
    int64_t max;
    bool *given; /* NULL, or set to true if the option is given. */
};

struct usage {
    const char *verb;
    const char *operands; /* As shown in the help: "NAME". NULL: none. */
    size_t operand_min;
    size_t operand_max;
    const char *summary;
    const struct option_row *rows;
    size_t row_count;
    const char *example;
    const char *statuses; /* NULL: the usual three exit statuses. */
};

enum args_result {
    ARGS_RUN,
    ARGS_HELP,    /* Help was requested and has been printed. */
    ARGS_INVALID, /* The arguments are wrong; an error has been printed. */
};

/* argv[0] is the verb itself. */
enum args_result args_parse(const struct usage *usage, int argc, char **argv,
                            struct strings *operands);

/* The same for a verb that takes no operands. */
enum args_result args_parse_alone(const struct usage *usage, int argc, char **argv);

/* Finds a subcommand of a verb by name. Each row of the table begins with its name. NULL: there is
 * no such subcommand. An error that names the most similar one has been printed; the exit status is
 * EXIT_USAGE. */
const void *subcommand_find(const char *verb, const char *name, const void *subcommands,
                            size_t size, size_t count);
#define SUBCOMMAND_OF(verb, name, table) \
    subcommand_find((verb), (name), (table), sizeof(table)[0], sizeof(table) / sizeof(table)[0])

/* Runs a verb with --help, and passes its usage to `visit` instead of printing it. The usage is
 * valid only during that call. */
void args_inspect(int (*verb)(int argc, char **argv), void (*visit)(const struct usage *));

/* The text of `statuses`, or of the usual ones. */
const char *usage_statuses(const struct usage *usage);

/* The exit status after ARGS_HELP or ARGS_INVALID. */
int args_status(enum args_result result);

#define OPT_FLAG(name, letter, to, help)                      \
    {                                                         \
        name, letter, OPTION_FLAG, to, NULL, help, 0, 0, NULL \
    }
#define OPT_TEXT(name, letter, to, value, help)                \
    {                                                          \
        name, letter, OPTION_TEXT, to, value, help, 0, 0, NULL \
    }
#define OPT_LIST(name, letter, to, value, help)                \
    {                                                          \
        name, letter, OPTION_LIST, to, value, help, 0, 0, NULL \
    }
#define OPT_NUMBER(name, letter, to, value, min, max, help)          \
    {                                                                \
        name, letter, OPTION_NUMBER, to, value, help, min, max, NULL \
    }
#define OPT_GIVEN(name, to, value, min, max, given, help)        \
    {                                                            \
        name, 0, OPTION_NUMBER, to, value, help, min, max, given \
    }

#define ROWS(table) .rows = (table), .row_count = sizeof(table) / sizeof((table)[0])

#endif
