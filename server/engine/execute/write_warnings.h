/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_WRITE_WARNINGS_H
#define PL_ENGINE_EXECUTE_WRITE_WARNINGS_H

#include "engine/execute/evaluate.h"
#include "engine/execute/index.h"

/** Log the likely mistakes (item_mistakes.h) of an item that is being written, each kind at most once an hour for a table or index. */
void pl_warn_of_wrong_ttl(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item);
void pl_warn_of_old_shape(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item);
void pl_warn_of_misspelt_keys(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item);
void pl_warn_of_lost_digits(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item,
                            const struct pl_reason *cause);

/** The `warn` of a struct pl_index_work whose `warn_state` is the evaluator. */
void pl_warn_of_entry(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                      const struct pl_reason *text);

#endif
