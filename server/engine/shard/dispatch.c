/* SPDX-License-Identifier: MIT */
#include "engine/shard/dispatch.h"

#include "engine/catalog/schema_attach.h"
#include "engine/catalog/schema_recovery.h"
#include "engine/catalog/schema_region.h"
#include "engine/catalog/schema_request.h"
#include "engine/execute/admission.h"
#include "engine/execute/lock_table.h"
#include "engine/execute/migrate.h"
#include "engine/execute/migration_record.h"
#include "engine/execute/remote_reads.h"
#include "engine/execute/unique.h"
#include "engine/maintenance/scheduler.h"
#include "engine/shard/calls/direct.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/features.h"
#include "engine/shard/health.h"
#include "engine/shard/internal.h"
#include "engine/shard/leadership.h"
#include "engine/shard/maintain.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/catalog_sync.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/tokens.h"
#include "engine/shard/upgrade.h"
#include "model/transaction.h"

/* Members accept each other's wall clocks within this distance. */
enum { CLOCK_TOLERANCE_MS = 10000 };

bool pl_shard_grows(const struct pl_operation *op)
{
    bool grows = false;

    switch (op->name) {
    case PL_OP_DELETE:
    case PL_OP_DROP:
    case PL_OP_CONDITION_CHECK:
    case PL_OP_TRANSACT_GET:
    case PL_OP_REGION_ALTER: /* so that a region can be removed, and its tombstones purged, on a full disk */
        return false;
    case PL_OP_RECOVER:
        return op->asked.recovery->action != PL_RECOVERY_DELETE_BACKUP;
    case PL_OP_TRANSACT_WRITE:
    case PL_OP_CALL:
    case PL_OP_COMMIT:
        grows =
            op->reply.result != NULL && pl_transaction_stores_token(op); /* the token's record stores it */
        for (uint32_t i = 0; i < op->child_count && !grows; i++)
            grows = pl_shard_grows(&op->children[i]);
        return grows;
    default:
        return true;
    }
}

int pl_shard_refresh_table(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_table *table = pl_tables_find_id(pl_shard_catalog(shard)->tables, op->plan.table->id);

    if (table == NULL)
        return PL_ENOTABLE;
    /* With its older version of the table, the operation has not waited for this lock. */
    if (table != op->plan.table && pl_table_has_unique_index(table) &&
        !pl_table_has_unique_index(op->plan.table) &&
        pl_unique_is_locked(pl_shard_locks(shard), &op->plan.place))
        return PL_EOVERLOAD;
    /*
     * The reply names the table's indexes, and the table may be altered before the reply is read. So the
     * operation holds the version that evaluated it.
     */
    pl_table_unref(op->plan.table);
    op->plan.table = pl_table_ref(table);
    return 0;
}

int pl_shard_check_room(const struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_reason backlog;
    int rc = pl_shard_check_space(shard);

    if (rc == 0 || !pl_shard_grows(op))
        return 0;
    if (rc == PL_EFULL &&
        pl_maintenance_name_backlog(shard->maintenance, pl_shard_catalog(shard)->tables, &backlog))
        pl_reason_set(pl_operation_why(op), rc, "%s%s", pl_error_sentence(rc), backlog.text);
    return rc;
}

/* A write that was refused by its own condition or by before_write has read the item, and pays for that. */
static bool is_charged(int rc)
{
    return rc == 0 || rc == PL_ECONDITION || rc == PL_EREJECTED;
}

static int append(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_reason why;
    int rc;

    why.text[0] = '\0';
    rc = pl_shard_append(shard, op->plan.partition, pl_buf_view(&shard->evaluator.change),
                         pl_shard_grows(op) ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK, &why);
    return rc == 0 ? 0 : pl_operation_fail(op, rc, &why);
}

static int evaluate_after_migration(struct pl_shard *shard, struct pl_operation *op,
                                    struct pl_table_script *script)
{
    struct pl_writer writer = pl_shard_writer(shard);
    struct pl_evaluator *e = &shard->evaluator;
    int needs_mark = pl_migrate_for_write(&writer, op);
    int rc = needs_mark < 0 ? needs_mark : pl_evaluate(e, op, op->plan.table, script);

    if (rc != 0 || needs_mark == 0)
        return rc;
    return pl_migration_mark(&e->view, pl_table_migration_id(op->plan.table), &op->plan.place, &e->scratch,
                             &e->change);
}

static int evaluate_write(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_table_script *script = NULL;
    int rc = pl_shard_refresh_table(shard, op);

    if (rc == 0)
        rc = pl_shard_check_room(shard, op);
    if (rc != 0)
        return rc;
    if (op->plan.table->module.len > 0 && pl_shard_script(shard) != NULL)
        script = pl_script_table(pl_shard_script(shard), op->plan.table->name);
    if (pl_table_migration_id(op->plan.table) != 0)
        rc = evaluate_after_migration(shard, op, script);
    else
        rc = pl_evaluate(&shard->evaluator, op, op->plan.table, script);
    if (rc == PL_ECONDITION)
        shard->stats.conditions_failed++;
    if (rc == 0 && shard->evaluator.change.len > 0)
        rc = append(shard, op);
    if (is_charged(rc))
        pl_admission_charge(op->plan.table, &op->reply.capacity, &shard->options.clock);
    return rc;
}

static int apply_schema(struct pl_shard *shard, struct pl_operation *op, struct pl_catalog *next,
                        struct pl_buf *change)
{
    struct pl_writer writer = pl_shard_writer(shard);
    int rc;

    rc = op->name == PL_OP_RECOVER
             ? pl_schema_recover(next, &writer, op, shard->member ? CLOCK_TOLERANCE_MS : 0, change)
             : pl_schema_request_apply(next, op, writer.script, pl_clock_wall_ms(writer.clock), change);
    if (rc == 0)
        rc = pl_schema_attach_waiting(next, writer.script, pl_clock_wall_ms(writer.clock), change,
                                      pl_operation_why(op));
    if (rc == 0)
        rc = pl_schema_check_regions(pl_shard_catalog(shard)->tables, next->tables,
                                     shard->options.settings.region, shard->options.settings.regions,
                                     pl_operation_why(op));
    if (rc == 0 && shard->options.has_regions)
        rc = pl_schema_await_regions(next, pl_shard_catalog(shard)->next_id, shard->options.settings.region,
                                     change);
    return rc;
}

/* Only its result shows whether an ALTER frees a history, so its room is checked last. */
static int evaluate_schema(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    bool grows;
    int rc = !shard->is_meta ? PL_EMOVED : op->name == PL_OP_ALTER ? 0 : pl_shard_check_room(shard, op);

    if (rc == 0)
        rc = pl_shard_check_groups(shard, pl_operation_why(op));
    if (rc == 0)
        rc = pl_catalog_copy(pl_shard_catalog(shard), &next);
    if (rc != 0)
        return rc;
    rc = apply_schema(shard, op, &next, &change);
    grows = pl_shard_grows(op) && !pl_schema_shortens_recovery(pl_shard_catalog(shard), &next);
    if (rc == 0 && grows && pl_shard_is_stopped_by_damage(shard))
        rc = next.garbage_count > pl_shard_catalog(shard)->garbage_count ? 0 : PL_EREADONLY;
    else if (rc == 0 && grows)
        rc = pl_shard_check_space(shard);
    return pl_shard_adopt_catalog(shard, rc, &next, &change, grows ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK,
                                  pl_operation_why(op));
}

static int evaluate(struct pl_shard *shard, struct pl_operation *op)
{
    if (pl_operation_kind(op->name) == PL_OPERATION_SCHEMA)
        return op->name == PL_OP_UPGRADE ? pl_shard_upgrade(shard, op) : evaluate_schema(shard, op);
    if (op->plan.has_waited) {
        op->plan.shared_grants = pl_lock_table_position(pl_shard_locks(shard));
        return 0; /* its router reads */
    }
    if (op->plan.table != NULL)
        return evaluate_write(shard, op);
    if (op->name == PL_OP_UPDATE_PROGRESS)
        return pl_shard_update_progress(shard, op);
    if (op->name == PL_OP_UPDATE_JOB)
        return pl_shard_update_job(shard, op);
    if (op->name == PL_OP_LOCATE_TOKEN)
        return pl_shard_locate_token(shard, op);
    if (op->name == PL_OP_REGION_WRITE)
        return pl_shard_write_region(shard, op);
    return op->name == PL_OP_DRY_RUN ? pl_shard_dry_run(shard, op) : pl_shard_transact(shard, op);
}

/* Another group gets the feature with the catalog, after the meta group was asked. */
static int enable_features(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_catalog next;
    struct pl_buf change = { 0 };
    int rc = pl_shard_check_features(shard, op->features, pl_operation_why(op));

    if (rc == 0)
        rc = shard->is_meta ? pl_catalog_copy(pl_shard_catalog(shard), &next) : PL_EMOVED;
    if (rc != 0)
        return rc;
    next.features |= op->features;
    return pl_shard_adopt_catalog(shard, 0, &next, &change, PL_JOURNAL_GROW, pl_operation_why(op));
}

void pl_shard_evaluate(struct pl_shard *shard, struct pl_operation *op, int rc)
{
    if (rc == 0 && pl_is_direct_call(op) && op->plan.commit->is_discarded &&
        !pl_shard_rerun_direct(shard, op))
        return;
    if (rc == 0)
        rc = evaluate(shard, op);
    if (rc == PL_ELOCKED && shard->crosses_groups) {
        rc = pl_shard_coordinate(shard, op);
        if (rc == 0)
            return;
    }
    if (rc == 1) {
        op->next = NULL;
        pl_shard_submit(shard, op);
        return;
    }
    if (rc != 0 && rc != PL_ECONDITION)
        op->reply.has_item = false; /* the item that it was to return was not written */
    op->reply.rc = rc;
    if (rc == PL_EOVERLOAD && pl_shard_await_fill(shard, op))
        return;
    /* An unfinished slice shows nothing, and the last one waits for them all. */
    if (op->name == PL_OP_DRY_RUN || (rc == PL_EOVERLOAD && pl_migrate_is_unfinished(&op->reply))) {
        pl_shard_finish(shard, op);
        return;
    }
    if (op->name != PL_OP_TRANSACT_GET && op->name != PL_OP_LOCATE_TOKEN && !op->plan.has_waited)
        shard->stats.writes++;
    if (rc == 0 && shard->crosses_groups)
        pl_shard_await_entries(shard, op);
    pl_shard_finish_when_durable(shard, op);
}

int pl_shard_begin_evaluation(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = (op->features & ~pl_shard_catalog(shard)->features) == 0 ? 0 : enable_features(shard, op);

    if (rc == 0)
        rc = pl_shard_renew_view(shard);
    if (rc == 0 && shard->crosses_groups)
        rc = pl_shard_admit(shard, op);
    if (rc == 0 && op->name == PL_OP_RECOVER)
        rc = pl_shard_ask_about_gaps(shard, op);
    return rc;
}

/* The batch's confirmation also vouches for reads that are not validated, but only for those of this term. */
static bool has_run_in_other_term(const struct pl_shard *shard, const struct pl_operation *op)
{
    return shard->member && op->name == PL_OP_CALL && op->plan.commit->term != 0 &&
           op->plan.commit->term != pl_shard_lead_term(shard);
}

void pl_shard_dispatch(struct pl_shard *shard, struct pl_operation *op)
{
    int rc;

    if ((op->plan.awaits_fill || shard->fill_waits.count > 0) && pl_shard_hold_for_fill(shard, op))
        return;
    if (pl_is_direct_call(op)) {
        pl_shard_run_direct(shard, op);
        return;
    }
    if (pl_remote_reads_are_due(op)) {
        pl_shard_fetch(shard, op);
        return;
    }
    rc = has_run_in_other_term(shard, op) ? PL_ENOTLEADER : pl_shard_begin_evaluation(shard, op);
    if (rc != 1)
        pl_shard_evaluate(shard, op, rc);
}
