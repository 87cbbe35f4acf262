/* standby.h -- lets an actor run short jobs on its own thread, although they may block.
 *
 * A small write to the page cache takes microseconds, which is less than waking an I/O thread and
 * being woken by it. But it can wait for the disk, and ext4 has no flag that prevents this. So the
 * actor has a second thread, the standby thread, which waits for a timer. If a job still runs when
 * the timer expires, the threads change roles: the standby thread continues as the actor.
 *
 *    actor's thread   standby_run() -- the job blocks ----------- returns false -> standby_wait()
 *    standby thread   standby_wait() -- returns true -> submits standby_proxy(), takes turns ...
 *
 * The proxy is a job that waits for the blocked one. In its lane, it keeps later jobs in order.
 *
 *   (1) One thread at a time is the actor. It calls all functions but standby_wait().
 *   (2) A job stops the actor for at most STANDBY_MAX_US, plus the time to wake a thread.
 *   (3) Jobs that are slow but not slow enough for the timer take 5 % of the actor's time at most,
 *       plus 50 ms.
 *
 * Private to the real implementation of env.h (world.h).
 */
#ifndef COMMON_DISK_STANDBY_H
#define COMMON_DISK_STANDBY_H

#include "common/env.h"

#define STANDBY_MAX_US 5000

struct standby;

/* Starts the standby thread with `main`, which calls standby_wait(). It inherits the name of this
 * thread. *out is set before that. Returns false if the process is out of resources. */
MUST_USE bool standby_open(struct standby **out, void *(*main)(void *), void *arg);

/* Waits for the end of the thread that standby_open() has started. NULL is allowed in both. */
void standby_join(struct standby *s);
void standby_close(struct standby *s);

/* False while a job is blocked, and for some time after slow ones. */
bool standby_is_ready(const struct standby *s, uint64_t now_us);

/* Runs the job. Returns false if the other thread has become the actor meanwhile. The caller must
 * then leave the actor's data alone and call standby_wait(). */
MUST_USE bool standby_run(struct standby *s, struct job *job);

/* Returns true when this thread has become the actor, false after standby_stop(). */
MUST_USE bool standby_wait(struct standby *s);
void standby_stop(struct standby *s);

/* After standby_wait(): returns the job to submit in place of the blocked one, in the same lane. */
struct job *standby_proxy(struct standby *s);

/* Returns the blocked job if `done` is its proxy, otherwise `done`. */
struct job *standby_on_job(struct job *done);

#endif
