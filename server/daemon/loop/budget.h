/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LOOP_BUDGET_H
#define PL_DAEMON_LOOP_BUDGET_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/**
 * The memory that the clients of one I/O thread use together, whatever their protocol. This module counts and decides, and
 * client.c acts:
 *
 *     over half the limit   a client that has much running, held or unsent begins no further request
 *     over the limit        the client with the most unfinished, held and unsent bytes is closed, until the rest fits
 *
 * Running requests cannot be taken back, so nobody is closed for them. The only large client may exceed the limit, so that the
 * largest request and reply always work. It is closed when it leaves more unread than any one reply can be. The link of a node
 * that forwards requests has a share too. It serves many clients, so it waits but is never closed (daemon/rpc/rpc_server.c).
 */
enum pl_budget_part {
    PL_BUDGET_UNFINISHED, /* requests that are partly read, or wait for their turn */
    PL_BUDGET_RUNNING,    /* requests that are at a shard, another node or the origin */
    PL_BUDGET_UNSENT,     /* replies that the kernel has not taken */
    PL_BUDGET_HELD,       /* replies that wait for an earlier reply of their connection */
    PL_BUDGET_FORWARDED,  /* requests that other nodes have forwarded to this one, and their replies */
    PL_BUDGET_PART_TOTAL
};

enum {
    PL_BUDGET_COUNTED_BYTES_MIN =
        4 * 1024, /* a client with less is not counted, so small requests pay nothing */
    PL_BUDGET_SMALL_BYTES_MAX = 16 * 1024, /* a client with no more neither waits nor is closed */
};

/** What one client is counted with. Zeroed: nothing. */
struct pl_budget_share {
    size_t bytes[PL_BUDGET_PART_TOTAL];
    size_t total_bytes;
};

/** Only the loop's thread writes it. Any thread may read the atomic members. */
struct pl_budget {
    size_t limit_bytes; /* 0: none */
    size_t total_bytes;
    _Atomic size_t bytes[PL_BUDGET_PART_TOTAL];
    _Atomic size_t largest_request_bytes;
};

/** The limit of each of `loop_count` threads. `setting_bytes` is --client-memory-mb, and 0 for the default. */
size_t pl_budget_limit_bytes(uint64_t setting_bytes, uint64_t machine_bytes, uint32_t loop_count);

/** Count the client of `share` with these bytes from now on. */
void pl_budget_count(struct pl_budget *budget, struct pl_budget_share *share,
                     const size_t bytes[PL_BUDGET_PART_TOTAL]);

/** Count it no more. */
void pl_budget_forget(struct pl_budget *budget, struct pl_budget_share *share);

/** A request is parsed now. That takes memory in proportion to its size, but too briefly for a scrape to see. */
static inline void pl_budget_note_request(struct pl_budget *budget, size_t bytes)
{
    if (bytes > atomic_load_explicit(&budget->largest_request_bytes, memory_order_relaxed))
        atomic_store_explicit(&budget->largest_request_bytes, bytes, memory_order_relaxed);
}

/** Is more than half of the limit in use? */
static inline bool pl_budget_is_tight(const struct pl_budget *budget)
{
    return budget->limit_bytes != 0 && budget->total_bytes > budget->limit_bytes / 2;
}

/**
 * The kernel keeps up to 4 MiB of unread replies for a socket, which count against a container's limit but not here. True if
 * that many sockets could hold more than half of the limit, so that a further one must leave its replies here.
 */
static inline bool pl_budget_is_crowded(const struct pl_budget *budget, size_t connection_count)
{
    return budget->limit_bytes != 0 && connection_count > 16 &&
           connection_count > budget->limit_bytes / (8 << 20);
}

/** Must the client wait for its own replies before it begins another request? */
bool pl_budget_must_wait(const struct pl_budget *budget, const struct pl_budget_share *share);

/** Should a client be closed, if `share` is the one that would free the most? With `more_bytes` for a request of its own. */
bool pl_budget_is_exceeded(const struct pl_budget *budget, const struct pl_budget_share *share,
                           size_t more_bytes);

/** What closing the client would free. */
static inline size_t pl_budget_closable_bytes(const struct pl_budget_share *share)
{
    return share->total_bytes - share->bytes[PL_BUDGET_RUNNING];
}

#endif
