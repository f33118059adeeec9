/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_EXECUTE_WRITE_WARNINGS_H
#define PL_ENGINE_EXECUTE_WRITE_WARNINGS_H

#include "engine/execute/evaluate.h"
#include "engine/execute/index.h"
#include "model/tables.h"

/** Log the likely mistakes (item_mistakes.h) of an item that is being written, each kind at most once an hour for a table or index. */
void pl_warn_of_wrong_ttl(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item);
void pl_warn_of_old_shape(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item);
void pl_warn_of_misspelt_keys(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item);
void pl_warn_of_lost_digits(struct pl_evaluator *e, const struct pl_table *table, struct pl_item item,
                            const struct pl_reason *cause);

/** The same for many items or index entries in the `record` of one store key that was cut to fit (model/key.h). */
void pl_warn_of_shared_record(struct pl_evaluator *e, const struct pl_tables *tables, struct pl_bytes key,
                              struct pl_bytes record);

/** The `warn` of a struct pl_index_work whose `warn_state` is the evaluator. */
void pl_warn_of_entry(const struct pl_index_work *work, const struct pl_index *index, struct pl_item item,
                      const struct pl_reason *text);

#endif
