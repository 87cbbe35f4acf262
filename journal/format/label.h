/* label.h -- the text file that describes an entry of the quarantine (quarantine.h). Pure.
 *
 * It has lines of the form KEY=VALUE. The last one is a checksum of the others, because a changed
 * bit must not let a last copy expire. A reader skips keys that it does not know.
 */
#ifndef JOURNAL_FORMAT_LABEL_H
#define JOURNAL_FORMAT_LABEL_H

#include "proto/meta/history.h"

#define LABEL_NAME "entry.properties"
#define LABEL_OLD_FILES_NAME "old-files.properties" /* For the files of earlier releases. */
#define LABEL_TEXT_MAX 2048
#define LABEL_TOPIC_SIZE 250
#define LABEL_REASON_SIZE 160

struct label {
    char topic[LABEL_TOPIC_SIZE];
    struct uuid topic_id; /* Zeros: unknown. */
    int64_t partition;
    char reason[LABEL_REASON_SIZE]; /* It follows "because". */
    struct histories histories;     /* Empty: the log had recorded none. */
    bool is_whole_log;              /* The entry was a replica's directory, and can be one again. */
    bool is_last_copy;              /* It may be the last copy of committed records. */
    int64_t log_epoch;              /* cause.h */
    int64_t created_ms;             /* By the wall clock. It only informs operators. */
    int64_t age_ms;                 /* For how long brokers have run since then. */
    int64_t trimmed_below;
    uint32_t file_count; /* Not stored. */
    int64_t size_bytes;  /* The next four are valid only if the files have this size. */
    int64_t first_offset;
    int64_t end_offset;
    int64_t last_epoch;
    bool is_corrupt; /* Records may follow the end offset, behind a corrupt batch. */
    /* A position of the metadata at which the topic existed (proto/meta/meta_terms.h); 0: none. */
    int64_t seen_index;
    int64_t seen_term;
    int64_t seen_term_id;
};

/* Returns the size, without the final NUL. */
size_t label_format(const struct label *l, char out[LABEL_TEXT_MAX]);
/* Returns 0, or -ERR_MALFORMED and a zeroed label. */
MUST_USE int label_parse(struct slice text, struct label *out);

#endif
