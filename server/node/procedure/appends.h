/* SPDX-License-Identifier: MIT */
#ifndef PL_NODE_PROCEDURE_APPENDS_H
#define PL_NODE_PROCEDURE_APPENDS_H

#include "model/transaction.h"
#include "node/procedure/executor.h"

/**
 * `SET List[9] = :x` appends if the list has no such element, and is then an addition (additions.h). Only the stored item
 * shows that. This remembers the elements that some writes set, and reads their items. Begin with zeroes.
 */
struct pl_appends {
    bool found[PL_TRANSACTION_CHILDREN_MAX]; /* by the position of the write */
    struct pl_element_write *writes;         /* NULL: none sets an element */
    struct pl_arena arena;
};

void pl_appends_deinit(struct pl_appends *appends);

/** Copy what is needed of the updates among `writes`, which need not be prepared. Call it once. PL_ENOMEM. */
int pl_appends_collect(struct pl_appends *appends, const struct pl_operation *writes, uint32_t count);

/** Read the items, and set `found` for each write that would now append, or whose item cannot be read. True if there is one. */
bool pl_appends_find(struct pl_appends *appends, struct pl_executor *executor);

#endif
