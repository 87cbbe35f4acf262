/* sock_memory.h -- limits the memory that clients' connections take for incomplete frames and in
 * the kernel. Runs on the actor's thread.
 *
 * Memory is *short* above socks->in_wait_bytes, while frames wait, and during env_hold_frames().
 * Then connections are read in small pieces, and a large frame that needs more memory waits.
 *
 *   (1) Small frames, outgoing connections and exempt ones never wait.
 *   (2) Waiting frames get memory in the order of their arrival.
 *   (3) Incomplete frames may hold all memory. So above the limit, one connection at a time
 *       *passes*: it completes its frame. After 100 ms without that, the next one passes.
 *   (4) Slow senders can so reach socks->in_held_max. Then no other one passes, and those that
 *       have not filled their memory after 5 s are closed.
 *
 * Without in_wait_bytes nothing waits, and the connection that exceeds in_held_max is closed.
 */
#ifndef COMMON_NET_SOCK_MEMORY_H
#define COMMON_NET_SOCK_MEMORY_H

#include "common/net/sock.h"

/* Call it before each read. False: the connection waits, and sock_memory_turn() resumes it. */
bool sock_memory_allows_read(struct sock *c);

/* Call it for each complete frame, before the next one begins. */
void sock_memory_on_frame(struct sock *c, uint32_t size_bytes);

/* Counts the memory of the incomplete frame. False: the connection must be closed. */
bool sock_memory_account(struct sock *c);

/* Resumes waiting connections, after each turn. Returns when it must be called again. */
uint64_t sock_memory_turn(struct socks *s, uint64_t now_ms);

/* Returns how much may be encrypted for one send. What the socket does not take stays in memory. */
size_t sock_memory_encrypt_bytes(const struct socks *s);

/* Limits the kernel's buffers of an accepted connection. */
void sock_memory_on_accepted(struct sock *c);

void sock_memory_exempt(struct sock *c);

#endif
