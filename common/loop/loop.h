/* loop.h -- the wrapper of libevent: waits for descriptors, a deadline and a wake-up call.
 *
 * Each actor owns one, which only the thread that runs the actor uses. Other threads may call
 * loop_wake() and the clock functions. A loop knows nothing of connections.
 *
 * Other threads wake a loop through its eventfd after they have put a message into a mailbox.
 * The deadline is a timerfd on the clock of env_now_ms(), so it never expires early. It is set
 * again only for an earlier deadline, so postponing one costs nothing.
 */
#ifndef COMMON_LOOP_LOOP_H
#define COMMON_LOOP_LOOP_H

#include <stdbool.h>
#include <stdint.h>

struct loop;
struct watch;

#define LOOP_WAKE_WORK 1ull         /* Check the mailboxes. */
#define LOOP_WAKE_STOP (1ull << 32) /* For a thread without a loop: shutdown is requested. */

/* WATCH_ARRIVAL reports new input once, even if it is not read (edge-triggered). */
enum watch_kind { WATCH_READ, WATCH_WRITE, WATCH_ARRIVAL };
typedef void watch_fn(void *arg);

struct loop *loop_open(void);
void loop_close(struct loop *loop);

/* Waits until a watched descriptor is ready, the loop is woken, or `until_ms` is reached, and calls
 * the functions of the ready watches. With 0, it does not wait. It may return early. */
void loop_wait(struct loop *loop, uint64_t until_ms);

/* Any thread may request the stop. That wakes the loop. */
void loop_request_stop(struct loop *loop);
bool loop_is_stop_requested(const struct loop *loop);

int loop_wake_fd(const struct loop *loop);

/* Wakes a thread through the descriptor of loop_wake_fd(), or another eventfd. */
void loop_wake(int wake_fd, uint64_t what);

/* Creates a watch, initially off. While it is on, loop_wait() calls `fn` whenever the descriptor is
 * ready. `fn` may close any watch. A watch must be off before its descriptor is closed. */
struct watch *watch_open(struct loop *loop, int fd, enum watch_kind kind, watch_fn *fn, void *arg);
void watch_set(struct watch *w, bool on);
void watch_close(struct watch *w); /* NULL is allowed. */

uint64_t loop_clock_ms(void);
uint64_t loop_clock_us(void);
int64_t loop_wall_ms(void);

#endif
