/* session.h -- the connections and errors of one command that reads from several brokers.
 *
 * A failed request is recorded and the command continues, so it can show a partial result. After a
 * temporary error it reads everything again:
 *
 *      while (session_attempt(&s)) { read }
 *      print
 *      return session_finish(&s);
 */
#ifndef CLI_TXN_SESSION_H
#define CLI_TXN_SESSION_H

#include "cli/client/view.h"

struct cli_session {
    const char *bootstrap;
    uint32_t timeout_ms;
    uint64_t end_ms;
    struct wire any;    /* To one of the bootstrap servers. */
    json_t *brokers;    /* As from view_brokers(). */
    struct wire *wires; /* By index in `brokers`. */
    bool has_started;
    uint32_t error_count; /* Of this attempt. */
    char *error;          /* The first of them. */
    bool is_final;        /* Another attempt would not help. */
};

void session_init(struct cli_session *s, const char *bootstrap, uint32_t timeout_ms);

/* Starts an attempt. False: the last one succeeded or failed for good, or the time is up. */
bool session_attempt(struct cli_session *s);

/* In this attempt, a broker that hangs is given up after a second, not after the timeout. */
static inline void session_skip_hung(struct cli_session *s)
{
    for (size_t i = 0; i < json_array_size(s->brokers); i++) s->wires[i].skips_hung = true;
}

/* Prints the error, if any, closes the session and returns the exit status. */
int session_finish(struct cli_session *s);
void session_close(struct cli_session *s); /* Prints nothing. */

/* Record an error that is temporary, or final. */
void session_fail(struct cli_session *s, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
#define SESSION_REFUSE(s, ...) (session_fail((s), __VA_ARGS__), (void)((s)->is_final = true))

/* Records a Kafka error code of the named object. True: the code is NONE. */
bool session_check(struct cli_session *s, int16_t error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#define ANY_BROKER INT32_MIN

/* The response is valid until the next request to that broker. False: an error is recorded. */
bool session_call(struct cli_session *s, int32_t broker, int16_t api_key, int16_t version,
                  const void *request, void *response);

/* As view_open(). After an error the view is empty. */
void session_view(struct cli_session *s, struct view *v, char **names, size_t count);

/* Returns the leader of a row of a view. -1: there is none, and an error is recorded. */
int32_t session_leader(struct cli_session *s, const json_t *partition);

/* Returns the last stable offset or the high watermark. -1: an error is recorded, for example
 * because the leader epoch is not that of the row. */
int64_t session_end_offset(struct cli_session *s, const json_t *partition, bool is_read_committed);

#endif
