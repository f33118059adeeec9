/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_REPAIRS_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_REPAIRS_H

#include "engine/script/modules/files.h"
#include "engine/script/script.h"

struct pl_tables;

/** Log the lines that pl_compile() repairs, and mark their files. It also covers the files that a function will require later. */
void pl_repairs_find(struct pl_lua_files *files, struct pl_script_log *log);

/**
 * Warn of the computed indexes that may use those lines. Releases before 0.6.0 ran them wrongly, and an upgrade rebuilds nothing.
 * The catalog's ids from `first_new_id` on were drawn by this load, so the indexes and rebuilds that have them are left out.
 */
void pl_repairs_log_indexes(const struct pl_script *script, const struct pl_tables *tables,
                            uint32_t first_new_id, const struct pl_logger *logger);

#endif
