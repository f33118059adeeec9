/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_COPY_ITEMS_H
#define PL_CLI_COPY_ITEMS_H

#include "cli/copy/copy.h"

/** Reads and writes many items of a table, in parallel. */

/** Append `row`, without copying what it points to. PL_ENOMEM. */
int pl_copy_rows_add(struct pl_copy_rows *rows, const struct pl_copy_row *row);
/** Leaves an empty list. */
void pl_copy_rows_deinit(struct pl_copy_rows *rows);

/** Set both forms of the row's key from the JSON of an item or a key. They live in `arena`. */
int pl_copy_row_set_key(struct pl_copy_row *row, const struct pl_copy_table *table, struct pl_bytes item,
                        struct pl_arena *arena, struct pl_reason *why);

/** The same with a copy of pl_copy_key_schema(), for a thread that runs while the table may be described again. */
int pl_copy_row_set_key_by(struct pl_copy_row *row, const cJSON *schema, struct pl_bytes item,
                           struct pl_arena *arena, struct pl_reason *why);
const cJSON *pl_copy_key_schema(const struct pl_copy_table *table);

/** Add the key of `item`, the JSON of an item or a key, to the table's keys in doubt. */
int pl_copy_items_doubt(struct pl_copy_table *table, struct pl_bytes item, struct pl_reason *why);

/** The rest is for the main thread. */
typedef int (*pl_copy_rows_fn)(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                               struct pl_reason *why);

/** Pass the rows to `consume` in slices whose items fit into memory, no faster than --rate. */
int pl_copy_items_slice(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                        pl_copy_rows_fn consume, struct pl_reason *why);

/** Read `items[side]` of a slice with distinct keys, consistently. They are valid until the next lookup on that side. */
int pl_copy_items_look_up(struct pl_copy_table *table, enum pl_copy_side side, struct pl_copy_row *rows,
                          size_t count, struct pl_reason *why);

/**
 * Put each row's source item into the target, or delete its key if it has none. A refused row is marked and reported, and is no
 * failure. Only pl_copy_write() calls this.
 */
int pl_copy_items_write(struct pl_copy_table *table, struct pl_copy_row *rows, size_t count,
                        struct pl_reason *why);

#endif
