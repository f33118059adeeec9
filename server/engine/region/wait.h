/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_WAIT_H
#define PL_ENGINE_REGION_WAIT_H

#include "engine/region/view.h"

/**
 * Whether other regions have all that this one has. Their position does not show it, because a key that is written again moves
 * to the end of the list. They must have reached the end when it was at or after the mark.
 */

/** Ask all other incarnations how far they have come, and continue with `step`. The flow has surveyed its partitions. */
void pl_region_ask_positions(struct pl_flow *flow, pl_flow_step *step);

/** In that step. `why` is written only if the region could not say. */
bool pl_region_has_all(struct pl_flow *flow, const struct pl_incarnation *other, bool *is_active,
                       struct pl_reason *why);

/**
 * In that step: whether `other` may lack items that it has expired early. They are kept here once its tombstones have been pulled,
 * and then listed again (engine/maintenance/purge.h). It may also be about to expire some, by a time to live that
 * was changed here. True, with a message: survey the partitions again, and ask again.
 */
bool pl_region_may_lack_expired(struct pl_flow *flow, const struct pl_incarnation *other,
                                struct pl_reason *why);

/** The first steps of POSITIONS, WAIT and FLUSH. FLUSH leaves early expiries to its VERIFY, which lists them. */
void pl_region_serve_positions(struct pl_flow *flow);
void pl_region_serve_flush(struct pl_flow *flow);
void pl_region_serve_wait(struct pl_flow *flow);

#endif
