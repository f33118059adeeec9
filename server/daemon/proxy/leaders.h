/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_PROXY_LEADERS_H
#define PL_DAEMON_PROXY_LEADERS_H

#include "daemon/cache/leases.h"
#include "model/operation.h"

#include <stdatomic.h>

/**
 * Which address of --origin-line leads each partition, if the origin is a ring with several groups. A request that goes there
 * saves a hop. Any node answers any request, so a wrong entry costs only that hop.
 *
 * A *leader* is 1 + the index of its address, and 0 is none. The watcher writes this, and any thread reads it. Zeroes: none is known.
 */
struct pl_proxy_leaders {
    atomic_uint partition_count; /* 0: the rest means nothing */
    atomic_uint addresses;       /* a bit for each that leads a partition */
    atomic_uchar of[PL_LEASES_PARTITIONS_MAX];
};

struct pl_proxy_thread;

/** `pk` is encoded. */
uint32_t pl_proxy_leader_of_key(const struct pl_proxy_leaders *leaders, struct pl_bytes pk);

/** Of an operation on one item, or of a prepared query of a table. It may call pl_proxy_tables() if `op` is not prepared. */
uint32_t pl_proxy_leader_of(struct pl_proxy_thread *thread, const struct pl_operation *op);

#endif
