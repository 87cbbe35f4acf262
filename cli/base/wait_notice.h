/* wait_notice.h -- says on standard error what a command waits for: "jackdaw: waiting for ...".
 *
 * A loop that polls calls wait_notice() in each round. A call that blocks is enclosed by
 * wait_notice_begin() and wait_notice_end(), and a thread prints the line meanwhile. `since_ms` is
 * the clock_ms() at which the wait began. The text follows "waiting for ", and is escaped.
 *
 *   (1) A wait that is shorter than WAIT_NOTICE_MS prints nothing. Blocking calls that time out
 *       one after the other count as one wait.
 *   (2) A text is printed once. It is printed again only after ten seconds without that wait.
 *   (3) Between begin and end, other waits print nothing: the caller knows the purpose better.
 *   (4) Only the thread that has called wait_notice_enable() prints. Its child processes do not. */
#ifndef CLI_BASE_WAIT_NOTICE_H
#define CLI_BASE_WAIT_NOTICE_H

#include <stdbool.h>
#include <stdint.h>

#define WAIT_NOTICE_MS 1500

void wait_notice(uint64_t since_ms, const char *format, ...) __attribute__((format(printf, 2, 3)));

void wait_notice_begin(uint64_t since_ms, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void wait_notice_end(bool has_timed_out);

void wait_notice_enable(void);

#endif
