/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_SANDBOX_LOAN_H
#define PL_ENGINE_SCRIPT_SANDBOX_LOAN_H

#include <stdint.h>

/**
 * Items are lent to a script for one call, because they are views into the call's snapshot. Each userdata
 * remembers the number of its call. When that has ended, using the userdata raises an error. The loan must
 * outlive the Lua state, so it belongs to the owner of the state.
 */
struct pl_loan {
    uint64_t call;      /* grows when a call begins and when it ends */
    const char *writer; /* the result of perilune.writer() in this call; NULL outside before_write */
};

#endif
