/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_DIAGNOSTICS_REVIEW_H
#define PL_ENGINE_SCRIPT_DIAGNOSTICS_REVIEW_H

#include "engine/script/diagnostics/findings.h"
#include "engine/script/script.h"

/**
 * Reads the own files of a loaded script for `perilune check --scripts`, to predict errors at run time. `mistakes` gets the lines that
 * fail whenever they run. `notes` gets those that may be right, but can fail a function that went on in 0.6.0. It looks only at tokens,
 * so it misses whatever a function computes. PL_ENOMEM.
 */
int pl_script_review(const struct pl_script *script, struct pl_findings *mistakes, struct pl_findings *notes);

#endif
