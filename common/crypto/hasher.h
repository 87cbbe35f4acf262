/* hasher.h -- SHA-256 of data that arrive in parts. Pure; a hasher belongs to one thread. */
#ifndef COMMON_CRYPTO_HASHER_H
#define COMMON_CRYPTO_HASHER_H

#include "common/base/bytes.h"

#define HASHER_BYTES 32

/* Zeroed: no data yet. */
struct hasher {
    struct evp_md_ctx_st *context;
};

void hasher_add(struct hasher *h, struct slice data);

/* Writes the digest, and begins again without data. */
void hasher_finish(struct hasher *h, uint8_t out[HASHER_BYTES]);

void hasher_close(struct hasher *h);

#endif
