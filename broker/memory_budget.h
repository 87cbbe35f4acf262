/* memory_budget.h -- divides a broker's memory among its uses (DESIGN 9).
 *
 * main.c calls it at startup. It lowers only default values: a key that is set stays as it is. */
#ifndef BROKER_MEMORY_BUDGET_H
#define BROKER_MEMORY_BUDGET_H

#include "broker/base/options.h"
#include "common/text/strbuf.h"
#include "proto/config/config.h"

#define MEMORY_BUDGET_MIN_BYTES (64u * 1024 * 1024)
#define MEMORY_PER_SHARD_BYTES (256u * 1024 * 1024) /* For the default number of shards. */
/* Below it, the buffers of sockets and the free blocks of malloc() are limited, too. */
#define MEMORY_AMPLE_BYTES ((uint64_t)4 << 30)

struct memory_budget {
    uint64_t bytes;
    const char *source; /* For the log. */
    bool is_host;       /* The broker may use all memory of its host. */
};

/* Returns memory.max.bytes, else the limit of the control group, else the memory of the host. -1
 * stands for an unknown size. */
struct memory_budget memory_budget_find(const struct server_config *c, int64_t group_bytes,
                                        int64_t host_bytes);

/* Sets o->memory, and lowers the defaults of the keys that limit a class. The number of shards and
 * log.dirty.bytes.max must be known. */
void memory_budget_divide(const struct memory_budget *budget, const struct server_config *c,
                          struct broker_options *o);

/* Returns the size of the kernel's buffer for each direction of a client; 0: any size. */
uint32_t memory_budget_socket_bytes(const struct broker_options *o);

void memory_budget_describe(const struct memory_budget *budget, const struct broker_options *o,
                            struct strbuf *out);

#endif
