/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_INVARIANT_H
#define PL_BASE_INVARIANT_H

#include "base/error.h"

/** Two more kinds of assertion, for invariants that PL_ASSERT() cannot have. Their conditions must have no side effects. */

enum pl_invariant_level {
    PL_INVARIANTS_CHEAP,  /* only PL_ASSERT() */
    PL_INVARIANTS_COSTLY, /* the default with AddressSanitizer */
    PL_INVARIANTS_ALL,    /* for simulators, in which all peers run this code */
};

/** A test may raise it before it starts any thread. */
extern enum pl_invariant_level pl_invariant_level;

/** True if costly invariants should be checked now. */
static inline bool pl_checks_costly_invariants(void)
{
    return pl_invariant_level >= PL_INVARIANTS_COSTLY;
}

/**
 * The value of a condition that is false only if a peer has sent a wrong message. The caller must then log and refuse
 * that message. In a simulator, it is an assertion instead.
 */
#define PL_PEER_KEEPS(condition)                                                                             \
    ((condition) ||                                                                                          \
     (pl_invariant_level == PL_INVARIANTS_ALL && (pl_assert_failed(#condition, __FILE__, __LINE__), false)))

#endif
