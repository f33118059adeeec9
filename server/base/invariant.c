/* SPDX-License-Identifier: MIT */
#include "base/invariant.h"

#include "base/sanitizer.h"

enum pl_invariant_level pl_invariant_level = PL_SANITIZED ? PL_INVARIANTS_COSTLY : PL_INVARIANTS_CHEAP;
