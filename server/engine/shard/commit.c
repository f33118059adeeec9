/* SPDX-License-Identifier: MIT */
#include "engine/shard/dispatch.h"

#include "engine/execute/commit.h"
#include "engine/execute/index_preview.h"
#include "engine/shard/calls/direct.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/shard/maintain.h"
#include "engine/shard/migrations.h"
#include "engine/shard/modules.h"

/* A final write skips before_write, which is right only for the version of the table that evaluated it. */
static int refresh_table(struct pl_shard *shard, struct pl_operation *write)
{
    uint32_t migration_count = write->plan.table->migration_count;

    if (write->plan.is_final &&
        pl_tables_find_id(pl_shard_catalog(shard)->tables, write->plan.table->id) != write->plan.table)
        return PL_ECONFLICT;
    /* If the table was dropped meanwhile, the next run reports that with its line. */
    if (pl_shard_refresh_table(shard, write) != 0)
        return PL_ECONFLICT;
    /* The function may have made its item in the shape from before a migration. */
    return write->plan.table->migration_count == migration_count ? 0 : PL_ECONFLICT;
}

int pl_shard_refresh_writes(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = 0;

    for (uint32_t i = 0; i < op->child_count && rc == 0; i++)
        rc = refresh_table(shard, &op->children[i]);
    return rc;
}

int pl_shard_explain_commit(struct pl_operation *op, int rc, bool out_of_time)
{
    const struct pl_operation *refused = pl_commit_find_refused(op, rc);

    /* A final write has passed alone. It can still fail together with others, such as in a full collection. A duplicate is no such limit. */
    if (op->plan.commit != NULL)
        op->plan.commit->exceeds_limit =
            rc == PL_ELIMIT || out_of_time || (refused->plan.is_final && refused->reply.rc != PL_EREJECTED);
    if (rc != PL_ECANCELLED)
        return rc;
    pl_operation_set_duplicate(op, pl_operation_duplicate(refused));
    return pl_commit_explain(refused, refused->asked.site, refused->reply.rc, pl_operation_why(op));
}

/* While transactions cross groups, the applied state may have a part of one. */
static void pin_snapshot(const struct pl_shard *shard, struct pl_commit *commit)
{
    if (!shard->crosses_groups && pl_snapshot_renew(commit->pinned) == 0)
        pl_snapshot_pin(commit->pinned);
    else
        commit->pinned = NULL;
}

int pl_shard_evaluate_commit(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_commit *commit = op->plan.commit;
    int rc = pl_shard_migrate_for(shard, op, op->children, op->child_count,
                                  commit == NULL ? pl_str("") : commit->reads);

    if (commit != NULL && commit->pinned != NULL)
        pin_snapshot(shard, commit);
    if (commit != NULL)
        pl_shard_claim(shard, commit->claim);
    if (rc == 0 && commit != NULL && !commit->is_current)
        rc = pl_read_set_validate(commit->reads, commit->seed, &shard->evaluator.view);
    if (rc == 0 && commit != NULL && commit->failure != 0)
        return pl_commit_report_failure(op, commit);
    if (rc == 0)
        rc = pl_shard_refresh_writes(shard, op);
    if (rc != 0)
        return rc;
    rc = pl_transact_write(&shard->transact, &shard->evaluator, op, pl_shard_script(shard));
    return pl_shard_explain_commit(op, rc, shard->transact.out_of_time);
}

static int try_request(struct pl_shard *shard, struct pl_operation *op)
{
    const struct pl_dry_run *dry_run = op->plan.commit->dry_run;
    uint32_t count;
    struct pl_operation *parts = pl_request_parts(dry_run->request, &count);
    int rc = 0;

    pl_shard_claim(shard, op->plan.commit->claim);
    for (uint32_t i = 0; i < dry_run->write_count && rc == 0; i++)
        rc = refresh_table(shard, dry_run->writes[i]);
    for (uint32_t i = 0; i < count && rc == 0; i++)
        rc = refresh_table(shard, &parts[i]);
    if (rc == 0 && dry_run->stored == NULL)
        rc = pl_shard_migrate_for(shard, op, parts, count, pl_str(""));
    if (rc == 0)
        rc = pl_transact_dry_run(&shard->transact, &shard->evaluator, op, pl_shard_script(shard));
    for (uint32_t i = 0; i < count; i++)
        shard->stats.conditions_failed += parts[i].reply.rc == PL_ECONDITION;
    return rc;
}

int pl_shard_dry_run(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_writer writer;

    if (op->plan.commit->preview == NULL)
        return try_request(shard, op);
    writer = pl_shard_writer(shard);
    return pl_index_preview_run(&writer, writer.catalog->tables, op->plan.commit->preview);
}
