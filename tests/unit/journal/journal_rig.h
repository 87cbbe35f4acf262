/* journal_rig.h -- a journal on real files. Jobs wait in a queue until the test runs them, and the
 * disk can be full, failed or slow. */
#ifndef TESTS_UNIT_JOURNAL_JOURNAL_RIG_H
#define TESTS_UNIT_JOURNAL_JOURNAL_RIG_H

#include <stdbool.h>
#include <stdint.h>

#include "common/env.h"
#include "journal/journal.h"

struct rig_fs {
    struct fs fs;
    struct fs *real;
    int write_rc;            /* Error of record writes, after half of the bytes; 0: none. */
    const char *reserve;     /* Writes succeed again once this file is removed. */
    int sync_rc;             /* Error of every file sync. */
    int create_rc;           /* Error of opening a segment with FS_CREATE. */
    int write_out_rc;        /* Error of a write-out. */
    uint64_t out_bytes;      /* Bytes written out. */
    uint64_t flushed_bytes;  /* out_bytes at the last flush of the disk. */
    uint64_t uncached_bytes; /* Bytes evicted from the page cache. */
    uint64_t free_bytes;     /* Reported free space. Writes reduce it; nothing increases it. */
    uint64_t direct_us;      /* The duration of each direct write. */
    uint32_t direct_writes;
    uint32_t space_calls;
    uint32_t writes;
    uint32_t syncs;
    uint32_t sync_alls; /* They count as syncs, too. */
    int sync_all_rc;
    struct file *index;   /* The index file that was opened last, ... */
    uint32_t index_syncs; /* ... and how often one was synced. */
    uint32_t opens;
    uint32_t unlinks;
    bool is_directory_full; /* Renames fail until a file is removed. */
    uint32_t names_left;    /* One more than the name changes that succeed; 0: no limit. */
    bool is_moved;          /* A directory was renamed, and its parent is not synced yet. */
    bool has_new_name;      /* A segment was renamed, and its directory is not synced yet. */
    uint32_t early_unlinks; /* Unlinks while is_moved. */
};

struct rig {
    struct env env; /* Must be first. */
    struct rig_fs disk;
    char root[64];
    struct journal_options options;
    struct journal *j;
    struct job *queue[256];
    uint32_t queued;
    int64_t wall_ms;
    unsigned events;             /* All events since the last rig_events(). */
    bool is_cold;                /* Nothing is in the page cache. */
    uint64_t cold_from, cold_to; /* Nor are these bytes of each file. */
    uint32_t inline_reads;
    uint32_t open_files;
    char last_log[1024];
};

void rig_init(struct rig *r);
void rig_close(struct rig *r);

/* For suites with one rig: TestSuite(journal, .init = rig_begin, .fini = rig_end). */
extern struct rig suite_rig;
void rig_begin(void);
void rig_end(void);

/* Opens with r->options and runs until it is open or has failed. */
void rig_open(struct rig *r);
/* Stops the journal cleanly. */
void rig_stop(struct rig *r);
/* Simulates a process crash: unwritten batches are lost. */
void rig_kill(struct rig *r);

/* Runs and finishes the oldest job. Returns false if there is none. */
bool rig_run_one(struct rig *r);
void rig_run_all(struct rig *r);
/* Of two jobs in different lanes, the second one runs first and finishes last. */
void rig_run_overlapped(struct rig *r);
unsigned rig_events(struct rig *r);

/* One batch of `count` records, the first at `offset`. */
struct rig_batch {
    int64_t offset;
    int32_t count;
    int32_t epoch;
    int64_t timestamp_ms; /* Of the first record; each is a millisecond after the one before. */
    uint32_t value_bytes;
    int16_t attributes;
    bool has_keys; /* The first byte of each value. */
};
struct buf *rig_build(struct rig_batch spec, struct record_batch_header *header);
/* Appends the batch and returns its size. */
uint32_t rig_append(struct rig *r, struct rig_batch spec);
/* Appends `batches` of three records each from the present end on, flushes and runs. */
void rig_fill(struct rig *r, uint32_t batches, int32_t epoch, uint32_t value_bytes);

/* Reads, and runs jobs as needed. The caller frees the bytes. */
enum journal_read rig_read(struct rig *r, int64_t offset, int64_t limit, uint32_t max_bytes,
                           bool at_least_one, struct journal_range *range, uint8_t **bytes);

/* Files, by their names in the journal's directory. A change makes a file newer than all that the
 * journal has written. */
const char *rig_path(const struct rig *r, const char *name);
/* The name of a segment in the quarantine, for rig_load(). Entries count from 0. */
const char *rig_kept(uint32_t entry, int64_t base);
uint8_t *rig_load(const struct rig *r, const char *name, size_t *size);
void rig_store(const struct rig *r, const char *name, const void *bytes, size_t size);
void rig_truncate(const struct rig *r, const char *name, size_t size);
bool rig_exists(const struct rig *r, const char *name);
/* The next start scans the segments. */
void rig_remove_digest(const struct rig *r);

#endif
