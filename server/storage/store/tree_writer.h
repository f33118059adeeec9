/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_TREE_WRITER_H
#define PL_STORAGE_STORE_TREE_WRITER_H

#include "storage/store/store.h"

/**
 * Puts many records into a store without runs that nobody else writes. Keys that ascend fill the leaves (leaf_filler.h), and the
 * pages go to the disk meanwhile (write_behind.h). All calls come from one thread. Failures are those of pl_txn_put() and
 * pl_txn_commit(), and after one the writer can only be freed.
 */
struct pl_tree_writer;

/** NULL: no memory. */
struct pl_tree_writer *pl_tree_writer_new(struct pl_store *store);
/** Drops what is not committed. NULL is allowed. */
void pl_tree_writer_free(struct pl_tree_writer *writer);

[[nodiscard]] int pl_tree_writer_put(struct pl_tree_writer *writer, struct pl_bytes key,
                                     struct pl_bytes value);

/** True if the records since the last commit take enough memory for another one. */
bool pl_tree_writer_is_due(const struct pl_tree_writer *writer);
[[nodiscard]] int pl_tree_writer_commit(struct pl_tree_writer *writer);

/** Commit, and wait until all pages are on their way. Only a checkpoint makes them durable. */
[[nodiscard]] int pl_tree_writer_finish(struct pl_tree_writer *writer);

#endif
