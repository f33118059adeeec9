/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_CLAIMS_H
#define PL_ENGINE_EXECUTE_CLAIMS_H

#include "engine/execute/evaluate.h"
#include "engine/records/claim.h"

/**
 * The rule of a unique global index: no write or transaction may raise the count of a claim (engine/records/claim.h) above 1. A
 * write yields a list of changes of claims. The lists of a transaction are summed first, so it can swap two values.
 *
 *     the group has all these claims, and none is locked   ─▸ they join the change of the writes
 *     otherwise                                            ─▸ a two-phase commit prepares them in its second round
 *
 * docs/internals/transactions.md describes the second round.
 */

/** True if `change` may not be made to a claim that then has `count`. */
static inline bool pl_claims_is_duplicate(const struct pl_claim_change *change, int64_t count)
{
    return change->added > 0 && count > 1;
}

/**
 * Sum `list`, and append its effects. `writes` are those that its changes name as their writers. PL_EREJECTED: some of them have
 * got the refusal as their reply. PL_ELOCKED: they need a two-phase commit. PL_ECORRUPT, PL_EIO, PL_ENOMEM.
 */
int pl_claims_store(struct pl_evaluator *evaluator, struct pl_buf *list, struct pl_operation *writes,
                    struct pl_buf *effects);

/** The same for `evaluator->claims` of one write, unless its transaction does that. PL_EREJECTED also if it is a migration's. */
int pl_claims_end_write(struct pl_evaluator *evaluator, struct pl_operation *write,
                        const struct pl_table *table);

/** Make the refusal of `change` the reply of `write`, unless that has failed already. `why` receives it too. Returns PL_EREJECTED. */
int pl_claims_refuse(struct pl_operation *write, const struct pl_claim_change *change, struct pl_reason *why);

/** Append the keys of the write locks for `list`. */
void pl_claims_put_lock_keys(struct pl_bytes list, struct pl_buf *keys);

/** True if one of the changes adds an owner. */
bool pl_claims_grow(struct pl_bytes list);

/**
 * For a prepare that may lock all claims of the summed `list`: append their intents (lock.h). PL_EREJECTED: the changes that would
 * make duplicates were appended to `refused`. PL_ECORRUPT, PL_EIO, PL_ENOMEM.
 */
int pl_claims_prepare(const struct pl_write_view *view, struct pl_bytes list, struct pl_buf *intents,
                      struct pl_buf *refused);

#endif
