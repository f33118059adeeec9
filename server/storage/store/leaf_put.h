/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_LEAF_PUT_H
#define PL_STORAGE_STORE_LEAF_PUT_H

#include "storage/store/store.h"

#include <lmdb.h>

/**
 * A put that can always split its leaf. Every put into the tree must use it.
 *
 * LMDB before 0.9.30 splits a leaf with 32 or more records in the middle, whatever their sizes, unless the new record takes
 * over a sixteenth of the page (ITS#9806). With pages above 4 KiB, the half that gets the record can lack the space for it.
 * The transaction then fails with MDB_PAGE_FULL, and so does each repetition. So a small record first goes in with a value
 * that is too large for that rule, and then shrinks.
 */

/** As mdb_cursor_put(). `flags` are 0 or MDB_RESERVE. */
int pl_leaf_put(const struct pl_store *store, MDB_cursor *cursor, MDB_val *key, MDB_val *value,
                unsigned flags);

/** A leaf may be split although so many of its bytes would stay free. */
uint32_t pl_leaf_put_margin_bytes(const struct pl_store *store);

#endif
