/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_LOCAL_SEED_PLAN_H
#define PL_CLI_LOCAL_SEED_PLAN_H

#include "daemon/local/seed.h"
#include "model/json/tree.h"

/**
 * A plan is a JSON array with the tables that one file defines, and the warnings about it. Nothing is created or logged
 * while a file is read, because it may turn out to be a part of another one. As any tree, a plan remembers a lack of memory.
 */

/** The tables of all files are created in this order. */
enum pl_seed_need {
    PL_SEED_REQUIRED,
    PL_SEED_UNLESS_DEFINED, /* another table of the same name causes only a warning */
    PL_SEED_IF_POSSIBLE,    /* any mistake causes only a warning */
    PL_SEED_NEED_COUNT
};

/** The event of the log for all that a seed leaves out or changes. */
#define PL_SEED_WARNING "the seed differs from its files"

/** Takes `request`, the input of CreateTable, with an optional TimeToLiveSpecification. */
void pl_seed_plan_add_table(cJSON *plan, cJSON *request, enum pl_seed_need need, const char *place);

void pl_seed_plan_warn(cJSON *plan, const char *format, ...) __attribute__((format(printf, 2, 3)));

/** Log the warnings, add the calls to the seed, and try them. `plans` is an array of plans. Fails as pl_seed_try(). */
int pl_seed_plans_run(const cJSON *plans, struct pl_local_seed *seed, struct pl_local_session *session,
                      struct pl_reason *why);

#endif
