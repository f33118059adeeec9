/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_TRANSACT_H
#define PL_ENGINE_EXECUTE_TRANSACT_H

#include "engine/execute/evaluate.h"
#include "model/tables.h"

/**
 * Transactions, judged on the shard: all their writes become one change, or none does.
 *
 *     child ─▸ evaluate ─▸ its effects ─▸ staged ─┐
 *     child ─▸ evaluate ─▸ its effects ─▸ staged ─┤ (each sees what is staged, the state under it)
 *     child ...                                   └─▸ one change, or all of it dropped
 *
 * A client names every item once, so each condition sees its item as it was before the transaction. A function
 * transaction (commit.h) may write an item several times. Children also share other records: those of shortened
 * keys (record.h), index entries and counts. So each must see the effects of those before it. Each child is
 * evaluated by pl_evaluate(), so the rules of single writes hold here too.
 */
struct pl_transact {
    struct pl_inflight *staged;  /* made when first needed */
    struct pl_arena arena;       /* of what is staged */
    struct pl_buf unique_writes; /* the children whose unique values are still to be checked */
    struct pl_buf claims;        /* the children's changes of claims (claims.h). A prepare leaves their sum */
    uint32_t position;           /* of the child that is evaluated */
    struct pl_buf change;        /* the result; empty: nothing changes */
    uint32_t scripts_ms_max;     /* after so much Lua no further child may run any; 0: no limit */
    uint64_t scripts_ns;         /* of the transaction that is judged */
    bool out_of_time;            /* a child was refused because of `scripts_ms_max` */

    /*
     * `change` has the effects of so many writes of an eager run. Whoever changes the state under them must set this
     * to 0.
     */
    uint32_t staged_count;
    const struct pl_operation
        *staged_call;  /* they are its first children. NULL: the run has not ended, or has stopped */
    int64_t shared_ms; /* their time in histories */
};

void pl_transact_deinit(struct pl_transact *transact);

/**
 * Judge a prepared TRANSACT_WRITE (or a commit), whose children hold their tables' current versions.
 * `script` is the shard's, or NULL.
 *
 * 0: `transact->change` holds the effects until the next call. PL_ECANCELLED: the children's replies say why.
 * Otherwise the whole has failed: PL_ENOMEM, for example, or PL_ELIMIT when the change would be too large for
 * the journal, or PL_ELOCKED when its claims need a two-phase commit. With a failure there are no effects.
 *
 * A commit that is current goes on after the children that its run has staged, if their effects are still here.
 *
 * A cancelled transaction is charged here, because nothing of it follows. Others are charged when they are
 * committed. Nothing is charged during a prepare (`evaluator->intents`): the coordinator does that.
 */
int pl_transact_write(struct pl_transact *transact, struct pl_evaluator *evaluator, struct pl_operation *op,
                      struct pl_script *script);

struct pl_staged;

/**
 * Evaluate a prepared write of an eager run, on top of the `position` writes that it has staged, and return the `rc`
 * of its reply. A refused write leaves no effects. No other transaction or dry run may come between two calls for one
 * run.
 */
int pl_transact_stage(struct pl_transact *transact, struct pl_evaluator *evaluator,
                      struct pl_operation *write, struct pl_script *script, uint32_t position,
                      struct pl_staged *out);

/** The children's replies have come from several groups, and some are refusals. Charges, and returns PL_ECANCELLED. */
int pl_transact_cancel(const struct pl_evaluator *evaluator, struct pl_operation *op);

/**
 * Put the effects of committed intents into `transact->change`, and take those off the front of `*intents`. Some are left
 * if the change gets large. Fails as pl_evaluate_intent().
 */
int pl_transact_resolve(struct pl_transact *transact, struct pl_evaluator *evaluator,
                        struct pl_bytes *intents, uint64_t commit_ms, const struct pl_tables *tables,
                        struct pl_script *script);

/** Charge what the children have used to their tables, and add it up in the reply. Call it once, after the commit. */
void pl_transact_charge(const struct pl_evaluator *evaluator, struct pl_operation *op);

/**
 * Read the items of a prepared TRANSACT_GET into the children's replies, all as of this moment. PL_EINVALID:
 * they have more than 4 MB.
 */
int pl_transact_get(struct pl_evaluator *evaluator, struct pl_operation *op);

/** The same as the end of pl_transact_get(), for replies that have come from several groups. */
int pl_transact_conclude_get(const struct pl_evaluator *evaluator, struct pl_operation *op);

/** A retry of a TRANSACT_WRITE that is done already: it costs the reading of its items. */
int pl_transact_repeat(struct pl_evaluator *evaluator, struct pl_operation *op);

/** Evaluate a DRY_RUN (commit.h), whose operations hold their tables' current versions. */
int pl_transact_dry_run(struct pl_transact *transact, struct pl_evaluator *evaluator, struct pl_operation *op,
                        struct pl_script *script);

#endif
