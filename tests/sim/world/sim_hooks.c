/* Calls the watcher of sim_watch.h. */
#include "tests/sim/world/sim_internal.h"

void sim_watch(struct sim *sim, struct sim_watcher watcher)
{
    sim->watcher = watcher;
}

struct sim_disk *sim_host_disk(struct sim *sim, uint32_t index)
{
    for (uint32_t i = 0; i <= index && i < sim->host_count; i++) {
        if (sim->archive != NULL && sim->hosts[i] == sim->archive->host) index++;
    }
    return index < sim->host_count ? &sim->hosts[index]->disk : NULL;
}

struct sim_disk *sim_node_disk(const struct sim_node *node)
{
    return &node->host->disk;
}

uint64_t sim_disk_stalled_from_us(const struct sim_node *node)
{
    return node->host->stalled_from_us;
}

uint64_t sim_disk_stalled_until_us(const struct sim_node *node)
{
    return node->host->stalled_until_us;
}

void sim_watch_fault(struct sim_node *node, const struct sim_inode *inode, bool spares_durable)
{
    const struct sim_watcher *w = &node->sim->watcher;
    if (w->on_fault != NULL) w->on_fault(w->arg, inode, spares_durable);
}

void sim_watch_bytes(struct sim_fs *fs, const char *path, const struct sim_inode *inode,
                     uint64_t from, uint64_t to)
{
    const struct sim_watcher *w = &fs->node->sim->watcher;
    if (w->on_bytes == NULL || inode == NULL || inode->is_dir) return;
    if (from >= inode->size || inode->links == 0) return;

    if (fs->is_outside) {
        w->on_fault(w->arg, inode, false);
    } else {
        w->on_bytes(w->arg, fs->node, path, inode, from, to);
    }
}

void sim_watch_rename(struct sim_fs *fs, const char *from, const char *to)
{
    const struct sim_watcher *w = &fs->node->sim->watcher;
    if (w->on_rename == NULL) return;
    const struct sim_inode *inode = sim_disk_find(&fs->node->host->disk, from);
    const struct sim_inode *replaced = sim_disk_find(&fs->node->host->disk, to);
    if (inode == NULL || inode == replaced) return;

    sim_watch_bytes(fs, to, replaced, 0, UINT64_MAX);
    if (!fs->is_outside) w->on_rename(w->arg, fs->node, from, to, inode);
}
