/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_LEAF_FILLER_H
#define PL_STORAGE_STORE_LEAF_FILLER_H

#include "storage/store/store.h"

/**
 * Makes ascending writes fill the tree's leaves. LMDB splits a leaf in the middle, unless the new key is its last. But here a record of the
 * next kind or partition usually follows. So when many new keys go into one gap, the records behind it leave the leaf for a while.
 *
 * A zeroed filler is ready, and can serve one transaction after another. After a failure, abort the transaction and free the filler.
 */
struct pl_leaf_filler {
    size_t put_bytes;       /* since the last look at the leaf */
    struct pl_buf follower; /* the key that followed the new one then */
    struct pl_buf taken;    /* keys and stored values, each with its length before it */
};

/** pl_txn_put() or pl_txn_delete(), of a key above the last one. A key that is not there to be deleted is no failure. */
int pl_leaf_filler_put(struct pl_leaf_filler *filler, struct pl_txn *txn, struct pl_bytes key,
                       struct pl_bytes value);
int pl_leaf_filler_delete(struct pl_leaf_filler *filler, struct pl_txn *txn, struct pl_bytes key);

/** Put back what is taken out. Call it before each commit. */
int pl_leaf_filler_restore(struct pl_leaf_filler *filler, struct pl_txn *txn);

void pl_leaf_filler_deinit(struct pl_leaf_filler *filler);

#endif
