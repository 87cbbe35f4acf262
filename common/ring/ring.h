/* ring.h -- a ring buffer with the last events of a node, which `jackdaw replay` can replay.
 *
 * A controller and each shard of a broker write one ring each, on their own threads. The memory has
 * a fixed size. The reader accepts a file with any content, since a crash can end a write at any
 * point. A ring knows nothing of its entries except for the first byte, their kind. Only one kind
 * is the same in all rings: the clock.
 *
 * There are two banks: the current one, and the previous one. When the current bank is full, the
 * older one is overwritten. The owner starts each bank with *checkpoints*: the state to which the
 * following entries apply. So there is always one complete bank, beside the current one.
 *
 *    [ header: magic, version, sizes, owner ]       RING_HEADER_BYTES
 *    [ bank 0 ]  [ bank 1 ]                         each:
 *      generation, end, checksum                     RING_BANK_BYTES
 *      size, checksum, bytes; size, checksum, bytes; ...
 *
 * Each new bank has the next generation, which also increases from run to run. Generation g is in
 * bank `g & 1`. The checksum of an entry includes the generation, so old entries are never taken
 * for new ones, whenever the bytes were copied. Integers are big-endian.
 */
#ifndef COMMON_RING_RING_H
#define COMMON_RING_RING_H

#include "common/base/bytes.h"
#include "common/base/err.h"
#include "common/ring/serialize.h"

#define RING_VERSION 2
#define RING_HEADER_BYTES 128
#define RING_BANK_BYTES 16
#define RING_ENTRY_BYTES 8 /* Size and checksum before the bytes of an entry. */
#define RING_MIN_BYTES (256u * 1024)
#define RING_MAX_BYTES (1024u * 1024 * 1024)
#define RING_PROGRAM_SIZE 32

#define RING_CLOCK 1 /* Entry kind: now_ms, wall_ms. The owner's kinds have higher numbers. */

enum ring_owner { RING_CONTROLLER = 1, RING_SHARD = 2 };

struct ring_label {
    enum ring_owner owner;
    uint32_t node_id;
    uint32_t actor;
    char program[RING_PROGRAM_SIZE]; /* Version of the program. */
    uint64_t run; /* Greater than that of all earlier runs. The reader does not set it. */
};

/* A zeroed ring is off: it keeps nothing, and all calls are harmless. */
struct ring {
    uint8_t *base; /* NULL: the ring is off. */
    size_t size;
    size_t bank_size;
    uint64_t first_generation; /* The first bank has the generation after this one. */
    uint64_t generation;       /* Generation of the current bank; 0: there is none. */
    size_t used;               /* Bytes used in the current bank, including its header. */
    size_t used_before;        /* The same of the previous bank. */
    bool is_urgent;            /* Some entry should be written to the file as soon as possible. */
    struct writer entry;       /* The entry that is being built (ring_begin, ring_put). */
};

static inline bool ring_is_on(const struct ring *r)
{
    return r->base != NULL;
}

/* Allocates `bytes` of memory; 0: the ring is off. */
void ring_open(struct ring *r, const struct ring_label *label, size_t bytes);
void ring_close(struct ring *r);

/* Whether the current bank has space for an entry of `size` bytes. If not, the owner calls
 * ring_switch_bank() and writes the checkpoints. After that there is space for entries of up to
 * ring_entry_max() bytes. */
static inline bool ring_has_space(const struct ring *r, size_t size)
{
    return r->generation > 0 && r->used + RING_ENTRY_BYTES + size <= r->bank_size;
}

size_t ring_entry_max(const struct ring *r);
void ring_switch_bank(struct ring *r);

/* Appends an entry. There must be space. */
void ring_add(struct ring *r, struct slice entry);

/* ring_begin() starts an entry of the given kind. ring_put() appends it; it returns false if there
 * is no space. */
struct serializer ring_begin(struct ring *r, uint8_t kind);
bool ring_put(struct ring *r);

/* Appends the current time, as the first checkpoint of each bank. There must be space. */
void ring_put_clock(struct ring *r, uint64_t now_ms, int64_t wall_ms);

/* Returns the whole ring, in the format of the file. */
struct slice ring_bytes(const struct ring *r);

/* Returns the position of a generation's bank. */
size_t ring_bank_at(const struct ring *r, uint64_t generation);

/* ---- Reading. ---- */

struct ring_reader {
    struct ring_label label;
    struct slice banks[2]; /* The older one first. Absent if it is empty or corrupt. */
    uint32_t bank; /* The bank that is being read. */
    size_t at;
    size_t ended; /* Where the previous bank ended. */
    bool is_gap;  /* Valid for the first entry of a bank: some entries before it are lost. */
};

/* Returns 0; -ERR_MALFORMED: not a ring; -ERR_UNSUPPORTED: another format version; -ERR_CORRUPT:
 * the header's checksum is wrong, or the file is too short. *why: the reason as a sentence. */
MUST_USE int ring_reader_open(struct ring_reader *r, struct slice file, const char **why);

/* Reads the next entry. Returns false at the end. *begins: it is the first entry of its bank. A
 * bank ends at the first bytes that are not a valid entry; anything after that was never written,
 * or is lost. */
bool ring_reader_next(struct ring_reader *r, struct slice *entry, bool *begins);

#endif
