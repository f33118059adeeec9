/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_CLAIM_FILL_H
#define PL_ENGINE_EXECUTE_CLAIM_FILL_H

#include "engine/execute/index.h"
#include "model/operation.h"

/**
 * While a unique global index is filled, its claims are incomplete, and cannot show that a value is free. So no write may give an item
 * a value that it did not have. Claims then only follow the entries that the backfill and the other writes add or remove.
 *
 * Returns PL_EOVERLOAD for such a write, before it has any effect. `before` may be NULL. PL_ECORRUPT, PL_EIO, PL_ENOMEM.
 */
int pl_claim_fill_admit(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_item *before, const struct pl_item *after, struct pl_reason *why);

/** For how long a request waits for the fill before its client gets the refusal (engine/shard/fill_waits.h). */
enum { PL_CLAIM_FILL_WAIT_MS = 3000 };

/** True for that refusal, and for the one of a lookup. It may come from another group, or from a procedure. */
bool pl_claim_fill_has_refused(const struct pl_reply *reply);

#endif
