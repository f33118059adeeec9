/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_SETTINGS_H
#define PL_ENGINE_REGION_SETTINGS_H

#include "engine/region/view.h"

/**
 * The part of a definition that regions share: TTL, stream, throughput, global indexes without functions, and "dynamodb"
 * except for its tags. It is one value with one timestamp, `settings_at`, and the last change wins. A module's table gives its
 * settings to tables without a module, but takes none.
 *
 * `global.notes` has the hash of the settings that `settings_at` belongs to. So another hash shows that they were changed here.
 */

/** Give `global` a new timestamp if the table's settings were changed here. PL_ENOMEM. */
int pl_region_settings_stamp(struct pl_flow *flow, struct pl_global *global);

/** Append the member "settings", if they are newer than those of `view`. */
void pl_region_settings_offer(struct pl_flow *flow, const struct pl_region_view *view);

/** If the view has newer settings, `patch` leads to them and `global` gets their timestamp. Otherwise `patch` is empty. */
int pl_region_settings_take(struct pl_flow *flow, const struct pl_region_view *view, struct pl_global *global,
                            struct pl_bytes *patch, struct pl_reason *why);

/** Append the member "definition", from which another region can create the table. */
void pl_region_put_definition(struct pl_buf *out, const struct pl_table *table);

/** Equal for tables that equal modules define, wherever those name the regions. */
uint64_t pl_region_module_hash(const struct pl_table *table);

#endif
