#include "broker/log_dirs/recorded_history_file.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "journal/format/files.h"

int recorded_history_read(struct fs *fs, const char *dir, struct histories *out)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    *out = (struct histories){0};
    int rc = fs_read_file(fs, files_named(dir, HISTORY_FILE).text, HISTORY_TEXT_MAX, &bytes, &size);
    if (rc == 0) rc = history_parse(slice_of(bytes, size), out);
    free(bytes);
    return rc == -ERR_ABSENT || rc == -ERR_MALFORMED || rc == -ERR_LIMIT ? 0 : rc;
}

int recorded_history_write(struct fs *fs, const char *dir, const struct histories *h)
{
    CHECK(h->count > 0);

    char text[HISTORY_TEXT_MAX];
    size_t size = history_format(h, text);
    /* A truncation syncs the segment that it shortens, but not the removal of the later ones. */
    int rc = fs->ops->sync_dir(fs, dir);
    return rc != 0 ? rc : fs_replace_file(fs, files_named(dir, HISTORY_FILE).text, text, size);
}
