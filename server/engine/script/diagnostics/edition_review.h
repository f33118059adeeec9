/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_EDITION_REVIEW_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_EDITION_REVIEW_H

#include "base/logger.h"
#include "engine/script/script_modules.h"

/**
 * Warn of the lines of a module whose meaning changes when it gets the edition, where no caller would see that: checked writes in
 * triggers and jobs, and local time in results that are only partly computed again. It reads the texts of the module and of the
 * own files that it requires, so it guesses which function uses a line.
 *
 * `table` is the module's table as the catalog would have it, or NULL. PL_ENOMEM.
 */
int pl_edition_review(const struct pl_script_module *module, const struct pl_table *table,
                      const struct pl_logger *logger);

#endif
