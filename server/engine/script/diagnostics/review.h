/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_REVIEW_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_REVIEW_H

#include "engine/script/diagnostics/findings.h"
#include "engine/script/script.h"

/**
 * Reads the own files of a loaded script for `perilune check --scripts`, and adds the literal conditions that fail whenever they run to
 * `mistakes`. It looks only at tokens, so it misses whatever a function computes. PL_ENOMEM.
 */
int pl_script_review(const struct pl_script *script, struct pl_findings *mistakes);

/**
 * Add each line of the script's own files that compares something with perilune.null, with the hash 0. PL_FEATURE_RELEASE_8 turns
 * that around for an item's attribute. PL_ENOMEM.
 */
[[nodiscard]] int pl_script_find_null_comparisons(const struct pl_script *script, struct pl_findings *out);

#endif
