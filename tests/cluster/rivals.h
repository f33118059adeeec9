/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_RIVALS_H
#define PL_TESTS_CLUSTER_RIVALS_H

#include "trio.h"

/**
 * 64 clients, spread over the nodes of a ring, send transactions on the same four items, which lie in four groups. Nobody rests
 * until each has committed several, so a client that starves is noticed. The nodes must be up, and the ring balanced.
 *
 * False, with the reason in the output: a client has starved or got an error other than a failed condition, or the items do not
 * show exactly the transactions that were acknowledged.
 */
bool rivals_all_make_progress(const struct trio *trio, uint64_t seed);

#endif
