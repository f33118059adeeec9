/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_UNIT_FRESH_STORE_H
#define PL_TESTS_UNIT_FRESH_STORE_H

#include "storage/store/store.h"

#include "scratch_tree.h"

/** Stores in the test's scratch directory. */
static inline struct pl_store *open_store(const char *name, struct pl_store_options options)
{
    struct pl_store *store = NULL;
    struct pl_reason why = { 0 };

    options.create = true;
    if (pl_store_open(scratch_path(scratch(), name), &options, &store, &why) != 0)
        fprintf(stderr, "%s\n", why.text);
    return store;
}

static inline struct pl_store *fresh_store(const char *name, struct pl_store_options options)
{
    scratch_fresh(name);
    return open_store(name, options);
}

static inline int put_one(struct pl_store *store, const char *key, struct pl_bytes value)
{
    struct pl_txn *txn;
    int rc = pl_txn_begin(store, &txn);

    if (rc != 0)
        return rc;
    rc = pl_txn_put(txn, pl_str(key), value);
    if (rc != 0) {
        pl_txn_abort(txn);
        return rc;
    }
    return pl_txn_commit(txn);
}

#endif
