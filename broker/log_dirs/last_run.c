#include "broker/log_dirs/last_run.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "journal/format/files.h"

#define MARK_MAX 256
#define FILE_MAX_BYTES 4096
#define STATEMENT_SIZE (LAST_RUN_SIZE - 2 * LAST_RUN_COPY_SIZE - 4) /* Without its checksum. */
_Static_assert(LAST_RUN_SIZE <= FILE_MAX_BYTES, "the file fits into one block");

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
    run->has_rebooted |= other->has_rebooted;
    run->closed_by = (struct uuid){0};
}

static void encode_copy(const struct last_run *run, struct writer *out)
{
    size_t from = out->size;
    write_u8(out, (uint8_t)run->count);
    for (uint32_t i = 0; i < RPC_INCARNATIONS_MAX; i++)
        write_uuid(out, i < run->count ? run->incarnations[i] : (struct uuid){0});
    write_i64(out, (int64_t)run->applied_index);
    write_i64(out, run->wall_ms);
    write_i32(out, (int32_t)run->identity);
    write_i32(out, (int32_t)crc32c(out->base + from, out->size - from));
    CHECK(out->size == from + LAST_RUN_COPY_SIZE);
}

/* The statement's checksum also covers a copy (rule 1). It leaves out the copy's own checksum,
 * with which it would be the same for all copies. */
static uint32_t statement_sum(const uint8_t *copy, const uint8_t *statement)
{
    uint8_t both[LAST_RUN_COPY_SIZE - 4 + STATEMENT_SIZE];
    memcpy(both, copy, LAST_RUN_COPY_SIZE - 4);
    memcpy(both + LAST_RUN_COPY_SIZE - 4, statement, STATEMENT_SIZE);
    return crc32c(both, sizeof both);
}

void last_run_encode(const struct last_run *run, struct writer *out)
{
    CHECK(out->size == 0);

    encode_copy(run, out);
    encode_copy(run, out);
    write_i64(out, run->jump.wall_ms);
    write_i64(out, (int64_t)run->jump.waited_ms);
    write_uuid(out, run->closed_by);
    write_i32(out, (int32_t)run->checkpoint_sum);
    write_u8(out, run->has_rebooted);
    write_i32(out, (int32_t)statement_sum(out->base, out->base + 2 * LAST_RUN_COPY_SIZE));
    CHECK(out->size == LAST_RUN_SIZE);
}

static bool decode_copy(struct slice bytes, size_t from, struct last_run *out)
{
    if (bytes.size < from + LAST_RUN_COPY_SIZE) return false;

    struct reader r = reader_of(slice_of(bytes.data + from, LAST_RUN_COPY_SIZE));
    struct last_run run = {.count = read_u8(&r)};
    for (uint32_t i = 0; i < RPC_INCARNATIONS_MAX; i++) run.incarnations[i] = read_uuid(&r);
    run.applied_index = read_u64(&r);
    run.wall_ms = read_i64(&r);
    run.identity = read_u32(&r);
    if (read_u32(&r) != crc32c(bytes.data + from, LAST_RUN_COPY_SIZE - 4)) return false;
    if (run.count > RPC_INCARNATIONS_MAX || run.wall_ms < 0 || run.wall_ms > WALL_MAX_MS)
        return false;

    *out = run;
    return true;
}

bool last_run_decode(struct slice bytes, struct last_run *out)
{
    size_t from = decode_copy(bytes, 0, out) ? 0 : LAST_RUN_COPY_SIZE;
    if (from > 0 && !decode_copy(bytes, from, out)) return false;
    if (bytes.size < LAST_RUN_SIZE) return true;

    const uint8_t *statement = bytes.data + 2 * LAST_RUN_COPY_SIZE;
    struct reader r = reader_of(slice_of(statement, STATEMENT_SIZE + 4));
    struct last_run run = *out;
    run.jump.wall_ms = read_i64(&r);
    run.jump.waited_ms = read_u64(&r);
    run.closed_by = read_uuid(&r);
    run.checkpoint_sum = read_u32(&r);
    run.has_rebooted = read_u8(&r) != 0;
    bool is_valid = run.jump.wall_ms <= WALL_MAX_MS && run.jump.waited_ms <= WALL_MAX_MS;
    if (is_valid && read_u32(&r) == statement_sum(bytes.data + from, statement)) *out = run;
    return true;
}

bool last_run_read(struct fs *fs, const char *dir, struct last_run *out)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (fs_read_file(fs, files_named(dir, LAST_RUN_FILE).text, FILE_MAX_BYTES, &bytes, &size) != 0)
        return false;

    bool is_valid = last_run_decode(slice_of(bytes, size), out);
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

    const size_t first = LAST_RUN_COPY_SIZE;
    struct writer out = writer_with(LAST_RUN_SIZE);
    last_run_encode(&own, &out);
    int rc = files_overwrite(fs, &path, out.base, first);
    if (rc == 0) rc = files_extend(fs, &path, out.base + first, first, out.size - first);
    writer_close(&out);
    return rc;
}

int last_run_sync(struct fs *fs, const char *dir)
{
    struct path path = files_named(dir, LAST_RUN_FILE);
    int rc = files_sync(fs, &path);
    return rc != 0 ? rc : fs->ops->sync_dir(fs, dir);
}

int last_run_remove(struct fs *fs, const char *dir)
{
    int rc = fs->ops->unlink(fs, files_named(dir, LAST_RUN_FILE).text);
    return rc != 0 && rc != -ERR_ABSENT ? rc : fs->ops->sync_dir(fs, dir);
}
