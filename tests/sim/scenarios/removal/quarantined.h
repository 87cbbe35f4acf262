/* quarantined.h -- counts the files that a simulated host has in a quarantine. */
#ifndef TESTS_SIM_SCENARIOS_REMOVAL_QUARANTINED_H
#define TESTS_SIM_SCENARIOS_REMOVAL_QUARANTINED_H

#include <string.h>

#include "common/base/check.h"
#include "common/text/text.h"
#include "journal/format/quarantine.h"

struct quarantined {
    uint32_t entry_count;
    uint32_t file_count;
    uint64_t size_bytes;
};

static inline bool quarantined_any(const char *name)
{
    return name[0] != '\0';
}

/* Counts all entries, and the files in them whose names have this ending. */
static inline struct quarantined quarantined_in(struct fs *fs, const char *log_dir,
                                                const char *ending)
{
    struct path folder = files_named(log_dir, QUARANTINE_DIR);
    struct file_list entries = {0}, files = {0};
    int rc = files_list(fs, folder.text, true, quarantined_any, &entries);
    CHECK(rc == 0 || rc == -ERR_ABSENT);
    struct quarantined q = {.entry_count = entries.count};
    for (uint32_t i = 0; i < entries.count; i++) {
        struct path entry = files_named(folder.text, entries.items[i].name);
        CHECK(files_list(fs, entry.text, false, quarantined_any, &files) == 0);
    }
    for (uint32_t i = 0; i < files.count; i++) {
        if (!text_ends_with(files.items[i].name, ending)) continue;
        q.file_count++;
        q.size_bytes += files.items[i].size_bytes;
    }
    file_list_close(&entries);
    file_list_close(&files);
    return q;
}

#endif
