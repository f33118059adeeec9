/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_RUN_CONTEXT_H
#define PL_ENGINE_SCRIPT_LIBRARY_RUN_CONTEXT_H

#include "model/errand.h"
#include "model/item.h"

/** Knows the procedures of a set of modules. `check` returns PL_EINVALID if such a call could not be scheduled, or PL_ENOMEM. */
struct pl_call_checker {
    int (*check)(const struct pl_call_checker *checker, struct pl_bytes procedure, struct pl_item args,
                 struct pl_arena *arena, struct pl_reason *why);
};

/** What one run of a procedure or task knows of its caller, and how it gets its errands done. */
struct pl_run_context {
    struct pl_bytes id, session; /* of db.caller, once they are checked; empty: none */
    struct pl_bytes address;     /* of a public client */
    /** Fill in the answer. False: the function must end instead, and its run has a failure. */
    bool (*run_errand)(struct pl_run_context *context, struct pl_errand *errand);
    const struct pl_call_checker *checker; /* NULL: that of the Lua state, if it has one */
    bool is_personal;                      /* out: another caller might have got another result */
};

#endif
