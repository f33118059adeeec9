/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_SETTINGS_H
#define PL_ENGINE_REGION_SETTINGS_H

#include "engine/region/view.h"

/**
 * The part of a definition that regions share: TTL, stream, throughput, indexes without functions, and "dynamodb" except for
 * its tags. Each of these is one *setting*, as is each index, each member of "dynamodb" and each replica's overrides. For each
 * setting the last change wins. A module's table gives its settings to tables without a module, but takes none.
 *
 * A setting's *stamp* in the table's notes has the time of its last change, and a hash of its value. So another hash shows that
 * it was changed here. Two regions with the same `settings_at` have the same stamps, and exchange nothing.
 *
 * Two changes can *clash*: each is valid, but no table can have both. A region then holds back the other's change, and takes all
 * the rest. The regions differ in that setting until somebody changes one of the two.
 *
 * Older releases have no stamps. All their settings count as changed at `settings_at`, and they do not share local indexes.
 */

/** Give the settings that were changed here new stamps in `global`. PL_ENOMEM. */
int pl_region_settings_stamp(struct pl_flow *flow, struct pl_global *global);

/** Append the members "settings" and "stamps", unless the region of `view` has the same. */
void pl_region_settings_offer(struct pl_flow *flow, const struct pl_region_view *view);

struct pl_region_settings_change {
    struct pl_bytes patch;  /* of the definition; empty: it stays */
    bool replaces_own;      /* a setting that was last changed here */
    bool is_complete;       /* the table already has all that it will take from this view */
    struct pl_reason clash; /* the name of a setting that is held back, and why; empty: there is none */
};

/** Merge the settings of `view` into `global` and `*change`, which the caller stores together. */
int pl_region_settings_take(struct pl_flow *flow, const struct pl_region_view *view, struct pl_global *global,
                            struct pl_region_settings_change *change, struct pl_reason *why);

/** Whether the table has a time to live, or has had one since it became global. */
bool pl_region_settings_had_ttl(struct pl_flow *flow);

/** Append the member "definition", from which another region can create the table. */
void pl_region_put_definition(struct pl_buf *out, const struct pl_table *table);

/** Equal for tables that equal modules define, wherever those name the regions. */
uint64_t pl_region_module_hash(const struct pl_table *table);

#endif
