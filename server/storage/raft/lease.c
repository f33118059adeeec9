/* SPDX-License-Identifier: MIT */
#include "storage/raft/lease.h"

void pl_lease_grant(struct pl_lease *lease, uint64_t term, uint64_t end_ns)
{
    atomic_store(&lease->end_ns, end_ns);
    atomic_store(&lease->term, term);
}

void pl_lease_end(struct pl_lease *lease)
{
    atomic_store(&lease->term, 0);
    atomic_store(&lease->end_ns, 0);
}

uint64_t pl_lease_term(const struct pl_lease *lease)
{
    return atomic_load(&((struct pl_lease *)lease)->term);
}

bool pl_lease_holds(const struct pl_lease *lease, uint64_t term, const struct pl_clock *clock)
{
    if (term == 0 || pl_clock_monotonic_ns(clock) >= atomic_load(&((struct pl_lease *)lease)->end_ns))
        return false;
    return pl_lease_term(lease) == term;
}
