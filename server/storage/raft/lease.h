/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_RAFT_LEASE_H
#define PL_STORAGE_RAFT_LEASE_H

#include "base/clock.h"

#include <stdatomic.h>
#include <stdbool.h>

/**
 * Says until when a node's state is the newest that there is. The shard's thread grants it, and any thread
 * that reads goes by it:
 *
 *     term = pl_lease_term()  ─▸ take a snapshot ─▸ read ─▸ pl_lease_holds(term)? then what was read was true
 *
 * Looking only afterwards is not enough: the snapshot may be from before this node led.
 */
struct pl_lease {
    atomic_uint_fast64_t term; /* the term in which this node leads; 0: it does not */
    atomic_uint_fast64_t end_ns;
};

/** Terms grow. Within one, the end may be put off. */
void pl_lease_grant(struct pl_lease *lease, uint64_t term, uint64_t end_ns);
void pl_lease_end(struct pl_lease *lease);

uint64_t pl_lease_term(const struct pl_lease *lease);

/** `clock` is the one by which the lease was granted. */
bool pl_lease_holds(const struct pl_lease *lease, uint64_t term, const struct pl_clock *clock);

#endif
