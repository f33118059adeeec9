/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_IDENTITY_H
#define PL_ENGINE_REGION_IDENTITY_H

#include "engine/region/view.h"

/**
 * A copy of a data directory has the name, the access key and the incarnation of its original. What it lacks is the address.
 * So a region is whatever answers at its address in --regions, and a request changes nothing until that has confirmed it.
 *
 * Every node that starts stores a new random *token* in the table's notes, so two databases that run have different ones. A copy
 * of a process's memory does not start, but must connect again. So the token is also renewed after a link was broken, and before
 * JOIN and LEAVE. These and acknowledgements carry the token, and count only if the address has the same. A database that hears of
 * another token at its own address detaches its table, because nobody pulls its writes. Only a JOIN that is repeated while the
 * newcomer is still joining needs no token, because it changes nothing.
 */

/** Begin the duties that are due: renew the token, and ask for those of other regions. Call it on every node. */
void pl_region_identity_tick(struct pl_regions *regions, struct pl_region_watch *watch);

/** Give `global` a token if it has none. PL_ENOMEM. */
int pl_region_identity_complete(struct pl_flow *flow, struct pl_global *global);

/**
 * The token's highest bits, which are 0 when a table becomes global. Only commands change them, so that an ADD can notice one at
 * another node. Releases before 0.5.0 draw them at random, which looks like such a command.
 */
uint16_t pl_region_identity_generation(const struct pl_global *global);

/** End a step by storing a new token, which no copy of this database has. */
void pl_region_identity_renew(struct pl_flow *flow, uint16_t generation, pl_flow_step *step);

/** Whether this node has renewed the token, and `watch->table` shows that. It can be a tick older than the catalog. */
bool pl_region_identity_is_renewed(const struct pl_region_watch *watch);

/** Append the member "token". Only after this node has renewed it. */
void pl_region_identity_put(struct pl_buf *out, const struct pl_table *table);

/** Whether the request's token was last seen at the address of the region that asks. If not, the address is asked soon. */
bool pl_region_identity_is_known(struct pl_flow *flow);

/** Ask the address of `flow->region` for a view that is not older than this call. Read it with pl_region_identity_view(). */
void pl_region_identity_ask(struct pl_flow *flow);

/** As pl_region_view_of() for `flow->region`. It also remembers the token. */
int pl_region_identity_view(struct pl_flow *flow, struct pl_region_view *out, struct pl_reason *why);

/** Call it with each reply to SYNC. True: another database has been answering at this region's address. */
bool pl_region_identity_is_displaced(struct pl_flow *flow, const struct pl_region_view *view);

#endif
