/* SPDX-License-Identifier: MIT */
#include "storage/store/leaf_put.h"

#include "storage/store/store_internal.h"

enum { SAFE_PAGE_BYTES_MAX = 4096, LARGE_RECORDS_PER_PAGE = 16 };

uint32_t pl_leaf_put_margin_bytes(const struct pl_store *store)
{
    return store->page_bytes <= SAFE_PAGE_BYTES_MAX ? 0 : store->page_bytes / LARGE_RECORDS_PER_PAGE;
}

/* Afterwards the key has a record whose place is large enough for `node_bytes`. */
static int make_room(const struct pl_store *store, MDB_cursor *cursor, MDB_val *key, int64_t node_bytes)
{
    size_t len = pl_leaf_put_margin_bytes(store) - key->mv_size;
    MDB_val value = { .mv_size = len };
    int rc = mdb_cursor_put(cursor, key, &value, MDB_RESERVE | MDB_NOOVERWRITE);

    if (rc != MDB_KEYEXIST)
        return rc;
    if (pl_write_check_node_bytes(store, key->mv_size, value.mv_size) >= node_bytes)
        return 0;
    value = (MDB_val){ .mv_size = len };
    return mdb_cursor_put(cursor, key, &value, MDB_RESERVE);
}

int pl_leaf_put(const struct pl_store *store, MDB_cursor *cursor, MDB_val *key, MDB_val *value,
                unsigned flags)
{
    int rc = 0;

    if (store->page_bytes > SAFE_PAGE_BYTES_MAX) {
        int64_t node_bytes = pl_write_check_node_bytes(store, key->mv_size, value->mv_size);

        if (node_bytes < pl_leaf_put_margin_bytes(store))
            rc = make_room(store, cursor, key, node_bytes);
    }
    return rc != 0 ? rc : mdb_cursor_put(cursor, key, value, flags);
}
