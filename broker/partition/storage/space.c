#include "broker/partition/storage/space.h"

#define REPORT_STEP_BYTES (256u * 1024)
#define RECLAIM_BYTES (16u * 1024 * 1024) /* Or a twentieth of a small disk. */

uint64_t space_appended(const struct partition_host *host, uint32_t dir)
{
    const struct host_dir *d = &host->dirs[dir];
    uint64_t all = host->log_dirs != NULL ? count_get(&host->log_dirs->dirs[dir].appended) : 0;
    return all + d->appended_bytes - d->reported_bytes;
}

static uint64_t estimated_free(const struct partition_host *host, uint32_t dir)
{
    const struct host_dir *d = &host->dirs[dir];
    uint64_t appended = space_appended(host, dir) - d->known_bytes;
    return d->space.free_bytes > appended ? d->space.free_bytes - appended : 0;
}

uint64_t space_reserve(const struct broker_options *options, const struct fs_space *space)
{
    uint64_t twentieth = space->total_bytes / 20;
    return options->reserve_bytes > twentieth ? twentieth : options->reserve_bytes;
}

static uint64_t reserve_of(const struct partition_host *host, const struct host_dir *d)
{
    return space_reserve(host->options, &d->space);
}

uint64_t space_for_moves(const struct partition_host *host, uint32_t dir, bool is_under_way)
{
    const struct host_dir *d = &host->dirs[dir];
    if (d->space.total_bytes == 0) return UINT64_MAX;
    if (d->is_full) return 0;
    uint64_t left = estimated_free(host, dir), taken = reserve_of(host, d);
    if (!is_under_way) taken += reserve_of(host, d) / 4;
    return left > taken ? left - taken : 0;
}

uint64_t space_compaction_floor(const struct partition_host *host, uint32_t dir)
{
    const struct host_dir *d = &host->dirs[dir];
    /* The size of the disk is unknown before the first probe. */
    bool is_known = d->space.total_bytes > 0;
    uint64_t reserve = is_known ? reserve_of(host, d) : host->options->reserve_bytes;
    return d->is_full ? reserve / 2 : reserve + reserve / 4;
}

uint64_t space_for_compaction(const struct partition_host *host, uint32_t dir)
{
    uint64_t left = estimated_free(host, dir), floor = space_compaction_floor(host, dir);
    return left > floor ? left - floor : 0;
}

bool space_is_lacking(const struct partition *p)
{
    const struct host_dir *d = &p->host->dirs[p->dir];
    if (!p->is_internal || !d->is_full) return d->is_full;
    /* A file system may refuse writes with some space left. */
    return p->has_failed_write && d->space.free_bytes < reserve_of(p->host, d) / 8;
}

bool space_is_short(const struct partition_host *host, uint32_t dir)
{
    const struct host_dir *d = &host->dirs[dir];
    uint64_t left = estimated_free(host, dir);
    return d->is_full || (left < RECLAIM_BYTES && left < d->space.total_bytes / 20);
}

void space_reclaim(struct partition *p)
{
    if (p->state == PARTITION_READY && space_is_short(p->host, p->dir) && !p->mover.is_swapping)
        journal_reclaim_space(p->journal);
}

/* Returns 0 for the best directories, and an odd number for those that are too full. */
static uint32_t rank_of(const struct partition_host *host, uint32_t dir, uint64_t percentage_max)
{
    const struct host_dir *d = &host->dirs[dir];
    uint64_t size = d->space.used_bytes + d->space.free_bytes;
    bool is_above = size - estimated_free(host, dir) > size / 100 * percentage_max + size % 100;
    return (d->is_cordoned ? 4u : 0u) + (d->is_full ? 3u : is_above ? 1u : 0u);
}

uint32_t space_choose_dir(const struct partition_host *host, uint64_t percentage_max)
{
    const struct log_dir *dirs = host->log_dirs->dirs;
    uint32_t best = DIR_NONE, best_rank = UINT32_MAX;
    for (uint32_t i = 0; i < host->options->log_dir_count; i++) {
        uint32_t rank = rank_of(host, i, percentage_max);
        if (host->dirs[i].is_offline || rank > best_rank) continue;
        if (rank == best_rank) {
            uint64_t room = estimated_free(host, i), best_room = estimated_free(host, best);
            bool is_by_room = rank % 2 == 1 && room != best_room &&
                              !fs_space_is_same(&host->dirs[i].space, &host->dirs[best].space);
            bool has_fewer = count_get(&dirs[i].replicas) < count_get(&dirs[best].replicas);
            if (is_by_room ? room < best_room : !has_fewer) continue;
        }
        best = i;
        best_rank = rank;
    }
    return best;
}

void space_update(struct partition_host *host, uint32_t dir)
{
    struct host_dir *d = &host->dirs[dir];
    uint64_t reserve = reserve_of(host, d);
    uint64_t left = estimated_free(host, dir);
    bool was_full = d->is_full;
    /* Hysteresis: the disk stays full until a quarter more than the reserve is free. */
    d->is_full = left < reserve || (was_full && left < reserve + reserve / 4);
    if (d->is_full == was_full) return;
    host->health_changed = true;
    if (d->is_full && d->space.is_out_of_inodes) {
        log_error(host->env,
                  "log directory %s: the file system has no inodes left (df -i): records are "
                  "refused until inodes are freed",
                  host->options->log_dirs[dir]);
    } else if (d->is_full) {
        log_error(host->env,
                  "log directory %s: no space left on the device except the reserve of %llu bytes "
                  "(log.reserve.bytes): records are refused until space is freed",
                  host->options->log_dirs[dir], (unsigned long long)reserve);
    } else {
        log_info(host->env, "log directory %s has free space again: %llu bytes",
                 host->options->log_dirs[dir], (unsigned long long)left);
    }
}

void space_consume(struct partition_host *host, uint32_t dir, uint64_t size_bytes)
{
    struct host_dir *d = &host->dirs[dir];
    d->appended_bytes += size_bytes;
    /* What all shards have not reported is at most a quarter of the reserve. */
    uint64_t step = reserve_of(host, d) / 4 / host->options->shard_count;
    uint64_t unreported = d->appended_bytes - d->reported_bytes;
    if (host->log_dirs != NULL && (unreported >= step || unreported >= REPORT_STEP_BYTES)) {
        (void)count_add(&host->log_dirs->dirs[dir].appended, unreported);
        d->reported_bytes = d->appended_bytes;
    }
    if (!d->is_full) space_update(host, dir);
}
