/* read_pace.h -- decides when an actor reads a large frame slowly, so that it delays no other ones.
 *
 * Sender and receiver of such a frame run without a pause. If CPUs are short, other threads then
 * wait for their time slices. A paced frame gets one read budget per millisecond (sock.h).
 *
 *   (1) A frame is paced only while other frames arrive, and for READ_PACE_MAX_MS at most.
 *   (2) Only the first of a series of large frames is paced, so their throughput is not limited.
 */
#ifndef COMMON_READ_PACE_H
#define COMMON_READ_PACE_H

#include <stdbool.h>
#include <stdint.h>

#define READ_PACE_MAX_MS 100
#define READ_PACE_OTHERS_MS 20  /* Other frames count for this long. */
#define READ_PACE_SERIES_MS 500 /* Large frames with shorter gaps are a series. */

/* Of an actor. All zero at first. */
struct read_pace {
    bool is_off;
    uint64_t others_until_ms;
    uint64_t series_until_ms;
};

/* Of a connection. All zero at first. */
struct paced_frame {
    bool has_begun;
    uint64_t until_ms;
};

/* A frame of any size is complete. */
static inline void read_pace_on_frame(struct read_pace *p, struct paced_frame *f, uint64_t now_ms)
{
    p->others_until_ms = now_ms + READ_PACE_OTHERS_MS;
    f->has_begun = false;
}

/* A part of a large frame has been read. Returns whether the next must wait for a millisecond. */
static inline bool read_pace_on_part(struct read_pace *p, struct paced_frame *f, uint64_t now_ms)
{
    if (!f->has_begun) f->until_ms = now_ms < p->series_until_ms ? 0 : now_ms + READ_PACE_MAX_MS;
    f->has_begun = true;
    p->series_until_ms = now_ms + READ_PACE_SERIES_MS;
    return !p->is_off && now_ms < f->until_ms && now_ms < p->others_until_ms;
}

#endif
