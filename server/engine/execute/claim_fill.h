/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_CLAIM_FILL_H
#define PL_ENGINE_EXECUTE_CLAIM_FILL_H

#include "engine/execute/index.h"

/**
 * While a unique global index is filled, its claims are incomplete, and cannot show that a value is free. So no write may give an item
 * a value that it did not have. Claims then only follow the entries that the backfill and the other writes add or remove.
 *
 * Returns PL_EOVERLOAD for such a write, before it has any effect. `before` may be NULL. PL_ECORRUPT, PL_EIO, PL_ENOMEM.
 */
int pl_claim_fill_admit(const struct pl_index_work *work, const struct pl_index *index,
                        const struct pl_item *before, const struct pl_item *after, struct pl_reason *why);

#endif
