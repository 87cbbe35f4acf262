/* commands.h -- the commands about transactions. Each prints its result and records errors in the
 * admin, which the caller finishes. */
#ifndef CLI_TXN_COMMANDS_H
#define CLI_TXN_COMMANDS_H

#include "cli/txn/open.h"

struct txn_command {
    const char *id;
    struct open_scope scope;
    int64_t start_offset;
    bool has_start_offset;
    bool is_commit; /* Of a hanging transaction. */
    bool is_dry_run;
    bool json;
};

void txn_show_list(struct admin *admin, const struct txn_command *c);
void txn_show_id(struct admin *admin, const struct txn_command *c);
void txn_show_hanging(struct admin *admin, const struct txn_command *c);
void txn_show_producers(struct admin *admin, const struct txn_command *c);
void txn_abort_id(struct admin *admin, const struct txn_command *c);
void txn_end_hanging(struct admin *admin, const struct txn_command *c);

/* For `jackdaw why`: the transactions that hold back the consumers of a partition. */
struct partition_txns {
    struct open_txns open; /* The caller zeroes and closes it. */
    int64_t stable;        /* The last stable offset; -1: unknown. */
    int64_t watermark;
    bool is_known;
};

void partition_txns_find(struct admin *admin, char *topic, int32_t partition,
                         struct partition_txns *out);
void partition_txns_json(const struct partition_txns *p, json_t *object);
void partition_txns_print(const char *topic, int32_t partition, const struct partition_txns *p);

/* Returns a sentence that says how the transaction will end, or how to end it. The caller frees
 * it. */
char *txn_advice(const struct open_txn *t);

#endif
