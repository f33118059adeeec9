/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_FEATURE_GATE_H
#define PL_ENGINE_EXECUTE_FEATURE_GATE_H

#include "base/error.h"
#include "base/feature_set.h"

#include <stdint.h>

/**
 * Enables features (base/feature.h) in the middle of an evaluation, when only a function's result shows that they are needed.
 * `enable` returns 0 if they can be used now. Otherwise the write must fail, and can be repeated:
 *
 *     PL_EMOVED     another group enables them, and has been asked to
 *     PL_EOVERLOAD  a node lacks them or is missing, and `why` names it
 *
 * An evaluation whose effects are never stored needs no gate.
 */
struct pl_feature_gate {
    int (*enable)(struct pl_feature_gate *gate, pl_feature_set features, struct pl_reason *why);
};

#endif
