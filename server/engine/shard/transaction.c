/* SPDX-License-Identifier: MIT */
#include "engine/shard/dispatch.h"

#include "engine/execute/admission.h"
#include "engine/execute/commit.h"
#include "engine/execute/migration_record.h"
#include "engine/shard/catalog_state.h"
#include "engine/shard/internal.h"
#include "engine/shard/migrations.h"
#include "engine/shard/modules.h"
#include "engine/shard/pipeline.h"
#include "engine/shard/ring/cross_group.h"
#include "engine/shard/tokens.h"
#include "model/token_home.h"
#include "model/transaction.h"

static int refresh_tables(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = 0;

    for (uint32_t i = 0; i < op->child_count && rc == 0; i++)
        rc = pl_shard_refresh_table(shard, &op->children[i]);
    return rc;
}

static void count_refusals(struct pl_shard *shard, const struct pl_operation *op)
{
    for (uint32_t i = 0; i < op->child_count; i++)
        if (op->children[i].reply.rc == PL_ECONDITION)
            shard->stats.conditions_failed++;
}

/* An older node that becomes the leader must recognize the repetition. */
static int put_token(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *found)
{
    bool is_upgraded = (pl_shard_catalog(shard)->features & PL_FEATURE_RELEASE_8) != 0;
    int rc = is_upgraded || op->name != PL_OP_TRANSACT_WRITE
                 ? 0
                 : pl_transaction_digest_of_release_7(op, &op->plan.digest);

    return rc != 0 ? rc : pl_shard_put_token(shard, op, found, &shard->transact.change);
}

/* The token's records are added to the same change, so both are written or neither. */
static int commit(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *found)
{
    struct pl_buf *change = &shard->transact.change;
    int rc = pl_transaction_stores_token(op) ? put_token(shard, op, found) : 0;

    if (rc == 0)
        rc = pl_buf_status(change);
    if (rc == 0 && change->len > 0)
        rc = pl_shard_append(shard, op->plan.partition, pl_buf_view(change),
                             pl_shard_grows(op) ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK, pl_operation_why(op));
    if (rc == 0)
        pl_transact_charge(&shard->evaluator, op);
    return rc;
}

/* The request was done before under this token. A procedure gets the result of that time. */
static int repeat(struct pl_shard *shard, struct pl_operation *op, const struct pl_token *token)
{
    struct pl_value *result;
    struct pl_bytes bytes;

    if (op->plan.commit == NULL)
        return pl_transact_repeat(&shard->evaluator, op);
    result = pl_arena_alloc(&op->arena, sizeof *result);
    bytes = pl_arena_copy(&op->arena, token->result);
    if (result == NULL || bytes.data == NULL)
        return PL_ENOMEM;
    op->reply.result = pl_value_take(&bytes, result) ? result : NULL;
    return 0;
}

static bool are_equal(struct pl_digest a, struct pl_digest b)
{
    return a.high == b.high && a.low == b.low;
}

static int check_same_request(const struct pl_operation *op, struct pl_digest stored)
{
    struct pl_digest older;
    int rc;

    if (are_equal(stored, op->plan.digest))
        return 0;
    rc = op->name == PL_OP_TRANSACT_WRITE ? pl_transaction_digest_of_release_7(op, &older) : PL_EMISMATCH;
    return rc != 0 || are_equal(stored, older) ? rc : PL_EMISMATCH;
}

/* 1: the token is known, and the reply is complete. */
static int check(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *found)
{
    const struct pl_token *token = &found->token;
    int rc = 0;

    *found = (struct pl_token_lookup){ 0 };
    if (op->asked.token.data != NULL)
        rc = pl_shard_find_token(shard, op, found);
    if (rc == 0 && op->asked.token.data != NULL && !found->is_remembered)
        rc = pl_shard_check_deadline(shard, op);
    if (rc != 0)
        return rc;
    if (!found->is_remembered)
        return pl_shard_check_room(shard, op);
    rc = check_same_request(op, token->digest);
    if (rc == 0)
        rc = repeat(shard, op, token);
    return rc != 0 ? rc : 1;
}

static int write_all(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_token_lookup token;
    int rc = check(shard, op, &token);

    if (rc == 1 && shard->crosses_groups)
        pl_shard_touch_queues(shard); /* the entries of the first request may still be queued */
    if (rc == 0 && op->plan.commit == NULL)
        rc = pl_shard_migrate_for(shard, op, op->children, op->child_count, pl_str(""));
    if (rc != 0)
        return rc == 1 ? 0 : rc;
    rc = op->plan.commit != NULL
             ? pl_shard_evaluate_commit(shard, op)
             : pl_transact_write(&shard->transact, &shard->evaluator, op, pl_shard_script(shard));
    if (rc == PL_ECANCELLED)
        count_refusals(shard, op);
    return rc != 0 ? rc : commit(shard, op, &token);
}

int pl_shard_transact(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = op->plan.commit != NULL ? 0 : refresh_tables(shard, op);

    if (rc == 0)
        rc = op->name == PL_OP_TRANSACT_GET ? pl_transact_get(&shard->evaluator, op) : write_all(shard, op);
    shard->stats.transactions += rc != PL_ELOCKED; /* its attempt is counted */
    return rc;
}

/* ---- across groups ------------------------------------------------------------------------------------ */

static bool is_function(const struct pl_operation *op)
{
    return op->plan.commit != NULL || op->name == PL_OP_UPDATE_PROGRESS;
}

static int check_attempt(struct pl_shard *shard, struct pl_operation *op, struct pl_token_lookup *found)
{
    int rc = is_function(op) ? 0 : refresh_tables(shard, op);

    if (rc == 0 && op->name != PL_OP_TRANSACT_GET)
        rc = op->name == PL_OP_UPDATE_PROGRESS ? pl_shard_check_progress(shard, op) : check(shard, op, found);
    return rc == 0 && is_function(op) ? pl_shard_refresh_writes(shard, op) : rc;
}

static int check_single(struct pl_shard *shard, struct pl_operation *op)
{
    int rc = pl_shard_refresh_table(shard, op);

    return rc != 0 ? rc : pl_shard_check_room(shard, op);
}

/* Its participant has taken it for the child of a transaction, which costs twice as much. */
static void charge_single(struct pl_shard *shard, struct pl_operation *op)
{
    op->reply.capacity.table_halves /= 2;
    pl_admission_charge(op->plan.table, &op->reply.capacity, &shard->options.clock);
}

/* The prepare has migrated the item, unless that has failed. The put then replaces it, and counts as migrated. */
static int mark_replaced(struct pl_evaluator *e, const struct pl_operation *put, struct pl_buf *change)
{
    uint32_t id = pl_table_migration_id(put->plan.table);
    int rc = pl_migration_has_passed(&e->view, id, &put->plan.place);

    if (rc == 0)
        rc = pl_migration_mark(&e->view, id, &put->plan.place, &e->scratch, change);
    return rc < 0 ? rc : 0;
}

static int commit_single(struct pl_shard *shard, struct pl_operation *op, struct pl_bytes record)
{
    uint32_t migration_id = pl_table_migration_id(op->plan.table); /* at its prepare */
    struct pl_buf *change = &shard->transact.change;
    int rc = check_single(shard, op);

    pl_buf_clear(change);
    pl_buf_append_bytes(change, record);
    if (rc == 0 && op->name == PL_OP_PUT && migration_id != 0 &&
        migration_id == pl_table_migration_id(op->plan.table))
        rc = mark_replaced(&shard->evaluator, op, change);
    if (rc == 0)
        rc = pl_buf_status(change);
    if (rc == 0 && change->len > 0)
        rc = pl_shard_append(shard, op->plan.partition, pl_buf_view(change),
                             pl_shard_grows(op) ? PL_JOURNAL_GROW : PL_JOURNAL_SHRINK, pl_operation_why(op));
    if (rc == 0)
        charge_single(shard, op);
    return rc;
}

static int refuse_single(struct pl_shard *shard, struct pl_operation *op, int rc)
{
    if (rc == PL_ECANCELLED)
        rc = op->reply.rc != 0 ? op->reply.rc : PL_EIO;
    shard->stats.conditions_failed += rc == PL_ECONDITION && op->asked.actor != PL_ACTOR_EXPIRY;
    if (rc == PL_ECONDITION || rc == PL_EREJECTED)
        charge_single(shard, op);
    return rc;
}

int pl_shard_check_attempt(struct pl_shard *shard, struct pl_operation *op)
{
    struct pl_token_lookup token;

    return pl_is_single_write(op) ? check_single(shard, op) : check_attempt(shard, op, &token);
}

int pl_shard_commit_attempt(struct pl_shard *shard, struct pl_operation *op, struct pl_bytes record)
{
    const struct pl_commit *function = op->plan.commit;
    struct pl_token_lookup token = { 0 };
    int rc;

    if (pl_is_single_write(op))
        return commit_single(shard, op, record);
    rc = check_attempt(shard, op, &token);
    if (rc != 0)
        return rc;
    if (op->name == PL_OP_TRANSACT_GET)
        return pl_transact_conclude_get(&shard->evaluator, op);
    if (function != NULL && function->failure != 0)
        return pl_commit_report_failure(op, function);
    pl_buf_clear(&shard->transact.change);
    pl_buf_append_bytes(&shard->transact.change, record);
    return op->name == PL_OP_UPDATE_PROGRESS ? pl_shard_commit_progress(shard, op)
                                             : commit(shard, op, &token);
}

/* If the token has got a pointer meanwhile, the attempt may have failed on what its own repetition has written at the home. */
int pl_shard_refuse_attempt(struct pl_shard *shard, struct pl_operation *op, int rc, bool out_of_time)
{
    struct pl_token_lookup token;

    if (pl_is_single_write(op))
        return refuse_single(shard, op, rc);
    if (pl_operation_has_token(op) && pl_shard_find_token(shard, op, &token) == PL_EMOVED) {
        op->reply.why = NULL;
        for (uint32_t i = 0; i < op->child_count; i++)
            op->children[i].reply = (struct pl_reply){ 0 };
        return PL_EMOVED;
    }
    if (rc == PL_ECANCELLED) {
        pl_transact_cancel(&shard->evaluator, op);
        count_refusals(shard, op);
    }
    return is_function(op) ? pl_shard_explain_commit(op, rc, out_of_time) : rc;
}
