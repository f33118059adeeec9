/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_CLUSTER_CABLES_H
#define PL_TESTS_CLUSTER_CABLES_H

#include "trio.h"

/**
 * The cables between the nodes: a thread that passes on what they say to each other, and can stop doing so, in either
 * direction alone too. What was under way meanwhile arrives when the cable is mended, as after a loss of packets that TCP
 * makes good.
 *
 *     n1 ──dials──▸ port of the cable ──▸ n2        and back on the same connection
 */
struct cables;

/** `ports` are where the nodes listen for each other. NULL: no thread, or no port. */
struct cables *cables_open(const uint16_t ports[TRIO_NODES_MAX]);
void cables_close(struct cables *cables);

/** Where `from` must dial to reach `to`. */
uint16_t cables_port(const struct cables *cables, int from, int to);

/** Has any node dialled through them? If not, cuts mean nothing. */
bool cables_are_used(const struct cables *cables);

/** From now on, nothing that `from` says gets to `to`; or everything again. */
void cables_cut(struct cables *cables, int from, int to, bool cut);

#endif
