/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_MAINTENANCE_STEP_H
#define PL_ENGINE_MAINTENANCE_STEP_H

/** What a step of background work returns, unless it fails with a negative code of base/error.h. */
enum pl_step_result {
    PL_STEP_CONTINUES = 0,
    PL_STEP_FINISHES = 1,
    PL_STEP_AWAITS_BATCH = 2, /* the next step must wait until all changes so far are applied */
    PL_STEP_IS_BLOCKED = 3,   /* it waits for capacity, a lock or another group, and is tried again later */
};

#endif
