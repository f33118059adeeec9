/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_CHECK_SCRIPTS_H
#define PL_CLI_CHECK_SCRIPTS_H

#include "engine/script/script.h"

/** `perilune check --scripts`: print what the modules must change, and the notes. PL_ECONFIG if they have a mistake, or if there is none to check. PL_ENOMEM. */
int pl_check_scripts(const struct pl_script *script, struct pl_reason *why);

#endif
