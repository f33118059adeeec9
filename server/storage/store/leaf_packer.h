/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_LEAF_PACKER_H
#define PL_STORAGE_STORE_LEAF_PACKER_H

#include "storage/store/write_check.h"

/**
 * Rewrites the leaves that a transaction has just changed, if its commit then writes fewer pages. Splits leave a leaf half empty, and
 * LMDB merges none whose records shrink. The packer looks at one *window* of ascending keys at a time, and changes no record.
 *
 * A zeroed packer is ready, and can serve one transaction after another. After a failure, abort the transaction and free the packer.
 */
struct pl_leaf_packer {
    struct pl_bytes first, last;   /* the window's keys; `first` is empty if there is no window */
    struct pl_write_totals before; /* the transaction's, when the window began */
    int64_t leaves_before;         /* the tree's count then */
    struct pl_buf records;         /* keys and stored values, each with its length before it */
};

/** True if the window must be packed before `key` is added. */
bool pl_leaf_packer_is_due(const struct pl_leaf_packer *packer, const struct pl_txn *txn,
                           struct pl_bytes key);

/** Call it before each write. The key must stay valid until the window is packed. */
void pl_leaf_packer_add(struct pl_leaf_packer *packer, struct pl_txn *txn, struct pl_bytes key);

/**
 * End the window, also before each commit. It stays as it is if damage is near or memory is short. With `is_cold`, its unchanged
 * leaves are read ahead. Fails as pl_txn_put().
 */
int pl_leaf_packer_pack(struct pl_leaf_packer *packer, struct pl_txn *txn, bool is_cold);

void pl_leaf_packer_deinit(struct pl_leaf_packer *packer);

#endif
