/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_MODULES_ZONES_H
#define PL_ENGINE_SCRIPT_MODULES_ZONES_H

#include "engine/script/script.h"

/*
 * The time zones that modules name. Modules load without them, because a node that lacks one must still be able to lead.
 */

/** PL_ECONFIG, with the file and line, if this machine lacks the zone of a job. `script` may be NULL. PL_ENOMEM. */
int pl_zones_check_jobs(const struct pl_script *script, struct pl_reason *why);

/** Log each such job. If the files use perilune.time, also log their strings that look like a zone which this machine lacks. */
void pl_zones_warn(const struct pl_script *script, const struct pl_lua_files *files,
                   struct pl_script_log *log);

#endif
