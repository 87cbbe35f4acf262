/* consume_output.h -- writes records to standard output, and knows which of them are written. It
 * also catches the signals that stop `consume`, because they must end a wait for the reader.
 *
 *   (1) A record counts as written when write() has accepted its last byte.
 *   (2) A write to a pipe ends between two records, unless a record is larger than PIPE_BUF.
 *   (3) After a signal, only a record that is partly written is waited for, and only while the
 *       reader makes progress. */
#ifndef CLI_RECORDS_CONSUME_OUTPUT_H
#define CLI_RECORDS_CONSUME_OUTPUT_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#define OUTPUT_RECORDS_MAX 4096

struct consume_output {
    FILE *stream; /* In memory. The caller prints a record here, then calls consume_output_add(). */
    char *bytes;
    size_t size, written_size;
    struct {
        size_t end; /* In `bytes`. */
        int64_t *position, next;
    } records[OUTPUT_RECORDS_MAX];
    size_t count, written_count;
    uint64_t stalled_since_ms; /* Since when a stop waits for the reader; 0: it does not. */
    int error;                 /* An errno; ETIMEDOUT: a record is cut off. */
    bool is_over;              /* Nothing more is written. */
    bool is_file;
    bool ignored_sigpipe; /* At the start of the process. */
};

/* Catches SIGINT and SIGTERM, and SIGHUP if `catches_hangup` and it is not ignored. */
void consume_output_init(struct consume_output *out, bool catches_hangup);

/* Returns whether one of those signals has arrived. */
bool consume_is_interrupted(void);

/* Ends a record. When it is written, `*position` becomes `next`. Returns true if the caller must
 * write all records before it adds another one. */
bool consume_output_add(struct consume_output *out, int64_t *position, int64_t next);

/* Writes records. False: some are left after a short wait, and the caller calls again. */
bool consume_output_write(struct consume_output *out);

/* Ends the output if the reader of the pipe has gone. */
void consume_output_probe(struct consume_output *out);

/* Reports a failed write and exits. A closed pipe ends the process with SIGPIPE, as usual. */
_Noreturn void consume_output_exit(struct consume_output *out, int status);

#endif
