/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_WRITE_CHECK_H
#define PL_STORAGE_STORE_WRITE_CHECK_H

#include "storage/store/store.h"

/**
 * Checks the structure of the pages that a write will need, before LMDB sees them. LMDB trusts its pages, so a destroyed one would make
 * it overwrite memory, or spread nonsense over the tree. Only files of this folder include it.
 *
 * A put needs the pages from the root to its leaf. A delete that leaves a leaf less than a quarter full also needs the leaves beside it,
 * from which LMDB refills it. The check reads the commit that the transaction began from, and so has to estimate how full a leaf is by
 * now. In doubt it reads the neighbours. Keys in ascending order cost least, and cause the fewest doubts.
 */
enum { PL_TREE_DEPTH_MAX = 32 };

struct pl_tree_path {
    const uint8_t *pages[PL_TREE_DEPTH_MAX]; /* from the root on; each is sound, or NULL */
    uint32_t slots[PL_TREE_DEPTH_MAX];       /* the child that was taken */
    struct pl_bytes low, high; /* the leaf is for the keys from `low` up to `high`; empty: no limit */
};

/** What the writes of a transaction have done to the commit that it began from. These are estimates, unless the keys ascend. */
struct pl_write_totals {
    int64_t leaves;         /* that were changed */
    int64_t leaf_bytes;     /* of their records by now */
    int64_t skipped_leaves; /* between those, at least */
    int64_t value_bytes;    /* of the long values that were replaced or deleted */
};

/** The state for one write transaction. */
struct pl_write_check {
    bool is_on; /* false: the tree is empty, or only LMDB can read it */
    struct pl_tree_path path;
    const uint8_t *leaf; /* at the end of `path`; NULL: there is none */

    /* The last write, and its leaf. */
    char written_key[PL_STORE_KEY_MAX];
    size_t written_key_len;
    const uint8_t *written_leaf;
    int64_t used_bytes;     /* of the leaf by now; 0: unknown */
    int64_t used_bytes_max; /* with more, it may have been split */
    enum { PL_NEIGHBOURS_UNKNOWN, PL_NEIGHBOURS_SOUND, PL_NEIGHBOURS_DAMAGED } neighbours;

    const uint8_t *written_parent; /* the branch above that leaf; NULL: none */
    uint32_t written_slot;         /* the leaf's place in it */
    struct pl_write_totals totals;

    bool has_written;
    struct pl_bytes changed_low; /* leaves whose `low` is above this are unchanged */
    struct pl_bytes merged_low;  /* leaves whose `low` is above this have given no record to the one before */
    bool has_shrunk_near_damage; /* a put has, so merges of leaves may reach further than a delete expects */
    uint64_t shrunk_span;        /* of the first such put, which is to blame for refused deletes */
};

/** Call it before the transaction's first write. */
void pl_write_check_begin(struct pl_txn *txn);

/* Call these before each such call of LMDB. After PL_ECORRUPT, leave that call out. The transaction can go on without it. */

int pl_write_check_put(struct pl_txn *txn, struct pl_bytes key, size_t stored_len);
int pl_write_check_delete(struct pl_txn *txn, struct pl_bytes key);
/** For a cursor's step from `key` to the next one. PL_ENOTFOUND: that is in another leaf, which may not be cached. */
int pl_write_check_step(struct pl_txn *txn, struct pl_bytes key);

/**
 * True if all records from `first` to `last` may be read, deleted and put again. False also if they span more than `leaves_max`, or if
 * their leaves have more than `value_bytes_max` of long values.
 */
bool pl_write_check_range(struct pl_txn *txn, struct pl_bytes first, struct pl_bytes last, int64_t leaves_max,
                          int64_t value_bytes_max);

/** The bytes that a record takes in its leaf. */
int64_t pl_write_check_node_bytes(const struct pl_store *store, size_t key_len, size_t stored_len);

/** Under a guard: true if a page of the map has its own number and these flags, and its nodes fill it as its header says. */
struct pl_store_tree;
bool pl_write_check_page(const struct pl_store_tree *tree, const uint8_t *page, uint16_t flags);

#endif
