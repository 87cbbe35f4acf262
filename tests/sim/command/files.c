/* The command's files, on the disk of its host. Its working directory is the root. Files have no
 * owners, modes or further names. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/command/process.h"
#include "tests/sim/command/stand_ins.h"

#define FILE_MAX_BYTES (256u << 20)

struct fs *command_os_fs_real(void)
{
    return process_fs();
}

static int as_errno(int rc)
{
    if (rc == 0) return 0;
    errno = rc == -ERR_ABSENT ? ENOENT : rc == -ERR_FULL ? ENOSPC : EIO;
    return -1;
}

/* Makes the path absolute, without "." and "..". */
static void resolve(const char *path, char out[FS_PATH_MAX])
{
    size_t size = 0;
    CHECK(strlen(path) + 2 <= FS_PATH_MAX);
    for (const char *at = path; *(at += strspn(at, "/")) != '\0';) {
        size_t part = strcspn(at, "/");
        if (part == 2 && strncmp(at, "..", 2) == 0) {
            while (size > 0 && out[--size] != '/') continue;
        } else if (part != 1 || at[0] != '.') {
            out[size++] = '/';
            memcpy(out + size, at, part);
            size += part;
        }
        at += part;
    }
    if (size == 0) out[size++] = '/';
    out[size] = '\0';
}

int command_os_stat64(const char *path, struct stat *out)
{
    char full[FS_PATH_MAX];
    struct fs *fs = process_fs();
    struct file *file = NULL;
    uint64_t size = 0;
    resolve(path, full);
    int rc = fs->ops->open(fs, full, FS_READ, &file);
    *out = (struct stat){.st_mode = rc == -ERR_INVALID ? S_IFDIR : S_IFREG};
    if (rc != 0) return rc == -ERR_INVALID ? 0 : as_errno(rc);

    rc = fs->ops->size(fs, file, &size);
    fs->ops->close(fs, file);
    out->st_size = (off_t)size;
    for (const char *at = full; *at != '\0'; at++) out->st_ino = out->st_ino * 31 + (uint8_t)*at;
    return as_errno(rc);
}

int command_os_access(const char *path, int mode)
{
    (void)mode;
    return command_os_stat64(path, &(struct stat){0});
}

char *command_os_realpath(const char *path, char *out)
{
    char full[FS_PATH_MAX];
    _Static_assert(FS_PATH_MAX <= PATH_MAX, "it fits");
    resolve(path, full);
    if (command_os_access(full, 0) != 0) return NULL;
    return out != NULL ? memcpy(out, full, strlen(full) + 1) : strdup(full);
}

char *command_os___realpath_chk(const char *path, char *out, size_t size)
{
    CHECK(size >= PATH_MAX);
    return command_os_realpath(path, out);
}

/* A copy stands for the second name. */
int command_os_link(const char *from, const char *to)
{
    struct fs *fs = process_fs();
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (command_os_access(to, 0) == 0) {
        errno = EEXIST;
        return -1;
    }
    int rc = fs_read_file(fs, from, FILE_MAX_BYTES, &bytes, &size);
    if (rc == 0) rc = fs_replace_file_as(fs, to, bytes, size, FS_SYNC_BYTES);
    free(bytes);
    return as_errno(rc);
}

/* These three get the descriptor of a struct file, which is -1. */
int command_os_fstat64(int fd, struct stat *out)
{
    CHECK(fd == -1);
    *out = (struct stat){.st_mode = S_IFREG | FS_FILE_MODE};
    return 0;
}

int command_os_fchown(int fd, uid_t user, gid_t group)
{
    (void)user;
    (void)group;
    CHECK(fd == -1);
    return 0;
}

int command_os_fchmod(int fd, mode_t mode)
{
    (void)mode;
    CHECK(fd == -1);
    return 0;
}

static FILE *stream_of(const void *bytes, size_t size)
{
    FILE *stream = fmemopen(NULL, size + 1, "w+");
    CHECK(stream != NULL);
    CHECK(fwrite(bytes, 1, size, stream) == size);
    rewind(stream);
    return stream;
}

static FILE *open_broker_properties(const struct cluster *c)
{
    char text[512] = "";
    if (c->options.tier.is_on) {
        (void)snprintf(text, sizeof text,
                       "remote.log.storage.url=s3://" SIM_S3_BUCKET "\n"
                       "remote.log.storage.s3.endpoint=%s\n"
                       "remote.log.storage.s3.access.key.id=sim\n"
                       "remote.log.storage.s3.secret.access.key=sim\n"
                       "remote.log.storage.s3.timeout.ms=%u\n",
                       c->s3.endpoint, c->options.tier.timeout_ms);
    }
    return stream_of(text, strlen(text));
}

FILE *command_os_fopen64(const char *path, const char *mode)
{
    static const char controller[] = "controller.listener.names=CONTROLLER\n";
    /* The user that mirror/admin_client.c creates. */
    static const char source[] = "security.protocol=SASL_PLAINTEXT\n"
                                 "sasl.mechanism=SCRAM-SHA-256\n"
                                 "sasl.username=mirror\n"
                                 "sasl.password=first\n";
    if (mode[0] != 'r') process_forbid("fopen for writing");
    if (strcmp(path, "broker.properties") == 0)
        return open_broker_properties(process_current()->cluster);
    if (strcmp(path, "controller.properties") == 0)
        return stream_of(controller, strlen(controller));
    if (strcmp(path, "source.properties") == 0) return stream_of(source, strlen(source));

    char full[FS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    resolve(path, full);
    if (as_errno(fs_read_file(process_fs(), full, FILE_MAX_BYTES, &bytes, &size)) != 0) return NULL;

    FILE *stream = stream_of(bytes, size);
    free(bytes);
    return stream;
}
