#include "tests/sim/world/sim_files.h"

#include <string.h>

#include "common/base/check.h"
#include "tests/sim/world/sim_internal.h"

#define KEEPS_MARKS 0

struct copying {
    struct sim_disk *to;
    enum sim_copy what;
    uint32_t copy_number; /* Of all its inodes, or KEEPS_MARKS. */
    bool keeps_births;
};

static void join(char out[FS_PATH_MAX], const char *dir, const char *name)
{
    CHECK(snprintf(out, FS_PATH_MAX, "%s/%s", dir, name) < FS_PATH_MAX);
}

static void remove_tree(struct sim_disk *disk, const char *path)
{
    const struct sim_inode *inode = sim_disk_find(disk, path);
    if (inode == NULL) return;

    while (inode->now.count > 0) {
        char child[FS_PATH_MAX];
        join(child, path, inode->now.at[inode->now.count - 1].name);
        remove_tree(disk, child);
    }
    CHECK(sim_disk_remove(disk, path, inode->is_dir) == 0);
}

/* The watcher hears that the host loses these files. */
static void take_away(struct sim_node *node, const char *path)
{
    const struct sim_inode *inode = sim_disk_find(&node->host->disk, path);
    if (inode != NULL && node != node->sim->archive) sim_watch_fault(node, inode, false);
}

static void make_directory(struct sim_disk *disk, const char *path)
{
    uint64_t limit_bytes = disk->limit_bytes;
    struct sim_inode *unused;
    disk->limit_bytes = UINT64_MAX;
    if (sim_disk_find(disk, path) == NULL) CHECK(sim_disk_create(disk, path, true, &unused) == 0);
    disk->limit_bytes = limit_bytes;
}

static void make_parents(struct sim_disk *disk, const char *path)
{
    for (const char *at = strchr(path + 1, '/'); at != NULL; at = strchr(at + 1, '/')) {
        char parent[FS_PATH_MAX];
        (void)snprintf(parent, sizeof parent, "%.*s", (int)(at - path), path);
        make_directory(disk, parent);
    }
}

static void put_bytes(struct sim_disk *disk, struct sim_inode *to, const uint8_t *bytes,
                      uint64_t size, uint64_t at)
{
    struct iovec iov = {.iov_base = (void *)(uintptr_t)bytes, .iov_len = size};
    CHECK(sim_disk_write(disk, to, &iov, 1, at, UINT64_MAX) == 0);
}

static void copy_tree(const struct copying *c, const struct sim_inode *from, const char *path)
{
    struct sim_inode *to;
    CHECK(sim_disk_create(c->to, path, from->is_dir, &to) == 0);
    to->changed_ms = from->changed_ms;
    to->copy_number = c->copy_number == KEEPS_MARKS ? from->copy_number : c->copy_number;
    if (c->keeps_births) to->birth = from->birth;
    to->is_file_copy = !c->keeps_births || from->is_file_copy;

    bool is_synced = c->what == SIM_COPY_SYNCED;
    const struct sim_names *names = is_synced ? &from->durable : &from->now;
    for (uint32_t i = 0; i < names->count; i++) {
        char child[FS_PATH_MAX];
        join(child, path, names->at[i].name);
        copy_tree(c, names->at[i].inode, child);
    }
    if (from->is_dir) return;

    put_bytes(c->to, to, from->bytes, from->size, 0);
    if (!is_synced) return;
    for (uint32_t i = 0; i < from->undo_count; i++) {
        const struct sim_undo *undo = &from->undo[i];
        put_bytes(c->to, to, undo->bytes, SIM_SECTOR_BYTES, undo->sector * SIM_SECTOR_BYTES);
    }
    CHECK(sim_disk_resize(c->to, to, from->durable_size) == 0);
}

static bool copy(struct sim_node *from, const char *from_path, const struct copying *c,
                 const char *to_path)
{
    const struct sim_inode *source = sim_disk_find(&from->host->disk, from_path);
    if (source == NULL) return false;
    CHECK(source != sim_disk_find(c->to, to_path));

    uint64_t limit_bytes = c->to->limit_bytes;
    c->to->limit_bytes = UINT64_MAX;
    remove_tree(c->to, to_path);
    make_parents(c->to, to_path);
    copy_tree(c, source, to_path);
    sim_disk_sync_all(c->to);
    c->to->limit_bytes = limit_bytes;
    return true;
}

static bool replace(struct sim_node *from, const char *from_path, struct sim_node *to,
                    const char *to_path, enum sim_copy what, bool keeps_births)
{
    struct copying c = {&to->host->disk, what, ++to->sim->copy_count, keeps_births};
    if (sim_files_exist(from, from_path)) take_away(to, to_path);
    if (!copy(from, from_path, &c, to_path)) return false;

    sim_world_line(to, "%s is now a %s of %s:%s", to_path, keeps_births ? "clone" : "copy",
                   from->host->name, from_path);
    return true;
}

bool sim_files_copy(struct sim_node *from, const char *from_path, struct sim_node *to,
                    const char *to_path, enum sim_copy what)
{
    return replace(from, from_path, to, to_path, what, false);
}

bool sim_files_clone(struct sim_node *from, const char *from_path, struct sim_node *to,
                     const char *to_path, enum sim_copy what)
{
    return replace(from, from_path, to, to_path, what, true);
}

bool sim_files_has_written(struct sim_node *node, const char *path)
{
    const struct sim_inode *inode = sim_disk_find(&node->host->disk, path);
    return inode != NULL && inode->size > 0 && !inode->is_file_copy;
}

bool sim_files_has_text(struct sim_node *node, const char *path, const char *text)
{
    const struct sim_inode *inode = sim_disk_find(&node->host->disk, path);
    return inode != NULL && inode->size > 0 &&
           memmem(inode->bytes, inode->size, text, strlen(text)) != NULL;
}

struct sim_node *sim_files_archive(struct sim *sim)
{
    if (sim->archive == NULL) sim->archive = sim_node_add(sim, "archive", "archive");
    return sim->archive;
}

bool sim_files_exist(struct sim_node *node, const char *path)
{
    return sim_disk_find(&node->host->disk, path) != NULL;
}

void sim_files_remove(struct sim_node *node, const char *path)
{
    if (!sim_files_exist(node, path)) return;

    sim_world_line(node, "%s is removed", path);
    take_away(node, path);
    remove_tree(&node->host->disk, path);
}

void sim_files_move(struct sim_node *node, const char *from_path, const char *to_path)
{
    if (!sim_files_exist(node, from_path)) return;

    sim_world_line(node, "%s is moved to %s", from_path, to_path);
    remove_tree(&node->host->disk, to_path);
    make_parents(&node->host->disk, to_path);
    CHECK(sim_disk_rename(&node->host->disk, from_path, to_path) == 0);
}

void sim_files_unlink(struct sim_node *node, const char *path, const char *to_path)
{
    take_away(node, path);
    sim_files_move(node, path, to_path);
}

/* Puts the tree into one place of the archive, and takes that of another place, if there is one. */
static void exchange(struct sim_node *node, const char *path, const char *leaves_to,
                     const char *comes_from, uint32_t copy_number)
{
    CHECK(node->state == SIM_DOWN);
    struct sim_node *archive = sim_files_archive(node->sim);
    struct sim_disk *disk = &node->host->disk, *kept = &archive->host->disk;
    char to[FS_PATH_MAX], from[FS_PATH_MAX];
    CHECK(snprintf(to, sizeof to, "%s/%s%s", leaves_to, node->host->name, path) < FS_PATH_MAX);
    CHECK(snprintf(from, sizeof from, "%s/%s%s", comes_from, node->host->name, path) < FS_PATH_MAX);
    CHECK(!sim_files_exist(archive, to));

    take_away(node, path);
    make_directory(disk, path);
    CHECK(copy(node, path, &(struct copying){kept, SIM_COPY_CURRENT, KEEPS_MARKS, true}, to));
    remove_tree(disk, path);
    make_directory(disk, path);
    (void)copy(archive, from, &(struct copying){disk, SIM_COPY_CURRENT, copy_number, true}, path);
    remove_tree(kept, from);
    sim_disk_sync_all(disk);
}

void sim_files_unmount(struct sim_node *node, const char *path)
{
    sim_world_line(node, "%s is unmounted", path);
    exchange(node, path, SIM_FILES_UNMOUNTED, SIM_FILES_COVERED, KEEPS_MARKS);
}

bool sim_files_disk_has(struct sim_node *node, const char *path, const char *name)
{
    struct sim_node *archive = node->sim->archive;
    char tree[FS_PATH_MAX], file[FS_PATH_MAX];
    CHECK(snprintf(tree, sizeof tree, SIM_FILES_UNMOUNTED "/%s%s", node->host->name, path) <
          FS_PATH_MAX);
    bool is_unmounted = archive != NULL && sim_files_exist(archive, tree);
    CHECK(snprintf(file, sizeof file, "%s/%s", is_unmounted ? tree : path, name) < FS_PATH_MAX);
    return sim_files_exist(is_unmounted ? archive : node, file);
}

/* Each mount has other boot marks, as with ext4 and XFS. */
void sim_files_mount(struct sim_node *node, const char *path)
{
    sim_world_line(node, "%s is mounted", path);
    exchange(node, path, SIM_FILES_COVERED, SIM_FILES_UNMOUNTED, ++node->sim->copy_count);
}
