/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_RUN_CONTEXT_H
#define PL_ENGINE_SCRIPT_LIBRARY_RUN_CONTEXT_H

#include "model/errand.h"

/** What one run of a procedure or task knows of its caller, and how it gets its errands done. */
struct pl_run_context {
    struct pl_bytes id, session; /* of db.caller, once they are checked; empty: none */
    struct pl_bytes address;     /* of a public client */
    /** Fill in the answer. False: the function must end instead, and its run has a failure. */
    bool (*run_errand)(struct pl_run_context *context, struct pl_errand *errand);
    bool is_personal; /* out: another caller might have got another result */
};

#endif
