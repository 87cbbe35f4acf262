/* Chooses the I/O lane for a journal's jobs.
 *
 * A write may wait for the disk: the kernel slows down a process that writes faster than the disk,
 * and so does write_out.c. So journals that are written at high speed, that sync, or whose old data
 * is read use the bulk lanes. Small writes use another lane, in which no job waits for the disk. A
 * journal changes its lane only while it has no job in the old one, so its jobs still run in order.
 */
#include "common/check.h"
#include "journal/state.h"

#define BULK_BYTES (1024u * 1024) /* Corresponds to 5 MB/s. */
#define HALF_LIFE_MS 100u
#define BULK_MS 10000u /* Long, so that the pauses of a bulk producer change nothing. */

void lanes_init(struct journal *j, const struct journal_options *options)
{
    j->lane = j->bulk_lane = options->lane;
    j->small_lane = options->has_small_lane ? options->small_lane : options->lane;
    j->traffic.bulk_bytes = options->bulk_bytes > 0 ? options->bulk_bytes : BULK_BYTES;
}

bool journal_is_bulk(const struct journal *j)
{
    return env_now_ms(j->env) < j->traffic.bulk_until_ms;
}

static void note_traffic(struct journal *j, uint64_t size_bytes)
{
    uint64_t periods = (env_now_ms(j->env) - j->traffic.since_ms) / HALF_LIFE_MS;
    j->traffic.bytes = periods < 64 ? j->traffic.bytes >> periods : 0;
    j->traffic.since_ms += periods * HALF_LIFE_MS;
    j->traffic.bytes += size_bytes;
    if (j->traffic.bytes >= j->traffic.bulk_bytes)
        j->traffic.bulk_until_ms = env_now_ms(j->env) + BULK_MS;
}

void lanes_choose(struct journal *j, uint64_t size_bytes, bool waits_for_disk)
{
    note_traffic(j, size_bytes);
    if (j->lane_works > 0) return;
    bool is_small = j->traffic.bytes < j->traffic.bulk_bytes && !waits_for_disk && !j->sync_writes;
    j->lane = is_small ? j->small_lane : j->bulk_lane;
}

bool lanes_must_drain(const struct journal *j)
{
    return j->sync_wanted && !j->is_syncing && j->lane != j->bulk_lane && j->lane_works > 0;
}

void lanes_enter(struct journal *j, struct work *w)
{
    w->is_in_lane = w->job.lane == j->lane;
    if (w->is_in_lane) j->lane_works++;
}

void lanes_leave(struct journal *j, const struct work *w)
{
    if (!w->is_in_lane) return;
    CHECK(j->lane_works > 0);
    j->lane_works--;
}
