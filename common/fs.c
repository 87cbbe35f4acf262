#include "common/fs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"

#define TREE_LEVELS_MAX 2

/* Joins "a" and "b" to "a/b". */
static int path_join(char *out, const char *directory, const char *name)
{
    int printed = snprintf(out, FS_PATH_MAX, "%s/%s", directory, name);
    return printed >= 0 && printed < FS_PATH_MAX ? 0 : -ERR_INVALID;
}

/* Returns the parent directory of `path`. */
static int path_directory(char *out, const char *path)
{
    size_t size = strlen(path);
    if (size >= FS_PATH_MAX) return -ERR_INVALID;
    memcpy(out, path, size + 1);
    char *slash = strrchr(out, '/');
    if (slash == NULL) {
        memcpy(out, ".", 2);
    } else if (slash == out) {
        slash[1] = '\0';
    } else {
        *slash = '\0';
    }
    return 0;
}

int fs_read_file(struct fs *fs, const char *path, size_t size_max, uint8_t **out, size_t *size)
{
    *out = NULL;
    *size = 0;
    struct file *file = NULL;
    int rc = fs->ops->open(fs, path, FS_READ, &file);
    if (rc != 0) return rc;

    uint8_t *bytes = NULL;
    uint64_t file_size = 0;
    size_t got = 0;
    rc = fs->ops->size(fs, file, &file_size);
    if (rc != 0) goto out;
    if (file_size > size_max) {
        rc = -ERR_LIMIT;
        goto out;
    }
    bytes = malloc((size_t)file_size + 1);
    CHECK(bytes != NULL);
    rc = fs->ops->pread(fs, file, bytes, (size_t)file_size, 0, &got);
    if (rc != 0) goto out;
    CHECK(got <= file_size);
    bytes[got] = 0;
    *out = bytes;
    *size = got;
    bytes = NULL;
out:
    free(bytes);
    fs->ops->close(fs, file);
    return rc;
}

static int write_file(struct fs *fs, const char *path, const void *bytes, size_t size,
                      unsigned mode, bool syncs)
{
    struct file *file = NULL;
    int rc = fs->ops->open(fs, path, FS_WRITE | FS_CREATE | FS_TRUNC | mode, &file);
    if (rc != 0) return rc;
    struct iovec iov = {.iov_len = size};
    memcpy(&iov.iov_base, &bytes, sizeof bytes); /* An iovec has no const; nothing writes to it. */
    if (size > 0) rc = fs->ops->pwritev(fs, file, &iov, 1, 0);
    if (rc == 0 && syncs) rc = fs->ops->sync(fs, file);
    fs->ops->close(fs, file);
    return rc;
}

static int replace_file(struct fs *fs, const char *path, const void *bytes, size_t size,
                        unsigned mode, enum fs_sync sync)
{
    char directory[FS_PATH_MAX];
    char tmp[FS_PATH_MAX];
    int printed = snprintf(tmp, sizeof tmp, "%s.tmp", path);
    if (printed < 0 || (size_t)printed >= sizeof tmp) return -ERR_INVALID;
    int rc = path_directory(directory, path);
    if (rc != 0) return rc;

    /* The new bytes are durable before the file is renamed. */
    rc = write_file(fs, tmp, bytes, size, mode, sync != FS_SYNC_NOTHING);
    if (rc == 0) rc = fs->ops->rename(fs, tmp, path);
    if (rc == 0 && sync == FS_SYNC_ALL) rc = fs->ops->sync_dir(fs, directory);
    return rc;
}

int fs_replace_file(struct fs *fs, const char *path, const void *bytes, size_t size)
{
    return replace_file(fs, path, bytes, size, 0, FS_SYNC_ALL);
}

int fs_replace_file_as(struct fs *fs, const char *path, const void *bytes, size_t size,
                       enum fs_sync sync)
{
    return replace_file(fs, path, bytes, size, 0, sync);
}

int fs_replace_private_file(struct fs *fs, const char *path, const void *bytes, size_t size)
{
    return replace_file(fs, path, bytes, size, FS_PRIVATE, FS_SYNC_ALL);
}

int fs_check_name(struct fs *fs, const char *path, struct file *file, uint64_t size_min)
{
    struct fs_status named, open;
    int rc = fs->ops->path_status(fs, path, &named);
    if (rc != 0) return rc == -ERR_ABSENT ? rc : 0;
    if (named.size_bytes < size_min) return -ERR_ABSENT;
    if (file == NULL || fs->ops->file_status(fs, file, &open) != 0) return 0;
    return named.device == open.device && named.inode == open.inode ? 0 : -ERR_ABSENT;
}

int fs_make_directories(struct fs *fs, const char *path)
{
    char parent[FS_PATH_MAX];
    int rc = path_directory(parent, path);
    if (rc != 0) return rc;
    rc = fs->ops->mkdir(fs, path);
    if (rc == -ERR_ABSENT && strlen(parent) < strlen(path)) {
        rc = fs_make_directories(fs, parent);
        if (rc == 0) rc = fs->ops->mkdir(fs, path);
    }
    if (rc != 0) return rc;
    /* The parent is synced even if the directory existed: its creator may have crashed before the
     * sync. If this user cannot write to the parent, its owner must sync it. */
    rc = fs->ops->sync_dir(fs, parent);
    return rc == -ERR_IO ? rc : 0;
}

struct tree_entry {
    struct tree_entry *next;
    bool is_dir;
    char name[];
};

static void collect(void *arg, const struct fs_entry *entry)
{
    struct tree_entry **list = arg;
    size_t size = strlen(entry->name) + 1;
    struct tree_entry *e = malloc(sizeof *e + size);
    CHECK(e != NULL);
    memcpy(e->name, entry->name, size);
    e->is_dir = entry->is_dir;
    e->next = *list;
    *list = e;
}

static int remove_level(struct fs *fs, const char *path, uint32_t levels_left)
{
    /* The entries are collected first: removing entries during a listing is undefined. */
    struct tree_entry *list = NULL;
    int rc = fs->ops->list(fs, path, collect, &list);
    while (list != NULL) {
        struct tree_entry *e = list;
        list = e->next;
        char inner[FS_PATH_MAX];
        if (rc == 0) rc = path_join(inner, path, e->name);
        if (rc == 0 && e->is_dir) {
            rc = levels_left == 0 ? -ERR_LIMIT : remove_level(fs, inner, levels_left - 1);
        } else if (rc == 0) {
            rc = fs->ops->unlink(fs, inner);
        }
        free(e);
    }
    return rc == 0 ? fs->ops->rmdir(fs, path) : rc;
}

int fs_remove_tree(struct fs *fs, const char *path)
{
    return remove_level(fs, path, TREE_LEVELS_MAX - 1);
}
