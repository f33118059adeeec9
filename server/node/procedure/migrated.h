/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_MIGRATED_H
#define PL_NODE_PROCEDURE_MIGRATED_H

#include "engine/script/script.h"
#include "node/procedure/executor.h"

/**
 * Lua functions read the new shape of a table that is being migrated. A shard migrates what is in the read set of a commit
 * (engine/execute/migrate.h), so before a function's read, a commit without writes is sent for the items that it will read.
 *
 * All return at once for other tables and other requests. A failure is also the reply of `request`, and must fail the function's run.
 * PL_ESCRIPT: the migration fails for one of the items. PL_EOVERLOAD: try again later. A read of an index gets that, because the
 * index lacks the entries of items that are not migrated yet. The exception is a query of a local index whose partition key has less than
 * a page of items.
 */

/** How far the items of a scan's page are migrated. */
struct pl_migrated_page {
    bool has_end;
    struct pl_key end;
};

/** Call this before the request is prepared. It may lower the limit of a scan's page. */
int pl_migrate_before_read(struct pl_executor *executor, struct pl_operation *request,
                           struct pl_migrated_page *page);

/** Call this when the request has succeeded. After concurrent deletes a scan may have gone beyond what is migrated. */
int pl_migrate_after_read(struct pl_executor *executor, struct pl_operation *request,
                          const struct pl_migrated_page *page);

/** The same for the items of any request that names single items, also one that writes. */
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
