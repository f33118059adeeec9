/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_CALLERS_H
#define PL_NODE_PROCEDURE_CALLERS_H

#include "engine/script/script.h"
#include "model/caller.h"

/**
 * What a call may run, who its caller is, and what a public client learns of a failure (model/caller.h). Only the node that runs the call
 * decides this, with the modules of that very run.
 */

/** The procedure of a call that is no EVAL. A route's request is decoded into `arguments`. `script` may be NULL. PL_ENOTFOUND, PL_EINVALID. */
[[nodiscard]] int pl_callers_find_routine(const struct pl_operation *call, const struct pl_script *script,
                                          struct pl_routine_call *arguments, const struct pl_routine **out,
                                          struct pl_reason *why);

struct pl_session_check {
    const struct pl_db_callbacks *db;
    const struct pl_tables *tables;
    int64_t now_ms;
    bool is_valid;   /* out: it has a caller */
    int64_t ends_ms; /* out: of its session; 0: never */
};

/** Read the item of the caller's session, as the first request of a run. Returns that request's error, or PL_ENOMEM. */
[[nodiscard]] int pl_callers_check_session(const struct pl_caller *caller, struct pl_session_check *check);

/** Remove the file and line from the message of a public procedure that has only returned false. */
void pl_callers_clean_own_refusal(struct pl_reason *why);

/**
 * A public call has its final error. Afterwards PL_EINVALID and PL_ENOTFOUND mean only that the client has made a mistake, and
 * PL_EREJECTED has only a module's own words. pl_public_message() hides all other messages.
 */
void pl_callers_clean_failure(struct pl_operation *call);

#endif
