/* loop.h -- an event loop, based on epoll: waits for descriptors, a deadline and a wake-up call.
 *
 * Each actor owns one, which only the thread that runs the actor uses. Other threads may call
 * loop_wake() and the clock functions. A loop knows nothing of connections.
 *
 * Other threads wake a loop through its eventfd after they have put a message into a mailbox.
 * The deadline is a timerfd on the clock of env_now_ms(), so it never expires early. It is set
 * again only for an earlier deadline, so postponing one costs nothing.
 *
 * The wake-up of the thread is the largest part of the cost of a small request. So watches that are
 * marked low-priority share wake-ups when many of them are busy. The first one that is ready is
 * handled immediately. If others follow within LOOP_BATCH_MS, all of them are checked together at
 * intervals, as long as some are ready each time.
 */
#ifndef COMMON_LOOP_H
#define COMMON_LOOP_H

#include <stdbool.h>
#include <stdint.h>

struct loop;
struct watch;

#define LOOP_WAKE_WORK 1ull         /* Check the mailboxes. */
#define LOOP_WAKE_STOP (1ull << 32) /* Shutdown is requested. */

#define LOOP_BATCH_MS 20 /* Maximum additional delay of a low-priority watch. */

enum watch_kind { WATCH_READ, WATCH_WRITE };
typedef void watch_fn(void *arg);

struct loop *loop_open(void);
void loop_close(struct loop *loop);

/* Waits until a watched descriptor is ready, the loop is woken, or `until_ms` is reached, and calls
 * the functions of the ready watches. With 0, it does not wait. It may return early. Returns the
 * number of calls, including those for a wake-up and for the timer. */
uint32_t loop_wait(struct loop *loop, uint64_t until_ms);

/* One thread can wait for several loops. It watches their loop_fd() in one of them, and calls
 * loop_wait() for a loop when that is readable, and at loop_poll_ms(). */
int loop_fd(const struct loop *loop);
uint64_t loop_poll_ms(const struct loop *loop);

/* Returns true once after LOOP_WAKE_STOP. */
bool loop_take_stop(struct loop *loop);

int loop_wake_fd(const struct loop *loop);

/* Wakes a thread through the descriptor of loop_wake_fd(), or another eventfd. */
void loop_wake(int wake_fd, uint64_t what);

/* Creates a watch, initially off. While it is on, loop_wait() calls `fn` whenever the descriptor is
 * ready. `fn` may close any watch. A watch must be off before its descriptor is closed. */
struct watch *watch_open(struct loop *loop, int fd, enum watch_kind kind, watch_fn *fn, void *arg);
void watch_set(struct watch *w, bool on);
void watch_close(struct watch *w); /* NULL is allowed. */

/* For WATCH_READ only. May be called from the watch's own function. */
void watch_set_low_priority(struct watch *w, bool low_priority);

uint64_t loop_clock_ms(void);
uint64_t loop_clock_us(void);
uint64_t loop_thread_cpu_us(void);
int64_t loop_wall_ms(void);

#endif
