#include "broker/log_dirs/last_run.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "journal/format/files.h"

#define MARK_MAX 256
#define FILE_MAX_BYTES 4096
#define JUMP_SIZE (8 + 8 + 4)
_Static_assert(2 * LAST_RUN_SIZE + JUMP_SIZE <= FILE_MAX_BYTES, "both copies fit");

bool last_run_has(const struct last_run *run, struct uuid incarnation)
{
    for (uint32_t i = 0; i < run->count; i++) {
        if (uuid_equal(run->incarnations[i], incarnation)) return true;
    }
    return false;
}

void last_run_add(struct last_run *run, struct uuid incarnation)
{
    CHECK(run->count <= RPC_INCARNATIONS_MAX);

    if (run->count == RPC_INCARNATIONS_MAX) {
        run->count--;
        memmove(&run->incarnations[1], &run->incarnations[2],
                (run->count - 1) * sizeof incarnation);
    }
    run->incarnations[run->count++] = incarnation;
}

void last_run_merge(struct last_run *run, const struct last_run *other)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < run->count; i++) {
        if (last_run_has(other, run->incarnations[i]))
            run->incarnations[count++] = run->incarnations[i];
    }
    run->count = count;
    if (other->applied_index > run->applied_index) run->applied_index = other->applied_index;
    if (other->wall_ms > run->wall_ms) run->wall_ms = other->wall_ms;
    if (other->jump.wall_ms > run->jump.wall_ms) run->jump = other->jump;
}

void last_run_encode(const struct last_run *run, struct writer *out)
{
    CHECK(out->size == 0);

    write_u8(out, (uint8_t)run->count);
    for (uint32_t i = 0; i < RPC_INCARNATIONS_MAX; i++)
        write_uuid(out, i < run->count ? run->incarnations[i] : (struct uuid){0});
    write_i64(out, (int64_t)run->applied_index);
    write_i64(out, run->wall_ms);
    write_i32(out, (int32_t)run->identity);
    write_i32(out, (int32_t)crc32c(out->base, out->size));
    CHECK(out->size == LAST_RUN_SIZE);
}

bool last_run_decode(struct slice bytes, struct last_run *out)
{
    if (bytes.size < LAST_RUN_SIZE) return false;

    struct reader r = reader_of(bytes);
    struct last_run run = {.count = read_u8(&r)};
    for (uint32_t i = 0; i < RPC_INCARNATIONS_MAX; i++) run.incarnations[i] = read_uuid(&r);
    run.applied_index = read_u64(&r);
    run.wall_ms = read_i64(&r);
    run.identity = read_u32(&r);
    if (read_u32(&r) != crc32c(bytes.data, LAST_RUN_SIZE - 4)) return false;
    if (run.count > RPC_INCARNATIONS_MAX || run.wall_ms < 0 || run.wall_ms > WALL_MAX_MS)
        return false;

    *out = run;
    return true;
}

static struct wall_jump decode_jump(const uint8_t bytes[JUMP_SIZE])
{
    struct reader r = reader_of(slice_of(bytes, JUMP_SIZE));
    struct wall_jump jump = {.wall_ms = read_i64(&r)};
    jump.waited_ms = read_u64(&r);
    bool is_valid = read_u32(&r) == crc32c(bytes, JUMP_SIZE - 4) && jump.wall_ms <= WALL_MAX_MS &&
                    jump.waited_ms <= WALL_MAX_MS;
    return is_valid ? jump : (struct wall_jump){0};
}

static int write_jump(struct fs *fs, const struct path *path, struct wall_jump jump)
{
    struct writer out = writer_with(JUMP_SIZE);
    write_i64(&out, jump.wall_ms);
    write_i64(&out, (int64_t)jump.waited_ms);
    write_i32(&out, (int32_t)crc32c(out.base, out.size));
    int rc = files_extend(fs, path, out.base, 2 * LAST_RUN_SIZE, out.size);
    writer_close(&out);
    return rc;
}

bool last_run_read(struct fs *fs, const char *dir, struct last_run *out)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (fs_read_file(fs, files_named(dir, LAST_RUN_FILE).text, FILE_MAX_BYTES, &bytes, &size) != 0)
        return false;

    bool is_valid = last_run_decode(slice_of(bytes, size), out);
    if (!is_valid && size > LAST_RUN_SIZE)
        is_valid = last_run_decode(slice_of(bytes + LAST_RUN_SIZE, size - LAST_RUN_SIZE), out);
    if (is_valid && size >= 2 * LAST_RUN_SIZE + JUMP_SIZE)
        out->jump = decode_jump(bytes + 2 * LAST_RUN_SIZE);
    free(bytes);
    return is_valid;
}

static int identify(struct fs *fs, const struct path *path, uint32_t *identity)
{
    char mark[MARK_MAX];
    int rc = fs->ops->boot_mark(fs, path->text, mark, sizeof mark);
    *identity = rc == 0 ? crc32c(mark, strlen(mark)) : 0;
    return rc;
}

bool last_run_is_copy(struct fs *fs, const char *dir, const struct last_run *run)
{
    struct path path = files_named(dir, LAST_RUN_FILE);
    uint32_t identity;
    return run->identity != 0 && identify(fs, &path, &identity) == 0 && identity != run->identity;
}

int last_run_write(struct fs *fs, const char *dir, const struct last_run *run)
{
    struct path path = files_named(dir, LAST_RUN_FILE);
    struct last_run own = *run;
    /* A file has no identity before it exists. If it has none then, no copy is recognized. */
    if (identify(fs, &path, &own.identity) == -ERR_ABSENT && files_overwrite(fs, &path, "", 0) == 0)
        (void)identify(fs, &path, &own.identity);

    struct writer out = writer_with(2 * LAST_RUN_SIZE);
    last_run_encode(&own, &out);
    int rc = files_overwrite(fs, &path, out.base, out.size);
    if (rc == 0) rc = files_extend(fs, &path, out.base, LAST_RUN_SIZE, out.size);
    writer_close(&out);
    return rc != 0 ? rc : write_jump(fs, &path, run->jump);
}

int last_run_sync(struct fs *fs, const char *dir)
{
    struct path path = files_named(dir, LAST_RUN_FILE);
    int rc = files_sync(fs, &path);
    return rc != 0 ? rc : fs->ops->sync_dir(fs, dir);
}
