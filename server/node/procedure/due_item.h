/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_DUE_ITEM_H
#define PL_NODE_PROCEDURE_DUE_ITEM_H

#include "engine/script/db/bind_db.h"
#include "model/schedule.h"

/**
 * Begin a run of a scheduled call: delete its item in the run's transaction, or put its replacement. `*must_run` is false if the
 * procedure must not be called, as when the item has changed. Returns the error of a request.
 */
[[nodiscard]] int pl_due_item_take(const struct pl_due_call *due, const struct pl_db_callbacks *db,
                                   bool *must_run);

#endif
