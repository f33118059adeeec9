/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_LIFECYCLE_H
#define PL_ENGINE_REGION_LIFECYCLE_H

#include "engine/region/view.h"

/**
 * How a table goes through its states. The leader of the meta group runs two duties for it: one advances the own state, and one
 * for each other region exchanges lists and settings. Both are functions of the catalog, so a new leader simply continues.
 *
 *                  ┌───────────────── founds ─────────────────┐
 *     local ─▸ undecided ─▸ joining ─▸ copying ─▸ active ◂────┘
 *       ▴                     ▴                     └─▸ leaving ─▸ detached
 *       └─────── keep ────────┴────── rejoin ─────────────────────────┘
 *
 * An undecided table is `joining` without an incarnation. It refuses clients, so it stays empty while it asks the others.
 * A local table with items serves clients while it asks. It founds the global table, or is detached if another region does that.
 *
 * A region may be storing its decision while another asks it. So nobody founds a table while another region has it locally and
 * wants to found it, and a table with items first overrules the undecided ones, whose decisions are then out of date (flow.h).
 */

/** Begin the duties of the watch that are due. */
void pl_region_lifecycle_tick(struct pl_regions *regions, struct pl_region_watch *watch);

/** Begin a flow for the duty, unless one is running or it is not due. `region` may be empty. */
void pl_region_duty_begin(struct pl_regions *regions, struct pl_region_watch *watch,
                          struct pl_region_duty *duty, struct pl_bytes region, pl_flow_step *begin);

/** True: the duty's flow has ended, because its table is gone or has another incarnation. */
bool pl_region_duty_is_outdated(struct pl_flow *flow);

/** 0 if the keys, the names of the regions and their number let this region join the table that `view` has. */
int pl_region_check_joining(const struct pl_flow *flow, const struct pl_region_view *view,
                            struct pl_reason *why);

/** PL_EREGION, with the command that helps, if the table in `region` was replaced, is detached, or is split from this one. */
int pl_region_check_peer(const struct pl_flow *flow, struct pl_bytes region,
                         const struct pl_region_view *view, struct pl_reason *why);

/** 0 if `view` is that of `other`, which takes part in the table and knows this incarnation. */
int pl_region_check_knows(const struct pl_flow *flow, const struct pl_incarnation *other,
                          const struct pl_region_view *view, struct pl_reason *why);

/* These end a step (flow.h). */

/** Make the flow's table, which is local or undecided, a global table with one region. */
void pl_region_found(struct pl_flow *flow, pl_flow_step *step);

/** Make the local table undecided. */
void pl_region_block(struct pl_flow *flow, pl_flow_step *step);

/**
 * Become a new incarnation of the table that `view` has. `kind` is SET for an undecided table that is known to be empty, CREATE
 * with a definition, or EMPTY, which also removes the former incarnation.
 */
void pl_region_join(struct pl_flow *flow, const struct pl_region_view *view, enum pl_region_kind kind,
                    struct pl_bytes definition, pl_flow_step *step);

/** Begin to leave. With `is_forced`, or if it has no writes of its own, the table is detached at once. */
void pl_region_leave(struct pl_flow *flow, bool is_forced, bool drops, pl_flow_step *step);

/** True: the flow has failed, because the table is not the incarnation that the request names as "source", or is detached. */
bool pl_region_refuses_source(struct pl_flow *flow);

/** The channel with `other` in `witness` has shown that this database has lost changes. The table stops, and histories get a gap. */
void pl_region_detach(struct pl_regions *regions, const struct pl_table *table, struct pl_bytes witness,
                      uint64_t other, struct pl_arc arc);

/** Explain that this region cannot join the table, because it has no address of `region`. Returns PL_EINVALID. */
int pl_region_refuse_unlisted(const struct pl_flow *flow, struct pl_bytes region, struct pl_reason *why);

#endif
