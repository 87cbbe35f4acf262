#include "broker/log_dirs/aside.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/text/text.h"
#include "journal/format/kept.h"

#define AGE_SIZE 24

int aside_rename(struct fs *fs, const char *from, const char *to)
{
    int rc = fs->ops->unlink(fs, files_named(from, ASIDE_AGE_FILE).text);
    if (rc == 0 || rc == -ERR_ABSENT) rc = fs->ops->rename(fs, from, to);
    return rc == 0 ? files_sync_parent(fs, to) : rc;
}

uint64_t aside_read_age(struct fs *fs, const char *path)
{
    uint8_t *text = NULL;
    size_t size = 0;
    int64_t age_ms = 0;
    if (fs_read_file(fs, files_named(path, ASIDE_AGE_FILE).text, AGE_SIZE, &text, &size) != 0)
        return 0;
    bool is_valid = text_to_i64(slice_of(text, size), &age_ms) && age_ms >= 0;
    free(text);
    return is_valid && age_ms < ASIDE_AGE_MAX_MS ? (uint64_t)age_ms : 0;
}

int aside_store_age(struct fs *fs, const char *path, uint64_t age_ms)
{
    char text[AGE_SIZE];
    int size = snprintf(text, sizeof text, "%" PRIu64, age_ms);
    return fs_replace_file_as(fs, files_named(path, ASIDE_AGE_FILE).text, text, (size_t)size,
                              FS_SYNC_NOTHING);
}

int aside_remove(struct fs *fs, const char *path, bool has_kept)
{
    char renamed[FS_PATH_MAX];
    size_t size = strlen(path), suffix = strlen(DIR_ASIDE_SUFFIX);
    CHECK(size > suffix && size < sizeof renamed);
    CHECK(strcmp(path + size - suffix, DIR_ASIDE_SUFFIX) == 0);

    /* After a crash, what is left must not look like a complete copy. */
    (void)snprintf(renamed, sizeof renamed, "%.*s%s", (int)(size - suffix), path,
                   has_kept ? "-stray" : "-delete");
    int rc = aside_rename(fs, path, renamed);
    return rc == 0 ? fs_remove_all_but(fs, renamed, has_kept ? KEPT_EXTENSION : NULL) : rc;
}
