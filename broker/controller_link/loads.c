/* The load report for the balancer: the link collects the parts of the shards, and sends one
 * message in each turn, so that heartbeats pass between them. */
#include <stdlib.h>
#include <string.h>

#include "broker/controller_link/state.h"
#include "broker/partition/storage/space.h"
#include "common/base/check.h"

#define SPACE_MAX_BYTES ((uint64_t)1 << 52) /* Network file systems report up to 8 EiB. */

void link_loads_close(struct link *l)
{
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {
        free(l->shards[n].loads.replicas);
        l->shards[n].loads = (struct shard_loads){0};
    }
    l->loads.is_begun = false;
}

void link_on_wants_loads(struct link *l, uint64_t number)
{
    /* A fenced broker may not have opened its logs yet. */
    if (number == 0 || number == l->loads.number || l->loads.is_begun) return;
    if (l->is_fenced || l->stop_was_sent) return;

    l->loads = (struct link_loads){.number = number, .is_begun = true, .shard = 1};
    link_post_loads(l);
}

/* Each shard has its own probe of the disk. The lowest use is the one that shows all removals that
 * no shard counts any more. */
static struct shard_dir_load merge_dir(const struct link *l, uint32_t dir)
{
    struct shard_dir_load sum = {0};
    for (uint32_t n = 1; n <= l->options->shard_count; n++) {
        const struct shard_dir_load *d = &l->shards[n].loads.dirs[dir];
        bool is_lower = sum.space.total_bytes == 0 || d->space.used_bytes < sum.space.used_bytes;
        if (d->space.total_bytes > 0 && is_lower) sum.space = d->space;
        sum.removed_bytes += d->removed_bytes;
    }
    return l->is_dir_offline[dir] ? (struct shard_dir_load){0} : sum;
}

static int64_t part_of(uint64_t bytes, uint32_t count)
{
    return (int64_t)((bytes < SPACE_MAX_BYTES ? bytes : SPACE_MAX_BYTES) / count);
}

/* Directories on one file system report equal parts of it, so that its excess counts once. */
static void fill_dirs(const struct link *l, struct rpc_dir_load *out)
{
    struct shard_dir_load dirs[BROKER_DIRS_MAX];
    uint32_t dir_count = l->options->log_dir_count;
    for (uint32_t i = 0; i < dir_count; i++) dirs[i] = merge_dir(l, i);
    for (uint32_t i = 0; i < dir_count; i++) {
        const struct fs_space *space = &dirs[i].space;
        uint64_t removed = 0;
        uint32_t count = 0;
        for (uint32_t j = 0; j < dir_count; j++) {
            if (j != i && !fs_space_is_same(space, &dirs[j].space)) continue;
            removed += dirs[j].removed_bytes;
            count++;
        }
        if (removed > space->used_bytes) removed = space->used_bytes;
        /* Files that wait for their removal need no relief, but their space takes no move yet. */
        uint64_t reserve = space_reserve(l->options, space);
        uint64_t unusable = reserve + reserve / 4 + removed;
        out[i] = (struct rpc_dir_load){.path = slice_of_text(l->options->log_dirs[i]),
                                       .used_bytes = part_of(space->used_bytes - removed, count),
                                       .free_bytes = part_of(space->free_bytes + removed, count),
                                       .reserve_bytes = part_of(unusable, count),
                                       .is_offline = l->is_dir_offline[i],
                                       .is_cordoned = (l->cordoned_dirs >> i & 1) != 0};
    }
}

bool link_loads_are_due(const struct link *l)
{
    return l->loads.is_begun && l->loads.awaited_count == 0;
}

void link_send_loads(struct link *l)
{
    struct link_loads *x = &l->loads;
    CHECK(link_loads_are_due(l));
    if (x->number == 0 || l->phase != LINK_SERVING) {
        link_loads_close(l); /* Its session has ended. */
        return;
    }
    const struct shard_loads *from = &l->shards[x->shard].loads;
    uint32_t left = from->count - x->sent_count;
    struct rpc_dir_load dirs[BROKER_DIRS_MAX];
    struct rpc_msg msg = {.kind = RPC_LOADS};
    msg.loads.id = l->options->id;
    msg.loads.epoch = l->epoch;
    msg.loads.number = x->number;
    msg.loads.count = left < RPC_LOADS_MAX ? left : RPC_LOADS_MAX;
    msg.loads.replicas = from->replicas + x->sent_count;
    x->sent_count += msg.loads.count;
    if (x->sent_count == from->count) {
        x->shard++;
        x->sent_count = 0;
    }
    msg.loads.is_last = x->shard > l->options->shard_count;
    if (msg.loads.is_last) {
        fill_dirs(l, dirs);
        msg.loads.dirs = dirs;
        msg.loads.dir_count = l->options->log_dir_count;
    }
    if (msg.loads.count > 0 || msg.loads.is_last) CHECK(link_send(l, l->session, &msg));
    if (msg.loads.is_last) link_loads_close(l);
}
