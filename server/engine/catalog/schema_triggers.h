/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_CATALOG_SCHEMA_TRIGGERS_H
#define PL_ENGINE_CATALOG_SCHEMA_TRIGGERS_H

#include "engine/catalog/catalog.h"

/*
 * A module that omits one of its table's triggers may be an older one that was deployed by mistake. So the table keeps that trigger,
 * paused and with `is_omitted`, and with it its records and dead letters. It ends when the module says `name = "drop"`.
 */

/** PL_EINVALID: the definition omits a trigger and its stream. `current` is NULL for a new table. */
int pl_schema_check_omitted_triggers(const struct pl_table *current, const struct pl_table *definition,
                                     struct pl_reason *why);

/**
 * Make `out` a shallow copy of `definition` that also has the omitted triggers. It borrows from both tables and from `arena`, and must
 * not be referenced or freed. PL_ENOMEM.
 */
int pl_schema_keep_omitted_triggers(const struct pl_table *current, const struct pl_table *definition,
                                    struct pl_arena *arena, struct pl_table *out);

#endif
