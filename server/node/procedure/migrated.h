/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_MIGRATED_H
#define PL_NODE_PROCEDURE_MIGRATED_H

#include "engine/script/script.h"
#include "node/procedure/executor.h"

/**
 * Lua functions read the new shape of a table that is being migrated. A shard migrates what is in the read set of a commit
 * (engine/execute/migrate.h), so before a function's read, a commit without writes is sent for the items that it will read.
 *
 * A page of an index is read first, and then made again from its migrated items (page.h), unless a trial shows that
 * its entries stay the same. That cannot find an item whose entry will only move onto the page. So a validated query of a local index migrates its whole partition key instead, and once the
 * migration is known to change an index's keys, only unvalidated reads and such queries of few items are answered.
 *
 * A run that reads from a snapshot (one_state.h) sends no commit for items that are migrated in it, and gives it up for any other.
 *
 * Such a commit is repeated slice by slice. Those waits do not count against the function's time limit, but against the executor's
 * `migration_patience_ms`. A run with a budget is abandoned if it needs a second slice, or a second page of a partition key.
 *
 * A failure is also the reply of `request`, and must fail the function's run. PL_ESCRIPT: the migration fails for one of the items.
 * PL_EOVERLOAD: try again later.
 */

/** pl_executor_run() for any request of a function that is not prepared yet. It may lower the limit of a page. */
int pl_migrate_and_run(struct pl_executor *executor, struct pl_operation *request);

/** Only migrate the items of a request that names single items. This also works for one that writes. */
int pl_migrate_items_of(struct pl_executor *executor, struct pl_operation *request);

/**
 * True if the function behind `commit` has run in a `script` from before a migration, and so must run again in the new one. Its items
 * would keep the old shape for ever. `is_replaced`: a newer script is waiting. `script` may be NULL.
 */
bool pl_migrate_has_outdated(struct pl_executor *executor, struct pl_script *script, bool is_replaced,
                             const struct pl_operation *commit);

/**
 * The same for the tables that one `request` of a task names. `replaced_ms` is when its run began if a newer script is waiting,
 * and otherwise INT64_MAX. Only a migration since then ends a run, because that may be long.
 */
bool pl_migrate_has_outdated_task(struct pl_executor *executor, struct pl_script *script, int64_t replaced_ms,
                                  struct pl_operation *request);

#endif
